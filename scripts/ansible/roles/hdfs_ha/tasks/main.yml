---
- name: Check and prepare the host
  ansible.builtin.include_tasks: preflight.yml
  when: hdfs_ha_phase == 'preflight'

- name: Change the daemon
  ansible.builtin.include_tasks: change.yml
  vars:
    hdfs_ha_daemon: "{{ hdfs_ha_daemon_of_phase[hdfs_ha_phase] }}"
  when:
    - hdfs_ha_phase != 'preflight'
    - hdfs_ha_daemon in hdfs_ha_remaining
    - not ansible_check_mode
