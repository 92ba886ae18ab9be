---
- name: Refuse an unknown daemon name
  ansible.builtin.fail:
    msg: "hdfs_ha_daemons contains {{ hdfs_ha_unknown | join(', ') }}. The valid names are journalnode and zkfc-rs."
  vars:
    # INI inventories and `-e NAME=VALUE` pass [journalnode] as a string.
    hdfs_ha_unknown: "{{ hdfs_ha_daemons | to_json | regex_findall('[A-Za-z0-9_-]+') | reject('in', hdfs_ha_titles) | list }}"
  when: hdfs_ha_unknown | length > 0

- name: Copy the role's script to a temporary file
  ansible.builtin.copy:
    content: "{{ query('ansible.builtin.file', *hdfs_ha_parts) | join('\n\n') }}\n"
    dest: "{{ hdfs_ha_script }}"
    mode: "0600"
  vars:
    hdfs_ha_parts: [discover.sh, tools.sh, switch.sh, packages.sh, main.sh]
  changed_when: false
  check_mode: false
  diff: false

- name: Examine the host
  ansible.builtin.import_tasks: discover.yml

- name: Recover from an interrupted run
  ansible.builtin.include_tasks: recover.yml
  loop: [journalnode, zkfc-rs]
  loop_control:
    loop_var: hdfs_ha_daemon
  vars:
    hdfs_ha_found: "{{ hdfs_ha_host.daemons[hdfs_ha_daemon] }}"
  when:
    - hdfs_ha_daemon in hdfs_ha_daemons
    # A daemon that no longer starts must not prevent its own rollback.
    - >-
      hdfs_ha_found.is_switching or (hdfs_ha_found.running == 'none' and hdfs_ha_found.is_enabled
      and (hdfs_ha_found.is_upgrading or (hdfs_ha_action == 'rollback' and hdfs_ha_found.has_record)))

- name: Choose the host that reports the state of the NameNodes
  ansible.builtin.set_fact:
    hdfs_ha_remaining: "{{ hdfs_ha_plan.change }}"
    hdfs_ha_reporter: >-
      {{ ([inventory_hostname] + ansible_play_hosts) | map('extract', hostvars)
         | selectattr('hdfs_ha_plan.present', 'contains', 'zkfc-rs') | map(attribute='inventory_hostname')
         | first | default('') }}

- name: Refuse a host that the role cannot handle
  ansible.builtin.fail:
    msg: "{{ hdfs_ha_plan.problems or 'No host of this run has a running controller. Include the NameNode hosts.' }}"
  when: hdfs_ha_plan.problems | length > 0 or not hdfs_ha_reporter

- name: Check the cluster and the host
  ansible.builtin.import_tasks: verify.yml

- name: Show the plan
  ansible.builtin.debug:
    msg: >-
      {{ 'Upgrade ' ~ item if hdfs_ha_action == 'upgrade' else
      'Replace ' ~ hdfs_ha_titles[item][hdfs_ha_origin] ~ ' with ' ~ hdfs_ha_titles[item][hdfs_ha_target] }}
      (user: {{ hdfs_ha_host.daemons[item].user or 'none' }},
      site files: {{ hdfs_ha_host.daemons[item].conf_dir or 'none' }},
      Hadoop's unit: {{ hdfs_ha_host.daemons[item].hadoop_unit or 'none' }})
  loop: "{{ hdfs_ha_plan.change }}"
  changed_when: ansible_check_mode

- name: Install and configure the packages
  ansible.builtin.include_tasks: prepare.yml
  when: hdfs_ha_action == 'migrate'

- name: Stop unless every host has passed its checks
  ansible.builtin.fail:
    msg: "These hosts failed: {{ ansible_play_hosts_all | difference(ansible_play_hosts) | join(', ') }}."
  when: ansible_play_hosts_all | length != ansible_play_hosts | length
