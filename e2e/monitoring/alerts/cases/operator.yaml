MillraceRollBlocked:
  labels: $main
  fires:
    millrace_cluster_roll_waiting_seconds{$main}: 0+60x15
    firing: [10, 15]
  # Each of three restarts takes eight minutes.
  quiet:
    millrace_cluster_roll_waiting_seconds{$main}: 0+60x8 0+60x8 0+60x8 0
  recovers:
    millrace_cluster_roll_waiting_seconds{$main}: 0+60x12 0x2
    firing: [10, 12]
  leader moves:
    millrace_cluster_roll_waiting_seconds{$main}: 0+60x11 | 780+60x2
    firing: [10, 15]
  pod replaced:
    millrace_cluster_roll_waiting_seconds{$main}: 0+60x10 | 780+60x2
    firing: [10, 15]

MillraceRestartPermitStuck:
  labels: $main,broker="2"
  fires:
    millrace_broker_restart_permitted{$main,broker="2"}: 0 1x20
    firing: [16, 21]
  # A roll passes the permit from broker to broker.
  quiet:
    millrace_broker_restart_permitted{$main,broker="2"}: 1x9 0x10
    millrace_broker_restart_permitted{$main,broker="1"}: 0x9 1x10
  quiet when only a broker with stale metadata sees it:
    millrace_broker_restart_permitted{$main,broker="2"}: 1x20
    millrace_broker_restart_permitted{$main,broker="2",pod="main-1"}: 1 0x19
  recovers:
    millrace_broker_restart_permitted{$main,broker="2"}: 1x17 0x2
    firing: [15, 17]
  leader moves:
    millrace_broker_restart_permitted{$main,broker="2"}: 1x7 | 1x11
    firing: [15, 20]
  pod replaced:
    millrace_broker_restart_permitted{$main,broker="2"}: 1x7 | 1x10
    firing: [15, 20]

MillraceReconcileStuck:
  labels: namespace="millrace",job="operator",kind="Topic"
  fires:
    millrace_operator_reconcile_running_seconds{namespace="millrace",job="operator",kind="Topic"}: 0+60x15
    firing: [11, 15]
  quiet:
    millrace_operator_reconcile_running_seconds{namespace="millrace",job="operator",kind="Topic"}: 30x15
  recovers:
    millrace_operator_reconcile_running_seconds{namespace="millrace",job="operator",kind="Topic"}: 0+60x12 0x2
    firing: [11, 12]
  # A reconcile ends with its process.
  leader moves:
    millrace_operator_reconcile_running_seconds{namespace="millrace",job="operator",kind="Topic"}: 0+60x12 | 0x2
    firing: [11, 12]
  pod replaced:
    millrace_operator_reconcile_running_seconds{namespace="millrace",job="operator",kind="Topic"}: 0+60x12 | 0x2
    firing: [11, 12]

MillraceOperatorNoLeader:
  labels: namespace="shop",job="operator"
  fires:
    millrace_operator_leader{namespace="shop",job="operator"}: 1 1 0x10
    millrace_operator_leader{namespace="other",job="operator"}: 1x12
    firing: [7, 12]
  quiet:
    millrace_operator_leader{namespace="shop",job="operator"}: 1x12
    millrace_operator_leader{namespace="shop",job="operator",pod="operator-1"}: 0x12
  recovers:
    millrace_operator_leader{namespace="shop",job="operator"}: 0x7 1x4
    firing: [5, 7]
  leader moves:
    millrace_operator_leader{namespace="shop",job="operator"}: 1x2 | 0 1x7
  pod replaced:
    millrace_operator_leader{namespace="shop",job="operator"}: 0x2 | 0x7
    firing: [5, 12]

MillraceResourceNotReady:
  labels: $orders
  fires:
    millrace_resource_ready{$orders}: 1 0x20
    firing: [16, 21]
  quiet:
    millrace_resource_ready{$orders}: 1 0x13 1x6
    millrace_resource_ready{$cluster}: 0x21
  quiet while its replication factor changes:
    millrace_resource_ready{$orders}: 0x20
    millrace_resource_condition_seconds{$orders,condition="Reconciling",reason="ChangingReplicationFactor"}: 0+60x20
  fires while it waits for its cluster:
    millrace_resource_ready{$orders}: 0x20
    millrace_resource_condition_seconds{$orders,condition="Reconciling",reason="ClusterNotReady"}: 0+60x20
    firing: [15, 20]
  quiet while its cluster is stopped:
    millrace_resource_ready{$orders}: 0x20
    millrace_resource_condition_seconds{$orders,condition="Stopped",reason="ClusterStopped"}: 0+60x20
  quiet while paused:
    millrace_resource_ready{$orders}: 0x20
    millrace_resource_condition_seconds{$orders,condition="Paused",reason="Paused"}: 0+60x20
  recovers:
    millrace_resource_ready{$orders}: 0x17 1x2
    firing: [15, 17]
  leader moves:
    millrace_resource_ready{$orders}: 0x7 | 0x11
    firing: [15, 20]
  pod replaced:
    millrace_resource_ready{$orders}: 0x7 | 0x10
    firing: [15, 20]

MillracePausedTooLong:
  labels: $orders
  fires:
    millrace_resource_condition_seconds{$orders,condition="Paused",reason="Paused"}: 86100+60x10
    firing: [6, 10]
  quiet:
    millrace_resource_condition_seconds{$orders,condition="Paused",reason="Paused"}: 3600+60x10
    millrace_resource_condition_seconds{$orders,condition="Degraded",reason="Why"}: 90000+60x10
  recovers:
    millrace_resource_condition_seconds{$orders,condition="Paused",reason="Paused"}: 90000+60x4 stale _x5
    firing: [0, 6]
  leader moves:
    millrace_resource_condition_seconds{$orders,condition="Paused",reason="Paused"}: 90000+60x4 | 90360+60x4
    firing: [0, 10]
  pod replaced:
    millrace_resource_condition_seconds{$orders,condition="Paused",reason="Paused"}: 90000+60x4 | 90420+60x3
    firing: [0, 10]

MillraceRestoreHeld:
  labels: namespace="shop",name="main"
  fires:
    millrace_resource_condition_seconds{kind="BrokerCluster",namespace="shop",name="main",condition="RestoreHeld",reason="RestoreHeld"}: 3300+60x10
    firing: [6, 10]
  quiet:
    millrace_resource_condition_seconds{kind="BrokerCluster",namespace="shop",name="main",condition="RestoreHeld",reason="RestoreHeld"}: 0+60x10
  recovers:
    millrace_resource_condition_seconds{kind="BrokerCluster",namespace="shop",name="main",condition="RestoreHeld",reason="RestoreHeld"}: 9000+60x4 stale _x5
    firing: [0, 6]
  leader moves:
    millrace_resource_condition_seconds{kind="BrokerCluster",namespace="shop",name="main",condition="RestoreHeld",reason="RestoreHeld"}: 9000+60x4 | 9360+60x4
    firing: [0, 10]
  pod replaced:
    millrace_resource_condition_seconds{kind="BrokerCluster",namespace="shop",name="main",condition="RestoreHeld",reason="RestoreHeld"}: 9000+60x4 | 9420+60x3
    firing: [0, 10]

MillraceDriftUncorrected:
  labels: $orders
  fires:
    millrace_resource_condition_seconds{$orders,condition="Drifted",reason="Drifted"}: 1500+60x10
    firing: [6, 10]
  quiet:
    millrace_resource_condition_seconds{$orders,condition="Drifted",reason="Drifted"}: 0+60x10
    millrace_resource_condition_seconds{$orders,condition="Paused",reason="Paused"}: 9000+60x10
  recovers:
    millrace_resource_condition_seconds{$orders,condition="Drifted",reason="Drifted"}: 9000+60x4 stale _x5
    firing: [0, 6]
  leader moves:
    millrace_resource_condition_seconds{$orders,condition="Drifted",reason="Drifted"}: 9000+60x4 | 9360+60x4
    firing: [0, 10]
  pod replaced:
    millrace_resource_condition_seconds{$orders,condition="Drifted",reason="Drifted"}: 9000+60x4 | 9420+60x3
    firing: [0, 10]
