# Each alert is silent at first and then fires. Run with deploy/monitoring/check.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: up{job="gavel",instance="a"}
        values: 1x10 0x20
    alert_rule_test:
      - {eval_time: 12m, alertname: GavelDown, exp_alerts: []}
      - eval_time: 14m
        alertname: GavelDown
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: critical}
            exp_annotations:
              summary: Prometheus cannot read the metrics of Gavel.

  - interval: 1m
    input_series:
      - series: gavel_ready{job="gavel",instance="a"}
        values: 1x10 0x20
    alert_rule_test:
      - {eval_time: 15m, alertname: GavelNotReady, exp_alerts: []}
      - eval_time: 17m
        alertname: GavelNotReady
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: critical}
            exp_annotations:
              summary: A server is not ready.

  - interval: 1m
    input_series:
      - series: gavel_canary_failing{job="gavel",instance="a"}
        values: 0 1x5 0x3 1x20
    alert_rule_test:
      - {eval_time: 7m, alertname: GavelCanaryFailing, exp_alerts: []}
      - eval_time: 19m
        alertname: GavelCanaryFailing
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: critical}
            exp_annotations:
              summary: The canary is not judged correctly.

  - interval: 1m
    input_series:
      - series: gavel_task_failing{job="gavel",instance="a",task="erasures"}
        values: 0 1x5 0x3 1x20
    alert_rule_test:
      - {eval_time: 12m, alertname: GavelTaskFailing, exp_alerts: []}
      - eval_time: 22m
        alertname: GavelTaskFailing
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, task: erasures, severity: warning}
            exp_annotations:
              summary: The background task erasures keeps failing.

  - interval: 1m
    input_series:
      - series: gavel_pool_ready{job="gavel",instance="a",pool="container",scope="cluster",priority="normal"}
        values: 60x30
      - series: gavel_pool_deferred{job="gavel",instance="a",pool="container",scope="cluster"}
        values: 0x10 41x20
      - series: gavel_pool_ready{job="gavel",instance="b",pool="container",scope="cluster",priority="normal"}
        values: 60x30
      - series: gavel_pool_deferred{job="gavel",instance="b",pool="container",scope="cluster"}
        values: 0x10 41x20
    alert_rule_test:
      - {eval_time: 15m, alertname: GavelQueueDeep, exp_alerts: []}
      - eval_time: 18m
        alertname: GavelQueueDeep
        exp_alerts:
          - exp_labels: {job: gavel, severity: warning}
            exp_annotations:
              summary: More than 100 submissions are waiting.

  - interval: 1m
    input_series:
      - series: gavel_pool_ready{job="gavel",instance="a",pool="container"}
        values: 500x10 501x20
      - series: gavel_pool_deferred{job="gavel",instance="a",pool="container"}
        values: 0x30
    alert_rule_test:
      - {eval_time: 15m, alertname: GavelQueueVeryDeep, exp_alerts: []}
      - eval_time: 18m
        alertname: GavelQueueVeryDeep
        exp_alerts:
          - exp_labels: {job: gavel, severity: critical}
            exp_annotations:
              summary: More than 500 submissions are waiting.

  - interval: 1m
    input_series:
      - series: gavel_verdicts_total{job="gavel",instance="a",verdict="JE"}
        values: 0+4x20 90+10x20
      - series: gavel_verdicts_total{job="gavel",instance="a",verdict="WA"}
        values: 0+100x41
    alert_rule_test:
      - {eval_time: 20m, alertname: GavelJudgeErrors, exp_alerts: []}
      - eval_time: 38m
        alertname: GavelJudgeErrors
        exp_alerts:
          - exp_labels: {job: gavel, severity: warning}
            exp_annotations:
              summary: More than 5% of the verdicts are judge errors.

  - interval: 1m
    input_series:
      - series: gavel_http_requests_total{job="gavel",instance="a",class="5xx"}
        values: 0+4x20 90+10x20
      - series: gavel_http_requests_total{job="gavel",instance="a",class="4xx"}
        values: 0+100x41
    alert_rule_test:
      - {eval_time: 20m, alertname: GavelHttpErrors, exp_alerts: []}
      - eval_time: 38m
        alertname: GavelHttpErrors
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: More than 5% of the HTTP responses are server errors.

  - interval: 1m
    input_series:
      - series: gavel_memory_used_ratio{job="gavel",instance="a"}
        values: 0.89x10 0.91x10
    alert_rule_test:
      - {eval_time: 12m, alertname: GavelMemoryHigh, exp_alerts: []}
      - eval_time: 14m
        alertname: GavelMemoryHigh
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: critical}
            exp_annotations:
              summary: More than 90% of the memory is in use.

  - interval: 1m
    input_series:
      - series: gavel_wall_failures_total{job="gavel",instance="a",pool="container"}
        values: 0x5 1x10 9x10
    alert_rule_test:
      - {eval_time: 12m, alertname: GavelSandboxesFailing, exp_alerts: []}
      - eval_time: 19m
        alertname: GavelSandboxesFailing
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, pool: container, severity: critical}
            exp_annotations:
              summary: Sandboxes fail to start or die.

  - interval: 1m
    input_series:
      - series: gavel_slots_needed{job="gavel",instance="a",pool="container",scope="cluster"}
        values: 8x60
      - series: gavel_pool_running{job="gavel",instance="a",pool="container",scope="cluster"}
        values: 2x60
      - series: gavel_pool_ready{job="gavel",instance="a",priority="normal",pool="container",scope="cluster"}
        values: 0x20 30x40
    alert_rule_test:
      - {eval_time: 35m, alertname: GavelScalingFailed, exp_alerts: []}
      - eval_time: 38m
        alertname: GavelScalingFailed
        exp_alerts:
          - exp_labels: {job: gavel, pool: container, severity: critical}
            exp_annotations:
              summary: Jobs wait, and the slots that are needed do not arrive.

  # During an alarm of the broker, more slots would not help.
  - interval: 1m
    input_series:
      - series: gavel_slots_needed{job="gavel",instance="a",pool="container",scope="cluster"}
        values: 8x60
      - series: gavel_pool_running{job="gavel",instance="a",pool="container",scope="cluster"}
        values: 2x60
      - series: gavel_pool_ready{job="gavel",instance="a",priority="normal",pool="container",scope="cluster"}
        values: 30x60
      - series: gavel_broker_blocked{job="gavel",instance="a"}
        values: 1x60
    alert_rule_test:
      - {eval_time: 38m, alertname: GavelScalingFailed, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: gavel_store_commit_seconds_bucket{job="gavel",instance="a",le="0.1"}
        values: 0+99x10 1040+50x20
      - series: gavel_store_commit_seconds_bucket{job="gavel",instance="a",le="0.25"}
        values: 0+100x31
      - series: gavel_store_commit_seconds_bucket{job="gavel",instance="a",le="+Inf"}
        values: 0+100x31
    alert_rule_test:
      - {eval_time: 10m, alertname: GavelStoreSlow, exp_alerts: []}
      - eval_time: 20m
        alertname: GavelStoreSlow
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: Commits take more than 100 ms.

  - interval: 1m
    input_series:
      - series: gavel_store_corruptions_total{job="gavel",instance="a"}
        values: 0x10 1x90
      - series: gavel_store_cleanup_suspended{job="gavel",instance="b"}
        values: 0x10 1x90
      - series: gavel_store_unreadable_total{job="gavel",instance="c",table="runs"}
        values: 0x10 1x90
    alert_rule_test:
      - {eval_time: 10m, alertname: GavelStoreDamaged, exp_alerts: []}
      - eval_time: 12m
        alertname: GavelStoreDamaged
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: critical}
            exp_annotations:
              summary: Damaged data was found.
          - exp_labels: {job: gavel, instance: c, severity: critical}
            exp_annotations:
              summary: Damaged data was found.
      - {eval_time: 70m, alertname: GavelCleanupSuspended, exp_alerts: []}
      - eval_time: 72m
        alertname: GavelCleanupSuspended
        exp_alerts:
          - exp_labels: {job: gavel, instance: b, severity: warning}
            exp_annotations:
              summary: An old database prevents the deletion of files.

  - interval: 1m
    input_series:
      - series: gavel_last_backup_timestamp_seconds{job="gavel",instance="a"}
        values: 7200x1800
      - series: gavel_last_backup_timestamp_seconds{job="gavel",instance="b"}
        values: 0x1800
    alert_rule_test:
      - {eval_time: 1730m, alertname: GavelBackupStale, exp_alerts: []}
      - eval_time: 1750m
        alertname: GavelBackupStale
        exp_alerts:
          - exp_labels: {job: gavel, severity: warning}
            exp_annotations:
              summary: There is no backup from the last 26 hours.

  - interval: 1m
    input_series:
      - series: gavel_disk_free_bytes{job="gavel",instance="a"}
        values: 16x10 14x20
      - series: gavel_disk_size_bytes{job="gavel",instance="a"}
        values: 100x31
    alert_rule_test:
      - {eval_time: 20m, alertname: GavelDiskLow, exp_alerts: []}
      - eval_time: 22m
        alertname: GavelDiskLow
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: Less than 15% of the disk is free.

  - interval: 1m
    input_series:
      - series: gavel_disk_free_bytes{job="gavel",instance="a"}
        values: 600x101
      - series: gavel_data_daily_growth_bytes{job="gavel",instance="a"}
        values: 20x10 21x90
    alert_rule_test:
      - {eval_time: 70m, alertname: GavelDiskFilling, exp_alerts: []}
      - eval_time: 72m
        alertname: GavelDiskFilling
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: At its current growth, the data directory fills its disk within 30 days.

  - interval: 1m
    input_series:
      - series: gavel_retention_held{job="gavel",instance="a"}
        values: 0x10 1x90
    alert_rule_test:
      - {eval_time: 70m, alertname: GavelRetentionHeld, exp_alerts: []}
      - eval_time: 72m
        alertname: GavelRetentionHeld
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: Retention deletes nothing until it is confirmed.

  - interval: 1m
    input_series:
      - series: gavel_object_store_failing{job="gavel",instance="a"}
        values: 0x10 1x90
    alert_rule_test:
      - {eval_time: 20m, alertname: GavelObjectStoreFailing, exp_alerts: []}
      - eval_time: 22m
        alertname: GavelObjectStoreFailing
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: Requests to the object store fail.

  - interval: 1m
    input_series:
      - series: gavel_replica_lag_seconds{job="gavel",instance="a"}
        values: 1x10 60+60x10
    alert_rule_test:
      - {eval_time: 12m, alertname: GavelReplicaBehind, exp_alerts: []}
      - eval_time: 14m
        alertname: GavelReplicaBehind
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: critical}
            exp_annotations:
              summary: A gateway cannot read the stream or is far behind.

  - interval: 1m
    input_series:
      - series: gavel_webhook_dead_letters_total{job="gavel",instance="a"}
        values: 0x10 1x90
    alert_rule_test:
      - {eval_time: 10m, alertname: GavelWebhooksGivenUp, exp_alerts: []}
      - eval_time: 12m
        alertname: GavelWebhooksGivenUp
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: Webhook deliveries were given up.

  - interval: 1m
    input_series:
      - series: gavel_agreement_age_seconds{job="gavel",instance="a"}
        values: 1x5 60+60x20
    alert_rule_test:
      - {eval_time: 9m, alertname: GavelGatewaysDisagree, exp_alerts: []}
      - eval_time: 19m
        alertname: GavelGatewaysDisagree
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: A gateway has data that differs from the others.

  - interval: 1m
    input_series:
      - series: gavel_cluster_faults{job="gavel",instance="a",kind="listener"}
        values: 0x10 1x30
      - series: gavel_cluster_faults{job="gavel",instance="b",kind="listener"}
        values: 0x10 1x30
      - series: gavel_cluster_faults{job="gavel",instance="a",kind="settings"}
        values: 0x10 2x5 0x25
    alert_rule_test:
      - {eval_time: 20m, alertname: GavelClusterSetupWrong, exp_alerts: []}
      - eval_time: 22m
        alertname: GavelClusterSetupWrong
        exp_alerts:
          - exp_labels: {job: gavel, kind: listener, severity: warning}
            exp_annotations:
              summary: The set-up of the cluster is wrong (listener). Run gavel cluster status.

  - interval: 1m
    input_series:
      - series: gavel_cluster_faults{job="gavel",instance="a",kind="leader"}
        values: 0x10 1x30
      - series: gavel_cluster_faults{job="gavel",instance="a",kind="consumer"}
        values: 0x20 1x20
    alert_rule_test:
      - {eval_time: 12m, alertname: GavelNoLeader, exp_alerts: []}
      - eval_time: 14m
        alertname: GavelNoLeader
        exp_alerts:
          - exp_labels: {job: gavel, severity: critical}
            exp_annotations:
              summary: No gateway leads the cluster.
      - {eval_time: 22m, alertname: GavelDeadConsumer, exp_alerts: []}
      - eval_time: 24m
        alertname: GavelDeadConsumer
        exp_alerts:
          - exp_labels: {job: gavel, severity: critical}
            exp_annotations:
              summary: A queue has a consumer that belongs to no gateway.
      - {eval_time: 39m, alertname: GavelClusterSetupWrong, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: gavel_environment_faults{job="gavel",instance="a"}
        values: 0x10 1x20
    alert_rule_test:
      - {eval_time: 20m, alertname: GavelEnvironmentOff, exp_alerts: []}
      - eval_time: 22m
        alertname: GavelEnvironmentOff
        exp_alerts:
          - exp_labels: {job: gavel, instance: a, severity: warning}
            exp_annotations:
              summary: A server cannot use an environment.
