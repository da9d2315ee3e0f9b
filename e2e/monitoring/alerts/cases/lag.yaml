MillraceLagTimeAboveSLO:
  labels: $billing
  fires:
    millrace_group_lag_seconds_max{$billing}: 0+60x10
    millrace_group_slo_lag_seconds{$billing}: 300x10
    firing: [7, 10]
  quiet:
    millrace_group_lag_seconds_max{$billing}: 300x4 400 0x4
    millrace_group_slo_lag_seconds{$billing}: 300x10
  recovers:
    millrace_group_lag_seconds_max{$billing}: 400x4 0x5
    millrace_group_slo_lag_seconds{$billing}: 300x10
    firing: [1, 4]
  leader moves:
    millrace_group_lag_seconds_max{$billing}: 400x4 | 400x4
    millrace_group_slo_lag_seconds{$billing}: 300x10
    firing: [1, 10]
  pod replaced:
    millrace_group_lag_seconds_max{$billing}: 400x10
    millrace_group_slo_lag_seconds{$billing}: 300x4 | 300x3
    firing: [1, 10]

MillraceLagRecordsAboveSLO:
  labels: $main,group="billing"
  fires:
    millrace_group_lag_records{$billing,partition="0"}: 0+10x10
    millrace_group_lag_records{$billing,partition="1"}: 50x10
    millrace_group_slo_lag_records{$billing}: 100x10
    firing: [7, 10]
  quiet:
    millrace_group_lag_records{$billing,partition="0"}: 100x10
    millrace_group_slo_lag_records{$billing}: 100x10
  recovers:
    millrace_group_lag_records{$billing,partition="0"}: 400x4 0x5
    millrace_group_slo_lag_records{$billing}: 100x10
    firing: [1, 4]
  leader moves:
    millrace_group_lag_records{$billing,partition="0"}: 400x4 | 400x4
    millrace_group_slo_lag_records{$billing}: 100x10
    firing: [1, 10]
  pod replaced:
    millrace_group_lag_records{$billing,partition="0"}: 400x10
    millrace_group_slo_lag_records{$billing}: 100x4 | 100x3
    firing: [1, 10]

MillraceGroupOvertaken:
  labels: $billing
  fires:
    millrace_group_overtaken_records{$billing}: 0 0 6x8
    firing: [2, 10]
  quiet:
    millrace_group_overtaken_records{$billing}: 0x20
    millrace_group_lost_records_total{$billing}: 6x20
  recovers:
    millrace_group_overtaken_records{$billing}: 0 0 6 0x17
    millrace_group_lost_records_total{$billing}: 0 0 6x18
    firing: [2, 16]
  records without a dead letter:
    millrace_share_lost_records_total{$billing}: 0 0 6x18
    firing: [2, 16]
  leader moves:
    millrace_group_overtaken_records{$billing}: 6x4 | 6x4
    firing: [0, 10]
  pod replaced:
    millrace_group_overtaken_records{$billing}: 6x4 | 6x3
    firing: [0, 10]

MillraceTransactionHoldsBackGroup:
  labels: $billing,transactional_id="copier"
  fires:
    millrace_group_held_back_seconds{$billing,transactional_id="copier",partition="0"}: 10+60x10
    firing: [5, 10]
  quiet:
    millrace_group_held_back_seconds{$billing,transactional_id="copier",partition="0"}: 10+60x4 10+60x4
  recovers:
    millrace_group_held_back_seconds{$billing,transactional_id="copier",partition="0"}: 400x4 10x5
    firing: [0, 4]
  leader moves:
    millrace_group_held_back_seconds{$billing,transactional_id="copier",partition="0"}: 400x4 | 400x4
    firing: [0, 10]
  pod replaced:
    millrace_group_held_back_seconds{$billing,transactional_id="copier",partition="0"}: 400x4 | 400x3
    firing: [0, 10]

MillraceRetentionAtRisk:
  labels: $billing
  fires:
    millrace_group_retention_used_ratio{$billing}: 0.1x2 0.3x5
    millrace_group_slo_retention_used_ratio{$billing}: 0.2x8
    firing: [3, 8]
  quiet:
    millrace_group_retention_used_ratio{$billing}: 0.7x8
    millrace_group_slo_retention_used_ratio{$billing}: 0.8x8
  recovers:
    millrace_group_retention_used_ratio{$billing}: 0.6x4 0x5
    firing: [0, 4]
  leader moves:
    millrace_group_retention_used_ratio{$billing}: 0.6x3 | 0.6x4
    firing: [0, 9]
  pod replaced:
    millrace_group_retention_used_ratio{$billing}: 0.3x10
    millrace_group_slo_retention_used_ratio{$billing}: 0.2x4 | 0.2x3
    firing: [0, 10]

MillraceGroupStuck:
  labels: $billing
  fires:
    millrace_group_stalled_seconds{$billing}: 0+60x8
    millrace_group_slo_stalled_seconds{$billing}: 120x8
    millrace_group_members{$main,group="billing"}: 2x8
    firing: [4, 8]
  quiet:
    millrace_group_stalled_seconds{$billing}: 900x8
    millrace_group_members{$main,group="billing"}: 0x8
  recovers:
    millrace_group_stalled_seconds{$billing}: 900x4 0x5
    millrace_group_members{$main,group="billing"}: 2x10
    firing: [1, 4]
  leader moves:
    millrace_group_stalled_seconds{$billing}: 900x3 | 0+60x5
    millrace_group_members{$main,group="billing"}: 2x3 | 2x5
    firing: [1, 4]
  pod replaced:
    millrace_group_stalled_seconds{$billing}: 300x10
    millrace_group_slo_stalled_seconds{$billing}: 120x4 | 120x3
    millrace_group_members{$main,group="billing"}: 2x10
    firing: [1, 10]

MillraceGroupEmpty:
  labels: $billing
  fires:
    millrace_group_stalled_seconds{$billing}: 0+60x8
    millrace_group_slo_stalled_seconds{$billing}: 120x8
    millrace_group_members{$main,group="billing"}: 0x8
    firing: [3, 8]
  quiet:
    millrace_group_stalled_seconds{$billing}: 900x8
    millrace_group_members{$main,group="billing"}: 0x8
  recovers:
    millrace_group_stalled_seconds{$billing}: 900x10
    millrace_group_slo_stalled_seconds{$billing}: 600x10
    millrace_group_members{$main,group="billing"}: 0x4 1x5
    firing: [0, 4]
  leader moves:
    millrace_group_stalled_seconds{$billing}: 900x3 | 0+60x5
    millrace_group_slo_stalled_seconds{$billing}: 600x10
    millrace_group_members{$main,group="billing"}: 0x3 | 0x5
    firing: [0, 4]
  pod replaced:
    millrace_group_stalled_seconds{$billing}: 300x10
    millrace_group_slo_stalled_seconds{$billing}: 120x4 | 120x3
    millrace_group_members{$main,group="billing"}: 0x10
    firing: [0, 10]
