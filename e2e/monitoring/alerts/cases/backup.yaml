# With an interval of 10 s, a point of minute 0 is too old from minute 6 on.
MillraceBackupStale:
  labels: $main
  fires:
    millrace_backup_newest_point_timestamp_seconds{$main}: 0x15
    millrace_backup_interval_seconds{$main}: 10x15
    firing: [11, 15]
  quiet:
    millrace_backup_newest_point_timestamp_seconds{$main}: 0+60x15
    millrace_backup_interval_seconds{$main}: 10x15
  clock ahead:
    millrace_backup_newest_point_timestamp_seconds{$main}: 3600+60x15
    millrace_backup_interval_seconds{$main}: 10x15
    firing: [5, 15]
  long interval:
    millrace_backup_newest_point_timestamp_seconds{$main}: 0x60
    millrace_backup_interval_seconds{$main}: 3600x60
  recovers:
    millrace_backup_newest_point_timestamp_seconds{$main}: 0x12 780+60x3
    millrace_backup_interval_seconds{$main}: 10x16
    firing: [11, 12]
  leader moves:
    millrace_backup_newest_point_timestamp_seconds{$main}: 0+60x5 | 420+60x15
    millrace_backup_interval_seconds{$main}: 10x5 | 10x15
  pod replaced:
    millrace_backup_newest_point_timestamp_seconds{$main}: 0x5 | 0x7
    millrace_backup_interval_seconds{$main}: 10x5 | 10x7
    firing: [11, 15]

MillraceObjectStoreUnreachable:
  labels: $main
  fires:
    millrace_object_store_failing{$main}: 0 1x9
    millrace_object_store_failures_total{$main}: 0+5x10
    firing: [6, 10]
  quiet:
    millrace_object_store_failing{$main}: 0 1 1 0x7
    millrace_object_store_failures_total{$main}: 0 5 10x8
  old failure of an idle broker:
    millrace_object_store_failing{$main}: 1x10
    millrace_object_store_failures_total{$main}: 5x10
  recovers:
    millrace_object_store_failing{$main}: 0 1x6 0x3
    millrace_object_store_failures_total{$main}: 0+5x7 35x3
    firing: [6, 7]
  leader moves:
    millrace_object_store_failing{$main}: 0 1x2 | 1x5
    millrace_object_store_failures_total{$main}: 0+5x3 | 0+5x5
    firing: [6, 10]
  pod replaced:
    millrace_object_store_failing{$main}: 0 1x2 | 1x4
    millrace_object_store_failures_total{$main}: 0+5x3 | 0+5x4
    firing: [6, 10]

# The gap ends in minute 2.
MillraceBackupGap:
  labels: $main
  fires:
    millrace_backup_last_gap_timestamp_seconds{$main}: 0 0 120x8
    firing: [2, 10]
  quiet:
    millrace_backup_last_gap_timestamp_seconds{$main}: 0x10
  recovers:
    millrace_backup_last_gap_timestamp_seconds{$main}: 0 0 120x63
    firing: [2, 61]
  leader moves:
    millrace_backup_last_gap_timestamp_seconds{$main}: 0 0 120x2 | 120x4
    firing: [2, 10]
  pod replaced:
    millrace_backup_last_gap_timestamp_seconds{$main}: 0 0 120x2 | 120x3
    firing: [2, 10]

# The damage is found in minute 2.
MillraceBackupDamaged:
  labels: $main
  fires:
    millrace_backup_last_damage_timestamp_seconds{$main}: 0 0 120x8
    firing: [2, 10]
  quiet:
    millrace_backup_last_damage_timestamp_seconds{$main}: 0x10
  recovers:
    millrace_backup_last_damage_timestamp_seconds{$main}: 0 0 120x63
    firing: [2, 61]
  leader moves:
    millrace_backup_last_damage_timestamp_seconds{$main}: 0 0 120x2 | 120x4
    firing: [2, 10]
  pod replaced:
    millrace_backup_last_damage_timestamp_seconds{$main}: 0 0 120x2 | 120x3
    firing: [2, 10]

MillraceBackupCollided:
  labels: $main
  fires:
    millrace_backup_collided{$main}: 0 0 1x8
    firing: [2, 10]
  quiet:
    millrace_backup_collided{$main}: 0x10
  recovers:
    millrace_backup_collided{$main}: 0 0 1x3 0x4
    firing: [2, 5]
  leader moves:
    millrace_backup_collided{$main}: 0 0 1x2 | 1x4
    firing: [2, 10]
  pod replaced:
    millrace_backup_collided{$main}: 0 0 1x2 | 1x3
    firing: [2, 10]

MillraceTieredRecordsUnreadable:
  labels: $main
  fires:
    millrace_tiering_unreadable{$main}: 0 0 1x8
    firing: [2, 10]
  quiet:
    millrace_tiering_unreadable{$main}: 0x10
  recovers:
    millrace_tiering_unreadable{$main}: 0 0 1x3 0x4
    firing: [2, 5]
  leader moves:
    millrace_tiering_unreadable{$main}: 0 0 1x2 | 1x4
    firing: [2, 10]
  pod replaced:
    millrace_tiering_unreadable{$main}: 0 0 1x2 | 1x3
    firing: [2, 10]

MillraceTieringStalled:
  labels: $main
  fires:
    millrace_tiering_stalled_seconds{$main}: 500+60x10
    firing: [2, 10]
  quiet:
    millrace_tiering_stalled_seconds{$main}: 0 60 120 0 60 0x5
  recovers:
    millrace_tiering_stalled_seconds{$main}: 500+60x5 0x4
    firing: [2, 5]
  leader moves:
    millrace_tiering_stalled_seconds{$main}: 0 0 700x2 | 700x4
    firing: [2, 10]
  pod replaced:
    millrace_tiering_stalled_seconds{$main}: 0 0 700x2 | 700x3
    firing: [2, 10]

MillraceBackupOvertaken:
  labels: $main,topic="orders"
  fires:
    millrace_topic_records_removed_before_backup_total{$main,topic="orders"}: _x20 6x5
    firing: [20, 25]
  quiet:
    millrace_topic_records_removed_before_backup_total{$main,topic="orders"}: 0x20
  deletion with a working store:
    millrace_topic_records_removed_before_backup_total{$main,topic="orders",cause="delete_records"}: 0+6x20
    millrace_object_store_failing{$main}: 0x20
  deletion with a failing store:
    millrace_topic_records_removed_before_backup_total{$main,topic="orders",cause="delete_records"}: _x20 6x5
    millrace_object_store_failing{$main}: 1x25
    firing: [20, 25]
  recovers:
    millrace_topic_records_removed_before_backup_total{$main,topic="orders"}: _x20 6x20
    firing: [20, 34]
  leader moves:
    millrace_topic_records_removed_before_backup_total{$main,topic="orders"}: 0x19 | 2x20
    firing: [21, 35]
  pod replaced:
    millrace_topic_records_removed_before_backup_total{$main,topic="orders"}: 3x4 | 3x25
    firing: [0, 21]
