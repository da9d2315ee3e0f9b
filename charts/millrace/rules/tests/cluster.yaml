rule_files: [../cluster.yaml]
evaluation_interval: 1m
tests:
  - name: a cluster that is down fires although its brokers say nothing, and recovers
    interval: 1m
    input_series:
      - { series: 'millrace_resource_ready{kind="BrokerCluster",namespace="shop",name="main"}', values: '1 1 0x10 1x10' }
      - { series: 'millrace_resource_ready{kind="Topic",namespace="shop",name="orders"}', values: '0x30' }
      - { series: 'millrace_operator_leader{pod="operator-0"}', values: '1x30' }
    alert_rule_test:
      - { eval_time: 5m, alertname: MillraceClusterNotReady, exp_alerts: [] }
      - eval_time: 8m
        alertname: MillraceClusterNotReady
        exp_alerts:
          - exp_labels: { severity: critical, namespace: shop, name: main }
            exp_annotations:
              runbook: docs/runbooks/cluster-not-ready.md
              dashboard: /d/millrace-operator?var-namespace=shop
              summary: Cluster main has not been ready for five minutes
              description: |
                kubectl -n shop describe brokercluster main says which brokers are down, and why.
      - { eval_time: 15m, alertname: MillraceClusterNotReady, exp_alerts: [] }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 18m, exp_samples: [] }
  - name: operators that are gone or follow only fire, one that leads is quiet
    interval: 1m
    input_series:
      - { series: 'millrace_operator_leader{pod="operator-0"}', values: '1 1 0x10 1x10' }
      - { series: 'millrace_operator_leader{pod="operator-1"}', values: '0x30' }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 1m, exp_samples: [] }
      - expr: count(ALERTS{alertname="MillraceNoOperator",alertstate="firing"})
        eval_time: 9m
        exp_samples: [{ labels: '{}', value: 1 }]
      - { expr: 'ALERTS', eval_time: 16m, exp_samples: [] }
