---
# With `serial: 1`, a failed or unreachable host is a failed batch, which stops the whole playbook.

- name: Check all hosts
  hosts: "{{ hdfs_ha_hosts | default('all') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: ../../roles/hdfs_ha
      hdfs_ha_phase: preflight

# Only `supervise` and `rollback` restart a NameNode.
- name: Move the standby NameNodes into or out of their unit, one at a time
  hosts: "{{ hdfs_ha_hosts | default('all') }}"
  become: true
  gather_facts: false
  serial: 1
  roles:
    - role: ../../roles/hdfs_ha
      hdfs_ha_phase: standby_namenodes

- name: Move the active NameNodes into or out of their unit, one at a time
  hosts: "{{ hdfs_ha_hosts | default('all') }}"
  become: true
  gather_facts: false
  serial: 1
  roles:
    - role: ../../roles/hdfs_ha
      hdfs_ha_phase: active_namenodes

- name: Change the JournalNodes, one at a time
  hosts: "{{ hdfs_ha_hosts | default('all') }}"
  become: true
  gather_facts: false
  serial: 1
  roles:
    - role: ../../roles/hdfs_ha
      hdfs_ha_phase: journalnodes

- name: Change the controllers of the standby NameNodes, one at a time
  hosts: "{{ hdfs_ha_hosts | default('all') }}"
  become: true
  gather_facts: false
  serial: 1
  roles:
    - role: ../../roles/hdfs_ha
      hdfs_ha_phase: standbys

- name: Change the controllers of the active NameNodes, one at a time
  hosts: "{{ hdfs_ha_hosts | default('all') }}"
  become: true
  gather_facts: false
  serial: 1
  roles:
    - role: ../../roles/hdfs_ha
      hdfs_ha_phase: actives
