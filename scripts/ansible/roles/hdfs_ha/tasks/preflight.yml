---
- name: Refuse invalid variables
  ansible.builtin.fail:
    msg: "{{ hdfs_ha_invalid.splitlines() }}"
  vars:
    hdfs_ha_invalid: "{{ lookup('ansible.builtin.template', 'variable_problems.j2') | default('', true) | trim }}"
  when: hdfs_ha_invalid | length > 0

# Cloned VMs share the machine-id, and even the boot ID if their memory was cloned. Containers differ in the PID namespace.
- name: Identify the machine
  ansible.builtin.shell: cat /proc/sys/kernel/random/boot_id /proc/sys/kernel/hostname && readlink /proc/self/ns/pid
  register: hdfs_ha_identity
  changed_when: false
  check_mode: false

- name: Refuse a machine that the inventory names twice
  ansible.builtin.fail:
    msg: >-
      The inventory names one machine more than once: {{ hdfs_ha_aliases | join(', ') }}.
      Use one name for that machine in all groups.
  vars:
    hdfs_ha_aliases: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('hdfs_ha_identity.stdout', 'eq', hdfs_ha_identity.stdout)
         | map(attribute='inventory_hostname') | sort }}
  when: hdfs_ha_aliases | length > 1

- name: Copy the role's script to a temporary file
  ansible.builtin.copy:
    content: "{{ query('ansible.builtin.file', *hdfs_ha_parts) | join('\n\n') }}\n"
    dest: "{{ hdfs_ha_script }}"
    mode: "0600"
  vars:
    hdfs_ha_parts: [discover.sh, environment.sh, units.sh, shim.sh, tools.sh, checks.sh, switch.sh, namenode.sh, packages.sh, main.sh]
  changed_when: false
  check_mode: false
  diff: false

- name: Examine the host
  ansible.builtin.import_tasks: discover.yml

- name: Recover from an interrupted run
  ansible.builtin.include_tasks: recover.yml
  loop: "{{ hdfs_ha_daemons_of_action[hdfs_ha_action] }}"
  loop_control:
    loop_var: hdfs_ha_daemon
  vars:
    hdfs_ha_found: "{{ hdfs_ha_host.daemons[hdfs_ha_daemon] }}"
  when:
    - hdfs_ha_daemon in hdfs_ha_daemons
    # A daemon that no longer starts must not prevent its own rollback.
    - >-
      hdfs_ha_found.is_switching or (hdfs_ha_found.running == 'none' and hdfs_ha_found.is_enabled
      and (hdfs_ha_found.is_upgrading or (hdfs_ha_action == 'rollback' and hdfs_ha_found.has_record)))

- name: Remember which daemons to change
  ansible.builtin.set_fact:
    hdfs_ha_remaining: "{{ hdfs_ha_plan.change }}"

- name: Refuse a host that the role cannot handle
  ansible.builtin.fail:
    msg: "{{ hdfs_ha_plan.problems }}"
  when: hdfs_ha_plan.problems | length > 0

- name: Refuse a run without a controller
  ansible.builtin.fail:
    msg: >-
      {{ 'No controller is running on the NameNode hosts of this run. Start the controllers. If the cluster has no automatic'
         ~ ' failover, follow the manual steps in docs/swap.md.' if hdfs_ha_superuser
         else 'No host of this run has a running NameNode or controller. ' ~ hdfs_ha_missing_host_advice }}
  when: not hdfs_ha_reporter

- name: Check the cluster and the host
  ansible.builtin.import_tasks: verify.yml

- name: Show the plan
  ansible.builtin.debug:
    msg: >-
      {{ 'Upgrade ' ~ item if hdfs_ha_action == 'upgrade' else
      'Replace ' ~ hdfs_ha_titles[item][hdfs_ha_origin] ~ ' with ' ~ hdfs_ha_titles[item][hdfs_ha_target] }}
      (user: {{ hdfs_ha_host.daemons[item].user or 'none' }},
      site files: {{ hdfs_ha_host.daemons[item].conf_dir or 'none' }},
      Hadoop's unit: {{ hdfs_ha_host.daemons[item].hadoop_unit or 'none' }})
  loop: "{{ hdfs_ha_plan.change }}"
  changed_when: ansible_check_mode

- name: Point out the consequences of self-fencing
  ansible.builtin.debug:
    msg: >-
      With dfs.ha.zkfc.rs.self-fencing=true, zkfc-rs kills the active NameNode if its host is partitioned for about as long as
      ha.zookeeper.session-timeout.ms (10 s by default). zkfc-rs then also writes to ZooKeeper every 2 s, so make sure that zoo.cfg
      sets autopurge.purgeInterval on every server. See docs/power-loss.md.
  # `zkfc-rs doctor` has a row about autopurge only if self-fencing is on.
  when: "'zkfc-rs' in hdfs_ha_plan.change and 'autopurge' in hdfs_ha_findings | map(attribute='what')"

- name: Point out problems that do not prevent an upgrade
  ansible.builtin.debug:
    msg: "{{ item.part }}, {{ item.what }}: {{ item.found }}. To do: {{ item.remedy }}."
  loop: "{{ hdfs_ha_tolerated_findings }}"
  loop_control:
    label: "{{ item.what }}"

- name: Point out that fencing by evidence no longer exists
  ansible.builtin.debug:
    msg: "{{ hdfs_ha_evidence.warning }}"
  when: hdfs_ha_evidence.warning | length > 0

- name: Point out that scripts may start Hadoop's daemon again
  ansible.builtin.debug:
    msg: >-
      {{ hdfs_ha_titles[item].hadoop }} has no unit that the playbook could disable. If rc.local, cron or start-dfs.sh starts
      that daemon, follow "Disable the old services" in docs/swap.md.
  loop: "{{ hdfs_ha_plan.change if hdfs_ha_action == 'migrate' else [] }}"
  when: not hdfs_ha_host.daemons[item].hadoop_unit

- name: Install and configure the packages
  ansible.builtin.include_tasks: prepare.yml
  when: hdfs_ha_action == 'migrate'

- name: Stop unless every host has passed its checks
  ansible.builtin.fail:
    msg: "These hosts failed: {{ ansible_play_hosts_all | difference(ansible_play_hosts) | join(', ') }}."
  when: ansible_play_hosts_all | length != ansible_play_hosts | length
