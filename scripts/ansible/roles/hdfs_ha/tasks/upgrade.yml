---
- name: Save the installed programs and units
  ansible.builtin.command: "{{ hdfs_ha_run }} back_up {{ hdfs_ha_daemon }}"
  changed_when: true

- name: Upgrade the daemon, or put the host back
  block:
    - name: Install the new package
      ansible.builtin.import_tasks: install.yml
      vars:
        hdfs_ha_files: "{{ hdfs_ha_plan.packages | dict2items | selectattr('key', 'eq', hdfs_ha_daemon) }}"

    - name: Reload {{ hdfs_ha_daemon }}
      ansible.builtin.command: "{{ hdfs_ha_run }} reload {{ hdfs_ha_daemon }}"
      changed_when: true

    - name: Require a healthy cluster after the reload
      ansible.builtin.import_tasks: health.yml
  rescue:
    - name: Restore the saved programs and units
      ansible.builtin.command: >-
        {{ hdfs_ha_run }} restore {{ hdfs_ha_daemon }} {{ hdfs_ha_host.daemons[hdfs_ha_daemon].running }}
      changed_when: true

    - name: Stop after putting the host back
      ansible.builtin.fail:
        msg: >-
          The previous files of {{ hdfs_ha_daemon }} are restored on {{ inventory_hostname }}, although the package
          manager may list the new version. Correct the problem, and run the playbook again. The failure was:
          {{ ansible_failed_result.stderr | default('') or ansible_failed_result.msg }}

- name: Record that the upgrade is complete
  ansible.builtin.command: "{{ hdfs_ha_run }} finish_upgrade {{ hdfs_ha_daemon }}"
  changed_when: true
