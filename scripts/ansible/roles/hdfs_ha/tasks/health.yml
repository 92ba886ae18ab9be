---
- name: Query the state of the cluster
  ansible.builtin.command: "{{ hdfs_ha_run }} health zkfc-rs"
  delegate_to: "{{ hdfs_ha_reporter }}"
  register: hdfs_ha_health
  until: hdfs_ha_health.rc == 0 and not hdfs_ha_health_problems
  retries: "{{ hdfs_ha_health_retries }}"
  delay: 2
  changed_when: false
  # The next task prints the reasons instead of the whole JSON report.
  ignore_errors: true
  no_log: "{{ ansible_verbosity == 0 }}"

- name: Stop if the cluster is unhealthy
  ansible.builtin.fail:
    msg: "{{ hdfs_ha_health.stderr_lines if hdfs_ha_health.rc else hdfs_ha_health_problems.splitlines() }}"
  when: hdfs_ha_health.rc != 0 or hdfs_ha_health_problems | length > 0
