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
      ansible.builtin.command: "{{ hdfs_ha_run }} health {{ 'zkfc-rs' if 'zkfc-rs' in hdfs_ha_plan.present else hdfs_ha_query_daemon }}"
      delegate_to: "{{ hdfs_ha_query_host }}"
      register: hdfs_ha_health
      until: hdfs_ha_health.rc != 0 or not hdfs_ha_health_problems or hdfs_ha_is_last_attempt | bool
      retries: "{{ hdfs_ha_health_retries | int + 1 }}"
      delay: 2
      changed_when: false

    - name: Run journalnode check and zkfc-rs doctor
      ansible.builtin.command: "{{ hdfs_ha_run }} check {{ item }}"
      loop: "{{ [] if hdfs_ha_action == 'rollback' else hdfs_ha_plan.change | select('in', hdfs_ha_plan.present) }}"
      register: hdfs_ha_checks
      changed_when: false

    - name: Check that the JournalNode would admit the users of the NameNodes and controllers
      ansible.builtin.command: "{{ hdfs_ha_run }} check_caller journalnode {{ item | quote }}"
      loop: "{{ hdfs_ha_caller_users }}"
      when:
        - hdfs_ha_action != 'rollback' and 'journalnode' in hdfs_ha_plan.change and 'journalnode' in hdfs_ha_plan.present
        - not hdfs_ha_host.daemons.journalnode.uses_kerberos
        - hdfs_ha_group_findings | length > 0
      register: hdfs_ha_caller_checks
      changed_when: false

    # A setting that the running version ignores can break fencing in the new version.
    - name: Repeat a failed test of fencing with the running version
      ansible.builtin.command: "{{ hdfs_ha_run }} check_running zkfc-rs"
      when: hdfs_ha_action == 'upgrade' and hdfs_ha_fencing_findings | length > 0
      register: hdfs_ha_running_check
      changed_when: false

    - name: Point out the groups that would admit nobody
      ansible.builtin.debug:
        msg: "{{ item.found }}. To do: {{ item.remedy }}."
      loop: "{{ hdfs_ha_group_findings | rejectattr('state', 'eq', 'bad') | unique | list }}"
      loop_control:
        label: "{{ item.what }}"

    - name: Look for the directories in hdfs_ha_writable_paths
      ansible.builtin.stat:
        path: "{{ item }}"
        follow: true
        get_checksum: false
      loop: "{{ hdfs_ha_extra_paths if hdfs_ha_action == 'migrate' and 'journalnode' in hdfs_ha_plan.change else [] }}"
      register: hdfs_ha_extra_directories

    - name: Evaluate the checks
      ansible.builtin.set_fact:
        hdfs_ha_refusal: "{{ hdfs_ha_health_problems or hdfs_ha_inventory_problems or hdfs_ha_check_problems or hdfs_ha_evidence.refusal }}"
      vars:
        hdfs_ha_reports: "{{ hdfs_ha_checks.results }}"
        # An installed unit may still lack its drop-in. A migration checks the sandbox after it has written that file.
        hdfs_ha_deferred_parts: "{{ ['systemd'] if hdfs_ha_action == 'migrate' else [] }}"

    - name: Delete the packages, unless they are installed next
      ansible.builtin.file:
        path: "{{ hdfs_ha_staging }}"
        state: absent
      changed_when: false
      when:
        - hdfs_ha_plan.packages | length > 0
        - >-
          ansible_check_mode or hdfs_ha_action != 'migrate'
          or ansible_play_hosts | map('extract', hostvars) | map(attribute='hdfs_ha_refusal', default='') is any

    - name: Refuse an unhealthy cluster, or a host on which the new daemon would not work
      ansible.builtin.fail:
        msg: "{{ hdfs_ha_refusal.splitlines() }}"
      when: hdfs_ha_refusal | length > 0
