---
- name: Require a healthy cluster
  ansible.builtin.import_tasks: health.yml

- name: Find out whether this is an active NameNode or its controller
  ansible.builtin.set_fact:
    hdfs_ha_is_active: >-
      {{ hdfs_ha_daemon != 'journalnode' and 'zkfc-rs' in hdfs_ha_plan.present and hdfs_ha_election[0].may_be_active }}

- name: Change the daemon, unless the standbys must go first
  when: hdfs_ha_phase in ['actives', 'active_namenodes'] or not hdfs_ha_is_active
  block:
    - name: Give the unit the user and the environment of the NameNode
      ansible.builtin.command: "{{ hdfs_ha_run }} configure_namenode {{ hdfs_ha_daemon }}"
      when: hdfs_ha_action == 'supervise'
      changed_when: true

    - name: Move the active role to another host
      ansible.builtin.include_tasks: failover.yml
      when: hdfs_ha_is_active and hdfs_ha_action != 'upgrade'

    - name: Wait until the quorum does not need this JournalNode
      ansible.builtin.command: "{{ hdfs_ha_run }} ok_to_stop {{ hdfs_ha_query_daemon }}"
      delegate_to: "{{ hdfs_ha_query_host }}"
      when: hdfs_ha_daemon == 'journalnode' and 'journalnode' in hdfs_ha_plan.present
      changed_when: false

    - name: Upgrade or replace the daemon
      ansible.builtin.include_tasks:
        file: "{{ 'upgrade.yml' if hdfs_ha_action == 'upgrade' else 'switch.yml' }}"
      vars:
        hdfs_ha_wanted: "{{ hdfs_ha_target }}"

    - name: Remember that the daemon is done
      ansible.builtin.set_fact:
        hdfs_ha_remaining: "{{ hdfs_ha_remaining | difference([hdfs_ha_daemon]) }}"
