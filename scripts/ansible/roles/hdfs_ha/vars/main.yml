---
hdfs_ha_script: /run/hdfs-ha-quorum-ansible.sh
# setsid lets a step finish if the SSH connection is lost between stopping one daemon and starting the other.
hdfs_ha_run: >-
  env TIMEOUT={{ hdfs_ha_timeout | int }} STAGING={{ hdfs_ha_staging | quote }}
  GIVEN_HADOOP_HOME={{ hdfs_ha_hadoop_home | quote }} SUPERUSER={{ hdfs_ha_superuser | default('') | quote }}
  ADDRESSES={{ hdfs_ha_host.addresses | default('') | quote }} setsid bash {{ hdfs_ha_script }}
hdfs_ha_staging: "{{ hdfs_ha_staging_parent }}/hdfs-ha-quorum-staging"

# INI inventories and `-e NAME=VALUE` pass a list as a string.
hdfs_ha_extra_paths: >-
  {{ hdfs_ha_writable_paths or [] if hdfs_ha_writable_paths is not string
     else hdfs_ha_writable_paths | from_yaml if hdfs_ha_writable_paths is match(' *[[]')
     else hdfs_ha_writable_paths | replace(',', ' ') | split }}

# The host that reports the state of the NameNodes: this host if it has a controller, and otherwise the first that has.
hdfs_ha_reporter: >-
  {{ ([inventory_hostname] + ansible_play_hosts_all) | map('extract', hostvars) | selectattr('hdfs_ha_plan', 'defined')
     | selectattr('hdfs_ha_plan.present', 'contains', 'zkfc-rs') | map(attribute='inventory_hostname')
     | first | default('') }}
# With Kerberos, the JournalNodes may accept only the NameNodes' principal, so only a NameNode's host can query them.
hdfs_ha_is_delegated: >-
  {{ hdfs_ha_host.daemons.values() | selectattr('uses_kerberos') | list | length > 0 and hdfs_ha_reporter != '' }}
hdfs_ha_query_host: "{{ hdfs_ha_reporter if hdfs_ha_is_delegated | bool else inventory_hostname }}"
hdfs_ha_query_daemon: "{{ 'zkfc-rs' if hdfs_ha_is_delegated | bool else 'journalnode' }}"

hdfs_ha_target: "{{ 'hadoop' if hdfs_ha_action == 'rollback' else 'rust' }}"
hdfs_ha_origin: "{{ 'hadoop' if hdfs_ha_action in ['migrate', 'supervise'] else 'rust' }}"
hdfs_ha_titles:
  journalnode: { hadoop: Hadoop's JournalNode, rust: journalnode }
  zkfc-rs: { hadoop: Hadoop's ZKFC, rust: zkfc-rs }
  hdfs-ha-namenode: { hadoop: Hadoop's own NameNode service, rust: hdfs-ha-namenode }
hdfs_ha_daemons_of_action:
  migrate: [journalnode, zkfc-rs]
  upgrade: [journalnode, zkfc-rs]
  supervise: [hdfs-ha-namenode]
  rollback: [hdfs-ha-namenode, journalnode, zkfc-rs]
hdfs_ha_daemon_of_phase:
  standby_namenodes: hdfs-ha-namenode
  active_namenodes: hdfs-ha-namenode
  journalnodes: journalnode
  standbys: zkfc-rs
  actives: zkfc-rs

hdfs_ha_package_patterns:
  deb: "_*_{{ hdfs_ha_host.machine | replace('x86_64', 'amd64') | replace('aarch64', 'arm64') }}.deb"
  rpm: "-[0-9]*.{{ hdfs_ha_host.machine }}.rpm"

# The edits directories and the journals in them, according to `journalnode check`.
hdfs_ha_journal_paths: >-
  {{ hdfs_ha_checks.results | default([]) | selectattr('item', 'eq', 'journalnode') | map(attribute='stdout') | map('from_json')
     | map(attribute='findings', default=[]) | flatten | selectattr('part', 'eq', 'directories') | map(attribute='what')
     | select('match', '/') | map('regex_replace', '/+$', '') | unique | list }}

# An upgrade makes neither a broken fencing method before shell(/bin/true), nor a missing HTTP/ key or policy file, any worse. A
# migration stops, because Hadoop's daemons may be safe with those. An invalid whitelist entry harms only Hadoop's daemons, which
# an upgrade does not restart.
hdfs_ha_tolerated_findings: >-
  {{ hdfs_ha_findings | selectattr('found', 'search',
       'would report success without stopping the NameNode|does not verify client identities|so its ACLs do not apply'
       ~ '|Hadoop rejects a whitelist entry')
     | list if hdfs_ha_action == 'upgrade' else [] }}

# The rows of `journalnode check` and `zkfc-rs doctor` on this host.
hdfs_ha_findings: >-
  {{ hdfs_ha_checks.results | default([]) | map(attribute='stdout') | map('from_json') | map(attribute='findings', default=[])
     | flatten }}

# The rows about users whom a group mapping locks out.
hdfs_ha_group_findings: >-
  {{ hdfs_ha_findings | selectattr('what', 'eq', 'hadoop.security.group.mapping') | selectattr('found', 'search', 'are locked out')
     | list }}

# The users of the NameNodes and controllers, except the user of this host's JournalNode.
hdfs_ha_caller_users: >-
  {{ (ansible_play_hosts | map('extract', hostvars, ['hdfs_ha_host', 'namenode_user']) | list
      + ansible_play_hosts | map('extract', hostvars, ['hdfs_ha_host', 'daemons', 'zkfc-rs', 'user']) | list)
     | select | unique | reject('eq', hdfs_ha_host.daemons.journalnode.user) | list }}

# The rows about NameNodes for which the test of fencing has found a fault, or has no result.
hdfs_ha_fencing_findings: >-
  {{ hdfs_ha_findings | selectattr('part', 'eq', 'fencing') | selectattr('what', 'search', '/') | rejectattr('state', 'eq', 'ok')
     | list }}

# What to do if a host of the cluster is not a part of this run.
hdfs_ha_missing_host_advice: >-
  {{ 'The playbooks must see the whole cluster, so run this one without --limit. To leave a host unchanged, set'
     ~ ' hdfs_ha_daemons=[] for that host.' if ansible_limit is defined
     else 'Add the missing hosts to the ' ~ ('inventory' if hdfs_ha_hosts | default('all') == 'all' else 'group ' ~ hdfs_ha_hosts) ~ '.' }}

# These variables interpret the latest health check.
hdfs_ha_status: "{{ hdfs_ha_health.stdout | from_json }}"
hdfs_ha_health_problems: "{{ lookup('ansible.builtin.template', 'health_problems.j2') | default('', true) | trim }}"
hdfs_ha_inventory_problems: "{{ lookup('ansible.builtin.template', 'inventory_problems.j2') | default('', true) | trim }}"
# The last attempt does not fail the query, so that a later task prints the reasons instead of the whole JSON report.
hdfs_ha_is_last_attempt: "{{ hdfs_ha_health.attempts > hdfs_ha_health_retries | int }}"
hdfs_ha_election: "{{ lookup('ansible.builtin.template', 'election.j2') | from_yaml }}"
hdfs_ha_evidence: "{{ lookup('ansible.builtin.template', 'evidence.j2') | from_yaml }}"

# This variable interprets the command results in hdfs_ha_reports.
hdfs_ha_check_problems: "{{ lookup('ansible.builtin.template', 'check_problems.j2') | default('', true) | trim }}"
