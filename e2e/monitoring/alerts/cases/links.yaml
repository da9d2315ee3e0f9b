MillraceLinkLagging:
  labels: $main,link="old"
  fires:
    millrace_link_lag_seconds{$main,link="old"}: 1 400x9
    millrace_link_paused{$main,link="old"}: 0x10
    firing: [6, 10]
  quiet:
    millrace_link_lag_seconds{$main,link="old"}: 1 400 400 1x7
  recovers:
    millrace_link_lag_seconds{$main,link="old"}: 1 400x6 1x3
    firing: [6, 7]
  leader moves:
    millrace_link_lag_seconds{$main,link="old"}: 1 400x2 | 400x5
    firing: [6, 10]
  pod replaced:
    millrace_link_lag_seconds{$main,link="old"}: 1 400x2 | 400x4
    firing: [6, 10]
  paused:
    millrace_link_lag_seconds{$main,link="old"}: 400x10
    millrace_link_paused{$main,link="old"}: 1x10

MillraceLinkStopped:
  labels: $main,link="old"
  fires:
    millrace_link_stopped{$main,link="old"}: 0 1x9
    firing: [1, 10]
  quiet:
    millrace_link_stopped{$main,link="old"}: 0x10
  recovers:
    millrace_link_stopped{$main,link="old"}: 0 1x6 0x3
    firing: [1, 7]
  leader moves:
    millrace_link_stopped{$main,link="old"}: 0 1x2 | 1x5
    firing: [1, 10]
  pod replaced:
    millrace_link_stopped{$main,link="old"}: 0 1x2 | 1x4
    firing: [1, 10]

MillraceLinkUnreachable:
  labels: $main,link="old"
  fires:
    millrace_link_unreachable{$main,link="old"}: 0 1x9
    firing: [6, 10]
  quiet:
    millrace_link_unreachable{$main,link="old"}: 0 1 1 0x7
  recovers:
    millrace_link_unreachable{$main,link="old"}: 0 1x6 0x3
    firing: [6, 7]
  leader moves:
    millrace_link_unreachable{$main,link="old"}: 0 1x2 | 1x5
    firing: [6, 10]
  pod replaced:
    millrace_link_unreachable{$main,link="old"}: 0 1x2 | 1x4
    firing: [6, 10]

MillraceStandbyLagging:
  labels: $main
  fires:
    millrace_standby_lag_seconds{$main}: 2 400x9
    firing: [6, 10]
  quiet:
    millrace_standby_lag_seconds{$main}: 2 400 400 2x7
  recovers:
    millrace_standby_lag_seconds{$main}: 2 400x6 2x3
    firing: [6, 7]
  leader moves:
    millrace_standby_lag_seconds{$main}: 2 400x2 | 400x5
    firing: [6, 10]
  pod replaced:
    millrace_standby_lag_seconds{$main}: 2 400x2 | 400x4
    firing: [6, 10]
