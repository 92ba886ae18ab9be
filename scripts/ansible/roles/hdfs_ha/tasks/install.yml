---
- name: Install packages from a temporary directory
  when: hdfs_ha_files | length > 0 and not ansible_check_mode
  block:
    - name: Copy the packages
      ansible.builtin.copy:
        src: "{{ item.value }}"
        dest: "{{ hdfs_ha_staging }}/"
        mode: "0644"
      loop: "{{ hdfs_ha_files }}"

    - name: Install the packages
      ansible.builtin.command: "{{ hdfs_ha_run }} install {{ item.key }} {{ item.value | basename | quote }}"
      loop: "{{ hdfs_ha_files }}"
      changed_when: true

    - name: Delete the package files
      ansible.builtin.file:
        path: "{{ hdfs_ha_staging }}"
        state: absent
