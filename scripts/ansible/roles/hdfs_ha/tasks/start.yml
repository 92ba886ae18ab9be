---
- name: Switch to {{ hdfs_ha_titles[hdfs_ha_daemon][hdfs_ha_implementation] }}
  ansible.builtin.command: "{{ hdfs_ha_run }} switch {{ hdfs_ha_daemon }} {{ hdfs_ha_implementation }}"
  changed_when: true

- name: Wait until the JournalNodes are in sync
  ansible.builtin.command: "{{ hdfs_ha_run }} await_sync {{ hdfs_ha_query_daemon }} {{ hdfs_ha_implementation }}"
  delegate_to: "{{ hdfs_ha_query_host }}"
  when: hdfs_ha_daemon == 'journalnode'
  changed_when: false

- name: Wait until the NameNode is ready to become active
  ansible.builtin.command: "{{ hdfs_ha_run }} await_namenodes zkfc-rs"
  delegate_to: "{{ hdfs_ha_reporter }}"
  when: hdfs_ha_daemon == 'hdfs-ha-namenode' and hdfs_ha_reporter != ''
  changed_when: false

- name: Require a healthy cluster with the new daemon
  ansible.builtin.include_tasks: health.yml
  when: hdfs_ha_daemon != 'journalnode' and hdfs_ha_phase != 'preflight' and hdfs_ha_implementation == hdfs_ha_target

- name: Record that the switch is complete
  ansible.builtin.command: "{{ hdfs_ha_run }} finish_switch {{ hdfs_ha_daemon }} {{ hdfs_ha_implementation }}"
  changed_when: true
