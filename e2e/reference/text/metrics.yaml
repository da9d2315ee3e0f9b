# Every metric of the admin listener and every alert needs an entry. A RabbitMQ name without one shows its HELP text.
descriptions:
  millrace_amqp_channel_errors_total: Channels that the broker closed because of an error.
  millrace_amqp_channels: Open channels.
  millrace_amqp_channels_opened_total: Channels opened.
  millrace_amqp_connection_errors_total: Connections that the broker closed because of an error.
  millrace_amqp_connections: Open connections of AMQP 0-9-1 and 1.0. The metrics of messages, consumers and logins below also count MQTT and STOMP.
  millrace_amqp_connections_opened_total: Connections that completed the handshake.
  millrace_amqp_consumers: Consumers on the connections to this broker.
  millrace_amqp_logins_refused_total: Logins refused for a wrong user name or password.
  millrace_amqp_messages_acknowledged_total: Deliveries that clients acknowledged.
  millrace_amqp_messages_confirmed_total: Publishes that were confirmed to their clients.
  millrace_amqp_messages_delivered_total: Messages delivered, to consumers or by `basic.get`.
  millrace_amqp_messages_delivered_without_ack_total: Messages delivered to consumers with automatic acknowledgement.
  millrace_amqp_messages_got_total: Messages delivered by `basic.get`.
  millrace_amqp_messages_got_without_ack_total: Messages delivered by `basic.get` with automatic acknowledgement.
  millrace_amqp_messages_published_total: Messages that clients published.
  millrace_amqp_messages_redelivered_total: Deliveries with the redelivered flag.
  millrace_amqp_messages_refused_total: Publishes that were refused, such as by `basic.nack`.
  millrace_amqp_messages_rejected_total: Deliveries that clients rejected without requeue.
  millrace_amqp_messages_requeued_total: Deliveries that clients requeued.
  millrace_amqp_messages_returned_total: Mandatory messages returned to the publisher as unroutable.
  millrace_amqp_messages_unroutable_total: Messages that were routed to no queue, whether returned or dropped.
  millrace_amqp_reads_coalesced_total: Socket reads that were held and gathered at least 8 publishes or acknowledgements.
  millrace_mqtt_connection_errors_total: MQTT connections that the broker closed for an error, a takeover or an expired keep alive.
  millrace_mqtt_connections: Open MQTT connections.
  millrace_mqtt_messages_dropped_total: Messages that a subscriber did not get, because it was too slow for QoS 0 or takes only smaller packets.
  millrace_mqtt_retained_messages: Retained messages of the cluster, as this broker has read them.
  millrace_mqtt_wills_sent_total: Wills that this broker has published as the coordinator of their sessions.
  millrace_stomp_connections: Open STOMP connections.
  millrace_amqp_replies_dropped_total: Direct replies dropped because the requester had disconnected or had too many replies waiting.
  millrace_access_denied_total: Requests that an ACL, a permission or a role denied.
  millrace_audit_events_dropped_total: Audit events that were not written, because the audit log was too slow or failed.
  millrace_checks_failed_total: Records and messages that failed a schema check or a contract. `kind` and `name` are the topic, queue or exchange.
  millrace_ledger_horizon_seconds: How far back the consumer's ledger finds duplicates. It equals `keep` unless the ledger has forgotten newer receipts.
  millrace_ledger_journal_dropped_total: Outcomes that the journal lacks, because its backlog was full. Their receipts are stored.
  millrace_ledger_keep_seconds: The consumer's `keep`.
  millrace_ledger_outcomes_total: Events by outcome, since the ledger began. The count continues under a new leader.
  millrace_ledger_pending: Admitted events without a receipt.
  millrace_ledger_receipts: Receipts that the ledger has not forgotten.
  millrace_ledger_refused: Events in the consumer's `.refused` queue.
  millrace_ledger_uncertain: External effects that wait for a decision.
  millrace_ledger_unwritten: Records that the consumer's journal or inbox does not have yet.
  millrace_link_lag_seconds: The age of the newest observation of the link's source that is wholly copied. It is absent before the first copy is complete, and after the promotion. With `OnDemand` it leaves out a backlog that only waits for consumers. Only the controller reports the metrics of links.
  millrace_link_paused: 1 while the link is paused.
  millrace_link_remaining_records: Records or messages that the source had at its last observation, and that are not here yet.
  millrace_link_stopped: Topics or virtual hosts of the link that have stopped.
  millrace_link_unreachable: 1 while the link cannot reach its source, or lacks its credentials.
  millrace_logins_failed_total: Logins that were refused.
  millrace_standby_lag_seconds: The age of the newest point that a standby has applied. Only a standby reports it.
  millrace_background_bytes_total: Bytes that background work of that kind has read or written.
  millrace_background_limit_bytes_per_second: The rate that the broker's background work shares, apart from consumers. It is 0 while there is no limit.
  millrace_background_paused_seconds_total: Time for which background work of that kind has paused for live traffic.
  millrace_backup_collided: 1 while a copy of this cluster writes to its timeline.
  millrace_backup_cuts_total: Times that this broker held its writes for a point.
  millrace_backup_cuts_voided_total: Holds that this broker ended itself, because the controller was late.
  millrace_backup_hold_seconds_total: Time for which this broker held its writes.
  millrace_backup_interval_seconds: The configured time between two points.
  millrace_backup_last_damage_timestamp_seconds: When the controller last found a missing or damaged object, or 0.
  millrace_backup_last_gap_timestamp_seconds: The end of the latest gap in the window, or 0.
  millrace_backup_logs_behind: Logs that the last point has as of an earlier time. Only the controller counts them.
  millrace_backup_logs_incomplete: Logs whose older part is still being uploaded. Only the controller counts them.
  millrace_backup_newest_point_timestamp_seconds: The time of the newest point that can be restored, or 0. Every broker with a backup reports the window.
  millrace_backup_newest_whole_point_timestamp_seconds: The time of the newest point without a log that is behind, or 0.
  millrace_backup_oldest_point_timestamp_seconds: The time of the oldest point of the window, or 0.
  millrace_backup_sweep_failing: 1 on the controller while expired objects cannot be deleted.
  millrace_object_store_failing: 1 while this broker's latest request to the object store has failed.
  millrace_object_store_failures_total: Requests to the object store that failed.
  millrace_object_store_read_bytes_total: Bytes read from the object store.
  millrace_object_store_requests_total: Requests to the object store. Only a broker with a store has the metrics of this table.
  millrace_object_store_written_bytes_total: Bytes written to the object store.
  millrace_tiering_failures_total: Uploads and copies of tiered partitions that failed.
  millrace_tiering_inherited_partitions: Tiered partitions that this broker leads, and that still read objects of an earlier timeline.
  millrace_tiering_stalled_seconds: The longest time for which a tiered partition that this broker leads has waited for an upload or a copy without progress.
  millrace_tiering_unreadable: 1 while tiered records that this broker was asked for are missing or damaged.
  millrace_tiering_stored_bytes: The size of the slabs of the tiered partitions that this broker leads.
  millrace_tiering_waiting_bytes: The size of the records whose upload is due, in the tiered partitions that this broker leads.
  millrace_broker_restart_permitted: 1 while somebody holds the restart permit for the named broker. Every broker reports all brokers.
  millrace_broker_unfenced: 1 while the named broker is registered and not fenced. Every broker reports all brokers.
  millrace_brokers_cordoned: Brokers that are being emptied, or have been. Only the controller reports it.
  millrace_controller_active: 1 on the broker that is the controller, and 0 on the others.
  millrace_dead_letter_queue_messages_total: Messages that a queue dead-lettered. `reason` is `rejected`, `expired`, `maxlen` or `delivery_limit`.
  millrace_dead_letter_topic_records_total: End offset of a partition of a dead-letter topic. The topic key `millrace.dead.letter` says which topics count.
  millrace_certificate_expiry_timestamp_seconds: When the certificate that a listener uses expires, in seconds since 1970. Only a listener with TLS has it.
  millrace_certificate_unusable: 1 while the certificate files of a listener cannot be used, or its certificate has expired.
  millrace_disk_free_bytes: Bytes available to the broker on the file system of `log.dirs`.
  millrace_disk_refuses_producers: 1 while Kafka producers are refused because free space is below `millrace.disk.free.limit.bytes`.
  millrace_disk_total_bytes: Size of the file system of `log.dirs`.
  millrace_group_dead_letters: Dead letters of a group with a failure policy that were neither replayed nor dropped.
  millrace_group_failure_reports: Records in the group's failure topic that the brokers have not moved on yet.
  millrace_group_held_records: Records of a share group or an ordered group that are in flight, wait for a retry or for their key, or are parked.
  millrace_group_oldest_dead_letter_seconds: Age of the oldest dead letter that was neither replayed nor dropped. 0 without one.
  millrace_group_parked_keys: Keys of the group that wait for an administrator.
  millrace_group_retry_records: Records in the group's retry tiers.
  millrace_group_retention_used_ratio: Share of the topic's retention, by time or by size, that the group's oldest unread record has used.
  millrace_group_stalled_seconds: Time for which a partition has had lag and no new commit. 0 while the group is paused.
  millrace_group_time_to_loss_seconds: Time until retention may delete an unread record, if the group commits nothing. Absent without lag.
  millrace_group_lag_records: Records of the partition that the group has not committed. Absent until the group commits on the partition.
  millrace_group_lag_seconds: Age of the first record that the group has not committed, by the broker's append time.
  millrace_group_lag_seconds_max: Highest `millrace_group_lag_seconds` among the partitions of the topic.
  millrace_group_lost_records_total: Records that were deleted before the group committed them.
  millrace_group_members: Members of the group.
  millrace_group_epoch: Epoch of the group, or generation of a classic group. It rises with each rebalance.
  millrace_group_state: Always 1. The labels give the type and the state of the group.
  millrace_group_held_back_seconds: Time for which one open transaction has held back a partition that the group reads. Present from 5 seconds on.
  millrace_share_dead_letter_failures_total: Failed attempts to write dead letters of share groups.
  millrace_share_dead_letters_total: Dead letters that share groups wrote.
  millrace_share_locked_records: Records that the members of a share group hold.
  millrace_share_lost_records_total: Records that left the log before a share group with a failure policy or an ordered group finished them, and that have no dead letter.
  millrace_share_partitions: Share partitions in this broker's memory.
  millrace_share_records_total: Records of share groups, by the event in their delivery.
  millrace_share_sessions: Open share sessions.
  millrace_share_state_write_failures_total: Failed attempts to write to `__share_group_state`.
  millrace_coordinator_producers_evicted_total: Transactional producers that group coordinators here forgot within a day of their last transaction, to make room for new ones.
  millrace_logins_evicted_total: Pending logins and console sessions that were ended to make room for new ones.
  millrace_partitions_producers_evicted_total: Idempotent producers that partitions led here forgot early, to make room for new ones.
  millrace_share_state_writes_total: Writes to `__share_group_state`.
  millrace_share_retention_waiting_partitions: Partitions whose retention or compaction waits for the dead letters of a group.
  millrace_share_waiting_dead_letters: Records of a share group whose dead letter is not written yet.
  millrace_transaction_ids_evicted_total: Transactional ids that expired early, because their partition's share of `millrace.transaction.bytes` was full.
  millrace_transaction_memory_bytes: Memory of the transactional ids that this broker coordinates.
  millrace_transaction_memory_limit_bytes: The shares of `millrace.transaction.bytes` of the partitions that this broker leads.
  millrace_transaction_requests_refused_total: Requests of transactional producers that were refused, because that share was full and no id could expire.
  millrace_transactions_ended_total: Transactions that this broker's coordinators have ended. The outcome is `committed`, `aborted`, `fenced` or `timed_out`.
  millrace_group_overtaken_records: Deleted records between the group's committed offsets and the log start offsets. It returns to 0 when the group commits past them.
  millrace_group_partitions_uncommitted: Assigned partitions on which the group has never committed. Only those of declared topics have lag series.
  millrace_kafka_quota_throttle_ms_total: Throttle time that a quota imposed, in milliseconds. The labels name the quota and its entity.
  millrace_kafka_quota_throttled_total: Requests and connections that exceeded a quota.
  millrace_kafka_read_ahead_bytes_total: Bytes of fetch responses that the broker read ahead for consumers that catch up.
  millrace_kafka_sendfile_bytes_total: Bytes of fetch responses that went from the page cache to a socket with `sendfile`.
  millrace_kafka_unsupported_requests_total: Requests in an API or a version that is not served. Each closes its connection, and the log names the client. `version` is a number for a version that is too old, and else `other`.
  millrace_log_damaged_ranges_total: Corrupt ranges that a read or the scrub found in this broker's logs.
  millrace_log_repaired_ranges_total: Corrupt ranges that were repaired from another replica.
  millrace_log_scrubbed_bytes_total: Bytes that the scrub has read to verify checksums.
  millrace_log_size_bytes: Size of this broker's replica of the partition.
  millrace_partitions_failed_replicas: Replicas on this broker whose log is unusable.
  millrace_partitions_isr_expands_total: ISR expansions of the partitions that this broker leads.
  millrace_partitions_isr_shrinks_total: ISR shrinks of the partitions that this broker leads.
  millrace_partitions_led: Partitions that this broker leads.
  millrace_partitions_misplaced: Partitions that break a zone rule of their topic, or could be spread over more zones. Only the controller reports it.
  millrace_partitions_offline: Partitions without a leader in the whole cluster, and those whose leader on this broker cannot use its log. Take the maximum, not the sum.
  millrace_partitions_under_min_isr: Partitions that this broker leads whose ISR is below `min.insync.replicas`.
  millrace_partitions_under_replicated: Partitions that this broker leads whose ISR lacks a replica.
  millrace_queue_acknowledged_messages_total: Messages that were acknowledged since this broker hosts or leads the queue.
  millrace_queue_consumers: Consumers of the queue.
  millrace_queue_delayed: Messages that wait for a delivery delay or a delayed retry.
  millrace_queue_dropped_messages_total: Messages that a queue dropped because it has no dead-letter exchange, or that exchange routed them nowhere.
  millrace_queue_held_letters: Dead letters of an `at-least-once` queue that no destination has confirmed. Absent when there are none.
  millrace_queue_memory_bytes: Bytes of message bodies in memory, over all queues of this broker. `millrace.queue.memory.bytes` limits it.
  millrace_queue_oldest_ready_seconds: Age of the oldest ready message. Absent when no message is ready.
  millrace_queue_oldest_unacked_seconds: Time since the oldest unacknowledged message entered the queue. Absent when there is none.
  millrace_queue_parked: Messages parked because a message with their key failed. Absent until the queue parks one.
  millrace_queue_parked_keys: Keys that are parked. Absent until the queue parks one.
  millrace_queue_published_messages_total: Messages that entered the queue since this broker hosts or leads it.
  millrace_queue_ready: Messages ready for delivery.
  millrace_queue_source_lag: Offsets of the `x-source-topic` that the queue has not read yet. Absent while a partition has no leader.
  millrace_queue_source_skipped_records_total: Offsets of the `x-source-topic` that the queue never got, because they were deleted first or were too large. The leader of its shard reports the total.
  millrace_queue_time_seconds: Time from a message's arrival in a queue to its acknowledgement. `queue_type` is `classic` or `quorum`.
  millrace_queue_unacked: Messages delivered and not yet acknowledged.
  millrace_queues_degraded: Quorum queues that have a majority but miss a member. Only the controller reports it.
  millrace_queues_unavailable: Quorum queues without a majority of their members, and durable classic queues whose broker is down. Only the controller reports it.
  millrace_quorums_critical: Raft groups (the metadata group and the shards) that miss a member, and lose their majority with one more. Only the controller reports it.
  millrace_rebalance_blocked: Number of reasons why required moves cannot start. Only the controller reports it.
  millrace_rebalance_bytes_left: Estimate of the bytes that the remaining moves of partitions copy. Only the controller reports it.
  millrace_rebalance_moves_left: Moves of replicas that are not complete, including those under way. Only the controller reports it.
  millrace_rebalance_moves_started_total: Moves of replicas that this broker has started as the controller. Only the controller reports it.
  millrace_tiering_cache_bytes: Memory of the blocks, footers and manifests that this broker keeps for readers of tiered records.
  millrace_tiering_loaded_bytes_total: Bytes of blocks that this broker has downloaded for readers.
  millrace_tiering_read_bytes_total: Bytes of batches that readers got from the object store.
  millrace_tiering_read_errors_total: Reads of tiered records that failed. The log names the cause.
  millrace_topic_records_removed_before_backup_total: Offsets that were deleted or compacted before the backup had confirmed them. `cause` is `full_disk` or `delete_records`. Only a broker with an object store has it.
  millrace_topic_records_total: Records appended to the partitions of the topic that this broker leads.
  millrace_topic_waiting_records: Records that wait for the topic's delivery delay or for their `millrace-deliver-at` time.
  millrace_unclean_election_timestamp_seconds: Unix time of the latest unclean election, or 0. A broker does not know of elections before the snapshot that it started from.
  MillraceCertificateExpiresWithinADay: The certificate of a listener expires within a day.
  MillraceCertificateExpiring: The certificate of a listener expires within 7 days.
  MillraceCertificateUnusable: A broker or the operator cannot use a certificate.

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

  MillraceClusterNotReady: A `BrokerCluster` is not ready, outside a healthy roll and outside moves of replicas among ready brokers.
  MillraceDeadLetterTopicGrows: A dead-letter topic received records in the last 10 minutes.
  MillraceBackupCollided: A copy of the cluster writes to the same timeline.
  MillraceBackupDamaged: The controller has found a missing or damaged object within the last hour.
  MillraceBackupGap: A time without points has ended within the last hour.
  MillraceBackupOvertaken: In the last 15 minutes, a nearly full disk removed records that the backup lacks, or DeleteRecords did so while the store was failing.
  MillraceBackupStale: The newest point of the backup is older than 5 minutes and three intervals.
  MillraceLinkLagging: A link that is not paused is more than 5 minutes behind its source.
  MillraceLinkStopped: A link has stopped copying a topic or a virtual host.
  MillraceLinkUnreachable: A link cannot reach its source, or lacks its credentials.
  MillraceStandbyLagging: The newest point that a standby has applied is more than 5 minutes old.
  MillraceTieringStalled: A tiered partition has waited more than 10 minutes for an upload or a copy.
  MillraceTieredRecordsUnreadable: A reader has reached tiered records that are missing or damaged.
  MillraceObjectStoreUnreachable: A broker's latest request to the object store has failed, and there are new failures.
  MillraceDiskFilling: A broker's disk has less than 15 % free.
  MillraceDiskFullSoon: The trend of the last 6 hours fills a broker's disk within 4 hours. The rule needs 6 hours of history.
  MillraceDriftUncorrected: A resource has had the condition `Drifted` for more than 30 minutes.
  MillraceTransactionHoldsBackGroup: One open transaction has held back the last stable offset of a group's partition for more than 5 minutes.
  MillraceRetentionWaiting: A topic's retention waits for the dead letters of a group.
  MillraceShareDeadLettersHeld: A share group has dead letters that the broker cannot write.
  MillraceGroupOvertaken: A group's committed offset is below the log start offset, or the group lost records in the last 15 minutes.
  MillraceQueueOvertaken: A topic-fed queue skipped records in the last 15 minutes.
  MillraceLagRecordsAboveSLO: A group's lag over its declared topics exceeds `spec.slo.maxLagRecords` of its `ConsumerGroup`.
  MillraceLagTimeAboveSLO: A group's lag on a declared topic exceeds `spec.slo.maxLagTime` of its `ConsumerGroup`.
  MillraceMessagesUnroutable: AMQP messages were routed to no queue in the last 10 minutes.
  MillraceMajorityColocated: One node or zone has a majority of the metadata voters, of a shard or of a partition.
  MillraceNoController: A cluster has no active controller, or more than one.
  MillraceNoOperator: No operator leads.
  MillraceOperatorNoLeader: The operators of a release run, and none of them leads.
  MillracePartitionOffline: A partition has no leader, outside a healthy roll.
  MillracePartitionUnderMinIsr: A partition's ISR is below `min.insync.replicas`, so the partition refuses `acks=all`, outside a healthy roll.
  MillracePartitionUnderReplicated: A partition's ISR lacks a replica, outside a healthy roll.
  MillraceRestoreHeld: A cluster has had the condition `RestoreHeld` for more than an hour.
  MillracePausedTooLong: A resource has had the condition `Paused` for more than 24 hours.
  MillraceQueueBacklog: A queue with consumers has more ready messages than 5 minutes earlier, and the oldest is older than 1 minute.
  MillraceQueueDeadLetters: A queue dead-lettered messages in the last 10 minutes.
  MillraceQueueDeadLettersHeld: A queue holds dead letters, and has delivered none in the last 5 minutes.
  MillraceQueueDeliveryLimitHit: Messages of a queue passed its delivery limit in the last 10 minutes.
  MillraceQueueHeadAge: The oldest ready message of a queue with consumers is older than 15 minutes.
  MillraceQueueKeysParked: A queue has parked keys.
  MillraceQueueNoConsumers: A queue has ready messages, no consumer, and no acknowledgement in the last 5 minutes. Queues of dead letters are left out by their names.
  MillraceQueueNoQuorum: A quorum queue has no majority, or the broker of a durable classic queue is down, outside a healthy roll.
  MillraceQueueUnacked: A queue has unacknowledged messages. None was acknowledged in the last 5 minutes, or one is older than 5 minutes while the queue has no backlog.
  MillraceQuorumCritical: The metadata group or a shard misses a member and cannot lose another, outside a healthy roll.
  MillraceRebalanceStuck: Moves are left or blocked. In the last 5 minutes none has started or ended, and the bytes that are left have not fallen.
  MillraceReconcileStuck: A reconcile has run for more than 10 minutes.
  MillraceResourceNotReady: A resource other than a `BrokerCluster` is not ready, and is neither paused nor moving replicas.
  MillraceRestartPermitStuck: The restart permit is held for one broker.
  MillraceRollBlocked: A roll has waited for 10 minutes.
  MillraceChecksFail: Writes failed a schema check or a contract in the last 10 minutes.
  MillraceEventsRefused: A ledger holds refused events for 5 minutes.
  MillraceEffectsUncertain: An external effect waits for a decision.
  MillraceLedgerHorizonShort: A ledger's receipts cover less than 90 % of its `keep`, for 5 minutes.
  MillraceLedgerStalled: A ledger's unwritten records do not shrink for 5 to 10 minutes.
  MillraceRetentionAtRisk: An unread record has used half of its topic's retention, or `slo.maxRetentionUsedPercent`.
  MillraceGroupDeadLetterOld: A dead letter of a group is older than 24 hours, or than `slo.maxDeadLetterAge`.
  MillraceGroupFailureReportsHeld: A group has had failure reports in its failure topic for 5 minutes, and their number has not fallen.
  MillraceGroupKeysParked: A group has parked keys.
  MillraceGroupStuck: A group with members has lag and no commit on a partition for 10 minutes, or `slo.maxStallTime`.
  MillraceGroupEmpty: A group with an `slo` and without members has lag and no commit for `slo.maxStallTime`.
  MillraceLoginsEvicted: A broker has ended a pending login or a console session early in the last 10 minutes.
  MillraceProducersEvicted: A partition has forgotten idempotent producers early in the last 10 minutes.
  MillraceTransactionMemoryFull: Transactional ids use more than 80 % of their memory on a broker, or one has expired early in the last 10 minutes.
  MillraceUncleanElection: A replica that was not in sync became a leader in the last hour.
  MillraceZoneSpreadViolated: Partitions are in the wrong zones, and neither moves nor a healthy roll are under way.

# By the name in the operator's code. Types and labels are not compared with the code.
operator:
  millrace_cluster_brokers_ready:
    type: gauge
    labels: [cluster, namespace]
    meaning: Brokers whose pod is ready.
  millrace_cluster_brokers_wanted:
    type: gauge
    labels: [cluster, namespace]
    meaning: Brokers that should run now. During a scale-in it includes those that are being emptied. 0 for a stopped cluster.
  millrace_cluster_stopped:
    type: gauge
    labels: [cluster, namespace]
    meaning: 1 while the cluster stops for `spec.stopped`, is stopped, or starts again. A start counts for at most 5 minutes.
  millrace_cluster_roll_brokers_left:
    type: gauge
    labels: [cluster, namespace]
    meaning: Brokers that the roll under way has not finished. 0 without a roll, and while it is paused.
  millrace_cluster_certificate_problem:
    type: gauge
    labels: [cluster, namespace]
    meaning: 1 while the condition CertificatesHealthy has the reason Unusable.
  millrace_cluster_majority_colocated:
    type: gauge
    labels: [cluster, namespace]
    meaning: 1 while the cluster has the condition MajorityColocated.
  millrace_cluster_roll_healthy:
    type: gauge
    labels: [cluster, namespace]
    meaning: 1 while a roll is under way, has waited for less than 10 minutes, and no broker is down but the one that it restarts.
  millrace_cluster_roll_waiting_seconds:
    type: gauge
    labels: [cluster, namespace]
    meaning: Time since `status.roll.waitingSince`. 0 without a roll, and while it is paused.
  millrace_group_slo_lag_records:
    type: gauge
    labels: [cluster, group, namespace, topic]
    meaning: "`spec.slo.maxLagRecords` of a `ConsumerGroup`, repeated for each declared topic. The limit applies to the sum over the topics."
  millrace_group_slo_retention_used_ratio:
    type: gauge
    labels: [cluster, group, namespace, topic]
    meaning: "`spec.slo.maxRetentionUsedPercent` of a `ConsumerGroup`, as a share of 1."
  millrace_group_slo_dead_letter_seconds:
    type: gauge
    labels: [cluster, group, namespace, topic]
    meaning: "`spec.slo.maxDeadLetterAge` of a `ConsumerGroup`."
  millrace_group_slo_stalled_seconds:
    type: gauge
    labels: [cluster, group, namespace, topic]
    meaning: "`spec.slo.maxStallTime` of a `ConsumerGroup` that has an `slo`. The default is 600."
  millrace_group_slo_lag_seconds:
    type: gauge
    labels: [cluster, group, namespace, topic]
    meaning: "`spec.slo.maxLagTime` of a `ConsumerGroup`, repeated for each declared topic."
  millrace_operator_leader:
    type: gauge
    labels: []
    meaning: 1 on the operator that leads.
  millrace_operator_reconcile_running_seconds:
    type: gauge
    labels: [kind]
    meaning: Age of the oldest reconcile under way, or 0.
  millrace_operator_reconcile_seconds:
    type: histogram
    labels: [kind]
    meaning: Duration of a reconcile.
  millrace_operator_reconciles:
    type: counter
    labels: [kind, result]
    meaning: "Reconciles. `result` is `ok`, or the source of the failure: `kubernetes`, `brokers` or `object`."
  millrace_resource_condition_seconds:
    type: gauge
    labels: [condition, kind, name, namespace, reason]
    meaning: Time for which `Reconciling`, `Stalled`, `Progressing`, `Degraded`, `Paused`, `Drifted`, `Stopped` or `RestoreHeld` has been true. Absent while it is not.
  millrace_resource_ready:
    type: gauge
    labels: [kind, name, namespace]
    meaning: 1 while the resource's `Ready` condition is true for its current generation.
