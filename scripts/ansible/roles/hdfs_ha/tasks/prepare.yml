---
# None of these tasks affects a running daemon.
- name: Install the missing packages
  ansible.builtin.import_tasks: install.yml
  vars:
    hdfs_ha_files: "{{ hdfs_ha_plan.packages | dict2items }}"

- name: Forget a failed upgrade whose package is now installed again
  ansible.builtin.command: "{{ hdfs_ha_run }} finish_upgrade {{ item }}"
  loop: "{{ hdfs_ha_plan.packages | list }}"
  when: hdfs_ha_host.daemons[item].is_upgrading
  changed_when: true

- name: Resolve the symbolic links in the paths of the journals
  ansible.builtin.command: "{{ hdfs_ha_run }} resolve journalnode {{ hdfs_ha_journal_paths | map('quote') | join(' ') }}"
  when: hdfs_ha_journal_paths | length > 0
  register: hdfs_ha_real_paths
  changed_when: false
  check_mode: false

- name: Copy the environment variables of Hadoop's daemons
  ansible.builtin.command: "{{ hdfs_ha_run }} save_environment {{ item }}"
  loop: "{{ hdfs_ha_plan.change }}"
  register: hdfs_ha_saved
  changed_when: hdfs_ha_saved.stdout | default('') == 'changed'

- name: Write the drop-ins
  ansible.builtin.template:
    src: 50-migration.conf
    # With a trailing slash, the module creates the directory.
    dest: /etc/systemd/system/{{ item.item }}.service.d/
    mode: "0644"
  loop: "{{ hdfs_ha_checks.results | default([]) }}"
  loop_control:
    label: "{{ item.item }}"

- name: Set the directory of the site files
  ansible.builtin.lineinfile:
    path: /etc/default/{{ item }}
    regexp: ^HADOOP_CONF_DIR=
    line: HADOOP_CONF_DIR={{ hdfs_ha_host.daemons[item].conf_dir | quote }}
    create: true
    mode: "{{ omit }}"
  loop: "{{ hdfs_ha_plan.change }}"

- name: Load the units, and repeat the checks with their settings
  ansible.builtin.command: "{{ hdfs_ha_run }} check_unit {{ item }}"
  loop: "{{ [] if ansible_check_mode else hdfs_ha_plan.change }}"
  register: hdfs_ha_unit_checks
  changed_when: false

- name: Refuse a host on which the unit would not work
  ansible.builtin.fail:
    msg: "{{ hdfs_ha_check_problems.splitlines() }}"
  vars:
    hdfs_ha_reports: "{{ hdfs_ha_unit_checks.results }}"
  when: hdfs_ha_check_problems | length > 0
