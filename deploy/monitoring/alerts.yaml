# Alerts for Prometheus. Each has an entry of its name in docs/monitoring.md, which says what to do.
#
# Clusters are told apart by `job` (and `namespace`, which the Prometheus operator adds): give each cluster its
# own job.
groups:
  - name: tidegate
    rules:
      # A node that is down has no series, so this fires when none of the others is the primary. When all nodes
      # are down, the series of the last day are used.
      - alert: TidegateNoPrimary
        expr: |
          sum by (namespace, job) (tidegate_role{role="primary"}) == 0
            or 0 * sum by (namespace, job) (last_over_time(tidegate_role{role="primary"}[1d]))
              unless sum by (namespace, job) (tidegate_role{role="primary"})
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node of {{ $labels.job }} accepts writes
          runbook: docs/monitoring.md#tidegatenoprimary

      # A starting node has no role yet, so a long recovery does not fire this.
      - alert: TidegateLeadershipInDoubt
        expr: |
          tidegate_ready{check="role"} == 0
            and on (namespace, job, instance) sum by (namespace, job, instance) (tidegate_role) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses writes, or cannot serve: it was replaced, there is a split brain, or its disk failed"
          runbook: docs/monitoring.md#tidegateleadershipindoubt

      # Reported by the primary, which also tracks disconnected replicas. A node that never had a replica has no
      # such series, and does not fire this.
      - alert: TidegateNoReadyReplica
        expr: |
          sum by (namespace, job, instance) (tidegate_replica_state{state="ready"}) == 0
            and on (namespace, job, instance) tidegate_role{role="primary"} == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is the only node of {{ $labels.job }} that can serve: losing it is an outage"
          runbook: docs/monitoring.md#tidegatenoreadyreplica

      # The node's own alarm: the replicas that cluster.ack requires are unavailable, and writes continue.
      - alert: TidegateOneCopy
        expr: tidegate_ready{check="copies"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} acknowledges writes with fewer replicas than cluster.ack"
          runbook: docs/monitoring.md#tidegateonecopy

      - alert: TidegateNoFailover
        expr: tidegate_ready{check="failover"} == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} reports that the primary might not be replaced if it failed"
          runbook: docs/monitoring.md#tidegatenofailover

      - alert: TidegateReplicaLagging
        expr: max by (namespace, job, replica) (tidegate_replication_lag_seconds) > 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.replica }} is {{ $value | humanizeDuration }} behind"
          runbook: docs/monitoring.md#tidegatereplicalagging

      # The node's own check: a passed consistency check is valid until it is repeated, by default after an
      # hour.
      - alert: TidegateNotProvenEqual
        expr: tidegate_ready{check="convergence"} == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has not passed a consistency check for 15 minutes"
          runbook: docs/monitoring.md#tidegatenotprovenequal

      - alert: TidegateDiverged
        expr: max by (namespace, job, replica) (tidegate_diverged) == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.replica }} has diverged from the primary"
          runbook: docs/monitoring.md#tidegatediverged

      # A copy often heals within seconds, but its disk still needs a look.
      - alert: TidegateDamaged
        expr: max by (namespace, job, instance) (tidegate_damaged > 0 or increase(tidegate_damage_found_total[1h]) > 0)
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has found a damaged database"
          runbook: docs/monitoring.md#tidegatedamaged

      - alert: TidegateUncapturedWrites
        expr: tidegate_uncaptured_writes_total > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refused {{ $value }} writes that change data capture missed"
          runbook: docs/monitoring.md#tidegateuncapturedwrites

      # The node's own alarm: at least half of a retention limit is used.
      - alert: TidegateLogGrowing
        expr: tidegate_ready{check="log_retention"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} retains its change log for a lagging or disconnected replica, and will drop its replication slot"
          runbook: docs/monitoring.md#tidegateloggrowing

      - alert: TidegateDiskFilling
        expr: tidegate_disk_free_bytes / tidegate_disk_total_bytes < 0.15
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          runbook: docs/monitoring.md#tidegatediskfilling

      - alert: TidegateWritesSetAside
        expr: tidegate_quarantined_transactions_total > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} transactions that only {{ $labels.instance }} held were quarantined"
          runbook: docs/monitoring.md#tidegatewritessetaside

      # Nodes without TLS have no such metric.
      - alert: TidegateCertificateEnds
        expr: tidegate_tls_cert_not_after_seconds - time() < 14 * 86400 or tidegate_ready{check="tls_cert"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has a certificate that expires soon, or certificate files that it cannot load"
          runbook: docs/monitoring.md#tidegatecertificateends

      - alert: TidegateOpenDoor
        expr: tidegate_ready{check="tokens"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot read its tokens file, or has a peer that does not require authentication"
          runbook: docs/monitoring.md#tidegateopendoor

      # Every node checks the archive, so the others notice when the archiving node fails.
      - alert: TidegateArchiveBehind
        expr: tidegate_ready{check="backup"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} reports that the backup archive is not advancing, or is damaged"
          runbook: docs/monitoring.md#tidegatearchivebehind

      # Two restore verifications were missed. Zero means that archiving has not started yet.
      - alert: TidegateArchiveUnproven
        expr: time() - (tidegate_backup_proven_timestamp_seconds > 0) > 15 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} reports that the archive has not passed restore verification for {{ $value | humanizeDuration }}"
          runbook: docs/monitoring.md#tidegatearchiveunproven

      - alert: TidegateNamedDatabases
        expr: tidegate_ready{check="databases"} == 0 or tidegate_ready{check="database_copies"} == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has named databases that are unverified, lagging, unusable or quarantined"
          runbook: docs/monitoring.md#tidegatenameddatabases

      - alert: TidegateShardInDoubt
        expr: tidegate_shard_in_doubt > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} belongs to a shard that serves no named database"
          runbook: docs/monitoring.md#tidegateshardindoubt

      - alert: TidegateMoveHeldUp
        expr: tidegate_shard_moves_held_up > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot finish moving a database between shards"
          runbook: docs/monitoring.md#tidegatemoveheldup

      - alert: TidegateMirrorDiffered
        expr: increase(tidegate_sync_differences_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} had a mirror for embedded replicas that differed from its database"
          runbook: docs/monitoring.md#tidegatemirrordiffered

      - alert: TidegateMemoryHigh
        # Nodes before 0.6.0 do not report the kernel's memory.
        expr: (process_resident_memory_bytes + tidegate_memory_kernel_bytes or process_resident_memory_bytes) / tidegate_system_memory_bytes > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory"
          runbook: docs/monitoring.md#tidegatememoryhigh

      - alert: TidegateCpuSaturated
        expr: rate(process_cpu_seconds_total[5m]) / tidegate_system_cpus > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses nearly all of its CPU time"
          runbook: docs/monitoring.md#tidegatecpusaturated

      # Other programs export the same metric. The node may be down at the moment.
      - alert: TidegateRestarting
        expr: |
          changes(process_start_time_seconds[1h]) > 2
            and on (namespace, job, instance) last_over_time(tidegate_build_info[1h])
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times within an hour"
          runbook: docs/monitoring.md#tidegaterestarting

      # A rolling restart of three members may take three epochs. A starting node reports 0, or an old epoch.
      - alert: TidegateFrequentElections
        expr: |
          max by (namespace, job) (tidegate_epoch)
            - min_over_time((max by (namespace, job) (tidegate_epoch > 0))[30m:30s]) > 3
        labels:
          severity: warning
        annotations:
          summary: "The epoch of {{ $labels.job }} has risen by {{ $value }} within 30 minutes"
          runbook: docs/monitoring.md#tidegatefrequentelections

      # The wait lets a rolling restart change a setting.
      - alert: TidegateSettingsDiffer
        expr: |
          max by (namespace, job, key) (tidegate_setting_digest)
            != min by (namespace, job, key) (tidegate_setting_digest)
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The nodes of {{ $labels.job }} disagree on {{ $labels.key }}"
          runbook: docs/monitoring.md#tidegatesettingsdiffer

      - alert: TidegateDataInMemory
        expr: tidegate_data_in_memory == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has its data directory in memory"
          runbook: docs/monitoring.md#tidegatedatainmemory

      - alert: TidegateLogLinesDropped
        expr: sum by (namespace, job, instance) (increase(tidegate_log_lines_dropped_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has dropped log lines"
          runbook: docs/monitoring.md#tidegateloglinesdropped
