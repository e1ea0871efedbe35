# `promtool test rules`: each alert is raised when it should be, and not before.
rule_files: [alerts.yaml]
evaluation_interval: 30s

tests:
  - name: a pair that is well raises nothing
    interval: 30s
    input_series:
      - series: tidegate_role{job="db", instance="n1", role="primary"}
        values: 1x60
      - series: tidegate_role{job="db", instance="n1", role="replica"}
        values: 0x60
      - series: tidegate_role{job="db", instance="n2", role="primary"}
        values: 0x60
      - series: tidegate_role{job="db", instance="n2", role="replica"}
        values: 1x60
      - series: tidegate_ready{job="db", instance="n1", check="role"}
        values: 1x60
      - series: tidegate_ready{job="db", instance="n2", check="convergence"}
        values: 1x60
      - series: tidegate_replica_state{job="db", instance="n1", replica="n2", state="ready"}
        values: 1x60
      - series: tidegate_replication_lag_seconds{job="db", instance="n1", replica="n2"}
        values: 0x60
      - series: tidegate_diverged{job="db", instance="n1", replica="n2"}
        values: 0x60
      - series: tidegate_uncaptured_writes_total{job="db", instance="n1"}
        values: 0x60
      - series: tidegate_disk_free_bytes{job="db", instance="n1"}
        values: 50x60
      - series: tidegate_disk_total_bytes{job="db", instance="n1"}
        values: 100x60
      - series: tidegate_quarantined_transactions_total{job="db", instance="n1"}
        values: 0x60
    promql_expr_test:
      - expr: ALERTS
        eval_time: 30m
        exp_samples: []

  - name: the primary dies, and the replica waits for a person
    interval: 30s
    input_series:
      - series: tidegate_role{job="db", instance="n1", role="primary"}
        values: 1x10 stale
      - series: tidegate_role{job="db", instance="n2", role="primary"}
        values: 0x30
    alert_rule_test:
      - alertname: TidegateNoPrimary
        eval_time: 5m
        exp_alerts: []
      - alertname: TidegateNoPrimary
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: db}
            exp_annotations:
              summary: No node of db accepts writes
              runbook: docs/monitoring.md#tidegatenoprimary

  - name: all nodes are down, and none is left to say so
    interval: 30s
    input_series:
      - series: tidegate_role{job="db", instance="n1", role="primary"}
        values: 1x10 stale
      - series: tidegate_role{job="db", instance="n2", role="primary"}
        values: 0x10 stale
    alert_rule_test:
      - alertname: TidegateNoPrimary
        eval_time: 5m
        exp_alerts: []
      - alertname: TidegateNoPrimary
        eval_time: 7m
        exp_alerts: &nobody_leads
          - exp_labels: {severity: critical, job: db}
            exp_annotations:
              summary: No node of db accepts writes
              runbook: docs/monitoring.md#tidegatenoprimary
      - alertname: TidegateNoPrimary
        eval_time: 20h
        exp_alerts: *nobody_leads

  - name: a node that recovers for long is not in conflict, one that leads beside another is
    interval: 30s
    input_series:
      - series: tidegate_role{job="db", instance="n1", role="primary"}
        values: 0x20 1x20
      - series: tidegate_role{job="db", instance="n1", role="replica"}
        values: 0x40
      - series: tidegate_ready{job="db", instance="n1", check="role"}
        values: 0x40
    alert_rule_test:
      - alertname: TidegateLeadershipInDoubt
        eval_time: 9m
        exp_alerts: []
      - alertname: TidegateLeadershipInDoubt
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: n1, check: role}
            exp_annotations:
              summary: "n1 refuses writes, or cannot serve: it was replaced, there is a split brain, or its disk failed"
              runbook: docs/monitoring.md#tidegateleadershipindoubt

  - name: the only replica is away, then behind, and the primary counts what it keeps for it
    interval: 30s
    input_series:
      - series: tidegate_role{job="db", instance="n1", role="primary"}
        values: 1x60
      - series: tidegate_replica_state{job="db", instance="n1", replica="n2", state="ready"}
        values: 1x4 0x56
      - series: tidegate_replication_lag_seconds{job="db", instance="n1", replica="n2"}
        values: 0x4 30+30x56
      - series: tidegate_ready{job="db", instance="n1", check="log_retention"}
        values: 1x40 0x20
      - series: tidegate_ready{job="db", instance="n1", check="copies"}
        values: 1x4 0x56
    alert_rule_test:
      - alertname: TidegateOneCopy
        eval_time: 3m
        exp_alerts: []
      - alertname: TidegateOneCopy
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: n1, check: copies}
            exp_annotations:
              summary: "n1 acknowledges writes with fewer replicas than cluster.ack"
              runbook: docs/monitoring.md#tidegateonecopy
      - alertname: TidegateNoReadyReplica
        eval_time: 3m
        exp_alerts: []
      - alertname: TidegateNoReadyReplica
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: n1}
            exp_annotations:
              summary: "n1 is the only node of db that can serve: losing it is an outage"
              runbook: docs/monitoring.md#tidegatenoreadyreplica
      - alertname: TidegateReplicaLagging
        eval_time: 5m
        exp_alerts: []
      - alertname: TidegateReplicaLagging
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, replica: n2}
            exp_annotations:
              summary: n2 is 6m 0s behind
              runbook: docs/monitoring.md#tidegatereplicalagging
      - alertname: TidegateLogGrowing
        eval_time: 24m
        exp_alerts: []
      - alertname: TidegateLogGrowing
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1, check: log_retention}
            exp_annotations:
              summary: n1 retains its change log for a lagging or disconnected replica, and will drop its replication slot
              runbook: docs/monitoring.md#tidegateloggrowing

  - name: a replica is not proven equal, then found to differ
    interval: 30s
    input_series:
      - series: tidegate_ready{job="db", instance="n2", check="convergence"}
        values: 0x60
      - series: tidegate_diverged{job="db", instance="n1", replica="n2"}
        values: 0x39 1x20
      - series: tidegate_diverged{job="db", instance="n2", replica="n2"}
        values: 0x39 1x20
    alert_rule_test:
      - alertname: TidegateNotProvenEqual
        eval_time: 14m
        exp_alerts: []
      - alertname: TidegateNotProvenEqual
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n2, check: convergence}
            exp_annotations:
              summary: n2 has not passed a consistency check for 15 minutes
              runbook: docs/monitoring.md#tidegatenotprovenequal
      - alertname: TidegateDiverged
        eval_time: 19m
        exp_alerts: []
      # Both nodes report it, and it is one alert.
      - alertname: TidegateDiverged
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: db, replica: n2}
            exp_annotations:
              summary: n2 has diverged from the primary
              runbook: docs/monitoring.md#tidegatediverged

  - name: one copy stays damaged, and another heals between two scrapes
    interval: 30s
    input_series:
      - series: tidegate_damaged{job="db", instance="n1"}
        values: 0x9 1x10
      - series: tidegate_damage_found_total{job="db", instance="n2"}
        values: 0x9 1x10
    alert_rule_test:
      - alertname: TidegateDamaged
        eval_time: 4m
        exp_alerts: []
      - alertname: TidegateDamaged
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: n1}
            exp_annotations:
              summary: n1 has found a damaged database
              runbook: docs/monitoring.md#tidegatedamaged
          - exp_labels: {severity: critical, job: db, instance: n2}
            exp_annotations:
              summary: n2 has found a damaged database
              runbook: docs/monitoring.md#tidegatedamaged

  - name: what must never happen is told at once, and a disk while there is space
    interval: 30s
    input_series:
      - series: tidegate_uncaptured_writes_total{job="db", instance="n1"}
        values: 0x9 2x30
      - series: tidegate_quarantined_transactions_total{job="db", instance="n1"}
        values: 0x9 3x30
      - series: tidegate_disk_free_bytes{job="db", instance="n1"}
        values: 50x9 10x30
      - series: tidegate_disk_total_bytes{job="db", instance="n1"}
        values: 100x40
    alert_rule_test:
      - alertname: TidegateUncapturedWrites
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: n1}
            exp_annotations:
              summary: n1 refused 2 writes that change data capture missed
              runbook: docs/monitoring.md#tidegateuncapturedwrites
      - alertname: TidegateWritesSetAside
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: 3 transactions that only n1 held were quarantined
              runbook: docs/monitoring.md#tidegatewritessetaside
      - alertname: TidegateDiskFilling
        eval_time: 9m
        exp_alerts: []
      - alertname: TidegateDiskFilling
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: n1 has 10% of its disk left
              runbook: docs/monitoring.md#tidegatediskfilling

  - name: an archive is not examined any more
    interval: 4m
    input_series:
      - series: tidegate_backup_proven_timestamp_seconds{job="db", instance="n1"}
        values: 1x5600
      - series: tidegate_backup_proven_timestamp_seconds{job="db", instance="n2"}
        values: 0x5600
    alert_rule_test:
      - alertname: TidegateArchiveUnproven
        eval_time: 360h
        exp_alerts: []
      - alertname: TidegateArchiveUnproven
        eval_time: 362h
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: n1 reports that the archive has not passed restore verification for 15d 1h 59m 59s
              runbook: docs/monitoring.md#tidegatearchiveunproven

  - name: a node belongs to a shard that serves no named database
    interval: 1m
    input_series:
      - series: tidegate_shard_in_doubt{job="db", instance="n1"}
        values: 1x15
      - series: tidegate_shard_in_doubt{job="db", instance="n2"}
        values: 0x10 1 0
    alert_rule_test:
      - alertname: TidegateShardInDoubt
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: n1}
            exp_annotations:
              summary: n1 belongs to a shard that serves no named database
              runbook: docs/monitoring.md#tidegateshardindoubt

  - name: a node cannot finish moving a database between shards
    interval: 1m
    input_series:
      - series: tidegate_shard_moves_held_up{job="db", instance="n1"}
        values: 1x15
      - series: tidegate_shard_moves_held_up{job="db", instance="n2"}
        values: 0x10 1 0
    alert_rule_test:
      - alertname: TidegateMoveHeldUp
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: n1 cannot finish moving a database between shards
              runbook: docs/monitoring.md#tidegatemoveheldup

  - name: a mirror has differed from its database
    interval: 1m
    input_series:
      - series: tidegate_sync_differences_total{job="db", instance="n1"}
        values: 0x5 1x5
      - series: tidegate_sync_differences_total{job="db", instance="n2"}
        values: 1x11
    alert_rule_test:
      - alertname: TidegateMirrorDiffered
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: n1 had a mirror for embedded replicas that differed from its database
              runbook: docs/monitoring.md#tidegatemirrordiffered

  - name: a node nears its memory limit
    interval: 1m
    input_series:
      - series: process_resident_memory_bytes{job="db", instance="n1"}
        values: 50x4 95x10
      - series: tidegate_system_memory_bytes{job="db", instance="n1"}
        values: 100x15
      - series: process_resident_memory_bytes{job="db", instance="n2"}
        values: 80x15
      - series: tidegate_memory_kernel_bytes{job="db", instance="n2"}
        values: 5x15
      - series: tidegate_system_memory_bytes{job="db", instance="n2"}
        values: 100x15
      - series: process_resident_memory_bytes{job="db", instance="n3"}
        values: 20x15
      - series: tidegate_memory_kernel_bytes{job="db", instance="n3"}
        values: 1x4 72x10
      - series: tidegate_system_memory_bytes{job="db", instance="n3"}
        values: 100x15
    alert_rule_test:
      - alertname: TidegateMemoryHigh
        eval_time: 9m
        exp_alerts: []
      - alertname: TidegateMemoryHigh
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: n1 uses 95% of its memory
              runbook: docs/monitoring.md#tidegatememoryhigh
          - exp_labels: {severity: warning, job: db, instance: n3}
            exp_annotations:
              summary: n3 uses 92% of its memory
              runbook: docs/monitoring.md#tidegatememoryhigh

  - name: a node uses up its CPU quota
    interval: 1m
    input_series:
      - series: process_cpu_seconds_total{job="db", instance="n1"}
        values: 0+15x30
      - series: tidegate_system_cpus{job="db", instance="n1"}
        values: 0.25x30
      - series: process_cpu_seconds_total{job="db", instance="n2"}
        values: 0+15x30
      - series: tidegate_system_cpus{job="db", instance="n2"}
        values: 2x30
    alert_rule_test:
      - alertname: TidegateCpuSaturated
        eval_time: 14m
        exp_alerts: []
      - alertname: TidegateCpuSaturated
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: n1 uses nearly all of its CPU time
              runbook: docs/monitoring.md#tidegatecpusaturated

  - name: a node keeps restarting, and so does another program
    interval: 1m
    input_series:
      - series: process_start_time_seconds{job="db", instance="n1"}
        values: 1x4 2x4 3x4 4 stale
      - series: tidegate_build_info{job="db", instance="n1"}
        values: 1x15 stale
      - series: process_start_time_seconds{job="db", instance="n2"}
        values: 1x4 2x20
      - series: tidegate_build_info{job="db", instance="n2"}
        values: 1x25
      - series: process_start_time_seconds{job="web", instance="w1"}
        values: 1+1x25
    alert_rule_test:
      - alertname: TidegateRestarting
        eval_time: 14m
        exp_alerts: []
      - alertname: TidegateRestarting
        eval_time: 70m
        exp_alerts: []
      - alertname: TidegateRestarting
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: n1 has restarted 3 times within an hour
              runbook: docs/monitoring.md#tidegaterestarting

  - name: several elections fall between two scrapes, while another cluster only starts
    interval: 1m
    input_series:
      - series: tidegate_epoch{job="db", instance="n1"}
        values: 1x4 4x4 6x40
      - series: tidegate_epoch{job="calm", instance="n1"}
        values: 0 9x50
      - series: tidegate_epoch{job="calm", instance="n2"}
        values: 0x4 2 9x45
    alert_rule_test:
      - alertname: TidegateFrequentElections
        eval_time: 9m
        exp_alerts: []
      - alertname: TidegateFrequentElections
        eval_time: 45m
        exp_alerts: []
      - alertname: TidegateFrequentElections
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: db}
            exp_annotations:
              summary: The epoch of db has risen by 5 within 30 minutes
              runbook: docs/monitoring.md#tidegatefrequentelections

  - name: one setting stays unequal, and another is rolled out
    interval: 1m
    input_series:
      - series: tidegate_setting_digest{job="db", instance="n1", key="sql.foreign_keys"}
        values: 7x40
      - series: tidegate_setting_digest{job="db", instance="n2", key="sql.foreign_keys"}
        values: 8x40
      - series: tidegate_setting_digest{job="db", instance="n1", key="backup.keep"}
        values: 1x40
      - series: tidegate_setting_digest{job="db", instance="n2", key="backup.keep"}
        values: 2x10 1x30
      - series: tidegate_setting_digest{job="other", instance="n1", key="sql.foreign_keys"}
        values: 9x40
    alert_rule_test:
      - alertname: TidegateSettingsDiffer
        eval_time: 29m
        exp_alerts: []
      - alertname: TidegateSettingsDiffer
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, key: sql.foreign_keys}
            exp_annotations:
              summary: The nodes of db disagree on sql.foreign_keys
              runbook: docs/monitoring.md#tidegatesettingsdiffer

  - name: a data directory is on a tmpfs
    interval: 1m
    input_series:
      - series: tidegate_data_in_memory{job="db", instance="n1"}
        values: 1x2
      - series: tidegate_data_in_memory{job="db", instance="n2"}
        values: 0x2
    alert_rule_test:
      - alertname: TidegateDataInMemory
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: n1}
            exp_annotations:
              summary: n1 has its data directory in memory
              runbook: docs/monitoring.md#tidegatedatainmemory

  - name: the reader of the log stalls
    interval: 1m
    input_series:
      - series: tidegate_log_lines_dropped_total{job="db", instance="n1"}
        values: 0x5 40x30
      - series: tidegate_log_lines_dropped_total{job="db", instance="n2"}
        values: 3x35
    alert_rule_test:
      - alertname: TidegateLogLinesDropped
        eval_time: 4m
        exp_alerts: []
      - alertname: TidegateLogLinesDropped
        eval_time: 30m
        exp_alerts: []
      - alertname: TidegateLogLinesDropped
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: db, instance: n1}
            exp_annotations:
              summary: n1 has dropped log lines
              runbook: docs/monitoring.md#tidegateloglinesdropped
