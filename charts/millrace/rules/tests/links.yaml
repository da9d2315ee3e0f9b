rule_files: [../links.yaml]
evaluation_interval: 1m
tests:
  - name: the alert of a lagging link names the link and its lag
    interval: 1m
    input_series:
      - { series: 'millrace_link_lag_seconds{namespace="shop",cluster="main",pod="main-0",link="old"}', values: '600+0x20' }
      - { series: 'millrace_link_paused{namespace="shop",cluster="main",pod="main-0",link="old"}', values: '0+0x20' }
    alert_rule_test:
      - { eval_time: 4m, alertname: MillraceLinkLagging, exp_alerts: [] }
      - eval_time: 10m
        alertname: MillraceLinkLagging
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, cluster: main, link: old }
            exp_annotations:
              runbook: docs/runbooks/link-lagging.md
              dashboard: /d/millrace-cluster?var-namespace=shop&var-cluster=main
              summary: Link old is 10m 0s behind its source
              description: |
                A fail-over of link old in cluster shop/main would lack this much.
                `millrace link show old` has the cause.
