# Time starts at 0, so a value is the certificate's life at the start, in seconds.
MillraceCertificateExpiring:
  labels: $main,listener="PEER"
  fires:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 605070x10
    firing: [5, 10]
  quiet:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 605700x10
  recovers:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 604740x4 9000000x5
    firing: [0, 4]
  # One broker has not loaded the renewed certificate.
  leader moves:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 604740x4 9000000x5
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER",pod="main-1",instance="b"}: 604740x10
    firing: [0, 10]
  pod replaced:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 604740x2 | 604740x5
    firing: [0, 10]

MillraceCertificateExpiresWithinADay:
  labels: $main,listener="PEER"
  fires:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 86670x10
    firing: [5, 10]
  quiet:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 87300x10
  recovers:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 86340x4 9000000x5
    firing: [0, 4]
  # One broker has not loaded the renewed certificate.
  leader moves:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 86340x4 9000000x5
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER",pod="main-1",instance="b"}: 86340x10
    firing: [0, 10]
  pod replaced:
    millrace_certificate_expiry_timestamp_seconds{$main,listener="PEER"}: 86340x2 | 86340x5
    firing: [0, 10]

MillraceCertificateUnusable:
  labels: $main
  fires:
    millrace_certificate_unusable{$main,listener="PEER"}: 0 0 1x12
    firing: [12, 14]
  fires for a Secret that the operator does not pass on:
    millrace_certificate_unusable{$main,listener="PEER"}: 0x14
    millrace_cluster_certificate_problem{$main}: 0 0 1x12
    firing: [12, 14]
  quiet:
    millrace_cluster_certificate_problem{$main}: 0 1x5 0x8
  recovers:
    millrace_cluster_certificate_problem{$main}: 1x12 0x3
    firing: [10, 12]
  leader moves:
    millrace_cluster_certificate_problem{$main}: 1x4 | 1x8
    firing: [10, 14]
  pod replaced:
    millrace_certificate_unusable{$main,listener="PEER"}: 1x4 | 1x7
    firing: [10, 14]

MillraceLoginsEvicted:
  labels: $main,stage="pending"
  fires:
    millrace_logins_evicted_total{$main,stage="pending"}: 0x2 40x3
    millrace_logins_evicted_total{$main,stage="console"}: 0x6
    firing: [3, 6]
  quiet:
    millrace_logins_evicted_total{$main,stage="pending"}: 40x6
  recovers:
    millrace_logins_evicted_total{$main,stage="pending"}: 0x2 40x15
    firing: [3, 12]
  leader moves:
    millrace_logins_evicted_total{$main,stage="pending"}: 0x6
    millrace_logins_evicted_total{$main,stage="pending",pod="main-1",instance="b"}: 0x2 40x3
    firing: [3, 6]
  pod replaced:
    millrace_logins_evicted_total{$main,stage="pending"}: 40x3 | 0x3
