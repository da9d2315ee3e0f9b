MillraceDeadLetterTopicGrows:
  labels: $main,topic="orders.dlq"
  fires:
    millrace_dead_letter_topic_records_total{$main,topic="orders.dlq",partition="0"}: 0x14 1+1x5
    firing: [15, 20]
  quiet:
    millrace_dead_letter_topic_records_total{$main,topic="orders.dlq",partition="0"}: 0x20
  recovers:
    millrace_dead_letter_topic_records_total{$main,topic="orders.dlq",partition="0"}: 0x14 1x15
    firing: [15, 24]
  # Old records fire when Prometheus first sees them, and not again under the new leader.
  leader moves:
    millrace_dead_letter_topic_records_total{$main,topic="orders.dlq",partition="0"}: 7x14 | 7x20
    firing: [0, 9]
  pod replaced:
    millrace_dead_letter_topic_records_total{$main,topic="orders.dlq",partition="0"}: 0x14 | 2x20
    firing: [17, 26]

MillraceQueueKeysParked:
  labels: $jobs
  fires:
    millrace_queue_parked_keys{$jobs}: _x3 2x5
    firing: [3, 8]
  quiet:
    millrace_queue_parked_keys{$jobs}: 0x10
  recovers:
    millrace_queue_parked_keys{$jobs}: 2x4 0x5
    firing: [0, 4]
  leader moves:
    millrace_queue_parked_keys{$jobs}: 0 2x3 | 2x4
    firing: [1, 10]
  pod replaced:
    millrace_queue_parked_keys{$jobs}: 0 2x3 | 2x3
    firing: [1, 10]

MillraceQueueDeadLetters:
  labels: $jobs,reason="rejected"
  fires:
    millrace_dead_letter_queue_messages_total{$jobs,reason="rejected"}: _x15 1x5
    firing: [15, 20]
  quiet:
    millrace_dead_letter_queue_messages_total{$jobs,reason="rejected"}: 0x20
  recovers:
    millrace_dead_letter_queue_messages_total{$jobs,reason="rejected"}: _x15 1x15
    firing: [15, 24]
  leader moves:
    millrace_dead_letter_queue_messages_total{$jobs,reason="rejected"}: 0x14 | 2x20
    firing: [16, 25]
  pod replaced:
    millrace_dead_letter_queue_messages_total{$jobs,reason="rejected"}: 3x4 | 3x20
    firing: [0, 16]

MillraceQueueDeliveryLimitHit:
  labels: $jobs
  fires:
    millrace_dead_letter_queue_messages_total{$jobs,reason="delivery_limit"}: _x15 1x5
    firing: [15, 20]
  quiet:
    millrace_dead_letter_queue_messages_total{$jobs,reason="rejected"}: 1+1x20
  recovers:
    millrace_dead_letter_queue_messages_total{$jobs,reason="delivery_limit"}: _x15 1x15
    firing: [15, 24]
  leader moves:
    millrace_dead_letter_queue_messages_total{$jobs,reason="delivery_limit"}: 0x14 | 2x20
    firing: [16, 25]
  pod replaced:
    millrace_dead_letter_queue_messages_total{$jobs,reason="delivery_limit"}: 3x4 | 3x20
    firing: [0, 16]

MillraceQueueDeadLettersHeld:
  labels: $jobs
  fires:
    millrace_queue_held_letters{$jobs}: _x2 3x10
    firing: [7, 12]
  # Each scrape sees letters on their way.
  quiet:
    millrace_queue_held_letters{$jobs}: 3x12
    millrace_dead_letter_queue_messages_total{$jobs,reason="expired"}: 0+500x12
  recovers:
    millrace_queue_held_letters{$jobs}: 3x7 stale _x6
    firing: [5, 9]
  leader moves:
    millrace_queue_held_letters{$jobs}: 3x2 | 3x8
    firing: [5, 12]
  pod replaced:
    millrace_queue_held_letters{$jobs}: 3x6 | 3x3
    firing: [5, 12]

MillraceRetentionWaiting:
  labels: $main,group="shipping"
  fires:
    millrace_share_retention_waiting_partitions{$main,group="shipping"}: _x2 3x10
    firing: [7, 12]
  quiet:
    millrace_share_retention_waiting_partitions{$main,group="shipping"}: 1x2 0x10
  recovers:
    millrace_share_retention_waiting_partitions{$main,group="shipping"}: 3x7 0x6
    firing: [5, 7]
  leader moves:
    millrace_share_retention_waiting_partitions{$main,group="shipping"}: 3x2 | 3x8
    firing: [5, 12]
  pod replaced:
    millrace_share_retention_waiting_partitions{$main,group="shipping"}: 3x6 | 3x3
    firing: [5, 12]

MillraceShareDeadLettersHeld:
  labels: $main,group="shipping"
  fires:
    millrace_share_waiting_dead_letters{$main,group="shipping"}: _x2 3x10
    millrace_share_dead_letter_failures_total{$main}: 0+5x12
    firing: [7, 12]
  # Each scrape sees letters on their way.
  quiet:
    millrace_share_waiting_dead_letters{$main,group="shipping"}: 3x12
    millrace_share_dead_letter_failures_total{$main}: 4x12
  recovers:
    millrace_share_waiting_dead_letters{$main,group="shipping"}: 3x7 0x6
    millrace_share_dead_letter_failures_total{$main}: 0+5x7 35x6
    firing: [6, 7]
  leader moves:
    millrace_share_waiting_dead_letters{$main,group="shipping"}: 3x2 | 3x8
    millrace_share_dead_letter_failures_total{$main}: 0+5x2 | 0+5x8
    firing: [6, 12]
  pod replaced:
    millrace_share_waiting_dead_letters{$main,group="shipping"}: 3x6 | 3x3
    millrace_share_dead_letter_failures_total{$main}: 0+5x6 | 0+5x3
    firing: [6, 12]

MillraceGroupDeadLetterOld:
  labels: $main,group="billing"
  fires:
    millrace_group_oldest_dead_letter_seconds{$main,group="billing"}: 0+60x8
    millrace_group_slo_dead_letter_seconds{$billing}: 120x8
    firing: [3, 8]
  quiet:
    millrace_group_oldest_dead_letter_seconds{$main,group="billing"}: 90000x8
    millrace_group_slo_dead_letter_seconds{$billing}: 604800x8
  recovers:
    millrace_group_oldest_dead_letter_seconds{$main,group="billing"}: 86400 90000x3 0x5
    firing: [1, 4]
  leader moves:
    millrace_group_oldest_dead_letter_seconds{$main,group="billing"}: 0 90000x3 | 90000x4
    firing: [1, 10]
  pod replaced:
    millrace_group_oldest_dead_letter_seconds{$main,group="billing"}: 300x10
    millrace_group_slo_dead_letter_seconds{$billing}: 120x4 | 120x3
    firing: [0, 10]

MillraceGroupKeysParked:
  labels: $main,group="billing"
  fires:
    millrace_group_parked_keys{$main,group="billing"}: _x3 2x5
    firing: [3, 8]
  quiet:
    millrace_group_parked_keys{$main,group="billing"}: 0x10
  recovers:
    millrace_group_parked_keys{$main,group="billing"}: 2x4 0x5
    firing: [0, 4]
  leader moves:
    millrace_group_parked_keys{$main,group="billing"}: 0 2x3 | 2x4
    firing: [1, 10]
  pod replaced:
    millrace_group_parked_keys{$main,group="billing"}: 0 2x3 | 2x3
    firing: [1, 10]

MillraceGroupFailureReportsHeld:
  labels: $main,group="billing"
  fires:
    millrace_group_failure_reports{$main,group="billing"}: 0+3x10
    firing: [6, 10]
  # Each scrape sees reports on their way.
  quiet:
    millrace_group_failure_reports{$main,group="billing"}: 3 5 2 4 6 1 3 3 2 5 4 6 2
  recovers:
    millrace_group_failure_reports{$main,group="billing"}: 3x7 0x6
    firing: [5, 7]
  leader moves:
    millrace_group_failure_reports{$main,group="billing"}: 3x2 | 3x8
    firing: [5, 12]
  pod replaced:
    millrace_group_failure_reports{$main,group="billing"}: 3x6 | 3x3
    firing: [5, 12]
