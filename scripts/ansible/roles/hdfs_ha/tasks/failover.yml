---
# A controller that has just started refuses until it has checked its NameNode. Every attempt has the same target, so
# the attempts cause at most one failover.
- name: Fail over to the standby with the lowest lag
  ansible.builtin.command: "{{ hdfs_ha_run }} failover zkfc-rs {{ hdfs_ha_election[0].successor | quote }}"
  register: hdfs_ha_failover
  until: hdfs_ha_failover.rc == 0 or hdfs_ha_failover.stderr is not search('not (currently )?healthy')
  retries: 5
  delay: 2
  changed_when: true

- name: Require a healthy cluster after the failover
  ansible.builtin.import_tasks: health.yml

- name: Stop if this NameNode is active again
  ansible.builtin.fail:
    msg: The NameNode on this host is active again after the failover. Read the log of the other NameNode.
  when: hdfs_ha_election[0].may_be_active
