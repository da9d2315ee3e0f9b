MillraceClusterNotReady:
  labels: namespace="shop",name="main"
  fires:
    millrace_resource_ready{$cluster}: 1 1 0x10
    millrace_cluster_roll_healthy{$main}: 0x12
    firing: [7, 12]
  quiet:
    millrace_resource_ready{$cluster}: 1 0x4 1x6
    millrace_resource_ready{$orders}: 0x12
  quiet while stopped:
    millrace_resource_ready{$cluster}: 1 0x20
    millrace_resource_condition_seconds{$cluster,condition="Stopped",reason="Stopped"}: _ _ 0+60x19
  fires when a start fails:
    millrace_resource_ready{$cluster}: 0x20
    millrace_resource_condition_seconds{$cluster,condition="Stopped",reason="Stopped"}: 0+60x5
    firing: [14, 20]
  quiet during a healthy roll of half an hour:
    millrace_resource_ready{$cluster}: 1 0x30 1x3
    millrace_cluster_roll_healthy{$main}: 0 1x29 0x4
  fires when the roll has waited too long:
    millrace_resource_ready{$cluster}: 0x20
    millrace_cluster_roll_healthy{$main}: 1x9 0x10
    millrace_cluster_roll_healthy{$main,cluster="other"}: 1x20
    firing: [15, 20]
  quiet while a scale-in moves replicas:
    millrace_resource_ready{$cluster}: 0x30
    millrace_cluster_brokers_wanted{$main}: 6x30
    millrace_cluster_brokers_ready{$main}: 6x30
    millrace_rebalance_moves_left{$main}: 90-1x30
  fires when a broker fails during a scale-in:
    millrace_resource_ready{$cluster}: 0x20
    millrace_cluster_brokers_wanted{$main}: 6x20
    millrace_cluster_brokers_ready{$main}: 6x9 5x10
    millrace_rebalance_moves_left{$main}: 90-1x20
    firing: [15, 20]
  recovers:
    millrace_resource_ready{$cluster}: 0x7 1x4
    firing: [5, 7]
  leader moves:
    millrace_resource_ready{$cluster}: 0x2 | 0x6
    firing: [5, 10]
  pod replaced:
    millrace_resource_ready{$cluster}: 0x6 | 0x3
    firing: [5, 12]

MillraceNoOperator:
  labels: ""
  fires:
    millrace_operator_leader{}: 1 1 stale _x10
    firing: [7, 12]
  quiet:
    millrace_operator_leader{}: 1x12
    millrace_operator_leader{pod="operator-1"}: 0x12
  recovers:
    millrace_operator_leader{}: 0x7 1x4
    firing: [5, 7]
  leader moves:
    millrace_operator_leader{}: 1x2 | 0 1x7
  pod replaced:
    millrace_operator_leader{}: 1x2 | 0 1x6
