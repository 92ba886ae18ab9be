---
- name: Query the state of the cluster
  ansible.builtin.command: "{{ hdfs_ha_run }} health zkfc-rs"
  delegate_to: "{{ hdfs_ha_reporter }}"
  register: hdfs_ha_health
  until: hdfs_ha_health.rc != 0 or not hdfs_ha_health_problems or hdfs_ha_is_last_attempt | bool
  retries: "{{ hdfs_ha_health_retries | int + 1 }}"
  delay: 2
  changed_when: false

- name: Stop if the cluster is unhealthy
  ansible.builtin.fail:
    msg: "{{ hdfs_ha_health_problems.splitlines() }}"
  when: hdfs_ha_health_problems | length > 0
