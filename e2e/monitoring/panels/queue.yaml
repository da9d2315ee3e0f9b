# Only a queue's leader reports its gauges. Around a change of leader two brokers have a sample, so gauges take the maximum.
description: Backlog, consumers, parked keys and dead letters of one classic or quorum queue.
variables:
  vhost: millrace_queue_ready{$scope}
  queue: millrace_queue_ready{$scope,vhost="$vhost"}
rows:
  - title: Queue
    stats:
      - title: Leader
        description: 1 while a scraped broker hosts or leads the queue. Without one, the other panels have no current value.
        query: count(millrace_queue_ready{$scope,vhost="$vhost",queue="$queue"}) or vector(0)
        colours: { 0: red, 1: green }
      - title: Ready
        description: Messages that wait for a consumer.
        query: max(millrace_queue_ready{$scope,vhost="$vhost",queue="$queue"})
      - title: Unacknowledged
        description: Messages that consumers hold.
        query: max(millrace_queue_unacked{$scope,vhost="$vhost",queue="$queue"})
      - title: Consumers
        description: Clients that poll with basic.get do not count.
        query: max(millrace_queue_consumers{$scope,vhost="$vhost",queue="$queue"})
        colours: { 0: orange, 1: green }
      - title: Oldest ready
        description: Age of the oldest message that waits for a consumer.
        unit: s
        empty: None
        query: max(millrace_queue_oldest_ready_seconds{$scope,vhost="$vhost",queue="$queue"})
    graphs:
      - title: Messages
        description: Delayed messages wait for a retry or a delivery delay.
        stacked: true
        queries:
          ready: max(millrace_queue_ready{$scope,vhost="$vhost",queue="$queue"})
          unacknowledged: max(millrace_queue_unacked{$scope,vhost="$vhost",queue="$queue"})
          delayed: max(millrace_queue_delayed{$scope,vhost="$vhost",queue="$queue"})
      - title: Message rates
        description: The backlog grows while more is published than acknowledged, rejected or expired.
        unit: suffix:msg/s
        queries:
          published: sum(rate(millrace_queue_published_messages_total{$scope,vhost="$vhost",queue="$queue"}[$__rate_interval]))
          acknowledged: sum(rate(millrace_queue_acknowledged_messages_total{$scope,vhost="$vhost",queue="$queue"}[$__rate_interval]))
      - title: Age of the oldest message
        description: Both ages count from the message's arrival in the queue.
        unit: s
        empty: No message waits
        queries:
          ready: max(millrace_queue_oldest_ready_seconds{$scope,vhost="$vhost",queue="$queue"})
          unacknowledged: max(millrace_queue_oldest_unacked_seconds{$scope,vhost="$vhost",queue="$queue"})
      - title: Consumers over time
        description: A fall here often explains a growing backlog.
        queries:
          consumers: max(millrace_queue_consumers{$scope,vhost="$vhost",queue="$queue"})
      - title: Ready messages by broker
        description: The broker that hosts or leads the queue. A new line is a change of leader.
        queries:
          "{{pod}}": max by (pod) (millrace_queue_ready{$scope,vhost="$vhost",queue="$queue"})
      - title: Source lag
        description: Offsets of the x-source-topic that the queue has not read yet.
        empty: No source topic, or a partition has no leader
        queries:
          offsets: max(millrace_queue_source_lag{$scope,vhost="$vhost",queue="$queue"})
      - title: Firing alerts
        description: Alerts about this queue, by name. The panel needs the chart's rules.
        empty: No alert fires
        stacked: true
        queries:
          "{{alertname}}": >-
            count by (alertname) (ALERTS{$scope,vhost="$vhost",queue="$queue",alertstate="firing",alertname=~"Millrace.+"})

  # Totals, because a counter appears with its first message, and a rate would not show that one.
  - title: Failures
    graphs:
      - title: Dead letters
        description: Total by reason. Each broker counts from its start, so a restart lowers the line.
        empty: No dead letters
        queries:
          "{{reason}}": sum by (reason) (millrace_dead_letter_queue_messages_total{$scope,vhost="$vhost",queue="$queue"})
      - title: Held dead letters
        description: Letters of an at-least-once queue that no destination has confirmed. They stay until they have a route.
        empty: No letter is held
        queries:
          held: max(millrace_queue_held_letters{$scope,vhost="$vhost",queue="$queue"})
      - title: Dropped messages
        description: Total of the messages that had no dead-letter route, by reason. Each broker counts from its start.
        empty: No message was dropped
        queries:
          "{{reason}}": sum by (reason) (millrace_queue_dropped_messages_total{$scope,vhost="$vhost",queue="$queue"})
      - title: Parked
        description: Keys whose message failed, and the messages that they hold back. List them with millrace queue parked.
        empty: No key was parked
        queries:
          keys: max(millrace_queue_parked_keys{$scope,vhost="$vhost",queue="$queue"})
          messages: max(millrace_queue_parked{$scope,vhost="$vhost",queue="$queue"})
