MillraceDiskFilling:
  labels: $main,pod="main-0"
  fires:
    millrace_disk_free_bytes{$main}: 20 20 14x10
    millrace_disk_total_bytes{$main}: 100x12
    firing: [7, 12]
  quiet:
    millrace_disk_free_bytes{$main}: 15x12
    millrace_disk_total_bytes{$main}: 100x12
  # The volume grows.
  recovers:
    millrace_disk_free_bytes{$main}: 14x7 114x4
    millrace_disk_total_bytes{$main}: 100x7 200x4
    firing: [5, 7]
  # Partitions and their bytes move to another broker, which has room.
  leader moves:
    millrace_disk_free_bytes{$main}: 14x7 40x4
    millrace_disk_total_bytes{$main}: 100x12
    millrace_disk_free_bytes{$main,pod="main-1",instance="b"}: 60x7 34x4
    millrace_disk_total_bytes{$main,pod="main-1",instance="b"}: 100x12
    firing: [5, 7]
  pod replaced:
    millrace_disk_free_bytes{$main}: 14x2 | 14x7
    millrace_disk_total_bytes{$main}: 100x2 | 100x7
    firing: [5, 12]

# At 10 a minute, 6000 bytes are gone in minute 600. That is less than four hours away from minute 361 on.
MillraceDiskFullSoon:
  labels: $main,pod="main-0"
  fires:
    millrace_disk_free_bytes{$main}: 6005-10x380
    firing: [371, 380]
  quiet:
    millrace_disk_free_bytes{$main}: 9000-10x380
  # The volume grows.
  recovers:
    millrace_disk_free_bytes{$main}: 6005-10x375 900000x4
    firing: [371, 375]
  # Another broker's disk is not mixed into the trend.
  leader moves:
    millrace_disk_free_bytes{$main}: 6005-10x380
    millrace_disk_free_bytes{$main,pod="main-1",instance="b"}: 9000x200 8000x179
    firing: [371, 380]
  pod replaced:
    millrace_disk_free_bytes{$main}: 6005-10x299 | 2985-10x78
    firing: [371, 380]
