# Alarms for Prometheus, as 'rule_files' of prometheus.yml. Each says what to do; docs/OPERATIONS.md says more.
groups:
  - name: stave
    rules:
      - alert: StaveDown
        expr: up{job="stave"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} gives no figures: start it, or look whether the token of Prometheus is good."
      - alert: StaveNotReady
        expr: stave_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no writes: /readyz and the log say why."
      - alert: StaveDiskLow
        expr: stave_disk_spare_bytes < 0.1 * (stave_disk_spare_bytes + stave_space_disk_bytes)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for puts: free space, or delete keys."
      - alert: StaveDamage
        expr: stave_damaged_segments > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged files: check the disk, and call 'stave verify'."
      - alert: StaveCrashed
        expr: stave_recovery_cuts_segments > 0 and stave_uptime_seconds < 900
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} was started after a crash. Nothing that was acknowledged is lost."
      - alert: StaveGarbage
        expr: stave_space_amplification > 2.5 and stave_space_disk_bytes > 1e9
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanize }} times the space of its data: merges do not keep up."
      - alert: StaveSnapshotOld
        expr: stave_snapshots_oldest_seconds > 21600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps replaced files for a snapshot that was opened hours ago."
      - alert: StaveWritersWait
        expr: rate(stave_backpressure_delayed_seconds_total[15m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} slows writers down, because they are faster than merges."
      - alert: StaveDiskSlow
        expr: rate(stave_force_seconds_sum[15m]) / rate(stave_force_seconds_count[15m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to force a write to its disk."
      - alert: StaveCertificateExpires
        expr: stave_server_certificate_seconds < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} is good for {{ $value | humanizeDuration }} more."
      - alert: StaveBackupLate
        # Twice the default of --backup-every. Only NaN differs from itself: the target has never responded.
        expr: stave_backup_age_seconds > 2 * 3600 or stave_backup_age_seconds != stave_backup_age_seconds
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no recent backup (age: {{ $value | humanizeDuration }}): the log says why."

  - name: stave-cluster
    rules:
      - alert: StaveNoLeader
        expr: sum by (job) (stave_cluster_leads) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node leads the cluster, so there are no writes: a majority has to be up and connected."
      - alert: StaveShardWithoutLeader
        expr: stave_cluster_unled_shards > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Nobody leads {{ $value }} shards, as {{ $labels.instance }} sees it: 'stave cluster status' names them."
      - alert: StaveShardUnderReplicated
        expr: stave_cluster_underreplicated_shards > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards lack a working replica, as {{ $labels.instance }} sees it: 'stave cluster status' names them."
      - alert: StaveNodeStopped
        expr: stave_cluster_takes_part == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no part in the cluster: /readyz and the log say why."
      - alert: StaveDataDiffers
        expr: stave_cluster_different_members > 0
        labels: {severity: critical}
        annotations:
          summary: "The data of a node is not that of the others: 'stave cluster status' names it. Replace it."
      - alert: StaveNodeMissing
        expr: stave_cluster_answering_members < stave_cluster_members
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes answer {{ $labels.instance }}, and not all: start the others, or replace them."
      - alert: StaveRegionBehind
        expr: stave_cluster_behind_time_seconds > 10 and stave_cluster_votes == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind: so much is lost if the primary region is."
      - alert: StaveWritesTooLate
        expr: stave_cluster_refused_handoffs > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps {{ $value }} writes that came too late: see 'stave cluster handoffs'."
      - alert: StaveNotCompared
        expr: time() - stave_cluster_compared_seconds > 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The data of the nodes was not found equal for a day: see 'stave cluster status'."
