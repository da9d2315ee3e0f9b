description: Health, traffic and disks of one Millrace cluster, and its busiest topics, queues and consumer groups.
rows:
  - title: Health
    stats:
      - title: Brokers scraped
        description: Brokers that answered the last scrape. The other panels lack the share of a broker that did not.
        query: count(millrace_controller_active{$scope})
      - title: Brokers fenced
        description: Brokers that at least one broker sees as fenced. A fenced broker leads no partition.
        query: sum(1 - min by (broker) (millrace_broker_unfenced{$scope}))
        colours: { 0: green, 1: orange }
      - title: Controllers
        description: Brokers that act as the controller. A healthy cluster has exactly one.
        query: sum(millrace_controller_active{$scope})
        colours: { 0: red, 1: green, 2: red }
      - title: Offline partitions
        description: Partitions without a leader. Clients can neither read nor write them.
        query: max(millrace_partitions_offline{$scope})
        colours: { 0: green, 1: red }
      - title: Under min ISR
        description: Partitions that refuse acks=all.
        query: sum(millrace_partitions_under_min_isr{$scope})
        colours: { 0: green, 1: red }
      - title: Under-replicated
        description: Partitions whose ISR lacks a replica. This is normal while a broker restarts.
        query: sum(millrace_partitions_under_replicated{$scope})
        colours: { 0: green, 1: orange }
      - title: Failed replicas
        description: Replicas whose log is unusable.
        query: sum(millrace_partitions_failed_replicas{$scope})
        colours: { 0: green, 1: red }
      - title: Fullest disk
        description: Used share of the fullest disk. MillraceDiskFilling fires above 85 %.
        unit: percentunit
        query: max(1 - millrace_disk_free_bytes{$scope} / millrace_disk_total_bytes{$scope})
        colours: { 0: green, 0.75: orange, 0.85: red }
    graphs:
      - title: Firing alerts
        description: Alerts about this cluster, by name. The panel needs the chart's rules.
        empty: No alert fires
        stacked: true
        queries:
          "{{alertname}}": >-
            count by (alertname) (ALERTS{$scope,alertstate="firing",alertname=~"Millrace.+"}
            or ALERTS{namespace="$namespace",name="$cluster",alertstate="firing",alertname="MillraceClusterNotReady"})
      - title: Partitions at risk
        description: A partition that is under its minimum ISR usually counts as under-replicated too.
        queries:
          offline: max(millrace_partitions_offline{$scope})
          under min ISR: sum(millrace_partitions_under_min_isr{$scope})
          under-replicated: sum(millrace_partitions_under_replicated{$scope})
      - title: Scrapes
        description: 1 while Prometheus reaches the broker. A pod that does not exist has no line.
        stacked: true
        queries:
          "{{pod}}": max by (pod) (up{$scope})

  - title: Quorums and moves
    stats:
      - title: Unavailable queues
        description: Quorum queues without a majority, and durable classic queues whose broker is down. Without a controller there is no value.
        query: max(millrace_queues_unavailable{$scope})
        colours: { 0: green, 1: red }
      - title: Critical quorums
        description: The metadata group and shards, where they miss a member and cannot lose another. This is normal while a broker restarts.
        query: max(millrace_quorums_critical{$scope})
        colours: { 0: green, 1: orange }
      - title: Misplaced partitions
        description: Partitions that break a zone rule of their topic, or could be spread over more zones.
        query: max(millrace_partitions_misplaced{$scope})
        colours: { 0: green, 1: orange }
      - title: Cordoned brokers
        description: Brokers that are being emptied, for example by a scale-in.
        query: max(millrace_brokers_cordoned{$scope})
      - title: Blocked moves
        description: Reasons why required moves cannot start. The runbook of MillraceRebalanceStuck says how to read them.
        query: max(millrace_rebalance_blocked{$scope})
        colours: { 0: green, 1: orange }
      - title: Last unclean election
        description: The latest one that a running broker knows of. It may have lost acknowledged records.
        unit: dateTimeFromNow
        zero: None
        query: max(millrace_unclean_election_timestamp_seconds{$scope}) * 1000
    graphs:
      - title: Queues at risk
        description: A degraded queue has a majority, but misses a member.
        queries:
          unavailable: max(millrace_queues_unavailable{$scope})
          degraded: max(millrace_queues_degraded{$scope})
      - title: Restart permit
        description: 1 while the operator or another holder may restart the broker. A roll passes the permit from broker to broker.
        queries:
          "broker {{broker}}": min by (broker) (millrace_broker_restart_permitted{$scope})
      - title: Moves
        description: Moves of replicas for a rebalance, a scale-in or a new replication factor.
        queries:
          left: max(millrace_rebalance_moves_left{$scope})
          started per minute: sum(rate(millrace_rebalance_moves_started_total{$scope}[$__rate_interval])) * 60
      - title: Bytes left to move
        description: An estimate.
        unit: bytes
        queries:
          bytes: max(millrace_rebalance_bytes_left{$scope})

  - title: Kafka
    graphs:
      - title: Records in, by broker
        description: Records appended by each leader. Copies on followers do not count.
        unit: suffix:records/s
        stacked: true
        queries:
          "{{pod}}": sum by (pod) (rate(millrace_topic_records_total{$scope}[$__rate_interval]))
      - title: Records in, top 10 topics
        description: Click a line to open the topic.
        unit: suffix:records/s
        opens: topic
        queries:
          "{{topic}}": topk(10, sum by (topic) (rate(millrace_topic_records_total{$scope}[$__rate_interval])))
      - title: Lag, top 10 groups
        description: Age of the oldest record that the group has not committed. Click a line to open the group.
        unit: s
        opens: group
        queries:
          "{{group}}": topk(10, max by (group) (millrace_group_lag_seconds_max{$scope}))
      - title: Leaders
        description: Partitions that each broker leads.
        stacked: true
        queries:
          "{{pod}}": max by (pod) (millrace_partitions_led{$scope})
      - title: ISR changes
        description: Changes without a restart point to a slow disk or network.
        unit: suffix:/s
        queries:
          shrinks: sum(rate(millrace_partitions_isr_shrinks_total{$scope}[$__rate_interval]))
          expansions: sum(rate(millrace_partitions_isr_expands_total{$scope}[$__rate_interval]))
      - title: Quota throttling
        description: Seconds of delay that each kind of quota imposes per second, over all clients.
        unit: suffix:s/s
        empty: No client was throttled
        queries:
          "{{quota}}": sum by (quota) (rate(millrace_kafka_quota_throttle_ms_total{$scope}[$__rate_interval])) / 1000

  - title: AMQP
    graphs:
      - title: Messages
        description: Over all connections. Deliveries include basic.get.
        unit: suffix:msg/s
        queries:
          published: sum(rate(millrace_amqp_messages_published_total{$scope}[$__rate_interval]))
          confirmed: sum(rate(millrace_amqp_messages_confirmed_total{$scope}[$__rate_interval]))
          delivered: sum(rate(millrace_amqp_messages_delivered_total{$scope}[$__rate_interval]))
          acknowledged: sum(rate(millrace_amqp_messages_acknowledged_total{$scope}[$__rate_interval]))
      - title: Failed messages
        description: The brokers refuse a publish with basic.nack. Consumers reject or requeue a delivery.
        unit: suffix:msg/s
        queries:
          refused: sum(rate(millrace_amqp_messages_refused_total{$scope}[$__rate_interval]))
          unroutable: sum(rate(millrace_amqp_messages_unroutable_total{$scope}[$__rate_interval]))
          rejected: sum(rate(millrace_amqp_messages_rejected_total{$scope}[$__rate_interval]))
          requeued: sum(rate(millrace_amqp_messages_requeued_total{$scope}[$__rate_interval]))
      - title: Ready messages, top 10 queues
        description: Click a line to open the queue.
        opens: queue
        queries:
          "{{queue}} in {{vhost}}": topk(10, max by (vhost, queue) (millrace_queue_ready{$scope}))
      - title: Time in queue
        description: From a message's arrival to its acknowledgement, estimated from buckets. Messages that still wait do not count.
        unit: s
        queries:
          "p50 {{queue_type}}": >-
            histogram_quantile(0.5, sum by (queue_type, le) (rate(millrace_queue_time_seconds_bucket{$scope}[$__rate_interval])))
          "p99 {{queue_type}}": >-
            histogram_quantile(0.99, sum by (queue_type, le) (rate(millrace_queue_time_seconds_bucket{$scope}[$__rate_interval])))
      - title: Clients
        description: Open now, over all brokers.
        queries:
          connections: sum(millrace_amqp_connections{$scope})
          channels: sum(millrace_amqp_channels{$scope})
          consumers: sum(millrace_amqp_consumers{$scope})
      - title: Connection churn and errors
        description: An error is a connection or a channel that the broker closed.
        unit: suffix:/s
        queries:
          connections opened: sum(rate(millrace_amqp_connections_opened_total{$scope}[$__rate_interval]))
          connection errors: sum(rate(millrace_amqp_connection_errors_total{$scope}[$__rate_interval]))
          channel errors: sum(rate(millrace_amqp_channel_errors_total{$scope}[$__rate_interval]))
          logins refused: sum(rate(millrace_amqp_logins_refused_total{$scope}[$__rate_interval]))

  - title: Dead letters
    graphs:
      - title: Dead letters, top 10 queues
        description: By the queue that dead-lettered them. A rate misses a queue's first dead letters, which the queue's dashboard shows.
        unit: suffix:msg/s
        empty: No dead letters
        opens: queue
        queries:
          "{{queue}} in {{vhost}}": >-
            topk(10, sum by (vhost, queue) (rate(millrace_dead_letter_queue_messages_total{$scope}[$__rate_interval])))
      - title: Dead letters, top 10 topics
        description: Records appended to dead-letter topics. Click a line to open the topic.
        unit: suffix:records/s
        empty: No dead-letter topics
        opens: topic
        queries:
          "{{topic}}": >-
            topk(10, sum by (topic) (max by (topic, partition)
            (rate(millrace_dead_letter_topic_records_total{$scope}[$__rate_interval]))))
      - title: Held dead letters, top 10 queues
        description: Letters of at-least-once queues that no destination has confirmed. Click a line to open the queue.
        empty: No letter is held
        opens: queue
        queries:
          "{{queue}} in {{vhost}}": topk(10, max by (vhost, queue) (millrace_queue_held_letters{$scope}))

  - title: Disk and memory
    graphs:
      - title: Free disk space
        description: Space that is available to each broker.
        unit: bytes
        queries:
          "{{pod}}": min by (pod) (millrace_disk_free_bytes{$scope})
      - title: Disk use, top 10 topics
        description: Bytes on all brokers, with every replica counted. Click a line to open the topic.
        unit: bytes
        opens: topic
        queries:
          "{{topic}}": topk(10, sum by (topic) (max by (topic, partition, pod) (millrace_log_size_bytes{$scope})))
      - title: Producers refused
        description: 1 while the broker refuses Kafka producers because its free space is below the reserve.
        queries:
          "{{pod}}": max by (pod) (millrace_disk_refuses_producers{$scope})
      - title: Queue memory
        description: Message bodies in each broker's memory. At millrace.queue.memory.bytes, AMQP publishers are blocked.
        unit: bytes
        queries:
          "{{pod}}": max by (pod) (millrace_queue_memory_bytes{$scope})
      - title: Corrupt log ranges
        description: Found and repaired since each broker started.
        queries:
          "found on {{pod}}": max by (pod) (millrace_log_damaged_ranges_total{$scope})
          "repaired on {{pod}}": max by (pod) (millrace_log_repaired_ranges_total{$scope})

  - title: Backup
    stats:
      - title: Newest point
        description: The age of the newest point that can be restored. A restore would lack this much.
        unit: s
        empty: No backup
        query: time() - max(millrace_backup_newest_point_timestamp_seconds{$scope} > 0)
      - title: Oldest point
        description: How far back a restore can go.
        unit: s
        empty: No backup
        query: time() - max(millrace_backup_oldest_point_timestamp_seconds{$scope} > 0)
      - title: Logs behind
        description: Partitions and queues that the last point has as of an earlier time.
        empty: No backup
        query: max(millrace_backup_logs_behind{$scope})
      - title: Logs being uploaded
        description: Logs whose older part is not in the store yet. No new point can be restored until it is.
        empty: No backup
        query: max(millrace_backup_logs_incomplete{$scope})
    graphs:
      - title: Object store traffic
        description: Bytes between all brokers and the object store.
        unit: Bps
        empty: No object store
        queries:
          written: sum(rate(millrace_object_store_written_bytes_total{$scope}[$__rate_interval]))
          read: sum(rate(millrace_object_store_read_bytes_total{$scope}[$__rate_interval]))
      - title: Object store requests
        description: Requests of all brokers, and those that failed.
        unit: reqps
        empty: No object store
        queries:
          all: sum(rate(millrace_object_store_requests_total{$scope}[$__rate_interval]))
          failed: sum(rate(millrace_object_store_failures_total{$scope}[$__rate_interval]))
      - title: Writes held for points
        description: The share of time in which a broker holds new writes for a point.
        unit: percentunit
        empty: No backup
        queries:
          "{{pod}}": max by (pod) (rate(millrace_backup_hold_seconds_total{$scope}[$__rate_interval]))

  - title: Links and standby
    stats:
      - title: Stopped in links
        description: Topics and virtual hosts that a link no longer copies.
        empty: No link
        query: sum(max by (link) (millrace_link_stopped{$scope}))
      - title: Standby lag
        description: The age of the newest point that this standby has applied.
        unit: s
        empty: No standby
        query: max(millrace_standby_lag_seconds{$scope})
    graphs:
      - title: Link lag
        description: The age of the newest state of each source that is wholly copied.
        unit: s
        empty: No link
        queries:
          "{{link}}": max by (link) (millrace_link_lag_seconds{$scope})
      - title: Left to copy
        description: Records and messages that are only at the source of each link.
        empty: No link
        queries:
          "{{link}}": max by (link) (millrace_link_remaining_records{$scope})

  - title: Tiered storage
    stats:
      - title: Tiered bytes
        description: The size of the slabs of all tiered partitions.
        unit: bytes
        empty: No object store
        query: sum(millrace_tiering_stored_bytes{$scope})
      - title: Longest wait for an upload
        description: The longest time for which a tiered partition has waited for an upload or a copy without progress.
        unit: s
        empty: No object store
        query: max(millrace_tiering_stalled_seconds{$scope})
      - title: Inherited partitions
        description: Tiered partitions that still read objects of an earlier timeline. Keep that timeline until this is 0.
        empty: No object store
        query: sum(millrace_tiering_inherited_partitions{$scope})
    graphs:
      - title: Bytes that wait for an upload
        description: Records whose upload is due. Replicas cannot delete them yet.
        unit: bytes
        empty: No object store
        queries:
          "{{pod}}": max by (pod) (millrace_tiering_waiting_bytes{$scope})
      - title: Failed uploads
        description: Uploads and copies of tiered partitions that failed, in each second.
        empty: No object store
        queries:
          "{{pod}}": max by (pod) (rate(millrace_tiering_failures_total{$scope}[$__rate_interval]))
