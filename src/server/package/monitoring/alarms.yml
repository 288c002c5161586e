# Prometheus alert rules, loaded through 'rule_files' in prometheus.yml. See docs/reference/METRICS.md for details.
groups:
  - name: stave
    rules:
      - alert: StaveDown
        expr: up{job="stave"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped: start it, or check Prometheus's token."
      - alert: StaveNotReady
        expr: stave_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not accepting writes: see /readyz and the log."
      - alert: StaveDiskLow
        expr: stave_disk_spare_bytes < 0.1 * (stave_disk_spare_bytes + stave_space_disk_bytes)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for puts: free space, or delete keys."
      - alert: StaveDamage
        expr: stave_damaged_segments > 0 or stave_damaged_blobs > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged files: check the disk and run 'stave verify'."
      - alert: StaveCrashed
        expr: stave_recovery_cuts_segments > 0 and stave_uptime_seconds < 900
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} restarted after a crash. No acknowledged write was lost."
      - alert: StaveGarbage
        expr: stave_space_amplification > 2.5 and stave_space_disk_bytes > 1e9
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a space amplification of {{ $value | humanize }}: merges are falling behind."
      - alert: StaveSnapshotOld
        expr: stave_snapshots_oldest_seconds > 21600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has had a snapshot open for hours, which pins replaced files."
      - alert: StaveWritersWait
        expr: rate(stave_backpressure_delayed_seconds_total[15m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is throttling writes because they outpace merges."
      - alert: StaveDiskSlow
        expr: rate(stave_force_seconds_sum[15m]) / rate(stave_force_seconds_count[15m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a mean fsync latency of {{ $value | humanizeDuration }}."
      - alert: StaveCertificateExpires
        expr: stave_server_certificate_seconds < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
      - alert: StaveBackupLate
        # Twice the default of --backup-every. Only NaN differs from itself: the target has never responded.
        expr: stave_backup_age_seconds > 2 * 3600 or stave_backup_age_seconds != stave_backup_age_seconds
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no recent backup (age: {{ $value | humanizeDuration }}): see the log."

  - name: stave-cluster
    rules:
      - alert: StaveNoLeader
        expr: sum by (job) (stave_cluster_leads) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader and cannot accept writes: a majority must be up and connected."
      - alert: StaveShardWithoutLeader
        expr: stave_cluster_unled_shards > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $value }} leaderless shards: see 'stave cluster status'."
      - alert: StaveShardUnderReplicated
        expr: stave_cluster_underreplicated_shards > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $value }} under-replicated shards: see 'stave cluster status'."
      - alert: StaveNodeStopped
        expr: stave_cluster_takes_part == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not participating in the cluster: see /readyz and the log."
      - alert: StaveDataDiffers
        expr: stave_cluster_different_members > 0
        labels: {severity: critical}
        annotations:
          summary: "A node's data has diverged from its peers': find it with 'stave cluster status' and replace it."
      - alert: StaveNodeMissing
        expr: stave_cluster_answering_members < stave_cluster_members
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reaches only {{ $value }} nodes: start or replace the missing ones."
      - alert: StaveRegionBehind
        expr: stave_cluster_behind_time_seconds > 10 and stave_cluster_votes == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind: those writes are lost if the primary region fails."
      - alert: StaveWritesTooLate
        expr: stave_cluster_refused_handoffs > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds {{ $value }} writes that arrived too late: see 'stave cluster handoffs'."
      - alert: StaveNotCompared
        expr: time() - stave_cluster_compared_seconds > 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The replicas have not been verified equal for a day: see 'stave cluster status'."
