---
# The tools run from unpacked packages, so that --check works and a refusal leaves nothing installed.
- name: Run the checks
  check_mode: false
  when: hdfs_ha_plan.present | length > 0
  block:
    - name: Copy the packages to a temporary directory
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "{{ hdfs_ha_staging }}/"
        mode: "0644"
      loop: "{{ hdfs_ha_plan.packages.values() | list }}"
      changed_when: false
      diff: false

    - name: Unpack the packages
      ansible.builtin.command: "{{ hdfs_ha_run }} unpack {{ item.key }} {{ item.value | basename | quote }}"
      loop: "{{ hdfs_ha_plan.packages | dict2items }}"
      changed_when: false

    - name: Query the state of the cluster from every host
      ansible.builtin.command: "{{ hdfs_ha_run }} health {{ hdfs_ha_plan.present | last }}"
      register: hdfs_ha_health
      until: hdfs_ha_health.rc == 0 and not hdfs_ha_health_problems
      retries: "{{ hdfs_ha_health_retries }}"
      delay: 2
      changed_when: false
      ignore_errors: true
      no_log: "{{ ansible_verbosity == 0 }}"

    - name: Run journalnode check and zkfc-rs doctor
      ansible.builtin.command: "{{ hdfs_ha_run }} check {{ item }}"
      loop: "{{ [] if hdfs_ha_action == 'rollback' else hdfs_ha_plan.change | select('in', hdfs_ha_plan.present) }}"
      register: hdfs_ha_checks
      changed_when: false
  always:
    - name: Delete the unpacked packages
      ansible.builtin.file:
        path: "{{ hdfs_ha_staging }}"
        state: absent
      changed_when: false

- name: Evaluate the checks
  when: hdfs_ha_plan.present | length > 0
  block:
    - name: Refuse an unhealthy cluster
      ansible.builtin.fail:
        msg: "{{ hdfs_ha_health.stderr_lines if hdfs_ha_health.rc else hdfs_ha_health_problems.splitlines() }}"
      when: hdfs_ha_health.rc != 0 or hdfs_ha_health_problems | length > 0

    - name: Refuse a controller whose NameNode is ambiguous
      ansible.builtin.fail:
        msg: Exactly one NameNode address must resolve to this host. Correct DNS, or follow the manual steps.
      when: "'zkfc-rs' in hdfs_ha_plan.present and hdfs_ha_election | default([], true) | length != 1"

    - name: Refuse an incomplete inventory
      ansible.builtin.fail:
        msg: >-
          No host of this run has the daemon for {{ hdfs_ha_missing }}. Add the hosts to the inventory. If journalnode
          or zkfc-rs runs there without its systemd unit, follow the manual steps.
      vars:
        hdfs_ha_missing: "{{ lookup('ansible.builtin.template', 'missing_daemons.j2') | default('', true) | trim }}"
      when: hdfs_ha_missing | length > 0

    - name: Refuse a host on which the new daemon would not work
      ansible.builtin.fail:
        msg: "{{ hdfs_ha_check_problems.splitlines() }}"
      vars:
        hdfs_ha_reports: "{{ hdfs_ha_checks.results }}"
      when: hdfs_ha_check_problems | length > 0
