MillraceQueueNoQuorum:
  labels: $main
  fires:
    millrace_queues_unavailable{$main}: 0 0 4x8
    millrace_cluster_roll_healthy{$main}: 0x10
    firing: [3, 10]
  quiet while the cluster stops or starts:
    millrace_queues_unavailable{$main}: 0 0 2x8
    millrace_cluster_stopped{$main}: 0 1x9
  quiet:
    millrace_queues_unavailable{$main}: 0 0 4 0x7
  quiet while a roll restarts the broker of classic queues:
    millrace_queues_unavailable{$main}: 0 0 4x4 0x3
    millrace_cluster_roll_healthy{$main}: 0 1x7 0 0
  fires when the roll stops being healthy:
    millrace_queues_unavailable{$main}: 0 0 4x8
    millrace_cluster_roll_healthy{$main}: 0 1x3 0x5
    firing: [6, 10]
  goes on when a roll begins:
    millrace_queues_unavailable{$main}: 4x10
    millrace_cluster_roll_healthy{$main}: 0x4 1x5
    firing: [1, 10]
  recovers:
    millrace_queues_unavailable{$main}: 4x4 0x5
    firing: [1, 4]
  leader moves:
    millrace_queues_unavailable{$main}: 4x4 | 4x4
    firing: [1, 10]
  pod replaced:
    millrace_queues_unavailable{$main}: 4x4 | 4x3
    firing: [1, 10]

MillraceUncleanElection:
  labels: $main
  fires:
    millrace_unclean_election_timestamp_seconds{$main}: 0x4 290x5
    firing: [5, 10]
  quiet:
    millrace_unclean_election_timestamp_seconds{$main}: 0x10
  recovers:
    millrace_unclean_election_timestamp_seconds{$main}: 0x4 290x65
    firing: [5, 64]
  leader moves:
    millrace_unclean_election_timestamp_seconds{$main}: 0x4 290x4 | 290x60
    firing: [5, 64]
  # The new process starts from a snapshot, and does not know of the election.
  pod replaced:
    millrace_unclean_election_timestamp_seconds{$main}: 0x4 290x4 | 0x60
    firing: [5, 64]
  pod replaced, and an old election is replayed:
    millrace_unclean_election_timestamp_seconds{$main}: 0x69 | 290x10

MillracePartitionUnderReplicated:
  labels: $main
  fires:
    millrace_partitions_under_replicated{$main}: 0 0 6x10
    firing: [7, 12]
  quiet:
    millrace_partitions_under_replicated{$main}: 0 6x4 0x6
  quiet during a healthy roll:
    millrace_partitions_under_replicated{$main}: 0 6x30 0x3
    millrace_cluster_roll_healthy{$main}: 1x29 0x5
  fires when the roll has waited too long:
    millrace_partitions_under_replicated{$main}: 6x20
    millrace_cluster_roll_healthy{$main}: 1x9 0x10
    firing: [15, 20]
  fires during the roll of another cluster:
    millrace_partitions_under_replicated{$main}: 6x10
    millrace_cluster_roll_healthy{$main,cluster="other"}: 1x10
    firing: [5, 10]
  fires when the operator disappears during a roll:
    millrace_partitions_under_replicated{$main}: 6x15
    millrace_cluster_roll_healthy{$main}: 1x2 stale
    firing: [10, 15]
  recovers:
    millrace_partitions_under_replicated{$main}: 6x7 0x4
    firing: [5, 7]
  leader moves:
    millrace_partitions_under_replicated{$main}: 6x2 0x7
    millrace_partitions_under_replicated{$main,pod="main-1",instance="b"}: 0x2 6x7
    firing: [5, 10]
  # It is the operator's pod, in the middle of a roll.
  pod replaced:
    millrace_partitions_under_replicated{$main}: 6x20
    millrace_cluster_roll_healthy{$main}: 1x5 | 1x12

MillraceQuorumCritical:
  labels: $main
  fires:
    millrace_quorums_critical{$main}: 0 0 9x10
    firing: [7, 12]
  quiet:
    millrace_quorums_critical{$main}: 0 9x4 0x6
  quiet during a healthy roll:
    millrace_quorums_critical{$main}: 0 9x20
    millrace_cluster_roll_healthy{$main}: 1x21
  recovers:
    millrace_quorums_critical{$main}: 9x7 0x4
    firing: [5, 7]
  leader moves:
    millrace_quorums_critical{$main}: 9x2 | 9x6
    firing: [5, 10]
  pod replaced:
    millrace_quorums_critical{$main}: 9x6 | 9x3
    firing: [5, 12]

MillraceZoneSpreadViolated:
  labels: $main
  fires:
    millrace_partitions_misplaced{$main}: 0 0 3x10
    millrace_rebalance_moves_left{$main}: 0x12
    firing: [7, 12]
  # A rebalance corrects it.
  quiet:
    millrace_partitions_misplaced{$main}: 30-1x20
    millrace_rebalance_moves_left{$main}: 30-1x20
  quiet during a healthy roll:
    millrace_partitions_misplaced{$main}: 3x20
    millrace_cluster_roll_healthy{$main}: 1x20
  recovers:
    millrace_partitions_misplaced{$main}: 3x7 0x4
    firing: [5, 7]
  leader moves:
    millrace_partitions_misplaced{$main}: 3x2 | 3x6
    firing: [5, 10]
  pod replaced:
    millrace_partitions_misplaced{$main}: 3x6 | 3x3
    firing: [5, 12]

MillraceRebalanceStuck:
  labels: $main
  fires:
    millrace_rebalance_moves_left{$main}: 8x25
    millrace_rebalance_bytes_left{$main}: 9000+10x25
    millrace_rebalance_moves_started_total{$main}: 4x25
    firing: [15, 25]
  fires for a scale-in that cannot start a move:
    millrace_rebalance_moves_left{$main}: 0x25
    millrace_rebalance_blocked{$main}: 1x25
    firing: [15, 25]
  quiet:
    millrace_rebalance_moves_left{$main}: 0x40
    millrace_rebalance_blocked{$main}: 0x40
  quiet while one large partition is copied:
    millrace_rebalance_moves_left{$main}: 1x40
    millrace_rebalance_bytes_left{$main}: 9000-10x40
  quiet while moves end:
    millrace_rebalance_moves_left{$main}: 50-1x40
  quiet while new moves replace finished ones:
    millrace_rebalance_moves_left{$main}: 8x40
    millrace_rebalance_moves_started_total{$main}: 0+1x40
  recovers:
    millrace_rebalance_moves_left{$main}: 8x19 7-1x5
    firing: [15, 19]
  leader moves:
    millrace_rebalance_moves_left{$main}: 8x7 | 8x16
    millrace_rebalance_bytes_left{$main}: 9000x7 | 9000x16
    millrace_rebalance_moves_started_total{$main}: 4x7 | 0x16
    firing: [15, 25]
  pod replaced:
    millrace_rebalance_moves_left{$main}: 8x17 | 8x5
    millrace_rebalance_bytes_left{$main}: 9000x17 | 9000x5
    millrace_rebalance_moves_started_total{$main}: 4x17 | 4x5
    firing: [15, 25]

MillraceMajorityColocated:
  labels: $main
  fires:
    millrace_cluster_majority_colocated{$main}: 0 1x20
    firing: [16, 21]
  # The operator moves a broker after ten minutes.
  quiet:
    millrace_cluster_majority_colocated{$main}: 0 1x11 0x8
  recovers:
    millrace_cluster_majority_colocated{$main}: 1x17 0x2
    firing: [15, 17]
  leader moves:
    millrace_cluster_majority_colocated{$main}: 1x7 | 1x11
    firing: [15, 20]
  pod replaced:
    millrace_cluster_majority_colocated{$main}: 1x7 | 1x10
    firing: [15, 20]
