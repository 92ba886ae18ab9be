# Alerts for HDFS high availability. Prometheus scrapes /metrics of every controller (zkfc-rs) and
# JournalNode. Check changes with scripts/alerts.
#
# Some descriptions quote the verdict, which the overview page and `zkfc-rs status` also show.
groups:
  - name: hdfs-high-availability
    rules:
      - alert: HdfsNoActiveNameNode
        expr: max by (nameservice) (zkfc_active_namenodes) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No NameNode is active in nameservice {{ $labels.nameservice }}
          description: >-
            {{ range query (printf "max by (sentence) (zkfc_verdict{nameservice=%q})" $labels.nameservice) }}{{ .Labels.sentence }} {{ end }}Run zkfc-rs status.
          manual: docs/recovery.md#no-namenode-is-active

      - alert: HdfsQuorumMissing
        expr: >-
          count by (nameservice, kind) (zkfc_spare_servers{kind!="namenode"} < 0)
          >= on (nameservice) group_left () count by (nameservice) (zkfc_verdict)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No controller of {{ $labels.nameservice }} sees a {{ $labels.kind }} quorum
          description: >-
            {{ range query (printf "max by (sentence) (zkfc_verdict{nameservice=%q})" $labels.nameservice) }}{{ .Labels.sentence }} {{ end }}Run zkfc-rs status.
          action: Start the stopped servers. Without the JournalNodes, HDFS cannot write. Without ZooKeeper, no standby can take over.
          manual: docs/recovery.md

      - alert: HdfsActiveInSafeMode
        expr: max by (nameservice, namenode) (zkfc_namenode_safe_mode{role="active"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The active NameNode {{ $labels.namenode }} of {{ $labels.nameservice }} is in safe mode
          description: All writes fail while the active NameNode is in safe mode. Run zkfc-rs status to see the reason.
          manual: docs/recovery.md#writes-fail-or-hang

      # The metric is already a duration, so the rule needs no "for".
      - alert: HdfsNameNodeStalled
        expr: max by (nameservice, namenode) (zkfc_namenode_stalled_seconds) >= 30
        labels: {severity: critical}
        annotations:
          summary: The active NameNode {{ $labels.namenode }} of {{ $labels.nameservice }} has been stalled for {{ $value | humanizeDuration }}
          description: >-
            Client requests are hanging. Run zkfc-rs status before you stop the NameNode, because a kill can lose acknowledged edits.
          manual: docs/recovery.md#writes-fail-or-hang

      - alert: HdfsRestoreUnfinished
        expr: max by (nameservice) (zkfc_restore_unfinished) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The restore of {{ $labels.nameservice }} has not been finished
          description: >-
            The NameNodes will start in safe mode until the restore is finished. Verify the restored files, then run journalnode
            restore --finish.
          manual: docs/restore.md#restore

      - alert: HdfsOverviewMissing
        expr: absent(zkfc_verdict)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: No failover controller is reporting the state of HDFS
          description: Either no zkfc-rs instance is running, or Prometheus cannot scrape /metrics on any controller.
          action: Start the controllers, and check that they do not listen only on the loopback address. Until then, the alerts about NameNodes cannot fire.
          manual: docs/monitoring.md#alerts

      - alert: HdfsNameserviceMissing
        expr: count by (nameservice) (count_over_time(zkfc_verdict[2h])) unless count by (nameservice) (zkfc_verdict) and on () zkfc_verdict
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No failover controller is reporting the state of {{ $labels.nameservice }}
          description: The alerts of this nameservice cannot fire. Scrape the controllers of all nameservices, or scrape zkfc-rs observe.
          action: Ignore this alert if you have removed the nameservice. It ends two hours after the last sample, even if the metrics are still missing.
          manual: docs/monitoring.md#alerts

      - alert: HdfsNoCheckpoint
        expr: time() - max by (nameservice) (zkfc_last_checkpoint_timestamp_seconds) > 13 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.nameservice }} has not been checkpointed for {{ $value | humanizeDuration }}"
          description: The standby normally creates a checkpoint every hour. Without checkpoints, edits accumulate and NameNode restarts take longer. Run zkfc-rs status for the cause.
          manual: docs/monitoring.md#zkfc-rs-status

      - alert: HdfsEditsPileUp
        expr: max by (nameservice) (zkfc_txns_since_checkpoint) > 5e6
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.nameservice }} has {{ $value | humanize }} uncheckpointed transactions"
          description: A NameNode must replay all of these transactions when it starts. Find out why the standby is not creating checkpoints.
          action: Run zkfc-rs status, which says whether the standby creates no checkpoints or cannot upload them.
          manual: docs/monitoring.md#zkfc-rs-status

      - alert: HdfsObserverBehind
        expr: max by (nameservice, namenode) (zkfc_namenode_lag_txns{role="observer"}) > 1e6
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The observer {{ $labels.namenode }} of {{ $labels.nameservice }} is {{ $value | humanize }} transactions behind"
          description: Clients that read from this observer have to wait or get stale reads. Check the observer's load and the value of dfs.ha.tail-edits.period.
          manual: docs/reconfiguration.md#observers

      - alert: HdfsObserverStopped
        expr: max by (nameservice, namenode) (zkfc_observer_stopped) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The observer {{ $labels.namenode }} of {{ $labels.nameservice }} has stopped following the edit log
          description: Clients that read from this observer are waiting. Run zkfc-rs status.
          action: Stop the observer, or restore its connections to the JournalNodes.
          manual: docs/reconfiguration.md#observers

      - alert: HdfsNameNodeCannotStart
        expr: max by (nameservice, namenode) (zkfc_namenode_failed_starts) > 0
        labels: {severity: critical}
        annotations:
          summary: NameNode {{ $labels.namenode }} of {{ $labels.nameservice }} exits while it loads its namespace
          description: Do not restart the active NameNode, whose memory may hold the only usable namespace. Run zkfc-rs status.
          manual: docs/recovery.md#a-namenode-exits-while-it-loads

      - alert: HdfsNameNodeUnderPressure
        expr: max by (nameservice, namenode, kind) (zkfc_namenode_pressure) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: NameNode {{ $labels.namenode }} of {{ $labels.nameservice }} is under pressure ({{ $labels.kind }})
          description: The NameNode is short of heap, has long GC pauses, or has a full RPC queue. Run zkfc-rs status.
          action: For heap and gc, raise the heap of all NameNodes, and restart a standby first. For rpc-queue, zkfc-rs status names the users whose jobs make the most calls.
          manual: docs/monitoring.md#zkfc-rs-status

      - alert: HdfsBlocksMissing
        expr: max by (nameservice) (zkfc_missing_blocks) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.nameservice }} has {{ $value }} missing blocks"
          description: Some files cannot be read, and a NameNode that restarts may stay in safe mode. Run zkfc-rs status.
          manual: docs/recovery.md#blocks-are-missing

      - alert: HdfsBackupOld
        expr: time() - max by (nameservice) (zkfc_backup_timestamp_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.nameservice }} is {{ $value | humanizeDuration }} old"
          description: If all NameNodes and JournalNodes are lost, all changes made since the last backup will be lost. Check the archiver's log.
          action: Fix the fault soon. The archiver then catches up by itself, provided that the JournalNodes still have the edits.
          manual: docs/backup.md#keep-an-archive

      - alert: HdfsSnapshotsFailing
        expr: max by (nameservice) (max_over_time(zkfc_backup_snapshot_failing[5m])) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "The archiver cannot create or delete snapshots in {{ $labels.nameservice }}"
          description: Without new snapshots, deleted files may not be recoverable. Without deletions, the disks fill. The archiver's log names the directories and the cause.
          manual: docs/backup.md#keep-snapshots

      - alert: HdfsFencingWouldFail
        expr: zkfc_fencing_test_ok == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The controller at {{ $labels.instance }} would fail to fence {{ $labels.namenode }}
          description: >-
            If {{ $labels.namenode }} hangs, the controller at {{ $labels.instance }} will take over late, without
            fencing, or not at all. Run zkfc-rs check-fence on that controller's host.
          manual: docs/failover.md#test-fencing

      - alert: ControllerFlapping
        expr: >-
          increase(zkfc_activations_total[30m]) + increase(zkfc_failed_activations_total[30m])
          - increase(zkfc_graceful_failovers_total[30m]) > 3.5
        labels: {severity: warning}
        annotations:
          summary: The controller at {{ $labels.instance }} keeps promoting its NameNode
          description: The controller has tried at least four unplanned promotions in 30 minutes. Run zkfc-rs history for the reasons.
          action: Check whether the NameNode keeps failing, or the controller keeps losing its ZooKeeper session.
          manual: docs/monitoring.md#find-out-why-it-failed-over

      - alert: HdfsNoSpareServer
        expr: max by (nameservice, kind) (zkfc_spare_servers) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.nameservice }} cannot tolerate the loss of one more {{ $labels.kind }}"
          description: >-
            {{ range query (printf "max by (sentence) (zkfc_verdict{nameservice=%q})" $labels.nameservice) }}{{ .Labels.sentence }} {{ end }}Run zkfc-rs status.
          manual: docs/recovery.md

      # Covers every rule of the verdict that has no alert of its own.
      - alert: HdfsNeedsAttention
        expr: max by (nameservice) (zkfc_verdict{level=~"warning|trouble"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.nameservice }} has needed attention for an hour"
          description: >-
            {{ range query (printf "max by (sentence) (zkfc_verdict{nameservice=%q})" $labels.nameservice) }}{{ .Labels.sentence }} {{ end }}Run zkfc-rs status, and follow its steps.
          manual: docs/recovery.md

      - alert: JournalNodeLeftOut
        expr: journalnode_out_of_step == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The active NameNode of {{ $labels.journal }} has excluded JournalNode {{ $labels.instance }}
          description: The JournalNode has not rejoined the quorum. Run journalnode status for the next step.
          action: Read the node's log. Its disk may be failing or slow, it may be unable to request a roll, the NameNode may be in safe mode, or too few other JournalNodes may be in sync.
          manual: docs/maintenance.md#requirements-for-safe-restarts

      - alert: JournalNodeSegmentDamaged
        expr: journalnode_damaged_segments > 0 or increase(journalnode_segments_healed_total[1h]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: JournalNode {{ $labels.instance }} has found a damaged segment of {{ $labels.journal }}
          description: The disk may be corrupting data. The JournalNode's log names the segment, and says whether it was replaced.
          action: Check dmesg and the health of the disk.
          manual: docs/recovery.md#damaged-segments

      - alert: JournalNodeDiskFull
        expr: journalnode_free_space_bytes < journalnode_free_space_reserve_bytes
        labels: {severity: critical}
        annotations:
          summary: The journal disk on {{ $labels.instance }} is almost full
          description: The JournalNode is about to run out of space for {{ $labels.journal }}. If the disks of two out of three JournalNodes fill up, HDFS will become unavailable.
          action: Free some space, but delete nothing in the journal's directory `current`. An excluded node rejoins by itself once it has space.
          manual: docs/install.md#sizing

      - alert: JournalNodeDiskFills
        expr: >-
          (journalnode_free_space_bytes - journalnode_free_space_reserve_bytes)
          / (- deriv(journalnode_free_space_bytes[6h]) > 0) < 4 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The journal disk on {{ $labels.instance }} will be full in {{ $value | humanizeDuration }} at the current rate
          description: Old segments are purged only after a checkpoint. If checkpoints are succeeding, either the disk is too small or another program is filling it up.
          manual: docs/install.md#sizing

      - alert: JournalNodeSlowDisk
        expr: journalnode_sync_seconds{window="300s",quantile="0.5"} > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The journal disk on {{ $labels.instance }} is slow
          description: The JournalNode's median sync latency is {{ $value | humanizeDuration }}. Check the disk with iostat -x 1.
          action: Look for other programs that use the disk, a failing disk or a degraded RAID. Put the edits on a dedicated disk.
          manual: docs/monitoring.md#find-the-cause-of-slow-writes

      - alert: JournalNodeDiskStalled
        expr: journalnode_disk_stalled_seconds > 5
        labels: {severity: critical}
        annotations:
          summary: The journal disk on {{ $labels.instance }} is not responding
          description: A disk operation has been running for {{ $value | humanizeDuration }}. Check dmesg for disk errors.
          action: If the operation takes longer than 20 s, the NameNode excludes this JournalNode. Replace a failing disk.
          manual: docs/recovery.md#new-or-empty-disk

      - alert: HdfsClockOff
        expr: abs(zkfc_clock_ahead_seconds) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The clock on {{ $labels.server }} is skewed
          description: The clock differs by {{ $value | humanizeDuration }} from the clock on {{ $labels.instance }}. Check time synchronization on both hosts.
          action: Run chronyc tracking on both hosts, or ntpq -p if they use ntpd. If the skew reaches 5 minutes, Kerberos authentication fails.
          manual: docs/security.md#kerberos

      - alert: JournalNodeCertificateExpires
        expr: (journalnode_certificate_end_timestamp_seconds > 0) - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate of {{ $labels.instance }} expires soon
          description: The certificate expires in {{ $value | humanizeDuration }}. Install a new certificate in the keystore.
          action: Renew the certificate, which needs no restart. Otherwise standbys and peers will be unable to fetch segments from this node over HTTPS.
          manual: docs/security.md#certificates

      # The daemons renew a ticket after half of its lifetime, which is estimated from the longest remaining time of the last day.
      # Without a ticket, the metric is the time of the scrape, so the lower bound keeps the alert firing.
      - alert: JournalNodeTicketExpires
        expr: >-
          (journalnode_ticket_end_timestamp_seconds > 0) - time()
          < clamp_min(clamp_max(0.4 * max_over_time((journalnode_ticket_end_timestamp_seconds - time())[1d:1m]), 3600), 60)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The Kerberos ticket of {{ $labels.instance }} has not been renewed
          description: The ticket expires in {{ $value | humanizeDuration }}. Check the KDC and the keytab.
          action: Run kinit -kt KEYTAB PRINCIPAL as the JournalNode's user, to check that the KDC responds and that the keytab is current.
          manual: docs/security.md#an-outage-of-the-kdc

      - alert: ControllerTicketExpires
        expr: >-
          (zkfc_ticket_end_timestamp_seconds > 0) - time()
          < clamp_min(clamp_max(0.4 * max_over_time((zkfc_ticket_end_timestamp_seconds - time())[1d:1m]), 3600), 60)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The Kerberos ticket of the controller at {{ $labels.instance }} has not been renewed
          description: The ticket expires in {{ $value | humanizeDuration }}. Check the KDC and the keytab.
          action: Run kinit -kt KEYTAB PRINCIPAL as the controller's user, to check that the KDC responds and that the keytab is current.
          manual: docs/security.md#an-outage-of-the-kdc
