groups:
  - name: millrace-dead-letters
    rules:
      # The counter is a partition's end offset, which its leader reports. So leaders are compared with each other, and the
      # past is read over a range that spans the gap of a move. increase() covers a topic that was created again.
      - alert: MillraceDeadLetterTopicGrows
        expr: |
          sum by (namespace, cluster, topic) (
            max by (namespace, cluster, topic, partition) (last_over_time(millrace_dead_letter_topic_records_total[10m]))
              - max by (namespace, cluster, topic, partition) (last_over_time(millrace_dead_letter_topic_records_total[6h] offset 10m))
              > 0
            or
            max by (namespace, cluster, topic, partition) (increase(millrace_dead_letter_topic_records_total[10m])) > 0
            or
            (
              max by (namespace, cluster, topic, partition) (last_over_time(millrace_dead_letter_topic_records_total[10m])) > 0
              unless
              max by (namespace, cluster, topic, partition) (last_over_time(millrace_dead_letter_topic_records_total[6h] offset 10m))
            )
          )
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/dead-letter-topic-grows.md
          dashboard: /d/millrace-topic?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-topic={{ $labels.topic }}
          summary: Dead-letter topic {{ $labels.topic }} grows
          description: |
            Records reached dead-letter topic {{ $labels.topic }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} in the last ten
            minutes. Their headers say where each came from and why.
      - alert: MillraceQueueKeysParked
        expr: last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_parked_keys))[2m:15s]) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-keys-parked.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: Queue {{ $labels.queue }} holds the messages of {{ $value }} keys
          description: |
            A message of each failed in queue {{ $labels.queue }} (virtual host {{ $labels.vhost }}) of cluster
            {{ $labels.namespace }}/{{ $labels.cluster }}, and those behind it wait for somebody to decide: see
            `millrace queue parked {{ $labels.queue }}`. At x-max-parked the queue refuses more.
      # Each broker counts for itself, and its series appears with its first dead letter, so series are judged one by one:
      # one has increased, or differs from its last earlier value, or was missing from a successful scrape.
      - alert: MillraceQueueDeadLetters
        expr: |
          sum by (namespace, cluster, vhost, queue, reason) (
            increase(millrace_dead_letter_queue_messages_total[10m]) > 0
            or
            (
              last_over_time(millrace_dead_letter_queue_messages_total[10m]) > 0
              unless
              last_over_time(millrace_dead_letter_queue_messages_total[10m])
                == last_over_time(millrace_dead_letter_queue_messages_total[6h] offset 10m)
            )
            or
            (
              (millrace_dead_letter_queue_messages_total > 0 unless millrace_dead_letter_queue_messages_total offset 10m)
              and on (namespace, pod, instance)
              up offset 10m == 1
            )
          )
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-dead-letters.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: Queue {{ $labels.queue }} dead-letters messages ({{ $labels.reason }})
          description: |
            Messages of queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }}
            were dead-lettered in the last ten minutes. Their x-death headers say why.
      # The same three tests as above, for one reason.
      - alert: MillraceQueueDeliveryLimitHit
        expr: |
          sum by (namespace, cluster, vhost, queue) (
            increase(millrace_dead_letter_queue_messages_total{reason="delivery_limit"}[10m]) > 0
            or
            (
              last_over_time(millrace_dead_letter_queue_messages_total{reason="delivery_limit"}[10m]) > 0
              unless
              last_over_time(millrace_dead_letter_queue_messages_total{reason="delivery_limit"}[10m])
                == last_over_time(millrace_dead_letter_queue_messages_total{reason="delivery_limit"}[6h] offset 10m)
            )
            or
            (
              (
                millrace_dead_letter_queue_messages_total{reason="delivery_limit"} > 0
                unless millrace_dead_letter_queue_messages_total{reason="delivery_limit"} offset 10m
              )
              and on (namespace, pod, instance)
              up offset 10m == 1
            )
          )
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-delivery-limit-hit.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: Messages of queue {{ $labels.queue }} failed every delivery
          description: |
            In the last ten minutes, messages of queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster
            {{ $labels.namespace }}/{{ $labels.cluster }} passed its delivery limit. They were dead-lettered or parked. Read the consumers' logs.
      # The gauge also counts letters on their way, so a queue whose letters arrive is left to MillraceQueueDeadLetters.
      - alert: MillraceQueueDeadLettersHeld
        expr: |
          last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_held_letters))[2m:15s]) > 0
          unless sum by (namespace, cluster, vhost, queue) (increase(millrace_dead_letter_queue_messages_total[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-dead-letters-held.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: Queue {{ $labels.queue }} holds {{ $value | humanize }} dead letters that it cannot deliver
          description: |
            The dead letters of queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }}
            have no route, or their destination refuses them. They stay in the queue until they can be delivered.
      # Without failed writes, the waiting dead letters are only on their way.
      - alert: MillraceShareDeadLettersHeld
        expr: |
          last_over_time((max by (namespace, cluster, group) (millrace_share_waiting_dead_letters))[2m:15s]) > 0
          and on (namespace, cluster) sum by (namespace, cluster) (increase(millrace_share_dead_letter_failures_total[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/share-dead-letters-held.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Share group {{ $labels.group }} has dead letters that cannot be written
          description: |
            The dead-letter topic of group {{ $labels.group }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} is missing, misnamed,
            not enabled or short of replicas. The group's partitions stall until the dead letters are written.
      - alert: MillraceRetentionWaiting
        expr: |
          last_over_time((max by (namespace, cluster, group) (millrace_share_retention_waiting_partitions))[2m:15s]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/retention-waiting.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Retention waits for group {{ $labels.group }}
          description: |
            Group {{ $labels.group }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} has failed records past their topic's retention.
            The topic grows until they are in the group's dead-letter topic.
      # operator/src/consumer_group/failures.rs has the same default.
      - alert: MillraceGroupDeadLetterOld
        expr: |
          last_over_time((max by (namespace, cluster, group) (millrace_group_oldest_dead_letter_seconds))[2m:15s])
            > last_over_time((max by (namespace, cluster, group) (millrace_group_slo_dead_letter_seconds))[2m:15s])
          or (
            last_over_time((max by (namespace, cluster, group) (millrace_group_oldest_dead_letter_seconds))[2m:15s]) > 86400
            unless last_over_time((max by (namespace, cluster, group) (millrace_group_slo_dead_letter_seconds))[2m:15s])
          )
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/group-dead-letter-old.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Group {{ $labels.group }} has had a dead letter for {{ $value | humanizeDuration }}
          description: |
            A dead letter of group {{ $labels.group }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} was neither replayed nor
            dropped. `millrace dlq list` names the group's dead-letter topic.
      - alert: MillraceGroupKeysParked
        expr: last_over_time((max by (namespace, cluster, group) (millrace_group_parked_keys))[2m:15s]) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/group-keys-parked.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Group {{ $labels.group }} has {{ $value }} parked keys
          description: |
            A record of each key failed in group {{ $labels.group }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }}. The later records
            of these keys wait for an administrator. `millrace group parked {{ $labels.group }}` lists the keys.
      # While reports flow, the count is 0 or falls now and then. resets() counts each fall.
      - alert: MillraceGroupFailureReportsHeld
        expr: |
          last_over_time((max by (namespace, cluster, group) (millrace_group_failure_reports))[2m:15s]) > 0
          unless resets((max by (namespace, cluster, group) (millrace_group_failure_reports))[2m:15s]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/group-failure-reports-held.md
          dashboard: /d/millrace-group?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-group={{ $labels.group | urlquery }}
          summary: Group {{ $labels.group }} has {{ $value | humanize }} failure reports that the brokers cannot move on
          description: |
            A retry tier, the inbox or the dead-letter topic of group {{ $labels.group }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }}
            does not accept records. The reports stay in the failure topic until it does.
