# Cases for deploy/prometheus/cais.rules.yml, run by tests/lint/prometheus. A value is a minute.
# Most look at all alerts that fire, so that they also show which must not.
rule_files: [../../deploy/prometheus/cais.rules.yml]
evaluation_interval: 1m

tests:
  - name: a cluster that is well raises nothing
    interval: 1m
    input_series:
      - {series: 'up{job="cais", instance="m1"}', values: 1x90}
      - {series: 'cais_has_leader{job="cais", instance="m1"}', values: 1x90}
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 1+1x90}
      - {series: 'cais_raft_term{job="cais", instance="m1"}', values: 2x80 3x10}
      - {series: 'cais_managers{job="cais", instance="m1", role="voter"}', values: 1x90}
      - {series: 'cais_managers_reachable{job="cais", instance="m1", role="voter"}', values: 1x90}
      - {series: 'cais_service_tasks_desired{job="cais", instance="m1", cluster="c", service="web"}', values: 3x90}
      - {series: 'cais_service_tasks_running{job="cais", instance="m1", cluster="c", service="web"}', values: 6x86 2x3}
      - {series: 'cais_service_tasks_desired{job="cais", instance="m1", cluster="c", service="idle"}', values: 0x90}
      - {series: 'cais_service_tasks_running{job="cais", instance="m1", cluster="c", service="idle"}', values: 0x90}
      - {series: 'cais_workers_lost{job="cais", instance="m1", cluster="c", zone="a"}', values: 0x90}
      - {series: 'cais_workers_disk_short{job="cais", instance="m1"}', values: 0x90}
      - {series: 'cais_pool_backlog_files{job="cais", instance="m1"}', values: 0x80 7x9}
      - {series: 'cais_pool_replicas_unavailable{job="cais", instance="m1"}', values: 0x90}
      - {series: 'cais_pool_split_brain{job="cais", instance="m1"}', values: 0x90}
      - {series: 'cais_settings_differing{job="cais", instance="m1"}', values: 0x90}
      - {series: 'cais_disk_full{job="cais", instance="m1"}', values: 0x90}
      - {series: 'cais_disk_free_bytes{job="cais", instance="m1"}', values: 11x90}
      - {series: 'cais_disk_size_bytes{job="cais", instance="m1"}', values: 100x90}
      - {series: 'cais_state_bytes{job="cais", instance="m1"}', values: 100x90}
      - {series: 'cais_certificate_ends_seconds{job="cais", instance="m1"}', values: 1555200x90}
      - {series: 'cais_backup_failing{job="cais", instance="m1"}', values: 0x90}
      - {series: 'cais_backup_copy_failing{job="cais", instance="m1"}', values: 0x90}
      - {series: 'cais_backup_due_timestamp_seconds{job="cais", instance="m1"}', values: 43200x90}
      - {series: 'cais_backup_last_success_timestamp_seconds{job="cais", instance="m1"}', values: 5x90}
      - {series: 'cais_backup_last_copy_timestamp_seconds{job="cais", instance="m1"}', values: 5x90}
      - {series: 'cais_api_requests_total{job="cais", instance="m1", action="RunTask", code="200"}', values: 0+100x90}
      - {series: 'cais_api_requests_total{job="cais", instance="m1", action="RunTask", code="500"}', values: 0+1x90}
      - {series: 'cais_api_request_duration_seconds_bucket{job="cais", instance="m1", action="sqs.ReceiveMessage", le="10"}', values: 0x90}
      - {series: 'cais_api_request_duration_seconds_bucket{job="cais", instance="m1", action="sqs.ReceiveMessage", le="+Inf"}', values: 0+9x90}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 90m, exp_samples: []}

  - name: too few tasks are told once, through a change of leaders and while none leads
    interval: 1m
    input_series:
      - {series: 'up{job="cais", instance="m1"}', values: 1x2 0x9}
      - {series: 'up{job="cais", instance="m2"}', values: 1x12}
      - {series: 'cais_has_leader{job="cais", instance="m1"}', values: 1x2 stale}
      - {series: 'cais_has_leader{job="cais", instance="m2"}', values: 1x6 0x5}
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 9x2 stale}
      - {series: 'cais_raft_applied_index{job="cais", instance="m2"}', values: 8x12}
      - {series: 'cais_service_tasks_desired{job="cais", instance="m1", cluster="c", service="web"}', values: 3x2 stale}
      - {series: 'cais_service_tasks_running{job="cais", instance="m1", cluster="c", service="web"}', values: 1x2 stale}
      - {series: 'cais_service_tasks_desired{job="cais", instance="m2", cluster="c", service="web"}', values: 3x12}
      - {series: 'cais_service_tasks_running{job="cais", instance="m2", cluster="c", service="web"}', values: 1x12}
    alert_rule_test:
      - {alertname: CaisServiceHasTooFewTasks, eval_time: 4m, exp_alerts: []}
      - alertname: CaisServiceHasTooFewTasks
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: cais, cluster: c, service: web, severity: warning}
            exp_annotations:
              summary: >-
                web has too few tasks: it lacks 2. Its events say whether they fail or cannot be placed:
                aws ecs describe-services --cluster c --services web
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="CaisServiceHasTooFewTasks"}', value: 1}
          - {labels: '{alertname="CaisHasNoLeader"}', value: 1}
          - {labels: '{alertname="CaisManagerIsDown", instance="m1"}', value: 1}

  - name: a manager that is cut off is not believed, and each cluster has its own best one
    interval: 1m
    input_series:
      - {series: 'up{job="cais", instance="m1"}', values: 1x20}
      - {series: 'cais_has_leader{job="cais", instance="m1"}', values: 1x20}
      - {series: 'cais_has_leader{job="cais", instance="m3"}', values: 0x20}
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 90x20}
      - {series: 'cais_raft_applied_index{job="cais", instance="m3"}', values: 50x20}
      - {series: 'cais_service_tasks_desired{job="cais", instance="m3", cluster="c", service="web"}', values: 3x20}
      - {series: 'cais_service_tasks_running{job="cais", instance="m3", cluster="c", service="web"}', values: 0x20}
      - {series: 'cais_service_deployment_failed_timestamp_seconds{job="cais", instance="m3", cluster="c", service="web", outcome="stopped"}', values: 1x20}
      - {series: 'cais_workers_lost{job="cais", instance="m3", cluster="c", zone="a"}', values: 1x20}
      - {series: 'cais_backup_failing{job="cais", instance="m3"}', values: 1x20}
      - {series: 'cais_managers{job="cais", instance="m1", role="voter"}', values: 3x20}
      - {series: 'cais_managers{job="cais", instance="m3", role="voter"}', values: 3x20}
      - {series: 'cais_managers_reachable{job="cais", instance="m1", role="voter"}', values: 2x20}
      - {series: 'cais_raft_applied_index{job="cais-test", instance="t1"}', values: 7x20}
      - {series: 'cais_service_tasks_desired{job="cais-test", instance="t1", cluster="c", service="web"}', values: 3x20}
      - {series: 'cais_service_tasks_running{job="cais-test", instance="t1", cluster="c", service="web"}', values: 0x20}
      - {series: 'cais_managers{job="cais-test", instance="t1", role="voter"}', values: 5x20}
      - {series: 'cais_managers_reachable{job="cais-test", instance="t1", role="voter"}', values: 4x20}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CaisManagerIsUnreachable", job="cais"}', value: 1}
          - {labels: '{alertname="CaisMajorityIsAtRisk", job="cais"}', value: 1}
          - {labels: '{alertname="CaisManagerIsUnreachable", job="cais-test"}', value: 1}
          - {labels: '{alertname="CaisServiceHasTooFewTasks", job="cais-test"}', value: 1}
          - {labels: '{alertname="CaisServiceIsDown", job="cais-test"}', value: 1}

  - name: when all managers are down, none leads
    interval: 1m
    input_series:
      - {series: 'up{job="cais", instance="m1"}', values: 0x2}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{alertname="CaisHasNoLeader"}', value: 1}]

  - name: a job of another name is told
    interval: 1m
    input_series:
      - {series: 'up{job="ecs", instance="m1"}', values: 1x5}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{alertname="CaisIsNotScraped"}', value: 1}]

  - name: a failed deployment is told until the next one, a rollback for an hour
    interval: 1m
    input_series:
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 9x70}
      - {series: 'cais_service_deployment_failed_timestamp_seconds{job="cais", instance="m1", cluster="c", service="a", outcome="stopped"}', values: 0x70}
      - {series: 'cais_service_deployment_failed_timestamp_seconds{job="cais", instance="m1", cluster="c", service="b", outcome="rolled_back"}', values: 0x70}
    promql_expr_test:
      - expr: count by (alertname, service) (ALERTS{alertstate="firing", job="cais"})
        eval_time: 59m
        exp_samples:
          - {labels: '{alertname="CaisDeploymentFailed", service="a"}', value: 1}
          - {labels: '{alertname="CaisDeploymentRolledBack", service="b"}', value: 1}
      - expr: count by (alertname, service) (ALERTS{alertstate="firing", job="cais"})
        eval_time: 61m
        exp_samples: [{labels: '{alertname="CaisDeploymentFailed", service="a"}', value: 1}]

  - name: workers, disks, elections, certificates and the API
    interval: 1m
    input_series:
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 9x70}
      - {series: 'cais_workers_lost{job="cais", instance="m1", cluster="c", zone="a"}', values: 2x70}
      - {series: 'cais_worker_flapping{job="cais", instance="m1", cluster="c", worker="w1"}', values: 0x63 1 0x6}
      - {series: 'cais_worker_flapping{job="cais", instance="m1", cluster="c", worker="w2"}', values: 1x50 0x20}
      - {series: 'cais_workers_disk_short{job="cais", instance="m1"}', values: 1x70}
      - {series: 'cais_workers_images_missing{job="cais", instance="m1"}', values: 1x70}
      - {series: 'cais_pool_backlog_files{job="cais", instance="m1"}', values: 2x70}
      - {series: 'cais_pool_replicas_unavailable{job="cais", instance="m1"}', values: 0x70}
      - {series: 'cais_pool_split_brain{job="cais", instance="m1"}', values: 1x70}
      - {series: 'cais_raft_term{job="cais", instance="m1"}', values: 1+1x70}
      - {series: 'cais_settings_differing{job="cais", instance="m1"}', values: 1x70}
      - {series: 'cais_disk_full{job="cais", instance="m1"}', values: 1x70}
      - {series: 'cais_disk_free_bytes{job="cais", instance="m1"}', values: 9x70}
      - {series: 'cais_disk_size_bytes{job="cais", instance="m1"}', values: 100x70}
      - {series: 'cais_state_bytes{job="cais", instance="m1"}', values: 81x70}
      - {series: 'cais_state_limit_bytes{job="cais", instance="m1"}', values: 100x70}
      - {series: 'cais_certificate_ends_seconds{job="cais", instance="m1"}', values: 500000x70}
      - {series: 'cais_certificate_ends_seconds{job="cais", instance="m2"}', values: 0x70}
      - {series: 'cais_api_requests_total{job="cais", instance="m1", action="RunTask", code="200"}', values: 0+90x70}
      - {series: 'cais_api_requests_total{job="cais", instance="m1", action="RunTask", code="500"}', values: 0+10x70}
      - {series: 'cais_api_request_duration_seconds_bucket{job="cais", instance="m1", action="RunTask", le="1"}', values: 0+90x70}
      - {series: 'cais_api_request_duration_seconds_bucket{job="cais", instance="m1", action="RunTask", le="5"}', values: 0+100x70}
      - {series: 'cais_api_request_duration_seconds_bucket{job="cais", instance="m1", action="RunTask", le="+Inf"}', values: 0+100x70}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", job="cais"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="CaisWorkersLost"}', value: 1}
          - {labels: '{alertname="CaisWorkerIsFlapping"}', value: 1}
          - {labels: '{alertname="CaisWorkerDiskIsShort"}', value: 1}
          - {labels: '{alertname="CaisFailoverNeedsRegistry"}', value: 1}
          - {labels: '{alertname="CaisPoolHasSplitBrain"}', value: 1}
          - {labels: '{alertname="CaisPoolIsNotHealed"}', value: 1}
          - {labels: '{alertname="CaisLeaderChangesOften"}', value: 1}
          - {labels: '{alertname="CaisSettingsDiffer"}', value: 1}
          - {labels: '{alertname="CaisDiskIsFull"}', value: 1}
          - {labels: '{alertname="CaisDiskIsShort"}', value: 1}
          - {labels: '{alertname="CaisStateIsNearItsLimit"}', value: 1}
          - {labels: '{alertname="CaisCertificateEndsSoon"}', value: 1}
          - {labels: '{alertname="CaisApiIsSlow"}', value: 1}
          - {labels: '{alertname="CaisApiFails"}', value: 1}

  - name: backups that fail, are late, or lack their copies
    interval: 1m
    input_series:
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 9x70}
      - {series: 'cais_backup_failing{job="cais", instance="m1"}', values: 1x70}
      - {series: 'cais_backup_due_timestamp_seconds{job="cais", instance="m1"}', values: 60x70}
      - {series: 'cais_backup_last_success_timestamp_seconds{job="cais", instance="m1"}', values: 9x70}
      - {series: 'cais_backup_last_copy_timestamp_seconds{job="cais", instance="m1"}', values: 0x70}
      - {series: 'cais_raft_applied_index{job="cais-test", instance="t1"}', values: 9x70}
      - {series: 'cais_backup_copy_failing{job="cais-test", instance="t1"}', values: 1x70}
      - {series: 'cais_backup_due_timestamp_seconds{job="cais-test", instance="t1"}', values: 43200x70}
      - {series: 'cais_backup_due_timestamp_seconds{job="cais-test", instance="behind"}', values: 60x70}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", job!=""})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="CaisBackupFails", job="cais"}', value: 1}
          - {labels: '{alertname="CaisBackupIsLate", job="cais"}', value: 1}
          - {labels: '{alertname="CaisBackupIsNotCopied", job="cais"}', value: 1}
          - {labels: '{alertname="CaisBackupIsNotCopied", job="cais-test"}', value: 1}

  - name: what is left half done for hours
    interval: 1m
    input_series:
      - {series: 'cais_build_info{job="cais", instance="m1", version="0.2.0"}', values: 1x130}
      - {series: 'cais_build_info{job="cais", instance="m2", version="0.3.0"}', values: 1x130}
      - {series: 'cais_backup_last_success_timestamp_seconds{job="cais", instance="m1"}', values: 0x130}
      - {series: 'cais_backup_last_success_timestamp_seconds{job="cais", instance="m2"}', values: 0x130}
      - {series: 'cais_backup_due_timestamp_seconds{job="cais", instance="m2"}', values: 90000x130}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", job="cais"})
        eval_time: 125m
        exp_samples:
          - {labels: '{alertname="CaisVersionsDiffer"}', value: 1}
          - {labels: '{alertname="CaisBackupsAreOff", instance="m1"}', value: 1}

  - name: certificates in trouble, but not a short-lived one, a single failure, or what a stale manager reports
    interval: 1m
    input_series:
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 9x40}
      - {series: 'cais_raft_applied_index{job="cais", instance="behind"}', values: 3x40}
      - {series: 'cais_acm_certificate_days_to_expiry{job="cais", instance="m1", arn="soon", type="IMPORTED", in_use="true"}', values: 20x40}
      - {series: 'cais_acm_certificate_days_to_expiry{job="cais", instance="m1", arn="good", type="IMPORTED", in_use="true"}', values: 21x40}
      - {series: 'cais_acm_certificate_days_to_expiry{job="cais", instance="behind", arn="good", type="IMPORTED", in_use="true"}', values: 1x40}
      - {series: 'cais_acm_certificate_days_to_expiry{job="cais", instance="m1", arn="short", type="AMAZON_ISSUED", in_use="true"}', values: 0x40}
      - {series: 'cais_acm_certificate_expiry_timestamp_seconds{job="cais", instance="m1", arn="short", type="AMAZON_ISSUED", in_use="true"}', values: 30000x40}
      - {series: 'cais_acm_certificate_failed_attempts{job="cais", instance="m1", arn="short", type="AMAZON_ISSUED", in_use="true"}', values: 0x38 1 1}
      - {series: 'cais_acm_certificate_failed_attempts{job="cais", instance="m1", arn="failing", type="AMAZON_ISSUED", in_use="true"}', values: 4x40}
      - {series: 'cais_acm_certificate_expiry_timestamp_seconds{job="cais", instance="m1", arn="expired", type="IMPORTED", in_use="true"}', values: 60x40}
      - {series: 'cais_acm_certificate_expiry_timestamp_seconds{job="cais", instance="m1", arn="unused", type="IMPORTED", in_use="false"}', values: 60x40}
    promql_expr_test:
      - expr: count by (alertname, arn) (ALERTS{alertstate="firing", job="cais"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="CaisImportedCertificateExpiresSoon", arn="soon"}', value: 1}
          - {labels: '{alertname="CaisCertificateIsNotRenewed", arn="failing"}', value: 1}
          - {labels: '{alertname="CaisListenerCertificateExpires", arn="expired"}', value: 1}

  - name: databases in trouble, but not a failover, or what a stale manager reports
    interval: 1m
    input_series:
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 9x20}
      - {series: 'cais_raft_applied_index{job="cais", instance="behind"}', values: 3x20}
      - {series: 'cais_db_serving{job="cais", instance="m1", cluster="c", service="s", db="down"}', values: 0x20}
      - {series: 'cais_db_serving{job="cais", instance="m1", cluster="c", service="s", db="electing"}', values: 1x19 0}
      - {series: 'cais_db_serving{job="cais", instance="behind", cluster="c", service="s", db="electing"}', values: 0x20}
      - {series: 'cais_db_survives_failure{job="cais", instance="m1", cluster="c", service="s", db="exposed"}', values: 0x20}
      - {series: 'cais_db_survives_failure{job="cais", instance="m1", cluster="c", service="s", db="electing"}', values: 1x15 0x4}
      - {series: 'cais_db_member_lag_bytes{job="cais", instance="m1", cluster="c", service="s", db="slow", member="1"}', values: 300000000x20}
      - {series: 'cais_db_member_lag_bytes{job="cais", instance="m1", cluster="c", service="s", db="good", member="1"}', values: 1000000x20}
      - {series: 'cais_db_member_disk_used_percent{job="cais", instance="m1", cluster="c", service="s", db="full", member="1"}', values: 85x20}
      - {series: 'cais_db_member_disk_used_percent{job="cais", instance="m1", cluster="c", service="s", db="good", member="1"}', values: 84x20}
    promql_expr_test:
      - expr: count by (alertname, db) (ALERTS{alertstate="firing", job="cais"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CaisDatabaseIsDown", db="down"}', value: 1}
          - {labels: '{alertname="CaisDatabaseIsAtRisk", db="exposed"}', value: 1}
          - {labels: '{alertname="CaisDatabaseMemberLags", db="slow"}', value: 1}
          - {labels: '{alertname="CaisDatabaseDiskIsShort", db="full"}', value: 1}

  - name: volumes in trouble, but not a short wait, a backup on time, or what a stale manager reports
    interval: 1m
    input_series:
      - {series: 'cais_raft_applied_index{job="cais", instance="m1"}', values: 9x80}
      - {series: 'cais_raft_applied_index{job="cais", instance="behind"}', values: 3x80}
      - {series: 'cais_service_tasks_waiting{job="cais", instance="m1", cluster="c", service="db", reason="worker_lost"}', values: 1x78 stale}
      - {series: 'cais_service_tasks_waiting{job="cais", instance="m1", cluster="c", service="db", reason="worker_removed"}', values: _x79 1 1}
      - {series: 'cais_service_tasks_waiting{job="cais", instance="m1", cluster="c", service="moved", reason="volume_locked"}', values: _x79 1 1}
      - {series: 'cais_volume_copies_started_empty{job="cais", instance="m1", cluster="c", volume="empty"}', values: 1x80}
      - {series: 'cais_volume_copies_missing{job="cais", instance="m1", cluster="c", volume="gone"}', values: 1x80}
      - {series: 'cais_volume_copies_missing{job="cais", instance="behind", cluster="c", volume="back"}', values: 1x80}
      - {series: 'cais_volume_standby_lacking{job="cais", instance="m1", cluster="c", volume="alone"}', values: 1x80}
      - {series: 'cais_volume_standby_lacking{job="cais", instance="m1", cluster="c", volume="new"}', values: _x77 1 1 1 1}
      - {series: 'cais_volume_backup_failing{job="cais", instance="m1", cluster="c", volume="failing"}', values: 1x80}
      - {series: 'cais_volume_backup_due_timestamp_seconds{job="cais", instance="m1", cluster="c", volume="late"}', values: 60x80}
      - {series: 'cais_volume_backup_due_timestamp_seconds{job="cais", instance="m1", cluster="c", volume="good"}', values: 0+60x80}
      - {series: 'cais_volume_backup_due_timestamp_seconds{job="cais", instance="behind", cluster="c", volume="good"}', values: 60x80}
    promql_expr_test:
      - expr: count by (alertname, service, volume) (ALERTS{alertstate="firing", job="cais"})
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="CaisTaskWaitsForWorker", service="db"}', value: 1}
          - {labels: '{alertname="CaisVolumeStartedEmpty", volume="empty"}', value: 1}
          - {labels: '{alertname="CaisVolumeIsMissing", volume="gone"}', value: 1}
          - {labels: '{alertname="CaisVolumeHasNoCurrentCopy", volume="alone"}', value: 1}
          - {labels: '{alertname="CaisVolumeBackupFails", volume="failing"}', value: 1}
          - {labels: '{alertname="CaisVolumeBackupIsLate", volume="late"}', value: 1}
