---
- name: Replace Hadoop's JournalNodes and ZKFCs with journalnode and zkfc-rs
  ansible.builtin.import_playbook: common/rolling.yml
  vars:
    hdfs_ha_action: migrate
