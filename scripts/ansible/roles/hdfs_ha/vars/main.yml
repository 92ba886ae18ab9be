---
hdfs_ha_script: /run/hdfs-ha-quorum-ansible.sh
# setsid lets a step finish if the SSH connection is lost between stopping one daemon and starting the other.
hdfs_ha_run: >-
  env TIMEOUT={{ hdfs_ha_timeout | int }} STAGING={{ hdfs_ha_staging | quote }}
  GIVEN_HADOOP_HOME={{ hdfs_ha_hadoop_home | quote }} SUPERUSER={{ hdfs_ha_superuser | default('') | quote }}
  setsid bash {{ hdfs_ha_script }}
hdfs_ha_staging: "{{ hdfs_ha_staging_parent }}/hdfs-ha-quorum-staging"

hdfs_ha_target: "{{ 'hadoop' if hdfs_ha_action == 'rollback' else 'rust' }}"
hdfs_ha_origin: "{{ 'hadoop' if hdfs_ha_action == 'migrate' else 'rust' }}"
hdfs_ha_titles:
  journalnode: { hadoop: Hadoop's JournalNode, rust: journalnode }
  zkfc-rs: { hadoop: Hadoop's ZKFC, rust: zkfc-rs }

hdfs_ha_package_patterns:
  deb: "_*_{{ hdfs_ha_host.machine | replace('x86_64', 'amd64') | replace('aarch64', 'arm64') }}.deb"
  rpm: "-[0-9]*.{{ hdfs_ha_host.machine }}.rpm"

# These variables interpret the latest health check.
hdfs_ha_status: "{{ hdfs_ha_health.stdout | from_json }}"
hdfs_ha_health_problems: "{{ lookup('ansible.builtin.template', 'health_problems.j2') | default('', true) | trim }}"
hdfs_ha_inventory_problems: "{{ lookup('ansible.builtin.template', 'inventory_problems.j2') | default('', true) | trim }}"
# The last attempt does not fail the query, so that a later task prints the reasons instead of the whole JSON report.
hdfs_ha_is_last_attempt: "{{ hdfs_ha_health.attempts > hdfs_ha_health_retries | int }}"
hdfs_ha_election: "{{ lookup('ansible.builtin.template', 'election.j2') | from_yaml }}"

# This variable interprets the command results in hdfs_ha_reports.
hdfs_ha_check_problems: "{{ lookup('ansible.builtin.template', 'check_problems.j2') | default('', true) | trim }}"
