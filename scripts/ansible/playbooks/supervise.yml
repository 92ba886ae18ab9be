---
- name: Restart the NameNodes under the unit hdfs-ha-namenode
  ansible.builtin.import_playbook: common/rolling.yml
  vars:
    hdfs_ha_action: supervise
