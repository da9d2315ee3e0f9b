MillraceChecksFail:
  labels: $unframed
  fires:
    millrace_checks_failed_total{$unframed}: _x15 1x5
    firing: [15, 20]
  quiet:
    millrace_checks_failed_total{$unframed}: 0x20
  recovers:
    millrace_checks_failed_total{$unframed}: _x15 1x15
    firing: [15, 24]
  leader moves:
    millrace_checks_failed_total{$unframed}: 0x14 | 2x20
    firing: [16, 25]
  pod replaced:
    millrace_checks_failed_total{$unframed}: 0x14 | 2x20
    firing: [17, 26]

MillraceEventsRefused:
  labels: $mail
  fires:
    millrace_ledger_refused{$mail}: 0x1 3x10
    millrace_ledger_uncertain{$mail}: 0x12
    firing: [7, 12]
  quiet:
    millrace_ledger_refused{$mail}: 3x12
    millrace_ledger_uncertain{$mail}: 3x12
  recovers:
    millrace_ledger_refused{$mail}: 3x7 0x6
    millrace_ledger_uncertain{$mail}: 0x14
    firing: [5, 7]
  leader moves:
    millrace_ledger_refused{$mail}: 3x2 | 3x8
    millrace_ledger_uncertain{$mail}: 0x2 | 0x8
    firing: [5, 12]
  pod replaced:
    millrace_ledger_refused{$mail}: 3x6 | 3x3
    millrace_ledger_uncertain{$mail}: 0x6 | 0x3
    firing: [5, 12]

MillraceEffectsUncertain:
  labels: $mail
  fires:
    millrace_ledger_uncertain{$mail}: 0x2 2x5
    firing: [3, 8]
  quiet:
    millrace_ledger_uncertain{$mail}: 0x10
  recovers:
    millrace_ledger_uncertain{$mail}: 2x4 0x5
    firing: [0, 4]
  leader moves:
    millrace_ledger_uncertain{$mail}: 0 2x3 | 2x4
    firing: [1, 10]
  pod replaced:
    millrace_ledger_uncertain{$mail}: 0 2x3 | 2x3
    firing: [1, 10]

MillraceLedgerHorizonShort:
  labels: $mail
  fires:
    millrace_ledger_horizon_seconds{$mail}: 3600x1 60x10
    millrace_ledger_keep_seconds{$mail}: 3600x12
    firing: [7, 12]
  quiet:
    millrace_ledger_horizon_seconds{$mail}: 3600x12
    millrace_ledger_keep_seconds{$mail}: 3600x12
  recovers:
    millrace_ledger_horizon_seconds{$mail}: 60x7 3600x6
    millrace_ledger_keep_seconds{$mail}: 3600x14
    firing: [5, 7]
  leader moves:
    millrace_ledger_horizon_seconds{$mail}: 60x2 | 60x8
    millrace_ledger_keep_seconds{$mail}: 3600x2 | 3600x8
    firing: [5, 12]
  pod replaced:
    millrace_ledger_horizon_seconds{$mail}: 60x6 | 60x3
    millrace_ledger_keep_seconds{$mail}: 3600x6 | 3600x3
    firing: [5, 12]

MillraceLedgerStalled:
  labels: $mail
  fires:
    millrace_ledger_unwritten{$mail}: 0x1 5+5x10
    firing: [7, 12]
  quiet:
    millrace_ledger_unwritten{$mail}: 9 4 9 4 9 4 9 4 9 4 9 4
  recovers:
    millrace_ledger_unwritten{$mail}: 3x7 0x6
    firing: [5, 7]
  leader moves:
    millrace_ledger_unwritten{$mail}: 3x2 | 3x8
    firing: [5, 12]
  pod replaced:
    millrace_ledger_unwritten{$mail}: 3x6 | 3x3
    firing: [5, 12]
