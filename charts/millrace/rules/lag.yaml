# Labels namespace and cluster come from the scrape (templates/podmonitor.yaml). A subquery over two minutes reads the newest
# value of any pod, so that a new coordinator or operator neither ends an alert nor restarts its wait.
groups:
  - name: millrace-lag
    rules:
      # The objectives are series of the operator's, one for each topic that a ConsumerGroup declares: no number lives here, and
      # what a group reads beside them does not count.
      - alert: MillraceLagTimeAboveSLO
        expr: |
          last_over_time((max by (namespace, cluster, group, topic) (millrace_group_lag_seconds_max))[2m:15s])
            > on (namespace, cluster, group, topic)
          last_over_time((max by (namespace, cluster, group, topic) (millrace_group_slo_lag_seconds))[2m:15s])
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/lag-time-above-slo.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}
          description: |
            The oldest record of topic {{ $labels.topic }} that group {{ $labels.group }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }}
            has not committed is older than the group's slo.maxLagTime. See whether its members run and keep up:
            millrace lag {{ $labels.group }}.
      - alert: MillraceLagRecordsAboveSLO
        expr: |
          last_over_time((
            sum by (namespace, cluster, group) (
              max by (namespace, cluster, group, topic, partition) (millrace_group_lag_records)
                and on (namespace, cluster, group, topic)
              millrace_group_slo_lag_records
            )
          )[2m:15s])
            > on (namespace, cluster, group)
          last_over_time((max by (namespace, cluster, group) (millrace_group_slo_lag_records))[2m:15s])
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/lag-records-above-slo.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Group {{ $labels.group }} is {{ $value | humanize }} records behind
          description: |
            Group {{ $labels.group }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has more records of its topics uncommitted than
            its slo.maxLagRecords allows. See whether its members run and keep up: millrace lag {{ $labels.group }}.
      # The gauge holds while the group stays behind the start of the log. The counter covers a group that resets its offset
      # and commits between two scrapes. The last counter is for groups whose start the brokers move past the deleted records.
      - alert: MillraceGroupOvertaken
        expr: |
          last_over_time((max by (namespace, cluster, group, topic) (millrace_group_overtaken_records))[2m:15s]) > 0
            or
          max by (namespace, cluster, group, topic) (increase(millrace_group_lost_records_total[15m])) > 0
            or
          sum by (namespace, cluster, group, topic) (increase(millrace_share_lost_records_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/group-overtaken.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Group {{ $labels.group }} has lost records of {{ $labels.topic }}
          description: |
            Records of topic {{ $labels.topic }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} were deleted before group {{ $labels.group }}
            committed them. Column LOST of millrace lag {{ $labels.group }} counts them. Raise the topic's retention or speed up the group.
            If the group is no longer used, delete it.
      # Clients default to a transaction timeout of one minute or less.
      - alert: MillraceTransactionHoldsBackGroup
        expr: |
          last_over_time((max by (namespace, cluster, group, topic, transactional_id) (millrace_group_held_back_seconds))[2m:15s]) > 300
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/transaction-holds-back-group.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: An open transaction holds back group {{ $labels.group }} on {{ $labels.topic }}
          description: |
            Transaction "{{ $labels.transactional_id }}" has been open in topic {{ $labels.topic }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }}
            for more than five minutes. Consumers with read_committed get no later record. millrace lag {{ $labels.group }} names its producer.
      # operator/src/consumer_group/retention.rs has the same default.
      - alert: MillraceRetentionAtRisk
        expr: |
          last_over_time((max by (namespace, cluster, group, topic) (millrace_group_retention_used_ratio))[2m:15s]) > last_over_time((max by (namespace, cluster, group, topic) (millrace_group_slo_retention_used_ratio))[2m:15s])
          or (
            last_over_time((max by (namespace, cluster, group, topic) (millrace_group_retention_used_ratio))[2m:15s]) > 0.5
            unless last_over_time((max by (namespace, cluster, group, topic) (millrace_group_slo_retention_used_ratio))[2m:15s])
          )
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/retention-at-risk.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Unread records of group {{ $labels.group }} have used {{ $value | humanizePercentage }} of the retention of {{ $labels.topic }}
          description: |
            Group {{ $labels.group }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} will lose records unless it catches up or the
            retention is raised. Column LOSS IN of millrace lag {{ $labels.group }} has the time that is left.
      # operator/src/metrics/objectives.rs has the same default.
      - alert: MillraceGroupStuck
        expr: |
          (
            last_over_time((max by (namespace, cluster, group, topic) (millrace_group_stalled_seconds))[2m:15s]) > last_over_time((max by (namespace, cluster, group, topic) (millrace_group_slo_stalled_seconds))[2m:15s])
            or (
              last_over_time((max by (namespace, cluster, group, topic) (millrace_group_stalled_seconds))[2m:15s]) > 600
              unless last_over_time((max by (namespace, cluster, group, topic) (millrace_group_slo_stalled_seconds))[2m:15s])
            )
          )
          and on (namespace, cluster, group) last_over_time((max by (namespace, cluster, group) (millrace_group_members))[2m:15s]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/group-stuck.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Group {{ $labels.group }} has not committed on {{ $labels.topic }} for {{ $value | humanizeDuration }}
          description: |
            Group {{ $labels.group }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has members and unread records, but one partition's
            committed offset does not move. A record may fail again and again.
      # Only for a ConsumerGroup with an slo, because other groups may be abandoned or run on a schedule.
      - alert: MillraceGroupEmpty
        expr: |
          last_over_time((max by (namespace, cluster, group, topic) (millrace_group_stalled_seconds))[2m:15s]) > last_over_time((max by (namespace, cluster, group, topic) (millrace_group_slo_stalled_seconds))[2m:15s])
          and on (namespace, cluster, group) last_over_time((max by (namespace, cluster, group) (millrace_group_members))[2m:15s]) == 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/group-empty.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Group {{ $labels.group }} has unread records of {{ $labels.topic }} and no member
          description: |
            Group {{ $labels.group }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has not committed for {{ $value | humanizeDuration }}.
            Start its consumers, or pause the group.
