# Every broker reports the window, so the rules take the latest report of a cluster.
groups:
  - name: millrace-backup
    rules:
      - alert: MillraceBackupStale
        # A backup without a point reports the time 0. A time in the future says nothing of a point's age.
        expr: |
          abs(time() - max by (namespace, cluster) (last_over_time(millrace_backup_newest_point_timestamp_seconds[5m])))
          > 300 + 3 * max by (namespace, cluster) (last_over_time(millrace_backup_interval_seconds[5m]))
        for: 5m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/backup-stale.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has no recent backup
          description: |
            A restore of cluster {{ $labels.namespace }}/{{ $labels.cluster }} would lack at least the last ten minutes, or its clock is ahead.
            `millrace backup status` has the cause.
      - alert: MillraceObjectStoreUnreachable
        # A broker keeps its last failure until it sends another request, so there must be new failures too.
        expr: |
          max by (namespace, cluster) (last_over_time(millrace_object_store_failing[5m])) > 0
          and
          sum by (namespace, cluster) (increase(millrace_object_store_failures_total[10m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/object-store-unreachable.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Cluster {{ $labels.namespace }}/{{ $labels.cluster }} cannot use its object store
          description: |
            Requests of cluster {{ $labels.namespace }}/{{ $labels.cluster }} to its object store have failed for five minutes.
            Retention and compaction wait for the upload.
      - alert: MillraceBackupGap
        expr: |
          time() - (max by (namespace, cluster) (last_over_time(millrace_backup_last_gap_timestamp_seconds[5m])) > 0) < 3600
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/backup-gap.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The backup of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has a gap
          description: |
            Cluster {{ $labels.namespace }}/{{ $labels.cluster }} took no point for a while, and has resumed within the last hour.
            A restore to a time in the gap gets the point before it.
      # The controller finds damage that lasts again each minute.
      - alert: MillraceBackupDamaged
        expr: |
          time() - (max by (namespace, cluster) (last_over_time(millrace_backup_last_damage_timestamp_seconds[5m])) > 0) < 3600
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/backup-damaged.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The object store of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has lost data
          description: |
            Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has found a missing or damaged object within the last hour.
            `millrace backup status` names it, and says whether the brokers have uploaded its data again.
      # Each broker counts for itself, and its series appears with its first removal, so series are judged one by one:
      # one has increased, or differs from its last earlier value, or was missing from a successful scrape.
      # Kafka Streams deletes its newest records all the time, so DeleteRecords counts only while the store fails.
      - alert: MillraceBackupOvertaken
        expr: |
          sum by (namespace, cluster, topic) ((
            increase(millrace_topic_records_removed_before_backup_total[15m]) > 0
            or
            (
              last_over_time(millrace_topic_records_removed_before_backup_total[15m]) > 0
              unless
              last_over_time(millrace_topic_records_removed_before_backup_total[15m])
                == last_over_time(millrace_topic_records_removed_before_backup_total[6h] offset 15m)
            )
            or
            (
              (millrace_topic_records_removed_before_backup_total > 0 unless millrace_topic_records_removed_before_backup_total offset 15m)
              and on (namespace, pod, instance)
              up offset 15m == 1
            )
          ) unless (
            last_over_time(millrace_topic_records_removed_before_backup_total{cause="delete_records"}[15m])
            unless on (namespace, cluster)
            max_over_time(millrace_object_store_failing[15m]) > 0
          ))
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/backup-overtaken.md
          dashboard: /d/millrace-topic?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-topic={{ $labels.topic }}
          summary: Records of {{ $labels.topic }} were removed before their backup
          description: |
            A nearly full disk or DeleteRecords removed records of topic {{ $labels.topic }} in cluster
            {{ $labels.namespace }}/{{ $labels.cluster }} that the backup lacks. `millrace backup status` says why the backup is behind.
      - alert: MillraceBackupCollided
        expr: |
          max by (namespace, cluster) (last_over_time(millrace_backup_collided[5m])) > 0
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/backup-collided.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The backup of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has stopped
          description: |
            A copy of cluster {{ $labels.namespace }}/{{ $labels.cluster }} writes to the same timeline.
            This cluster uploads nothing until `millrace backup new-timeline`.
      - alert: MillraceTieredRecordsUnreadable
        expr: |
          max by (namespace, cluster) (last_over_time(millrace_tiering_unreadable[5m])) > 0
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/tiered-records-unreadable.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Cluster {{ $labels.namespace }}/{{ $labels.cluster }} cannot read tiered records
          description: |
            A reader of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has reached tiered records that are missing or damaged.
            Consumers wait at these records. `millrace backup status` names the object and the fix.
      - alert: MillraceTieringStalled
        expr: |
          max by (namespace, cluster) (last_over_time(millrace_tiering_stalled_seconds[5m])) > 600
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/tiering-stalled.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Tiering of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has stalled
          description: |
            A tiered partition of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has waited ten minutes for an upload or a copy.
            Its replicas keep all records that the store lacks, so their disks fill. `millrace backup status` has the cause.
