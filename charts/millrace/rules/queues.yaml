# Only a queue's leader reports it. A subquery over two minutes reads the newest value of any broker, so that a change of
# leader neither ends an alert nor restarts its wait.
groups:
  - name: millrace-queues
    rules:
      - alert: MillraceQueueBacklog
        expr: |
          last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_ready))[2m:15s])
            > last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_ready))[2m:15s] offset 5m)
          and last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_oldest_ready_seconds))[2m:15s]) > 60
          and last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_consumers))[2m:15s]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-backlog.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: The backlog of queue {{ $labels.queue }} has grown to {{ $value | humanize }} messages
          description: |
            Queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has received
            more messages than its consumers took for 15 minutes. Add consumers, or find out why they are slow.
      - alert: MillraceQueueHeadAge
        expr: |
          last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_oldest_ready_seconds))[2m:15s]) > 900
          and last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_ready))[2m:15s]) > 0
          and last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_consumers))[2m:15s]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-head-age.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: A message has waited {{ $value | humanizeDuration }} in queue {{ $labels.queue }}
          description: |
            Queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has consumers,
            but its oldest ready message is older than 15 minutes.
      # Either no consumer acknowledges anything, or one keeps an old message while the others keep up. The age of an
      # unacknowledged message includes its wait in the queue, so it says nothing about a queue with a backlog.
      - alert: MillraceQueueUnacked
        expr: |
          last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_unacked))[2m:15s]) > 0
          and (
            sum by (namespace, cluster, vhost, queue) (increase(millrace_queue_acknowledged_messages_total[5m])) == 0
            or (
              last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_oldest_unacked_seconds))[2m:15s]) > 300
              unless last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_oldest_ready_seconds))[2m:15s]) > 60
            )
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-unacked.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: Consumers of queue {{ $labels.queue }} hold {{ $value | humanize }} messages without acknowledging them
          description: |
            At least one consumer of queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster
            {{ $labels.namespace }}/{{ $labels.cluster }} seems to be stuck. Its messages are delivered again when its channel closes.
      # Queues of dead letters have no consumers by design, and MillraceQueueDeadLetters covers them. MillraceEventsRefused covers
      # the queues of ledgers.
      - alert: MillraceQueueNoConsumers
        expr: |
          last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_ready{queue!~"(?i).*[._-](dlq|dead|parked)|.+@[0-9]+[.]refused"}))[2m:15s]) > 0
          and last_over_time((max by (namespace, cluster, vhost, queue) (millrace_queue_consumers))[2m:15s]) == 0
          unless sum by (namespace, cluster, vhost, queue) (increase(millrace_queue_acknowledged_messages_total[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-no-consumers.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: Queue {{ $labels.queue }} has {{ $value | humanize }} messages and no consumer
          description: |
            Messages have waited in queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster
            {{ $labels.namespace }}/{{ $labels.cluster }} for ten minutes without a consumer. Start its consumers.
      # The count is replicated and the shard's leader reports it, so leaders are compared with each other. increase() covers a count
      # that began again, and the last test a queue that skipped records before its first scrape.
      - alert: MillraceQueueOvertaken
        expr: |
          max by (namespace, cluster, vhost, queue) (last_over_time(millrace_queue_source_skipped_records_total[15m]))
            - max by (namespace, cluster, vhost, queue) (last_over_time(millrace_queue_source_skipped_records_total[6h] offset 15m))
            > 0
          or
          max by (namespace, cluster, vhost, queue) (increase(millrace_queue_source_skipped_records_total[15m])) > 0
          or
          (
            max by (namespace, cluster, vhost, queue) (last_over_time(millrace_queue_source_skipped_records_total[15m])) > 0
            unless
            max by (namespace, cluster, vhost, queue) (last_over_time(millrace_queue_source_skipped_records_total[6h] offset 15m))
          )
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/queue-overtaken.md
          dashboard: /d/millrace-queue?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}&var-vhost={{ $labels.vhost | urlquery }}&var-queue={{ $labels.queue | urlquery }}
          summary: Queue {{ $labels.queue }} has skipped records of its topic
          description: |
            Queue {{ $labels.queue }} in virtual host {{ $labels.vhost }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} never got
            some records of its topic. They were deleted first, or were too large. `millrace queue show {{ $labels.queue }}` counts them.
      - alert: MillraceMessagesUnroutable
        expr: sum by (namespace, cluster) (increase(millrace_amqp_messages_unroutable_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/messages-unroutable.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Messages published to {{ $labels.cluster }} reach no queue
          description: |
            In the last ten minutes, cluster {{ $labels.namespace }}/{{ $labels.cluster }} routed AMQP messages to no queue. It returned those
            with the mandatory flag and dropped the others. Look for a missing binding or a wrong routing key.
