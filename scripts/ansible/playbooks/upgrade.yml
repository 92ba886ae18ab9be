---
- name: Upgrade journalnode and zkfc-rs without a failover
  ansible.builtin.import_playbook: common/rolling.yml
  vars:
    hdfs_ha_action: upgrade
