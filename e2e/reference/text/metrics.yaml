# Every metric of the admin listener and every alert needs an entry. A RabbitMQ name without one shows its HELP text.
descriptions:
  millrace_amqp_channel_errors_total: Channels that the broker closed because of an error.
  millrace_amqp_channels: Open channels.
  millrace_amqp_channels_opened_total: Channels opened.
  millrace_amqp_connection_errors_total: Connections that the broker closed because of an error.
  millrace_amqp_connections: Open connections.
  millrace_amqp_connections_opened_total: Connections that completed the handshake.
  millrace_amqp_consumers: Consumers on the connections to this broker.
  millrace_amqp_logins_refused_total: Logins refused for a wrong user name or password.
  millrace_amqp_messages_acknowledged_total: Deliveries that clients acknowledged.
  millrace_amqp_messages_confirmed_total: Publishes confirmed with `basic.ack`.
  millrace_amqp_messages_delivered_total: Messages delivered, to consumers or by `basic.get`.
  millrace_amqp_messages_delivered_without_ack_total: Messages delivered to consumers with automatic acknowledgement.
  millrace_amqp_messages_got_total: Messages delivered by `basic.get`.
  millrace_amqp_messages_got_without_ack_total: Messages delivered by `basic.get` with automatic acknowledgement.
  millrace_amqp_messages_published_total: Messages that clients published.
  millrace_amqp_messages_redelivered_total: Deliveries with the redelivered flag.
  millrace_amqp_messages_refused_total: Publishes refused with `basic.nack`.
  millrace_amqp_messages_rejected_total: Deliveries that clients rejected without requeue.
  millrace_amqp_messages_requeued_total: Deliveries that clients requeued.
  millrace_amqp_messages_returned_total: Mandatory messages returned to the publisher as unroutable.
  millrace_amqp_messages_unroutable_total: Messages that were routed to no queue, whether returned or dropped.
  millrace_amqp_replies_dropped_total: Direct replies dropped because the requester had disconnected or had too many replies waiting.
  millrace_broker_unfenced: 1 while the named broker is registered and not fenced. Every broker reports all brokers.
  millrace_controller_active: 1 on the broker that is the controller, and 0 on the others.
  millrace_dead_letter_queue_messages_total: Messages that a queue dead-lettered. `reason` is `rejected`, `expired`, `maxlen` or `delivery_limit`.
  millrace_dead_letter_topic_records_total: End offset of a partition of a dead-letter topic. The topic key `millrace.dead.letter` says which topics count.
  millrace_disk_free_bytes: Bytes available to the broker on the file system of `log.dirs`.
  millrace_disk_refuses_producers: 1 while Kafka producers are refused because free space is below `millrace.disk.free.limit.bytes`.
  millrace_disk_total_bytes: Size of the file system of `log.dirs`.
  millrace_group_lag_records: Records of the partition that the group has not committed. Absent until the group commits on the partition.
  millrace_group_lag_seconds: Age of the first record that the group has not committed, by the broker's append time.
  millrace_group_lag_seconds_max: Highest `millrace_group_lag_seconds` among the partitions of the topic.
  millrace_group_lost_records_total: Records that were deleted before the group committed them.
  millrace_group_members: Members of the group.
  millrace_group_overtaken_records: Deleted records between the group's committed offsets and the log start offsets. It returns to 0 when the group commits past them.
  millrace_group_partitions_uncommitted: Assigned partitions on which the group has never committed. They have no lag series.
  millrace_kafka_quota_throttle_ms_total: Throttle time that a quota imposed, in milliseconds. The labels name the quota and its entity.
  millrace_kafka_quota_throttled_total: Requests and connections that exceeded a quota.
  millrace_log_damaged_ranges_total: Corrupt ranges that a read or the scrub found in this broker's logs.
  millrace_log_repaired_ranges_total: Corrupt ranges that were repaired from another replica.
  millrace_log_scrubbed_bytes_total: Bytes that the scrub has read to verify checksums.
  millrace_log_size_bytes: Size of this broker's replica of the partition.
  millrace_partitions_failed_replicas: Replicas on this broker whose log is unusable.
  millrace_partitions_isr_expands_total: ISR expansions of the partitions that this broker leads.
  millrace_partitions_isr_shrinks_total: ISR shrinks of the partitions that this broker leads.
  millrace_partitions_led: Partitions that this broker leads.
  millrace_partitions_offline: Partitions without a leader in the whole cluster. Every broker reports this count, so do not sum it.
  millrace_partitions_under_min_isr: Partitions that this broker leads whose ISR is below `min.insync.replicas`.
  millrace_partitions_under_replicated: Partitions that this broker leads whose ISR lacks a replica.
  millrace_queue_consumers: Consumers of the queue.
  millrace_queue_delayed: Messages that wait for a delivery delay or a delayed retry.
  millrace_queue_dropped_messages_total: Messages that a queue dropped because it has no dead-letter exchange, or that exchange routed them nowhere.
  millrace_queue_memory_bytes: Bytes of message bodies in memory, over all queues of this broker. `millrace.queue.memory.bytes` limits it.
  millrace_queue_oldest_ready_seconds: Age of the oldest ready message. Absent when no message is ready.
  millrace_queue_oldest_unacked_seconds: Time since the oldest unacknowledged message entered the queue. Absent when there is none.
  millrace_queue_parked: Messages parked because a message with their key failed. Absent until the queue parks one.
  millrace_queue_parked_keys: Keys that are parked. Absent until the queue parks one.
  millrace_queue_ready: Messages ready for delivery.
  millrace_queue_source_lag: Offsets of the `x-source-topic` that the queue has not read yet. Absent while a partition has no leader.
  millrace_queue_time_seconds: Time from a message's arrival in a queue to its acknowledgement. `queue_type` is `classic` or `quorum`.
  millrace_queue_unacked: Messages delivered and not yet acknowledged.
  millrace_topic_records_total: Records appended to the partitions of the topic that this broker leads.
  millrace_topic_waiting_records: Records that wait for the topic's delivery delay or for their `millrace-deliver-at` time.

  rabbitmq_alarms_file_descriptor_limit: Always 0.
  rabbitmq_alarms_free_disk_space_watermark: 1 while the disk alarm blocks AMQP publishers.
  rabbitmq_alarms_memory_used_watermark: 1 while the memory alarm blocks AMQP publishers.
  rabbitmq_build_info: Always 1. `rabbitmq_version` is the version that the broker reports to AMQP clients.
  rabbitmq_identity_info: Always 1. The labels name the broker and its cluster.
  rabbitmq_process_max_tcp_sockets: The same value as `rabbitmq_process_max_fds`.
  rabbitmq_process_open_tcp_sockets: Open AMQP connections.
  rabbitmq_queue_head_message_timestamp: Unix time at which the oldest message entered the queue. Absent for an empty queue, and from `/metrics`.
  rabbitmq_queues: Queues that this broker hosts.
  rabbitmq_resident_memory_limit_bytes: Bytes of queued messages in memory at which the memory alarm is raised.

  MillraceClusterNotReady: A `BrokerCluster` is not ready.
  MillraceDeadLetterTopicGrows: A dead-letter topic received records in the last 10 minutes.
  MillraceDiskFilling: A broker's disk has less than 15 % free.
  MillraceDiskFullSoon: The trend of the last 6 hours fills a broker's disk within 4 hours. The rule needs 6 hours of history.
  MillraceGroupOvertaken: A group's committed offset is below the log start offset, or the group lost records in the last 15 minutes.
  MillraceLagRecordsAboveSLO: A group's lag over its declared topics exceeds `spec.slo.maxLagRecords` of its `ConsumerGroup`.
  MillraceLagTimeAboveSLO: A group's lag on a declared topic exceeds `spec.slo.maxLagTime` of its `ConsumerGroup`.
  MillraceNoController: A cluster has no active controller, or more than one.
  MillraceNoOperator: No operator leads.
  MillracePartitionOffline: A partition has no leader.
  MillracePartitionUnderMinIsr: A partition's ISR is below `min.insync.replicas`, so the partition refuses `acks=all`.
  MillraceQueueDeadLetters: A queue dead-lettered messages in the last 10 minutes.
  MillraceQueueKeysParked: A queue has parked keys.

# By the name in the operator's code. Types and labels are not compared with the code.
operator:
  millrace_group_slo_lag_records:
    type: gauge
    labels: [cluster, group, namespace, topic]
    meaning: "`spec.slo.maxLagRecords` of a `ConsumerGroup`, repeated for each declared topic. The limit applies to the sum over the topics."
  millrace_group_slo_lag_seconds:
    type: gauge
    labels: [cluster, group, namespace, topic]
    meaning: "`spec.slo.maxLagTime` of a `ConsumerGroup`, repeated for each declared topic."
  millrace_operator_leader:
    type: gauge
    labels: []
    meaning: 1 on the operator that leads.
  millrace_operator_reconcile_seconds:
    type: histogram
    labels: [kind]
    meaning: Duration of a reconcile.
  millrace_operator_reconciles:
    type: counter
    labels: [kind, result]
    meaning: "Reconciles. `result` is `ok`, or the source of the failure: `kubernetes`, `brokers` or `object`."
  millrace_resource_ready:
    type: gauge
    labels: [kind, name, namespace]
    meaning: 1 while the resource's `Ready` condition is true for its current generation.
