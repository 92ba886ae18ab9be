---
- name: Replace the daemon, or put the host back
  block:
    - name: Start the wanted daemon
      ansible.builtin.include_tasks: start.yml
      vars:
        hdfs_ha_implementation: "{{ hdfs_ha_wanted }}"
  rescue:
    - name: Remember the failure
      ansible.builtin.set_fact:
        hdfs_ha_failure: "{{ ansible_failed_result.stderr | default('') or ansible_failed_result.msg }}"

    - name: Stop if there is no working daemon to return to
      ansible.builtin.fail:
        msg: "{{ hdfs_ha_failure }}"
      when: >-
        hdfs_ha_wanted == hdfs_ha_origin
        or (hdfs_ha_phase == 'preflight' and not hdfs_ha_host.daemons[hdfs_ha_daemon].is_switching)

    - name: Find out which daemon is running
      ansible.builtin.command: "{{ hdfs_ha_run }} running {{ hdfs_ha_daemon }}"
      register: hdfs_ha_running
      changed_when: false

    # The step may have failed because of another host, and the cluster may now depend on the new daemon.
    - name: Make sure that the new daemon can be stopped
      when: hdfs_ha_running.stdout == hdfs_ha_wanted
      block:
        - name: Query whether the cluster depends on the new daemon
          ansible.builtin.command: >-
            {{ hdfs_ha_run }} {{ 'health zkfc-rs' if hdfs_ha_daemon != 'journalnode' else 'ok_to_stop ' ~ hdfs_ha_query_daemon }}
          delegate_to: "{{ inventory_hostname if hdfs_ha_daemon != 'journalnode' else hdfs_ha_query_host }}"
          register: hdfs_ha_health
          changed_when: false
          failed_when: false

        - name: Keep a daemon that the cluster may depend on
          ansible.builtin.fail:
            msg: >-
              {{ hdfs_ha_titles[hdfs_ha_daemon][hdfs_ha_wanted] }} was left running, because stopping it could interrupt
              HDFS. Repair the cluster, and run the playbook again. The failure was: {{ hdfs_ha_failure }}
          when: >-
            hdfs_ha_health.rc != 0
            or (hdfs_ha_daemon != 'journalnode' and hdfs_ha_election[0].may_be_active | default(true))

    - name: Start the previous daemon
      ansible.builtin.include_tasks: start.yml
      vars:
        hdfs_ha_implementation: "{{ hdfs_ha_origin }}"

    - name: Stop after putting the host back
      ansible.builtin.fail:
        msg: >-
          {{ hdfs_ha_titles[hdfs_ha_daemon][hdfs_ha_origin] }} is running again on {{ inventory_hostname }}.
          {{ 'If the shim was active there, it stays deactivated. ' if hdfs_ha_action == 'rollback'
             and hdfs_ha_daemon != 'hdfs-ha-namenode' }}Correct the problem,
          and run the playbook again. The failure was: {{ hdfs_ha_failure }}
