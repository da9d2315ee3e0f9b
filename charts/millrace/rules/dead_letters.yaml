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
          summary: Dead-letter topic {{ $labels.topic }} grows
          description: |
            Records reached dead-letter topic {{ $labels.topic }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} in the last ten
            minutes. Their headers say where each came from and why.
      - alert: MillraceQueueKeysParked
        expr: sum by (namespace, cluster, vhost, queue) (millrace_queue_parked_keys) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-keys-parked.md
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
          summary: Queue {{ $labels.queue }} dead-letters messages ({{ $labels.reason }})
          description: |
            Messages of queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }}
            were dead-lettered in the last ten minutes. Their x-death headers say why.
