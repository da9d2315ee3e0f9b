MillraceQueueBacklog:
  labels: $jobs
  fires:
    millrace_queue_ready{$jobs}: 100+100x30
    millrace_queue_oldest_ready_seconds{$jobs}: 120x30
    millrace_queue_consumers{$jobs}: 2x30
    firing: [20, 30]
  quiet:
    millrace_queue_ready{$jobs}: 9000-100x30
    millrace_queue_oldest_ready_seconds{$jobs}: 120x30
    millrace_queue_consumers{$jobs}: 2x30
  quiet while the messages are young:
    millrace_queue_ready{$jobs}: 100+100x30
    millrace_queue_oldest_ready_seconds{$jobs}: 5x30
    millrace_queue_consumers{$jobs}: 2x30
  quiet without consumers:
    millrace_queue_ready{$jobs}: 100+100x30
    millrace_queue_oldest_ready_seconds{$jobs}: 120x30
    millrace_queue_consumers{$jobs}: 0x30
  recovers:
    millrace_queue_oldest_ready_seconds{$jobs}: 120x30
    millrace_queue_consumers{$jobs}: 2x30
    millrace_queue_ready{$jobs}: 100+100x24 50x5
    firing: [20, 24]
  leader moves:
    millrace_queue_ready{$jobs}: 100+100x11 | 1400+100x17
    millrace_queue_oldest_ready_seconds{$jobs}: 120x11 | 120x17
    millrace_queue_consumers{$jobs}: 2x11 | 2x17
    firing: [20, 30]
  pod replaced:
    millrace_queue_ready{$jobs}: 100+100x21 | 2500+100x6
    millrace_queue_oldest_ready_seconds{$jobs}: 120x21 | 120x6
    millrace_queue_consumers{$jobs}: 2x21 | 2x6
    firing: [20, 30]

MillraceQueueHeadAge:
  labels: $jobs
  fires:
    millrace_queue_oldest_ready_seconds{$jobs}: 800+60x15
    millrace_queue_ready{$jobs}: 5x15
    millrace_queue_consumers{$jobs}: 1x15
    firing: [7, 15]
  quiet:
    millrace_queue_oldest_ready_seconds{$jobs}: 900x15
    millrace_queue_ready{$jobs}: 5x15
    millrace_queue_consumers{$jobs}: 1x15
  quiet without consumers:
    millrace_queue_oldest_ready_seconds{$jobs}: 9000x15
    millrace_queue_ready{$jobs}: 5x15
    millrace_queue_consumers{$jobs}: 0x15
  recovers:
    millrace_queue_consumers{$jobs}: 1x15
    millrace_queue_oldest_ready_seconds{$jobs}: 800+60x9 stale
    millrace_queue_ready{$jobs}: 5x9 0x5
    firing: [7, 9]
  leader moves:
    millrace_queue_oldest_ready_seconds{$jobs}: 800+60x3 | 1100+60x10
    millrace_queue_ready{$jobs}: 5x3 | 5x10
    millrace_queue_consumers{$jobs}: 1x3 | 1x10
    firing: [7, 15]
  pod replaced:
    millrace_queue_oldest_ready_seconds{$jobs}: 800+60x8 | 1460+60x4
    millrace_queue_ready{$jobs}: 5x8 | 5x4
    millrace_queue_consumers{$jobs}: 1x8 | 1x4
    firing: [7, 15]

MillraceQueueUnacked:
  labels: $jobs
  fires:
    millrace_queue_unacked{$jobs}: 10x20
    millrace_queue_acknowledged_messages_total{$jobs}: 70x20
    firing: [11, 20]
  fires for one stuck consumer among others:
    millrace_queue_unacked{$jobs}: 10x20
    millrace_queue_acknowledged_messages_total{$jobs}: 0+70x20
    millrace_queue_oldest_unacked_seconds{$jobs}: 0+60x20
    firing: [16, 20]
  # Consumers work through an old backlog.
  quiet:
    millrace_queue_unacked{$jobs}: 10x20
    millrace_queue_acknowledged_messages_total{$jobs}: 0+70x20
    millrace_queue_oldest_unacked_seconds{$jobs}: 900+60x20
    millrace_queue_oldest_ready_seconds{$jobs}: 890+60x20
  quiet while idle:
    millrace_queue_unacked{$jobs}: 0x20
    millrace_queue_acknowledged_messages_total{$jobs}: 70x20
  recovers:
    millrace_queue_unacked{$jobs}: 10x20
    millrace_queue_acknowledged_messages_total{$jobs}: 70x14 80+10x5
    firing: [11, 14]
  leader moves:
    millrace_queue_unacked{$jobs}: 10x5 | 10x13
    millrace_queue_acknowledged_messages_total{$jobs}: 70x5 | 0x13
    firing: [11, 20]
  # The counter starts again, which is no stall.
  pod replaced:
    millrace_queue_unacked{$jobs}: 10x5 | 10x12
    millrace_queue_acknowledged_messages_total{$jobs}: 9000+70x5 | 0+70x12

MillraceQueueNoConsumers:
  labels: $jobs
  fires:
    millrace_queue_ready{$jobs}: 5x20
    millrace_queue_consumers{$jobs}: 1 1 0x18
    firing: [12, 20]
  quiet:
    millrace_queue_ready{$jobs}: 0x20
    millrace_queue_consumers{$jobs}: 0x20
  quiet for dead letters:
    millrace_queue_ready{$jobs,queue="jobs.DLQ"}: 5x20
    millrace_queue_consumers{$jobs,queue="jobs.DLQ"}: 0x20
    millrace_queue_ready{$jobs,queue="jobs.parked"}: 5x20
    millrace_queue_consumers{$jobs,queue="jobs.parked"}: 0x20
  quiet for a client that polls:
    millrace_queue_ready{$jobs}: 5x20
    millrace_queue_consumers{$jobs}: 0x20
    millrace_queue_acknowledged_messages_total{$jobs}: 0+3x20
  recovers:
    millrace_queue_ready{$jobs}: 5x20
    millrace_queue_consumers{$jobs}: 0x14 1x5
    firing: [10, 14]
  leader moves:
    millrace_queue_ready{$jobs}: 5x5 | 5x13
    millrace_queue_consumers{$jobs}: 0x5 | 0x13
    firing: [10, 20]
  # The consumers take three minutes to return.
  pod replaced:
    millrace_queue_ready{$jobs}: 5x5 | 5x12
    millrace_queue_consumers{$jobs}: 2x5 | 0x2 2x9

MillraceMessagesUnroutable:
  labels: $main
  fires:
    millrace_amqp_messages_unroutable_total{$main}: 0x4 1+1x5
    firing: [5, 10]
  quiet:
    millrace_amqp_messages_unroutable_total{$main}: 7x20
  recovers:
    millrace_amqp_messages_unroutable_total{$main}: 0x4 1x15
    firing: [5, 14]
  # The publisher connects to another broker.
  leader moves:
    millrace_amqp_messages_unroutable_total{$main}: 0+1x5 | 0+1x13
    firing: [1, 20]
  pod replaced:
    millrace_amqp_messages_unroutable_total{$main}: 7x5 | 0x12

MillraceQueueOvertaken:
  labels: $jobs
  fires:
    millrace_queue_source_skipped_records_total{$jobs}: 0x19 6x5
    firing: [20, 25]
  quiet:
    millrace_queue_source_skipped_records_total{$jobs}: 0x20
  recovers:
    millrace_queue_source_skipped_records_total{$jobs}: 0x19 6x20
    firing: [20, 34]
  # An old count fires when Prometheus first sees it, and not again under the new leader.
  leader moves:
    millrace_queue_source_skipped_records_total{$jobs}: 7x19 | 7x20
    firing: [0, 14]
  pod replaced:
    millrace_queue_source_skipped_records_total{$jobs}: 0x19 | 2x20
    firing: [22, 36]
