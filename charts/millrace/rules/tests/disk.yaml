rule_files: [../disk.yaml]
evaluation_interval: 1m
tests:
  - name: a disk below 15 % fires after five minutes
    interval: 1m
    input_series:
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '14+0x20' }
      - { series: 'millrace_disk_total_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '100+0x20' }
    alert_rule_test:
      - { eval_time: 4m, alertname: MillraceDiskFilling, exp_alerts: [] }
      - eval_time: 10m
        alertname: MillraceDiskFilling
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, cluster: main, pod: main-0 }
            exp_annotations:
              runbook: docs/runbooks/disk-filling.md
              dashboard: /d/millrace-cluster?var-namespace=shop&var-cluster=main
              summary: The disk of main-0 has 14% left
              description: |
                The disk of broker main-0 of cluster shop/main is filling. Lower the retention of the
                largest topics, or give the cluster larger disks.
  - name: a disk with room is quiet, and a steep trend over minutes alone says nothing
    interval: 1m
    input_series:
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '9000-10x60' }
      - { series: 'millrace_disk_total_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '10000+0x60' }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 1h, exp_samples: [] }
  - name: a disk that is full within four hours at the pace of six fires
    interval: 1m
    input_series:
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '9000-14x500' }
      - { series: 'millrace_disk_total_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '10000+0x500' }
    promql_expr_test:
      - { expr: 'ALERTS{alertname="MillraceDiskFullSoon"}', eval_time: 5h, exp_samples: [] }
      - expr: count(ALERTS{alertname="MillraceDiskFullSoon",alertstate="firing"})
        eval_time: 8h
        exp_samples: [{ labels: '{}', value: 1 }]
  - name: a disk that got room recovers
    interval: 1m
    input_series:
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '10+0x10 60+0x10' }
      - { series: 'millrace_disk_total_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '100+0x20' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="MillraceDiskFilling",alertstate="firing"})
        eval_time: 8m
        exp_samples: [{ labels: '{}', value: 1 }]
      - { expr: 'ALERTS', eval_time: 15m, exp_samples: [] }
  - name: a disk that fills within six hours after its pod was replaced fires
    interval: 1m
    input_series:
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0",instance="a"}', values: '9000+0x400 stale' }
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0",instance="b"}', values: '_x403 9000-45x190' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="MillraceDiskFullSoon",alertstate="firing"})
        eval_time: 590m
        exp_samples: [{ labels: '{}', value: 1 }]
  - name: the disk of a deleted cluster is quiet
    interval: 1m
    input_series:
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0"}', values: '9000-14x460 stale' }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 8h, exp_samples: [] }
  - name: a disk below 15 % goes on firing when its pod is replaced
    interval: 1m
    input_series:
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0",instance="a"}', values: '14+0x10 stale' }
      - { series: 'millrace_disk_total_bytes{namespace="shop",cluster="main",pod="main-0",instance="a"}', values: '100+0x10 stale' }
      - { series: 'millrace_disk_free_bytes{namespace="shop",cluster="main",pod="main-0",instance="b"}', values: '_x12 14+0x10' }
      - { series: 'millrace_disk_total_bytes{namespace="shop",cluster="main",pod="main-0",instance="b"}', values: '_x12 100+0x10' }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 13m, exp_samples: [{ labels: '{}', value: 1 }] }
