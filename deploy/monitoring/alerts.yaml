# Prometheus rules for Gavel. They expect all servers of one installation in the job "gavel".
# docs/operate/monitoring.md says what to do about each alert.
groups:
  - name: gavel
    rules:
      # Every gateway reports the queues of the whole cluster.
      - record: job:queued_submissions:max
        expr: |
          max by (job) (
            sum without (pool, priority) (gavel_pool_ready) + sum without (pool) (gavel_pool_deferred)
          )

      - alert: GavelDown
        expr: up{job="gavel"} == 0 or absent(up{job="gavel"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot read the metrics of Gavel.

      - alert: GavelNotReady
        expr: gavel_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A server is not ready.

      - alert: GavelCanaryFailing
        expr: gavel_canary_failing == 1
        for: 7m
        labels: {severity: critical}
        annotations:
          summary: The canary is not judged correctly.

      - alert: GavelTaskFailing
        expr: gavel_task_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The background task {{ $labels.task }} keeps failing.

      - alert: GavelGatewaysDisagree
        expr: gavel_agreement_age_seconds > 120 or gavel_stores_set_aside > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A gateway has data that differs from the others.

      # Every gateway reports the faults of the whole cluster. A rolling change causes some briefly.
      - alert: GavelClusterSetupWrong
        expr: max by (job, kind) (gavel_cluster_faults{kind!~"leader|consumer"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The set-up of the cluster is wrong ({{ $labels.kind }}). Run gavel cluster status.

      - alert: GavelNoLeader
        expr: max by (job) (gavel_cluster_faults{kind="leader"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No gateway leads the cluster.

      - alert: GavelDeadConsumer
        expr: max by (job) (gavel_cluster_faults{kind="consumer"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A queue has a consumer that belongs to no gateway.

      - alert: GavelEnvironmentOff
        expr: gavel_environment_faults > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A server cannot use an environment.

      - alert: GavelQueueDeep
        expr: job:queued_submissions:max > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: More than 100 submissions are waiting.

      - alert: GavelQueueVeryDeep
        expr: job:queued_submissions:max > 500
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: More than 500 submissions are waiting.

      - alert: GavelJudgeErrors
        expr: |
          sum by (job) (rate(gavel_verdicts_total{verdict="JE"}[5m]))
          / sum by (job) (rate(gavel_verdicts_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of the verdicts are judge errors.

      - alert: GavelHttpErrors
        expr: |
          sum without (class) (rate(gavel_http_requests_total{class="5xx"}[5m]))
          / sum without (class) (rate(gavel_http_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of the HTTP responses are server errors.

      - alert: GavelMemoryHigh
        expr: gavel_memory_used_ratio > 0.9
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: More than 90% of the memory is in use.

      - alert: GavelSandboxesFailing
        expr: increase(gavel_wall_failures_total[10m]) > 3
        labels: {severity: critical}
        annotations:
          summary: Sandboxes fail to start or die.

      - alert: GavelScalingFailed
        expr: |
          max by (job, pool) (
            gavel_slots_needed > max_over_time(gavel_pool_running[5m])
            and sum without (priority) (gavel_pool_ready) > 0
          )
          unless on (job) gavel_broker_blocked == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: Jobs wait, and the slots that are needed do not arrive.

      - alert: GavelStoreSlow
        expr: histogram_quantile(0.95, rate(gavel_store_commit_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Commits take more than 100 ms.

      - alert: GavelStoreDamaged
        expr: |
          gavel_store_corruptions_total > 0
          or sum without (table) (gavel_store_unreadable_total) > 0
        labels: {severity: critical}
        annotations:
          summary: Damaged data was found.

      - alert: GavelCleanupSuspended
        expr: gavel_store_cleanup_suspended > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: An old database prevents the deletion of files.

      - alert: GavelBackupStale
        expr: time() - max by (job) (gavel_last_backup_timestamp_seconds) > 26 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: There is no backup from the last 26 hours.

      - alert: GavelDiskLow
        expr: gavel_disk_free_bytes / gavel_disk_size_bytes < 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Less than 15% of the disk is free.

      - alert: GavelDiskFilling
        expr: gavel_disk_free_bytes < 30 * gavel_data_daily_growth_bytes
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: At its current growth, the data directory fills its disk within 30 days.

      - alert: GavelRetentionHeld
        expr: gavel_retention_held == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Retention deletes nothing until it is confirmed.

      - alert: GavelObjectStoreFailing
        expr: gavel_object_store_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Requests to the object store fail.

      - alert: GavelReplicaBehind
        expr: gavel_replica_lag_seconds > 30
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A gateway cannot read the stream or is far behind.

      - alert: GavelWebhooksGivenUp
        expr: increase(gavel_webhook_dead_letters_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Webhook deliveries were given up.
