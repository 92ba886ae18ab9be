# Each alert fires when it should, and not before. Run by scripts/alerts.
#
# The values of the first four tests were scraped from a cluster of `scripts/quickstart` after the fault that the test
# names, and are extrapolated at the rate that they had there. The values of the other tests are synthetic.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a cluster that is well
    interval: 1m
    input_series:
      - series: zkfc_active_namenodes{nameservice="nsd1907", instance="nn01:8029"}
        values: 1x60
      - series: zkfc_clock_ahead_seconds{server="nn01:8019", instance="nn01:8029"}
        values: 0.004x60
      - series: zkfc_clock_ahead_seconds{server="nn02:8019", instance="nn01:8029"}
        values: -0.003x60
      - series: zkfc_clock_ahead_seconds{server="node1:8485", instance="nn01:8029"}
        values: 0.004x60
      - series: zkfc_clock_ahead_seconds{server="node2:8485", instance="nn01:8029"}
        values: 0.005x60
      - series: zkfc_clock_ahead_seconds{server="node3:8485", instance="nn01:8029"}
        values: 0.004x60
      - series: zkfc_fencing_test_ok{namenode="nn2", instance="nn01:8029"}
        values: 1x60
      - series: zkfc_namenode_lag_txns{nameservice="nsd1907",namenode="nn1",role="standby", instance="nn01:8029"}
        values: 1x60
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="journalnode", instance="nn01:8029"}
        values: 1x60
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="namenode", instance="nn01:8029"}
        values: 1x60
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="zookeeper", instance="nn01:8029"}
        values: 1x60
      - series: zkfc_ticket_end_timestamp_seconds{instance="nn01:8029"}
        values: 0x60
      - series: zkfc_txns_since_checkpoint{nameservice="nsd1907", instance="nn01:8029"}
        values: 521x60
      - series: zkfc_verdict{nameservice="nsd1907",level="ok",sentence="nn2 is active. The service survives the loss of one more NameNode, JournalNode or ZooKeeper server.", instance="nn01:8029"}
        values: 1x60
      - series: zkfc_active_namenodes{nameservice="nsd1907", instance="nn02:8029"}
        values: 1x60
      - series: zkfc_clock_ahead_seconds{server="nn01:8019", instance="nn02:8029"}
        values: 0.004x60
      - series: zkfc_clock_ahead_seconds{server="nn02:8019", instance="nn02:8029"}
        values: 0.002x60
      - series: zkfc_clock_ahead_seconds{server="node1:8485", instance="nn02:8029"}
        values: 0.003x60
      - series: zkfc_clock_ahead_seconds{server="node2:8485", instance="nn02:8029"}
        values: 0.004x60
      - series: zkfc_clock_ahead_seconds{server="node3:8485", instance="nn02:8029"}
        values: 0.001x60
      - series: zkfc_fencing_test_ok{namenode="nn1", instance="nn02:8029"}
        values: 1x60
      - series: zkfc_namenode_lag_txns{nameservice="nsd1907",namenode="nn1",role="standby", instance="nn02:8029"}
        values: 1x60
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="journalnode", instance="nn02:8029"}
        values: 1x60
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="namenode", instance="nn02:8029"}
        values: 1x60
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="zookeeper", instance="nn02:8029"}
        values: 1x60
      - series: zkfc_ticket_end_timestamp_seconds{instance="nn02:8029"}
        values: 0x60
      - series: zkfc_txns_since_checkpoint{nameservice="nsd1907", instance="nn02:8029"}
        values: 521x60
      - series: zkfc_verdict{nameservice="nsd1907",level="ok",sentence="nn2 is active. The service survives the loss of one more NameNode, JournalNode or ZooKeeper server.", instance="nn02:8029"}
        values: 1x60
      - series: journalnode_certificate_end_timestamp_seconds{instance="node1:8480"}
        values: 0x60
      - series: journalnode_disk_stalled_seconds{journal="nsd1907", instance="node1:8480"}
        values: 0x60
      - series: journalnode_free_space_bytes{journal="nsd1907", instance="node1:8480"}
        values: 29481283584-118784x60
      - series: journalnode_free_space_reserve_bytes{journal="nsd1907", instance="node1:8480"}
        values: 67108864x60
      - series: journalnode_out_of_step{journal="nsd1907", instance="node1:8480"}
        values: 0x60
      - series: journalnode_sync_seconds{journal="nsd1907",window="300s",quantile="0.5", instance="node1:8480"}
        values: 0x60
      - series: journalnode_ticket_end_timestamp_seconds{instance="node1:8480"}
        values: 0x60
      - series: journalnode_certificate_end_timestamp_seconds{instance="node2:8480"}
        values: 0x60
      - series: journalnode_disk_stalled_seconds{journal="nsd1907", instance="node2:8480"}
        values: 0x60
      - series: journalnode_free_space_bytes{journal="nsd1907", instance="node2:8480"}
        values: 29481263104-118784x60
      - series: journalnode_free_space_reserve_bytes{journal="nsd1907", instance="node2:8480"}
        values: 67108864x60
      - series: journalnode_out_of_step{journal="nsd1907", instance="node2:8480"}
        values: 0x60
      - series: journalnode_sync_seconds{journal="nsd1907",window="300s",quantile="0.5", instance="node2:8480"}
        values: 0x60
      - series: journalnode_ticket_end_timestamp_seconds{instance="node2:8480"}
        values: 0x60
    alert_rule_test:
      - {eval_time: 1h, alertname: HdfsNoActiveNameNode, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsQuorumMissing, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsOverviewMissing, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsEditsPileUp, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsObserverBehind, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsBackupOld, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsFencingWouldFail, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsNoSpareServer, exp_alerts: []}
      - {eval_time: 1h, alertname: JournalNodeLeftOut, exp_alerts: []}
      - {eval_time: 1h, alertname: JournalNodeDiskFull, exp_alerts: []}
      - {eval_time: 1h, alertname: JournalNodeDiskFills, exp_alerts: []}
      - {eval_time: 1h, alertname: JournalNodeSlowDisk, exp_alerts: []}
      - {eval_time: 1h, alertname: JournalNodeDiskStalled, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsClockOff, exp_alerts: []}
      - {eval_time: 1h, alertname: JournalNodeCertificateExpires, exp_alerts: []}
      - {eval_time: 1h, alertname: JournalNodeTicketExpires, exp_alerts: []}
      - {eval_time: 1h, alertname: ControllerTicketExpires, exp_alerts: []}

  - name: no controller sees two JournalNodes, and only one controller is partitioned from ZooKeeper
    interval: 1m
    input_series:
      - series: zkfc_spare_servers{nameservice="ns",kind="journalnode", instance="nn01:8029"}
        values: -1x5
      - series: zkfc_spare_servers{nameservice="ns",kind="journalnode", instance="nn02:8029"}
        values: -2x5
      - series: zkfc_verdict{nameservice="ns",level="trouble",sentence="HDFS cannot write.", instance="nn01:8029"}
        values: 1x5
      - series: zkfc_verdict{nameservice="ns",level="trouble",sentence="HDFS cannot write.", instance="nn02:8029"}
        values: 1x5
      - series: zkfc_spare_servers{nameservice="ns",kind="zookeeper", instance="nn02:8029"}
        values: -1x5
    alert_rule_test:
      - eval_time: 2m
        alertname: HdfsQuorumMissing
        exp_alerts:
          - exp_labels: {severity: critical, nameservice: ns, kind: journalnode}
            exp_annotations:
              summary: No controller of ns sees a journalnode quorum
              description: HDFS cannot write. Run zkfc-rs status.
              action: Start the stopped servers. Without the JournalNodes, HDFS cannot write. Without ZooKeeper, no standby can take over.
              manual: docs/recovery.md

  - name: one of five JournalNodes is down
    interval: 1m
    input_series:
      - series: zkfc_verdict{nameservice="nsd1907",level="warning",sentence="nn1 is active.", instance="nn01:8029"}
        values: 1x70
      - series: zkfc_verdict{nameservice="other",level="ok",sentence="nn1 is active.", instance="nn01:8029"}
        values: 1x70
    alert_rule_test:
      - {eval_time: 59m, alertname: HdfsNeedsAttention, exp_alerts: []}
      - eval_time: 1h
        alertname: HdfsNeedsAttention
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: nsd1907}
            exp_annotations:
              summary: nsd1907 has needed attention for an hour
              description: nn1 is active. Run zkfc-rs status, and follow its steps.
              manual: docs/recovery.md

  - name: automatic failover was paused, and the active NameNode killed
    interval: 1m
    input_series:
      - series: zkfc_active_namenodes{nameservice="nsd1907", instance="nn01:8029"}
        values: 0x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="journalnode", instance="nn01:8029"}
        values: 1x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="namenode", instance="nn01:8029"}
        values: -1x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="zookeeper", instance="nn01:8029"}
        values: 1x20
      - series: zkfc_verdict{nameservice="nsd1907",level="trouble",sentence="No NameNode is active. Automatic failover is paused, so no standby will take over.", instance="nn01:8029"}
        values: 1x20
    alert_rule_test:
      - eval_time: 2m
        alertname: HdfsNoActiveNameNode
        exp_alerts:
          - exp_labels: {severity: critical, nameservice: nsd1907}
            exp_annotations:
              summary: No NameNode is active in nameservice nsd1907
              description: No NameNode is active. Automatic failover is paused, so no standby will take over. Run zkfc-rs status.
              manual: docs/recovery.md#no-namenode-is-active

  - name: the key of sshfence was removed on the active's host
    interval: 1m
    input_series:
      - series: zkfc_active_namenodes{nameservice="nsd1907", instance="nn01:8029"}
        values: 1x20
      - series: zkfc_fencing_test_ok{namenode="nn2", instance="nn01:8029"}
        values: 0x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="journalnode", instance="nn01:8029"}
        values: 1x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="namenode", instance="nn01:8029"}
        values: 0x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="zookeeper", instance="nn01:8029"}
        values: 1x20
      - series: 'zkfc_verdict{nameservice="nsd1907",level="warning",sentence="nn2 is active. If the active NameNode fails, no standby will take over: nn1 cannot fence nn2.", instance="nn01:8029"}'
        values: 1x20
      - series: zkfc_active_namenodes{nameservice="nsd1907", instance="nn02:8029"}
        values: 1x20
      - series: zkfc_fencing_test_ok{namenode="nn1", instance="nn02:8029"}
        values: 1x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="journalnode", instance="nn02:8029"}
        values: 1x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="namenode", instance="nn02:8029"}
        values: 0x20
      - series: zkfc_spare_servers{nameservice="nsd1907",kind="zookeeper", instance="nn02:8029"}
        values: 1x20
      - series: 'zkfc_verdict{nameservice="nsd1907",level="warning",sentence="nn2 is active. If the active NameNode fails, no standby will take over: nn1 cannot fence nn2.", instance="nn02:8029"}'
        values: 1x20
    alert_rule_test:
      - eval_time: 15m
        alertname: HdfsNoSpareServer
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: nsd1907, kind: namenode}
            exp_annotations:
              summary: nsd1907 cannot tolerate the loss of one more namenode
              description: "nn2 is active. If the active NameNode fails, no standby will take over: nn1 cannot fence nn2. Run zkfc-rs status."
              manual: docs/recovery.md
      - eval_time: 15m
        alertname: HdfsFencingWouldFail
        exp_alerts:
          - exp_labels: {severity: warning, namenode: nn2, instance: "nn01:8029"}
            exp_annotations:
              summary: The controller at nn01:8029 would fail to fence nn2
              description: If nn2 hangs, the controller at nn01:8029 will take over late, without fencing, or not at all. Run zkfc-rs check-fence on that controller's host.
              manual: docs/failover.md#test-fencing

  - name: one directory cannot be snapshotted, and another nameservice misses snapshots during a failover
    interval: 1m
    input_series:
      - series: zkfc_backup_snapshot_failing{nameservice="ns1", directory="/user"}
        values: 1x30
      - series: zkfc_backup_snapshot_failing{nameservice="ns1", directory="/data"}
        values: 0x30
      - series: zkfc_backup_snapshot_failing{nameservice="ns2"}
        values: 1 1 0x28
    alert_rule_test:
      - {eval_time: 19m, alertname: HdfsSnapshotsFailing, exp_alerts: []}
      - eval_time: 21m
        alertname: HdfsSnapshotsFailing
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: ns1}
            exp_annotations:
              summary: The archiver cannot create or delete snapshots in ns1
              description: Without new snapshots, deleted files may not be recoverable. Without deletions, the disks fill. The archiver's log names the directories and the cause.
              manual: docs/backup.md#keep-snapshots

  # Four scrapes, a minute apart, while three clients wrote; times count from the first. The journal's disk had 512 MiB.
  - name: the standby and the archiver were killed, and the observer read no edits
    interval: 1m
    input_series:
      - series: zkfc_last_checkpoint_timestamp_seconds{nameservice="nsd1907", instance="nn01:8029"}
        values: -145.836x840
      - series: zkfc_txns_since_checkpoint{nameservice="nsd1907", instance="nn01:8029"}
        values: 3838 17327 30677 44117+13426x417
      - series: zkfc_namenode_lag_txns{nameservice="nsd1907", namenode="nn3", role="observer", instance="nn01:8029"}
        values: 3829 17318 30668 44108+13426x417
      - series: zkfc_backup_timestamp_seconds{nameservice="nsd1907", instance="nn01:8029"}
        values: -24.12x420
      - series: journalnode_free_space_bytes{journal="nsd1907", instance="node3:8480"}
        values: 532639744 531591168 530538496 528441344-1399467x340
      - series: journalnode_free_space_reserve_bytes{journal="nsd1907", instance="node3:8480"}
        values: 67108864x343
    alert_rule_test:
      - {eval_time: 13h, alertname: HdfsNoCheckpoint, exp_alerts: []}
      - {eval_time: 6h, alertname: HdfsEditsPileUp, exp_alerts: []}
      - {eval_time: 1h, alertname: HdfsObserverBehind, exp_alerts: []}
      - {eval_time: 19m, alertname: HdfsBackupOld, exp_alerts: []}
      - {eval_time: 330m, alertname: JournalNodeDiskFull, exp_alerts: []}
      - eval_time: 14h
        alertname: HdfsNoCheckpoint
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: nsd1907}
            exp_annotations:
              summary: nsd1907 has not been checkpointed for 14h 2m 25s
              description: The standby normally creates a checkpoint every hour. Without checkpoints, edits accumulate and NameNode restarts take longer. Run zkfc-rs status for the cause.
              manual: docs/monitoring.md#zkfc-rs-status
      - eval_time: 7h
        alertname: HdfsEditsPileUp
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: nsd1907}
            exp_annotations:
              summary: nsd1907 has 5.643M uncheckpointed transactions
              description: A NameNode must replay all of these transactions when it starts. Find out why the standby is not creating checkpoints.
              action: Run zkfc-rs status, which says whether the standby creates no checkpoints or cannot upload them.
              manual: docs/monitoring.md#zkfc-rs-status
      - eval_time: 90m
        alertname: HdfsObserverBehind
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: nsd1907, namenode: nn3}
            exp_annotations:
              summary: The observer nn3 of nsd1907 is 1.212M transactions behind
              description: Clients that read from this observer have to wait or get stale reads. Check the observer's load and the value of dfs.ha.tail-edits.period.
              manual: docs/reconfiguration.md#observers
      - eval_time: 20m
        alertname: HdfsBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: nsd1907}
            exp_annotations:
              summary: The backup of nsd1907 is 20m 24s old
              description: If all NameNodes and JournalNodes are lost, all changes made since the last backup will be lost. Check the archiver's log.
              action: Fix the fault soon. The archiver then catches up by itself, provided that the JournalNodes still have the edits.
              manual: docs/backup.md#keep-an-archive
      - eval_time: 61m
        alertname: JournalNodeDiskFills
        exp_alerts:
          - exp_labels: {severity: warning, journal: nsd1907, instance: "node3:8480"}
            exp_annotations:
              summary: The journal disk on node3:8480 will be full in 4h 31m 21s at the current rate
              description: Old segments are purged only after a checkpoint. If checkpoints are succeeding, either the disk is too small or another program is filling it up.
              manual: docs/install.md#sizing
      - eval_time: 333m
        alertname: JournalNodeDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, journal: nsd1907, instance: "node3:8480"}
            exp_annotations:
              summary: The journal disk on node3:8480 is almost full
              description: The JournalNode is about to run out of space for nsd1907. If the disks of two out of three JournalNodes fill up, HDFS will become unavailable.
              action: Free some space, but delete nothing in the journal's directory `current`. An excluded node rejoins by itself once it has space.
              manual: docs/install.md#sizing

  - name: one server has trouble
    interval: 1m
    input_series:
      - series: zkfc_fencing_test_ok{namenode="nn1", instance="nn02:8029"}
        values: 0x60
      - series: journalnode_out_of_step{journal="ns", instance="jn1:8480"}
        values: 1x60
      - series: journalnode_sync_seconds{journal="ns", instance="jn1:8480", window="300s", quantile="0.5"}
        values: 0.25x60
      - series: journalnode_disk_stalled_seconds{journal="ns", instance="jn1:8480"}
        values: 12x60
      - series: zkfc_clock_ahead_seconds{server="jn1:8485", instance="nn01:8029"}
        values: -30x60
      - series: journalnode_certificate_end_timestamp_seconds{instance="jn1:8480"}
        values: 90000x70
      - series: journalnode_ticket_end_timestamp_seconds{instance="jn1:8480"}
        values: 3660x60
      - series: zkfc_ticket_end_timestamp_seconds{instance="nn01:8029"}
        values: 3660x60
    alert_rule_test:
      - eval_time: 15m
        alertname: HdfsOverviewMissing
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No failover controller is reporting the state of HDFS
              description: Either no zkfc-rs instance is running, or Prometheus cannot scrape /metrics on any controller.
              action: Start the controllers, and check that they do not listen only on the loopback address. Until then, the alerts about NameNodes cannot fire.
              manual: docs/monitoring.md#alerts
      - eval_time: 15m
        alertname: HdfsFencingWouldFail
        exp_alerts:
          - exp_labels: {severity: warning, namenode: nn1, instance: "nn02:8029"}
            exp_annotations:
              summary: The controller at nn02:8029 would fail to fence nn1
              description: If nn1 hangs, the controller at nn02:8029 will take over late, without fencing, or not at all. Run zkfc-rs check-fence on that controller's host.
              manual: docs/failover.md#test-fencing
      - eval_time: 10m
        alertname: JournalNodeLeftOut
        exp_alerts:
          - exp_labels: {severity: warning, journal: ns, instance: "jn1:8480"}
            exp_annotations:
              summary: The active NameNode of ns has excluded JournalNode jn1:8480
              description: The JournalNode has not rejoined the quorum. Run journalnode status for the next step.
              action: Read the node's log. Its disk may be failing or slow, it may be unable to request a roll, the NameNode may be in safe mode, or too few other JournalNodes may be in sync.
              manual: docs/maintenance.md#requirements-for-safe-restarts
      - eval_time: 10m
        alertname: JournalNodeSlowDisk
        exp_alerts:
          - exp_labels: {severity: warning, journal: ns, instance: "jn1:8480", window: 300s, quantile: "0.5"}
            exp_annotations:
              summary: The journal disk on jn1:8480 is slow
              description: The JournalNode's median sync latency is 250ms. Check the disk with iostat -x 1.
              action: Look for other programs that use the disk, a failing disk or a degraded RAID. Put the edits on a dedicated disk.
              manual: docs/monitoring.md#find-the-cause-of-slow-writes
      - eval_time: 1m
        alertname: JournalNodeDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, journal: ns, instance: "jn1:8480"}
            exp_annotations:
              summary: The journal disk on jn1:8480 is not responding
              description: A disk operation has been running for 12s. Check dmesg for disk errors.
              action: If the operation takes longer than 20 s, the NameNode excludes this JournalNode. Replace a failing disk.
              manual: docs/recovery.md#new-or-empty-disk
      - eval_time: 10m
        alertname: HdfsClockOff
        exp_alerts:
          - exp_labels: {severity: warning, server: "jn1:8485", instance: "nn01:8029"}
            exp_annotations:
              summary: The clock on jn1:8485 is skewed
              description: The clock differs by 30s from the clock on nn01:8029. Check time synchronization on both hosts.
              action: Run chronyc tracking on both hosts, or ntpq -p if they use ntpd. If the skew reaches 5 minutes, Kerberos authentication fails.
              manual: docs/security.md#kerberos
      - eval_time: 1h
        alertname: JournalNodeCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: "jn1:8480"}
            exp_annotations:
              summary: The TLS certificate of jn1:8480 expires soon
              description: The certificate expires in 1d 0h 0m 0s. Install a new certificate in the keystore.
              action: Renew the certificate, which needs no restart. Otherwise standbys and peers will be unable to fetch segments from this node over HTTPS.
              manual: docs/security.md#certificates
      - eval_time: 50m
        alertname: JournalNodeTicketExpires
        exp_alerts:
          - exp_labels: {severity: critical, instance: "jn1:8480"}
            exp_annotations:
              summary: The Kerberos ticket of jn1:8480 has not been renewed
              description: The ticket expires in 11m 0s. Check the KDC and the keytab.
              action: Run kinit -kt KEYTAB PRINCIPAL as the JournalNode's user, to check that the KDC responds and that the keytab is current.
              manual: docs/security.md#an-outage-of-the-kdc
      - eval_time: 50m
        alertname: ControllerTicketExpires
        exp_alerts:
          - exp_labels: {severity: critical, instance: "nn01:8029"}
            exp_annotations:
              summary: The Kerberos ticket of the controller at nn01:8029 has not been renewed
              description: The ticket expires in 11m 0s. Check the KDC and the keytab.
              action: Run kinit -kt KEYTAB PRINCIPAL as the controller's user, to check that the KDC responds and that the keytab is current.
              manual: docs/security.md#an-outage-of-the-kdc

  - name: safe mode alerts once, and only if the active NameNode stays in it
    interval: 1m
    input_series:
      - series: zkfc_namenode_safe_mode{nameservice="ns", namenode="nn1", role="active", instance="nn01:8029"}
        values: 0 1x9 0x9
      - series: zkfc_namenode_safe_mode{nameservice="ns", namenode="nn1", role="active", instance="nn02:8029"}
        values: 0 1x9 0x9
      - series: zkfc_namenode_safe_mode{nameservice="ns", namenode="nn2", role="standby", instance="nn01:8029"}
        values: 1x20
      - series: zkfc_namenode_safe_mode{nameservice="ns", namenode="nn3", role="observer", instance="nn01:8029"}
        values: 1x20
      - series: zkfc_namenode_safe_mode{nameservice="restarted", namenode="nn1", role="active", instance="nn01:8029"}
        values: 1x3 0x16
    alert_rule_test:
      - {eval_time: 5m, alertname: HdfsActiveInSafeMode, exp_alerts: []}
      - eval_time: 6m
        alertname: HdfsActiveInSafeMode
        exp_alerts:
          - exp_labels: {severity: critical, nameservice: ns, namenode: nn1}
            exp_annotations:
              summary: The active NameNode nn1 of ns is in safe mode
              description: All writes fail while the active NameNode is in safe mode. Run zkfc-rs status to see the reason.
              manual: docs/recovery.md#writes-fail-or-hang
      - {eval_time: 11m, alertname: HdfsActiveInSafeMode, exp_alerts: []}

  - name: a long stall alerts once, and a short stall does not alert
    interval: 1m
    input_series:
      - series: zkfc_namenode_stalled_seconds{nameservice="ns", namenode="nn1", instance="nn01:8029"}
        values: 0 12 0 30 90 0
      - series: zkfc_namenode_stalled_seconds{nameservice="ns", namenode="nn1", instance="nn02:8029"}
        values: 0 8 0 26 86 0
    alert_rule_test:
      - {eval_time: 1m, alertname: HdfsNameNodeStalled, exp_alerts: []}
      - eval_time: 3m
        alertname: HdfsNameNodeStalled
        exp_alerts:
          - exp_labels: {severity: critical, nameservice: ns, namenode: nn1}
            exp_annotations:
              summary: The active NameNode nn1 of ns has been stalled for 30s
              description: Client requests are hanging. Run zkfc-rs status before you stop the NameNode, because a kill can lose acknowledged edits.
              manual: docs/recovery.md#writes-fail-or-hang
      - {eval_time: 5m, alertname: HdfsNameNodeStalled, exp_alerts: []}

  - name: an unknown number of active NameNodes neither raises the alert nor hides an outage
    interval: 1m
    input_series:
      - series: zkfc_active_namenodes{nameservice="ns", instance="nn01:8029"}
        values: 1 stale
      - series: zkfc_active_namenodes{nameservice="ns", instance="nn02:8029"}
        values: 1 stale _ _ 0 0
    alert_rule_test:
      - {eval_time: 3m, alertname: HdfsNoActiveNameNode, exp_alerts: []}
      - eval_time: 5m
        alertname: HdfsNoActiveNameNode
        exp_alerts:
          - exp_labels: {severity: critical, nameservice: ns}
            exp_annotations:
              summary: No NameNode is active in nameservice ns
              description: Run zkfc-rs status.
              manual: docs/recovery.md#no-namenode-is-active

  - name: a restore is left unfinished
    interval: 1m
    input_series:
      - series: zkfc_restore_unfinished{nameservice="ns", instance="nn01:8029"}
        values: 1x40 0x5
      - series: zkfc_restore_unfinished{nameservice="ns", instance="nn02:8029"}
        values: 1x40 0x5
      - series: zkfc_restore_unfinished{nameservice="other", instance="nn01:8029"}
        values: 0x46
    alert_rule_test:
      - {eval_time: 29m, alertname: HdfsRestoreUnfinished, exp_alerts: []}
      - eval_time: 30m
        alertname: HdfsRestoreUnfinished
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: ns}
            exp_annotations:
              summary: The restore of ns has not been finished
              description: The NameNodes will start in safe mode until the restore is finished. Verify the restored files, then run journalnode restore --finish.
              manual: docs/restore.md#restore
      - {eval_time: 41m, alertname: HdfsRestoreUnfinished, exp_alerts: []}

  # The median changes only when a window of 5 minutes is complete.
  - name: the syncs of one JournalNode take 1.5 s under load
    interval: 1m
    input_series:
      - series: journalnode_sync_seconds{journal="ns", instance="jn1:8480", window="300s", quantile="0.5"}
        values: 0.0005x4 1.5x15
      - series: journalnode_sync_seconds{journal="ns", instance="jn2:8480", window="300s", quantile="0.5"}
        values: 0.0005x20
    alert_rule_test:
      - {eval_time: 14m, alertname: JournalNodeSlowDisk, exp_alerts: []}
      - eval_time: 15m
        alertname: JournalNodeSlowDisk
        exp_alerts:
          - exp_labels: {severity: warning, journal: ns, instance: "jn1:8480", window: 300s, quantile: "0.5"}
            exp_annotations:
              summary: The journal disk on jn1:8480 is slow
              description: The JournalNode's median sync latency is 1.5s. Check the disk with iostat -x 1.
              action: Look for other programs that use the disk, a failing disk or a degraded RAID. Put the edits on a dedicated disk.
              manual: docs/monitoring.md#find-the-cause-of-slow-writes

  - name: a damaged segment, and a segment that was replaced at once
    interval: 1m
    input_series:
      - series: journalnode_damaged_segments{journal="j", instance="node1:8480"}
        values: 0x9 1x20
      - series: journalnode_segments_healed_total{journal="j", instance="node2:8480"}
        values: 0x19 1x10
    promql_expr_test:
      - expr: count(ALERTS{alertname="JournalNodeSegmentDamaged", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: count(ALERTS{alertname="JournalNodeSegmentDamaged", alertstate="firing"})
        eval_time: 16m
        exp_samples: [{value: 1}]
      - expr: count(ALERTS{alertname="JournalNodeSegmentDamaged", alertstate="firing"})
        eval_time: 26m
        exp_samples: [{value: 2}]

  - name: a controller that flaps, and a controller with planned failovers
    interval: 5m
    input_series:
      - series: zkfc_activations_total{instance="nn01:8029"}
        values: 0 0 0 1 2 3 4
      - series: zkfc_failed_activations_total{instance="nn01:8029"}
        values: 0x6
      - series: zkfc_graceful_failovers_total{instance="nn01:8029"}
        values: 0x6
      - series: zkfc_activations_total{instance="nn02:8029"}
        values: 0 0 0 1 2 3 4
      - series: zkfc_failed_activations_total{instance="nn02:8029"}
        values: 0x6
      - series: zkfc_graceful_failovers_total{instance="nn02:8029"}
        values: 0 0 0 1 2 3 4
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ControllerFlapping"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="ControllerFlapping"})
        eval_time: 30m
        exp_samples: [{labels: '{instance="nn01:8029"}', value: 1}]

  - name: one nameservice of a federation is no longer scraped
    interval: 1m
    input_series:
      - series: zkfc_verdict{nameservice="ns1", level="ok", instance="nn01:8029"}
        values: 1x60
      - series: zkfc_verdict{nameservice="ns2", level="ok", instance="nn03:8029"}
        values: 1x10 stale
    alert_rule_test:
      - {eval_time: 15m, alertname: HdfsNameserviceMissing, exp_alerts: []}
      - eval_time: 25m
        alertname: HdfsNameserviceMissing
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: ns2}
            exp_annotations:
              summary: No failover controller is reporting the state of ns2
              description: The alerts of this nameservice cannot fire. Scrape the controllers of all nameservices, or scrape zkfc-rs observe.
              action: Ignore this alert if you have removed the nameservice. It ends two hours after the last sample, even if the metrics are still missing.
              manual: docs/monitoring.md#alerts

  - name: short tickets that are renewed, and a long ticket that is not
    interval: 1m
    input_series:
      - series: journalnode_ticket_end_timestamp_seconds{instance="jn1:8480"}
        values: 3600x29 5400x29 7200x29
      - series: zkfc_ticket_end_timestamp_seconds{instance="nn01:8029"}
        values: 3600x29 5400x29 7200x29
      - series: journalnode_ticket_end_timestamp_seconds{instance="jn2:8480"}
        values: 36000x560
    alert_rule_test:
      - {eval_time: 29m, alertname: JournalNodeTicketExpires, exp_alerts: []}
      - {eval_time: 89m, alertname: JournalNodeTicketExpires, exp_alerts: []}
      - {eval_time: 89m, alertname: ControllerTicketExpires, exp_alerts: []}
      - {eval_time: 9h, alertname: JournalNodeTicketExpires, exp_alerts: []}
      - eval_time: 9h12m
        alertname: JournalNodeTicketExpires
        exp_alerts:
          - exp_labels: {severity: critical, instance: "jn2:8480"}
            exp_annotations:
              summary: The Kerberos ticket of jn2:8480 has not been renewed
              description: The ticket expires in 48m 0s. Check the KDC and the keytab.
              action: Run kinit -kt KEYTAB PRINCIPAL as the JournalNode's user, to check that the KDC responds and that the keytab is current.
              manual: docs/security.md#an-outage-of-the-kdc

  - name: the ticket alerts keep firing after a day without a ticket
    interval: 1m
    input_series:
      - series: journalnode_ticket_end_timestamp_seconds{instance="jn1:8480"}
        values: 1+60x1600
      - series: zkfc_ticket_end_timestamp_seconds{instance="nn01:8029"}
        values: 1+60x1600
    alert_rule_test:
      - eval_time: 26h
        alertname: JournalNodeTicketExpires
        exp_alerts:
          - exp_labels: {severity: critical, instance: "jn1:8480"}
            exp_annotations:
              summary: The Kerberos ticket of jn1:8480 has not been renewed
              description: The ticket expires in 1s. Check the KDC and the keytab.
              action: Run kinit -kt KEYTAB PRINCIPAL as the JournalNode's user, to check that the KDC responds and that the keytab is current.
              manual: docs/security.md#an-outage-of-the-kdc
      - eval_time: 26h
        alertname: ControllerTicketExpires
        exp_alerts:
          - exp_labels: {severity: critical, instance: "nn01:8029"}
            exp_annotations:
              summary: The Kerberos ticket of the controller at nn01:8029 has not been renewed
              description: The ticket expires in 1s. Check the KDC and the keytab.
              action: Run kinit -kt KEYTAB PRINCIPAL as the controller's user, to check that the KDC responds and that the keytab is current.
              manual: docs/security.md#an-outage-of-the-kdc

  - name: the alerts about a NameNode fire once for both controllers, and a burst raises none
    interval: 1m
    input_series:
      - series: zkfc_namenode_pressure{nameservice="ns", namenode="nn1", kind="rpc-queue", instance="nn01:8029"}
        values: 1x5 0x14
      - series: zkfc_namenode_pressure{nameservice="ns", namenode="nn1", kind="heap", instance="nn01:8029"}
        values: 1x20
      - series: zkfc_namenode_pressure{nameservice="ns", namenode="nn1", kind="heap", instance="nn02:8029"}
        values: 1x20
      - series: zkfc_missing_blocks{nameservice="ns", instance="nn01:8029"}
        values: 0x5 18x14
      - series: zkfc_namenode_failed_starts{nameservice="ns", namenode="nn2", instance="nn01:8029"}
        values: 0x5 2x14
      - series: zkfc_observer_stopped{nameservice="ns", namenode="nn3", instance="nn01:8029"}
        values: 0x5 1x14
    alert_rule_test:
      - {eval_time: 5m, alertname: HdfsNameNodeUnderPressure, exp_alerts: []}
      - {eval_time: 5m, alertname: HdfsBlocksMissing, exp_alerts: []}
      - {eval_time: 5m, alertname: HdfsNameNodeCannotStart, exp_alerts: []}
      - {eval_time: 5m, alertname: HdfsObserverStopped, exp_alerts: []}
      - eval_time: 12m
        alertname: HdfsNameNodeUnderPressure
        exp_alerts:
          - exp_labels: {severity: warning, nameservice: ns, namenode: nn1, kind: heap}
            exp_annotations:
              summary: NameNode nn1 of ns is under pressure (heap)
              description: The NameNode is short of heap, has long GC pauses, or has a full RPC queue. Run zkfc-rs status.
              action: For heap and gc, raise the heap of all NameNodes, and restart a standby first. For rpc-queue, zkfc-rs status names the users whose jobs make the most calls.
              manual: docs/monitoring.md#zkfc-rs-status
      - eval_time: 12m
        alertname: HdfsBlocksMissing
        exp_alerts:
          - exp_labels: {severity: critical, nameservice: ns}
            exp_annotations:
              summary: ns has 18 missing blocks
              description: Some files cannot be read, and a NameNode that restarts may stay in safe mode. Run zkfc-rs status.
              manual: docs/recovery.md#blocks-are-missing
      - eval_time: 12m
        alertname: HdfsNameNodeCannotStart
        exp_alerts:
          - exp_labels: {severity: critical, nameservice: ns, namenode: nn2}
            exp_annotations:
              summary: NameNode nn2 of ns exits while it loads its namespace
              description: Do not restart the active NameNode, whose memory may hold the only usable namespace. Run zkfc-rs status.
              manual: docs/recovery.md#a-namenode-exits-while-it-loads
      - eval_time: 12m
        alertname: HdfsObserverStopped
        exp_alerts:
          - exp_labels: {severity: critical, nameservice: ns, namenode: nn3}
            exp_annotations:
              summary: The observer nn3 of ns has stopped following the edit log
              description: Clients that read from this observer are waiting. Run zkfc-rs status.
              action: Stop the observer, or restore its connections to the JournalNodes.
              manual: docs/reconfiguration.md#observers
