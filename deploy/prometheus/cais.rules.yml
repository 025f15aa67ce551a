# Alerts for Cais. They expect one job for each cluster, whose name begins with "cais", and which
# scrapes every manager (prometheus.yml beside this file).
#
# Every manager reports all services and workers. The rules use the one that has applied most of
# the log: `and on (job, instance) topk by (job) (1, cais_raft_applied_index)`. So they ignore a
# partitioned manager, and keep working during an election or without a leader.
groups:
  - name: cais-services
    rules:
      - alert: CaisServiceHasTooFewTasks
        expr: |
          max by (job, cluster, service) (
            cais_service_tasks_desired - cais_service_tasks_running > 0
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.service }} has too few tasks: it lacks {{ $value }}. Its events say whether
            they fail or cannot be placed: aws ecs describe-services --cluster {{ $labels.cluster }}
            --services {{ $labels.service }}

      - alert: CaisServiceIsDown
        expr: |
          max by (job, cluster, service) (
            cais_service_tasks_desired > 0 and cais_service_tasks_running == 0
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            No task of {{ $labels.service }} runs. Its events say why: aws ecs describe-services
            --cluster {{ $labels.cluster }} --services {{ $labels.service }}

      - alert: CaisDeploymentFailed
        expr: |
          max by (job, cluster, service) (
            cais_service_deployment_failed_timestamp_seconds{outcome="stopped"}
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        labels: {severity: warning}
        annotations:
          summary: >-
            The deployment of {{ $labels.service }} in {{ $labels.cluster }} has failed or was
            stopped. Deploy a task definition that works, with aws ecs update-service.

      - alert: CaisDeploymentRolledBack
        expr: |
          time() - max by (job, cluster, service) (
            cais_service_deployment_failed_timestamp_seconds{outcome="rolled_back"}
            and on (job, instance) topk by (job) (1, cais_raft_applied_index)) < 3600
        labels: {severity: warning}
        annotations:
          summary: >-
            The deployment of {{ $labels.service }} in {{ $labels.cluster }} was rolled back. Read
            why with aws ecs list-service-deployments, fix the new version, and deploy it again.

  - name: cais-workers
    rules:
      - alert: CaisWorkersLost
        expr: |
          max by (job, cluster, zone) (
            cais_workers_lost > 0
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.zone }} has lost {{ $value }} of its workers; cais workers list names them.
            Start them again, or remove them with cais workers remove.

      # The range keeps the alert from flapping with the worker.
      - alert: CaisWorkerIsFlapping
        expr: |
          max by (job, cluster, worker) (
            max_over_time(cais_worker_flapping[10m]) > 0
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.worker }} keeps dropping out, so traffic and new tasks avoid it. Check its
            network link and power; the leader's log has a worker.declared_lost for each loss.

      - alert: CaisWorkerDiskIsShort
        expr: max by (job) (cais_workers_disk_short) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disks of {{ $value }} workers are nearly full; they are IMPAIRED in aws ecs
            describe-container-instances. Free some space, for example with cais images remove.

      - alert: CaisFailoverNeedsRegistry
        expr: max by (job) (cais_workers_images_missing) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} workers lack an image of a service that may move to them. Their logs say
            why, in images.prefetch_failed.

  - name: cais-certificates
    rules:
      - alert: CaisImportedCertificateExpiresSoon
        expr: |
          min by (job, arn) (
            cais_acm_certificate_days_to_expiry{type="IMPORTED"}
            and on (job, instance) topk by (job) (1, cais_raft_applied_index)) < 21
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.arn }} has {{ $value }} days left. Import its successor with
            --certificate-arn, or delete it.

      - alert: CaisCertificateIsNotRenewed
        expr: |
          max by (job, arn) (
            cais_acm_certificate_failed_attempts
            and on (job, instance) topk by (job) (1, cais_raft_applied_index)) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            Cais cannot issue or renew {{ $labels.arn }}. The leader's log has the reason, in
            acm.attempt_failed.

      # Three hours suit ACME servers whose certificates last only a day, too.
      - alert: CaisListenerCertificateExpires
        expr: |
          min by (job, arn) (
            cais_acm_certificate_expiry_timestamp_seconds{in_use="true"}
            and on (job, instance) topk by (job) (1, cais_raft_applied_index)) - time() < 3 * 3600
        labels: {severity: critical}
        annotations:
          summary: >-
            A listener uses {{ $labels.arn }}, which has expired or will within three hours. Renew
            or replace it.

  - name: cais-volumes
    rules:
      - alert: CaisTaskWaitsForWorker
        expr: |
          sum by (job, cluster, service) (
            cais_service_tasks_waiting
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            A task of {{ $labels.service }} is tied to a worker where it cannot run or stay. Its
            events say which, and what to do: aws ecs describe-services --cluster
            {{ $labels.cluster }} --services {{ $labels.service }}

      - alert: CaisVolumeStartedEmpty
        expr: |
          max by (job, cluster, volume) (
            cais_volume_copies_started_empty
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        labels: {severity: critical}
        annotations:
          summary: >-
            A task has started on an empty {{ $labels.volume }} while another worker has its data.
            Decide which copy to keep: cais volumes show {{ $labels.volume }} --cluster
            {{ $labels.cluster }}

      - alert: CaisVolumeIsMissing
        expr: |
          max by (job, cluster, volume) (
            cais_volume_copies_missing
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        labels: {severity: critical}
        annotations:
          summary: >-
            A worker no longer has the directory of {{ $labels.volume }}. Mount its disk, or restore
            a backup: cais volumes show {{ $labels.volume }} --cluster {{ $labels.cluster }}

      - alert: CaisVolumeHasNoCurrentCopy
        expr: |
          max by (job, cluster, volume) (
            cais_volume_standby_lacking
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.volume }} has no current standby copy, so the loss of its machine would cost
            data. Read why: cais volumes show {{ $labels.volume }} --cluster {{ $labels.cluster }}

      - alert: CaisPoolHasSplitBrain
        expr: max by (job) (cais_pool_split_brain) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            Files of the replicated pool cannot be used, because no running replica has all their
            changes. Start all replicas, or choose the one to keep: docs/guides/replicated-pool.md

      - alert: CaisPoolIsNotHealed
        expr: max by (job) (cais_pool_backlog_files + cais_pool_replicas_unavailable) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A replica of the pool is down or lacks changes, so stop no machine. Read which: cais
            doctor

      - alert: CaisVolumeBackupFails
        expr: |
          max by (job, cluster, volume) (
            cais_volume_backup_failing
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            The last backup of {{ $labels.volume }} failed. Read why: cais volumes show
            {{ $labels.volume }} --cluster {{ $labels.cluster }}

      - alert: CaisVolumeBackupIsLate
        expr: |
          time() - max by (job, cluster, volume) (
            cais_volume_backup_due_timestamp_seconds
            and on (job, instance) topk by (job) (1, cais_raft_applied_index)) > 3600
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: >-
            A backup of {{ $labels.volume }} has been due for {{ $value | humanizeDuration }}. Read
            why: cais volumes show {{ $labels.volume }} --cluster {{ $labels.cluster }}

  - name: cais-databases
    rules:
      - alert: CaisDatabaseIsDown
        expr: |
          max by (job, db, cluster, service) (
            cais_db_serving == 0
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            The DB instance {{ $labels.db }} accepts no commits. Read what it waits for:
            cais services show {{ $labels.service }} --cluster {{ $labels.cluster }}

      - alert: CaisDatabaseIsAtRisk
        expr: |
          max by (job, db, cluster, service) (
            cais_db_survives_failure == 0
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The DB instance {{ $labels.db }} may not survive the next failure. Read why:
            cais services show {{ $labels.service }} --cluster {{ $labels.cluster }}

      - alert: CaisDatabaseMemberLags
        expr: |
          max by (job, db, cluster, service, member) (
            cais_db_member_lag_bytes > 256 * 1024 * 1024
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Member {{ $labels.member }} of {{ $labels.db }} is {{ $value | humanize1024 }}B behind.
            Check the disk and the network of its worker:
            cais services show {{ $labels.service }} --cluster {{ $labels.cluster }}

      - alert: CaisDatabaseDiskIsShort
        expr: |
          max by (job, db, cluster, service, member) (
            cais_db_member_disk_used_percent >= 85
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of member {{ $labels.member }} of {{ $labels.db }} is {{ $value }}% full. Free
            space on its worker:
            cais services show {{ $labels.service }} --cluster {{ $labels.cluster }}

  - name: cais-managers
    rules:
      - alert: CaisIsNotScraped
        expr: absent(up{job=~"cais.*"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Prometheus has no job whose name begins with "cais". Add one that scrapes every manager.

      - alert: CaisHasNoLeader
        expr: count by (job) (up{job=~"cais.*"}) unless on (job) cais_has_leader == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.job }} has no leader: tasks keep running, but none is replaced. Start managers
            until a majority runs. If they are lost for good, use cais manager --recover.

      - alert: CaisManagerIsDown
        expr: up{job=~"cais.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The manager at {{ $labels.instance }} does not answer. Start it again; if it was removed,
            take it out of Prometheus's targets.

      - alert: CaisManagerIsUnreachable
        expr: sum by (job) (cais_managers - cais_managers_reachable) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The leader of {{ $labels.job }} does not hear from all managers; cais managers list shows
            which are silent. Start them, fix the network, or use cais managers remove.

      - alert: CaisMajorityIsAtRisk
        expr: |
          max by (job) (
            cais_managers_reachable{role="voter"} < cais_managers
            and cais_managers_reachable - 1 <= cais_managers / 2)
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: >-
            If one more manager of {{ $labels.job }} fails, none can lead. Start the silent ones, or
            let a new one join.

      - alert: CaisLeaderChangesOften
        expr: max by (job) (changes(cais_raft_term[15m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The managers of {{ $labels.job }} keep electing new leaders. Look for a slow disk or
            network, or raise election-timeout-min-ms.

      - alert: CaisVersionsDiffer
        expr: count by (job) (count by (job, version) (cais_build_info)) > 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: >-
            The managers of {{ $labels.job }} run different versions. Finish the upgrade; cais
            managers list shows who is behind.

      - alert: CaisSettingsDiffer
        expr: cais_settings_differing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            The manager at {{ $labels.instance }} does not have the cluster's settings. See cais
            settings list.

      - alert: CaisDiskIsFull
        expr: cais_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            The disk of the manager at {{ $labels.instance }} is full. Free some space; the manager
            notices automatically.

      - alert: CaisDiskIsShort
        expr: cais_disk_free_bytes / cais_disk_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of the manager at {{ $labels.instance }} has {{ $value | humanizePercentage }}
            left. Free some space, or lower logs-mb, metrics-mb or backup-keep.

      - alert: CaisStateIsNearItsLimit
        expr: cais_state_bytes / cais_state_limit_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The state of the manager at {{ $labels.instance }} takes {{ $value | humanizePercentage }}
            of its limit. Raise map-mb on every manager.

      # Certificates with the default lifetime of 90 days are renewed at least 18 days before they expire.
      - alert: CaisCertificateEndsSoon
        expr: (cais_certificate_ends_seconds > 0) - time() < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            The certificate of the manager at {{ $labels.instance }} is not being renewed. Its log
            says why, in certificate.unrenewed; check its clock, too.

      # These are ECS's operations. Some operations of other APIs wait on purpose, or carry whole images.
      - alert: CaisApiIsSlow
        expr: |
          histogram_quantile(0.99, sum by (job, le) (rate(cais_api_request_duration_seconds_bucket{
            action=~"(Create|Delete|Describe|List|Register|Run|Stop|Update)[A-Za-z]+"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            One request in a hundred to {{ $labels.job }} takes {{ $value | humanizeDuration }} or
            more. Check the managers' disks, CPUs and the network between them.

      - alert: CaisApiFails
        expr: |
          sum by (job) (rate(cais_api_requests_total{code="500"}[5m]))
          / sum by (job) (rate(cais_api_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the requests to {{ $labels.job }} end with a server
            error. The errors in the managers' logs say why.

  - name: cais-backups
    rules:
      - alert: CaisBackupFails
        expr: |
          max by (job) (
            cais_backup_failing == 1
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Backups of {{ $labels.job }} fail; cais backups says why. Fix that; the backup
            is retried automatically.

      - alert: CaisBackupIsLate
        expr: time() - max by (job) (cais_backup_due_timestamp_seconds) > 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            A backup of {{ $labels.job }} has been due for {{ $value | humanizeDuration }}. Make one
            with cais backup FILE, and see cais backups and the leader's log for the cause.

      - alert: CaisBackupIsNotCopied
        expr: |
          max by (job) (cais_backup_last_success_timestamp_seconds)
          > max by (job) (cais_backup_last_copy_timestamp_seconds)
          or max by (job) (
            cais_backup_copy_failing == 1
            and on (job, instance) topk by (job) (1, cais_raft_applied_index))
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            Copies of the backups of {{ $labels.job }} are behind or fail; cais backups says why.
            Fix the destination; the copy is retried automatically.

      - alert: CaisBackupsAreOff
        expr: |
          cais_backup_last_success_timestamp_seconds
          unless on (job, instance) cais_backup_due_timestamp_seconds
        for: 2h
        labels: {severity: info}
        annotations:
          summary: >-
            The manager at {{ $labels.instance }} makes no backups while it leads. Set
            backup-schedule there.
