---
# The cluster cannot pass the health check while a daemon is down. This file therefore keeps the implementation that is
# running, or starts a daemon if none is running.
- name: Report the unfinished change
  ansible.builtin.fail:
    msg: >-
      {{ hdfs_ha_daemon }} is down, or an earlier run did not finish changing it. A run without --check repairs this
      host first, and then checks the cluster.
  when: ansible_check_mode

- name: Return to the version from before the unfinished upgrade
  ansible.builtin.command: "{{ hdfs_ha_run }} restore {{ hdfs_ha_daemon }} rust"
  when: not hdfs_ha_found.is_switching and hdfs_ha_action != 'rollback'
  register: hdfs_ha_restored
  changed_when: true

- name: Finish the switch
  ansible.builtin.include_tasks: switch.yml
  vars:
    hdfs_ha_wanted: "{{ hdfs_ha_target if hdfs_ha_found.running == 'none' else hdfs_ha_found.running }}"
  when: hdfs_ha_restored is skipped

- name: Examine the host again
  ansible.builtin.import_tasks: discover.yml
