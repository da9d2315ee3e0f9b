rule_files: [../lag.yaml]
evaluation_interval: 1m
tests:
  - name: a group behind its objective fires after a minute, and only it
    interval: 1m
    input_series:
      - { series: 'millrace_group_lag_seconds_max{namespace="shop",cluster="main",group="billing",topic="orders",pod="main-0"}', values: '400+0x10' }
      - { series: 'millrace_group_lag_seconds_max{namespace="shop",cluster="main",group="mail",topic="orders",pod="main-0"}', values: '200+0x10' }
      # Read by the group, but not declared to be.
      - { series: 'millrace_group_lag_seconds_max{namespace="shop",cluster="main",group="billing",topic="audit",pod="main-0"}', values: '900+0x10' }
      - { series: 'millrace_group_lag_seconds_max{namespace="other",cluster="main",group="billing",topic="orders",pod="main-0"}', values: '900+0x10' }
      - { series: 'millrace_group_slo_lag_seconds{namespace="shop",cluster="main",group="billing",topic="orders"}', values: '300+0x10' }
      - { series: 'millrace_group_slo_lag_seconds{namespace="shop",cluster="main",group="mail",topic="orders"}', values: '300+0x10' }
    alert_rule_test:
      - { eval_time: 30s, alertname: MillraceLagTimeAboveSLO, exp_alerts: [] }
      - eval_time: 5m
        alertname: MillraceLagTimeAboveSLO
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, cluster: main, group: billing, topic: orders }
            exp_annotations:
              runbook: docs/runbooks/lag-time-above-slo.md
              dashboard: /d/millrace-group?var-namespace=shop&var-cluster=main&var-group=billing
              summary: Group billing is 6m 40s behind on orders
              description: |
                The oldest record of topic orders that group billing of cluster shop/main
                has not committed is older than the group's slo.maxLagTime. See whether its members run and keep up:
                millrace lag billing.
  - name: a group within its objective, or that never committed, is quiet
    interval: 1m
    input_series:
      - { series: 'millrace_group_lag_seconds_max{namespace="shop",cluster="main",group="billing",topic="orders"}', values: '300+0x10' }
      - { series: 'millrace_group_slo_lag_seconds{namespace="shop",cluster="main",group="billing",topic="orders"}', values: '300+0x10' }
      - { series: 'millrace_group_slo_lag_seconds{namespace="shop",cluster="main",group="never",topic="orders"}', values: '1+0x10' }
    alert_rule_test:
      - { eval_time: 10m, alertname: MillraceLagTimeAboveSLO, exp_alerts: [] }
  - name: a group that catches up recovers
    interval: 1m
    input_series:
      - { series: 'millrace_group_lag_seconds_max{namespace="shop",cluster="main",group="billing",topic="orders"}', values: '400 400 400 400 100 0 0' }
      - { series: 'millrace_group_slo_lag_seconds{namespace="shop",cluster="main",group="billing",topic="orders"}', values: '300+0x10' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="MillraceLagTimeAboveSLO",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{}', value: 1 }]
    alert_rule_test:
      - { eval_time: 5m, alertname: MillraceLagTimeAboveSLO, exp_alerts: [] }
  - name: a group with more records behind than its objective fires after a minute, and only it
    interval: 1m
    input_series:
      # Two partitions of one topic and one of another make 101; the one of a topic that is not declared does not count, nor does
      # the same partition told by the coordinator before.
      - { series: 'millrace_group_lag_records{namespace="shop",cluster="main",group="billing",topic="orders",partition="0",pod="main-0"}', values: '40+0x10' }
      - { series: 'millrace_group_lag_records{namespace="shop",cluster="main",group="billing",topic="orders",partition="0",pod="main-1"}', values: '39+0x10' }
      - { series: 'millrace_group_lag_records{namespace="shop",cluster="main",group="billing",topic="orders",partition="1",pod="main-0"}', values: '60+0x10' }
      - { series: 'millrace_group_lag_records{namespace="shop",cluster="main",group="billing",topic="bills",partition="0",pod="main-0"}', values: '1+0x10' }
      - { series: 'millrace_group_lag_records{namespace="shop",cluster="main",group="billing",topic="audit",partition="0",pod="main-0"}', values: '9000+0x10' }
      - { series: 'millrace_group_lag_records{namespace="shop",cluster="main",group="mail",topic="orders",partition="0",pod="main-0"}', values: '100+0x10' }
      - { series: 'millrace_group_lag_records{namespace="other",cluster="main",group="billing",topic="orders",partition="0",pod="main-0"}', values: '9000+0x10' }
      - { series: 'millrace_group_slo_lag_records{namespace="shop",cluster="main",group="billing",topic="orders"}', values: '100+0x10' }
      - { series: 'millrace_group_slo_lag_records{namespace="shop",cluster="main",group="billing",topic="bills"}', values: '100+0x10' }
      - { series: 'millrace_group_slo_lag_records{namespace="shop",cluster="main",group="mail",topic="orders"}', values: '100+0x10' }
      - { series: 'millrace_group_slo_lag_records{namespace="shop",cluster="main",group="never",topic="orders"}', values: '0+0x10' }
    alert_rule_test:
      - { eval_time: 30s, alertname: MillraceLagRecordsAboveSLO, exp_alerts: [] }
      - eval_time: 5m
        alertname: MillraceLagRecordsAboveSLO
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, cluster: main, group: billing }
            exp_annotations:
              runbook: docs/runbooks/lag-records-above-slo.md
              dashboard: /d/millrace-group?var-namespace=shop&var-cluster=main&var-group=billing
              summary: Group billing is 101 records behind
              description: |
                Group billing of cluster shop/main has more records of its topics uncommitted than
                its slo.maxLagRecords allows. See whether its members run and keep up: millrace lag billing.
  - name: a group that catches up in records recovers
    interval: 1m
    input_series:
      - { series: 'millrace_group_lag_records{namespace="shop",cluster="main",group="billing",topic="orders",partition="0"}', values: '400 400 400 400 100 0 0' }
      - { series: 'millrace_group_slo_lag_records{namespace="shop",cluster="main",group="billing",topic="orders"}', values: '100+0x10' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="MillraceLagRecordsAboveSLO",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{}', value: 1 }]
    alert_rule_test:
      - { eval_time: 5m, alertname: MillraceLagRecordsAboveSLO, exp_alerts: [] }
  - name: an overtaken group fires until it commits again, also under a new coordinator, and only it
    interval: 1m
    input_series:
      - { series: 'millrace_group_overtaken_records{namespace="shop",cluster="main",group="slow",topic="ticks",pod="main-0"}', values: '0 0 6+0x7 stale' }
      - { series: 'millrace_group_lost_records_total{namespace="shop",cluster="main",group="slow",topic="ticks",pod="main-0"}', values: '0 0 6+0x7 stale' }
      - { series: 'millrace_group_overtaken_records{namespace="shop",cluster="main",group="slow",topic="ticks",pod="main-1"}', values: '_x10 6+0x30 0+0x10' }
      - { series: 'millrace_group_lost_records_total{namespace="shop",cluster="main",group="slow",topic="ticks",pod="main-1"}', values: '_x10 6+0x41' }
      - { series: 'millrace_group_overtaken_records{namespace="shop",cluster="main",group="fast",topic="ticks",pod="main-0"}', values: '0+0x50' }
      - { series: 'millrace_group_lost_records_total{namespace="shop",cluster="main",group="fast",topic="ticks",pod="main-0"}', values: '0+0x50' }
    alert_rule_test:
      - { eval_time: 1m, alertname: MillraceGroupOvertaken, exp_alerts: [] }
      - eval_time: 35m
        alertname: MillraceGroupOvertaken
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, cluster: main, group: slow, topic: ticks }
            exp_annotations:
              runbook: docs/runbooks/group-overtaken.md
              dashboard: /d/millrace-group?var-namespace=shop&var-cluster=main&var-group=slow
              summary: Group slow has lost records of ticks
              description: |
                Records of topic ticks in cluster shop/main were deleted before group slow
                committed them. Column LOST of millrace lag slow counts them. Raise the topic's retention or speed up the group.
                If the group is no longer used, delete it.
      - { eval_time: 45m, alertname: MillraceGroupOvertaken, exp_alerts: [] }
  - name: a group that skips the gap between two scrapes fires for a quarter of an hour
    interval: 1m
    input_series:
      - { series: 'millrace_group_overtaken_records{namespace="shop",cluster="main",group="reset",topic="ticks",pod="main-0"}', values: '0+0x30' }
      - { series: 'millrace_group_lost_records_total{namespace="shop",cluster="main",group="reset",topic="ticks",pod="main-0"}', values: '0 0 6+0x28' }
    alert_rule_test:
      - eval_time: 10m
        alertname: MillraceGroupOvertaken
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, cluster: main, group: reset, topic: ticks }
            exp_annotations:
              runbook: docs/runbooks/group-overtaken.md
              dashboard: /d/millrace-group?var-namespace=shop&var-cluster=main&var-group=reset
              summary: Group reset has lost records of ticks
              description: |
                Records of topic ticks in cluster shop/main were deleted before group reset
                committed them. Column LOST of millrace lag reset counts them. Raise the topic's retention or speed up the group.
                If the group is no longer used, delete it.
      - { eval_time: 20m, alertname: MillraceGroupOvertaken, exp_alerts: [] }
