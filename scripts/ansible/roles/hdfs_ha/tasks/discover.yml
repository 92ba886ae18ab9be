---
- name: Find the daemons
  ansible.builtin.command: "{{ hdfs_ha_run }} discover"
  register: hdfs_ha_discovery
  changed_when: false
  check_mode: false

- name: Remember the daemons
  ansible.builtin.set_fact:
    hdfs_ha_host: "{{ hdfs_ha_discovery.stdout | from_json }}"

- name: Make a plan
  ansible.builtin.set_fact:
    hdfs_ha_plan: "{{ lookup('ansible.builtin.template', 'plan.j2') | from_yaml }}"
    hdfs_ha_superuser: >-
      {{ hdfs_ha_host.namenode_user or ansible_play_hosts | map('extract', hostvars, ['hdfs_ha_host', 'namenode_user'])
         | select | first | default('') }}
