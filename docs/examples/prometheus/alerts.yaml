# Alerts for HDFS high availability. Prometheus reads /metrics of every controller (zkfc-rs) and
# JournalNode. Check changes with scripts/alerts.
#
# The sentence in a description is that of the overview page and of `zkfc-rs status`.
groups:
  - name: hdfs-high-availability
    rules:
      - alert: HdfsNoActiveNameNode
        expr: max by (nameservice) (zkfc_active_namenodes) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No NameNode of {{ $labels.nameservice }} is active
          description: >-
            {{ range query (printf "max by (sentence) (zkfc_verdict{nameservice=%q})" $labels.nameservice) }}{{ .Labels.sentence }} {{ end }}Run zkfc-rs status.
          manual: docs/monitoring.md#alert-hdfsnoactivenamenode

      - alert: HdfsOverviewMissing
        expr: absent(zkfc_verdict)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: No controller reports the state of HDFS
          description: Either no zkfc-rs runs, or Prometheus cannot read its /metrics.
          manual: docs/monitoring.md#alert-hdfsoverviewmissing

      - alert: HdfsNoCheckpoint
        expr: time() - max by (nameservice) (zkfc_last_checkpoint_timestamp_seconds) > 6 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.nameservice }} has had no checkpoint for {{ $value | humanizeDuration }}"
          description: The standby makes one an hour. Without it edits pile up, and a start takes ever longer.
          manual: docs/monitoring.md#alert-hdfsnocheckpoint

      - alert: HdfsEditsPileUp
        expr: max by (nameservice) (zkfc_txns_since_checkpoint) > 5e6
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.nameservice }} has {{ $value | humanize }} transactions since the last checkpoint"
          description: A NameNode that starts reads them all first. See why the standby makes no checkpoint.
          manual: docs/monitoring.md#alert-hdfseditspileup

      - alert: HdfsObserverBehind
        expr: max by (nameservice, namenode) (zkfc_namenode_lag_txns{role="observer"}) > 1e6
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The observer {{ $labels.namenode }} of {{ $labels.nameservice }} is {{ $value | humanize }} transactions behind"
          description: Its readers wait, or get old data.
          manual: docs/monitoring.md#alert-hdfsobserverbehind

      - alert: HdfsBackupOld
        expr: time() - max by (nameservice) (zkfc_backup_timestamp_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.nameservice }} is {{ $value | humanizeDuration }} old"
          description: What is lost with all NameNodes and JournalNodes is what came since. See the archiver's log.
          manual: docs/monitoring.md#alert-hdfsbackupold

      - alert: HdfsFencingWouldFail
        expr: zkfc_fencing_test_ok == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not fence {{ $labels.namenode }}"
          description: >-
            If {{ $labels.namenode }} hangs, the controller at {{ $labels.instance }} takes over later, or not at
            all. Run zkfc-rs check-fence there.
          manual: docs/monitoring.md#alert-hdfsfencingwouldfail

      - alert: HdfsNoSpareServer
        expr: max by (nameservice, kind) (zkfc_spare_servers) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.nameservice }} does not survive the loss of one more {{ $labels.kind }}"
          description: >-
            {{ range query (printf "max by (sentence) (zkfc_verdict{nameservice=%q})" $labels.nameservice) }}{{ .Labels.sentence }} {{ end }}Run zkfc-rs status.
          manual: docs/monitoring.md#alert-hdfsnospareserver

      - alert: JournalNodeLeftOut
        expr: journalnode_out_of_step == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The writer of {{ $labels.journal }} continues without {{ $labels.instance }}
          description: The JournalNode could not bring itself back in sync. Its log says why.
          manual: docs/monitoring.md#alert-journalnodeleftout

      - alert: JournalNodeDiskFull
        expr: journalnode_free_space_bytes < journalnode_free_space_reserve_bytes
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is full
          description: It takes no further segment of {{ $labels.journal }}. With two such nodes of three, HDFS stops.
          manual: docs/monitoring.md#alert-journalnodediskfull

      - alert: JournalNodeDiskFills
        expr: >-
          (journalnode_free_space_bytes - journalnode_free_space_reserve_bytes)
          / (- deriv(journalnode_free_space_bytes[6h]) > 0) < 4 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} is full in {{ $value | humanizeDuration }} at this rate
          description: Checkpoints let old segments go. If they are made, the disk is too small, or others fill it.
          manual: docs/monitoring.md#alert-journalnodediskfills

      - alert: JournalNodeSlowDisk
        expr: journalnode_sync_seconds{window="300s",quantile="0.5"} > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} is slow
          description: Half of its syncs take longer than {{ $value | humanizeDuration }}.
          manual: docs/monitoring.md#alert-journalnodeslowdisk

      - alert: JournalNodeDiskStalled
        expr: journalnode_disk_stalled_seconds > 5
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} does not answer
          description: One operation has taken {{ $value | humanizeDuration }} so far.
          manual: docs/monitoring.md#alert-journalnodediskstalled

      - alert: HdfsClockOff
        expr: abs(zkfc_clock_ahead_seconds) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.server }} is off
          description: It is {{ $value | humanizeDuration }} away from that of {{ $labels.instance }}.
          manual: docs/monitoring.md#alert-hdfsclockoff

      - alert: JournalNodeCertificateExpires
        expr: (journalnode_certificate_end_timestamp_seconds > 0) - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The certificate of {{ $labels.instance }} ends soon
          description: It ends in {{ $value | humanizeDuration }}. Renew its keystore.
          manual: docs/monitoring.md#alert-journalnodecertificateexpires

      - alert: JournalNodeTicketExpires
        expr: (journalnode_ticket_end_timestamp_seconds > 0) - time() < 3600
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The Kerberos ticket of {{ $labels.instance }} is not renewed
          description: It ends in {{ $value | humanizeDuration }}. Check the KDC and the keytab.
          manual: docs/monitoring.md#alert-journalnodeticketexpires

      - alert: ControllerTicketExpires
        expr: (zkfc_ticket_end_timestamp_seconds > 0) - time() < 3600
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The Kerberos ticket of the controller at {{ $labels.instance }} is not renewed
          description: It ends in {{ $value | humanizeDuration }}. Check the KDC and the keytab.
          manual: docs/monitoring.md#alert-controllerticketexpires
