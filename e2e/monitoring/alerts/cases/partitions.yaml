MillracePartitionUnderMinIsr:
  labels: $main
  fires:
    millrace_partitions_under_min_isr{$main}: 0 0 2x8
    firing: [3, 10]
  quiet while the cluster stops or starts:
    millrace_partitions_under_min_isr{$main}: 0 0 2x8
    millrace_cluster_stopped{$main}: 0 1x9
  quiet:
    millrace_partitions_under_min_isr{$main}: 0 0 2 0x7
  quiet while a roll restarts a replica of a topic that needs all of them:
    millrace_partitions_under_min_isr{$main}: 0 0 2x4 0x3
    millrace_cluster_roll_healthy{$main}: 0 1x7 0 0
  fires when a second broker fails during a roll:
    millrace_partitions_under_min_isr{$main}: 0x4 2x5
    millrace_cluster_roll_healthy{$main}: 1x4 0x5
    firing: [6, 10]
  goes on when a roll begins:
    millrace_partitions_under_min_isr{$main}: 2x10
    millrace_cluster_roll_healthy{$main}: 0x4 1x5
    firing: [1, 10]
  recovers:
    millrace_partitions_under_min_isr{$main}: 2x4 0x5
    firing: [1, 4]
  leader moves:
    millrace_partitions_under_min_isr{$main}: 2x4 0x5
    millrace_partitions_under_min_isr{$main,pod="main-1",instance="b"}: 0x4 2x5
    firing: [1, 10]
  pod replaced:
    millrace_partitions_under_min_isr{$main}: 0x4 | 0x3
    millrace_partitions_under_min_isr{$main,pod="main-1",instance="c"}: 2x10
    firing: [1, 10]

MillracePartitionOffline:
  labels: $main
  fires:
    millrace_partitions_offline{$main}: 0 0 2x8
    firing: [3, 10]
  quiet while the cluster stops or starts:
    millrace_partitions_offline{$main}: 0 0 2x8
    millrace_cluster_stopped{$main}: 0 1x9
  quiet:
    millrace_partitions_offline{$main}: 0 0 2 0x7
  quiet while a roll restarts the only replica:
    millrace_partitions_offline{$main}: 0 0 2x4 0x3
    millrace_cluster_roll_healthy{$main}: 0 1x7 0 0
  fires when the restarted broker cannot start:
    millrace_partitions_offline{$main}: 0 0 2x8
    millrace_cluster_roll_healthy{$main}: 0 1x3 0x5
    firing: [6, 10]
  goes on when a roll begins:
    millrace_partitions_offline{$main}: 2x10
    millrace_cluster_roll_healthy{$main}: 0x4 1x5
    firing: [1, 10]
  recovers:
    millrace_partitions_offline{$main}: 2x4 0x5
    firing: [1, 4]
  # Two elections, each seen by one broker for one scrape.
  leader moves:
    millrace_partitions_offline{$main}: 0 2 0x8
    millrace_partitions_offline{$main,pod="main-1",instance="b"}: 0x4 2 0x4
  pod replaced:
    millrace_partitions_offline{$main}: 2x4 | 2x3
    millrace_partitions_offline{$main,pod="main-1",instance="c"}: 2x10
    firing: [1, 10]

MillraceNoController:
  labels: $main
  fires:
    millrace_controller_active{$main}: 1 1 0x8
    firing: [3, 10]
  quiet while the cluster stops or starts:
    millrace_controller_active{$main}: 1 1 0x8
    millrace_cluster_stopped{$main}: 0 1x9
  quiet:
    millrace_controller_active{$main}: 1x10
    millrace_controller_active{$main,cluster="other"}: 1x10
  quiet while a roll restarts the only voter:
    millrace_controller_active{$main}: 1 1 0x4 1x3
    millrace_cluster_roll_healthy{$main}: 0 1x7 0 0
    millrace_cluster_brokers_wanted{$main}: 2x10
  fires during a roll of three voters:
    millrace_controller_active{$main}: 1 1 0x8
    millrace_cluster_roll_healthy{$main}: 1x10
    millrace_cluster_brokers_wanted{$main}: 3x10
    firing: [3, 10]
  recovers:
    millrace_controller_active{$main}: 0x4 1x5
    firing: [1, 4]
  leader moves:
    millrace_controller_active{$main}: 1x3 0x6
    millrace_controller_active{$main,pod="main-1",instance="b"}: 0x4 1x5
  pod replaced:
    millrace_controller_active{$main}: 1x3 | 0x4
    millrace_controller_active{$main,pod="main-1",instance="c"}: 0x4 1x5

MillraceTransactionMemoryFull:
  labels: $main
  fires:
    millrace_transaction_memory_bytes{$main}: 80x2 81x3
    millrace_transaction_memory_limit_bytes{$main}: 100x6
    firing: [3, 6]
  fires when one partition evicts:
    millrace_transaction_ids_evicted_total{$main}: 0x2 1x3
    firing: [3, 6]
  # The second broker leads no partition.
  quiet:
    millrace_transaction_memory_bytes{$main}: 80x6
    millrace_transaction_memory_limit_bytes{$main}: 100x6
    millrace_transaction_ids_evicted_total{$main}: 7x6
    millrace_transaction_memory_bytes{$main,pod="main-1",instance="b"}: 0x6
    millrace_transaction_memory_limit_bytes{$main,pod="main-1",instance="b"}: 0x6
  recovers:
    millrace_transaction_memory_bytes{$main}: 90x6
    millrace_transaction_memory_limit_bytes{$main}: 100x3 200x2
    firing: [0, 3]
  leader moves:
    millrace_transaction_memory_bytes{$main}: 90x3 | 90x3
    millrace_transaction_memory_limit_bytes{$main}: 100x3 | 100x3
    firing: [0, 8]
  pod replaced:
    millrace_transaction_memory_bytes{$main}: 90x3 | 90x3
    millrace_transaction_memory_limit_bytes{$main}: 100x3 | 100x3
    firing: [0, 9]

MillraceProducersEvicted:
  labels: $main
  fires:
    millrace_partitions_producers_evicted_total{$main}: 0x2 4096x3
    firing: [3, 6]
  fires for a group coordinator:
    millrace_partitions_producers_evicted_total{$main}: 0x6
    millrace_coordinator_producers_evicted_total{$main}: 0x2 8192x3
    firing: [3, 6]
  quiet:
    millrace_partitions_producers_evicted_total{$main}: 4096x6
  recovers:
    millrace_partitions_producers_evicted_total{$main}: 0x2 4096x15
    firing: [3, 12]
  leader moves:
    millrace_partitions_producers_evicted_total{$main}: 0x6
    millrace_partitions_producers_evicted_total{$main,pod="main-1",instance="b"}: 0x2 4096x3
    firing: [3, 6]
  pod replaced:
    millrace_partitions_producers_evicted_total{$main}: 4096x3 | 0x3
