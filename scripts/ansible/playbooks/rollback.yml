---
- name: Return to Hadoop's JournalNodes and ZKFCs
  ansible.builtin.import_playbook: common/rolling.yml
  vars:
    hdfs_ha_action: rollback
