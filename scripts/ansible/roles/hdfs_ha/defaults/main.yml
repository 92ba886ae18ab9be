---
# The absolute path of the directory on the control node that contains the deb or rpm packages of one version.
hdfs_ha_packages: ""
# The daemons to change. Set this per host to migrate a part of the cluster. Only the playbooks supervise and rollback
# change hdfs-ha-namenode.
hdfs_ha_daemons: [journalnode, zkfc-rs, hdfs-ha-namenode]
# The timeout in seconds for each wait: for ok-to-stop, for a daemon to start, and for a node to catch up.
hdfs_ha_timeout: 300
# How often a failed health check is repeated, at intervals of 2 s, before the cluster counts as unhealthy.
hdfs_ha_health_retries: 10
# Hadoop's installation directory. If this is empty, the role reads the directory from Hadoop's processes.
hdfs_ha_hadoop_home: ""
# Additional directories that journalnode must be able to write, such as a custom dfs.journalnode.index.dir.
hdfs_ha_writable_paths: []
# The package format, deb or rpm.
hdfs_ha_package_format: "{{ hdfs_ha_host.format }}"
# A temporary directory on the hosts, from which the tools run before they are installed. It must not be mounted noexec.
hdfs_ha_staging_parent: /var/cache
