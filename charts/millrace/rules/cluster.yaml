groups:
  - name: millrace-cluster
    rules:
      # The brokers' own series are gone when all brokers are: the operator's are what is left to say so.
      # A healthy roll is no fault, and neither are moves of replicas among ready brokers. Both have warnings of their own.
      - alert: MillraceClusterNotReady
        expr: |
          last_over_time((max by (namespace, name) (millrace_resource_ready{kind="BrokerCluster"}))[2m:15s]) == 0
          unless on (namespace, name) label_replace(
            last_over_time(millrace_cluster_roll_healthy[2m]) == 1
            or (
              last_over_time(millrace_cluster_brokers_ready[2m]) >= last_over_time(millrace_cluster_brokers_wanted[2m])
              and on (namespace, cluster) last_over_time(millrace_rebalance_moves_left[2m]) > 0
            ),
            "name", "$1", "cluster", "(.+)"
          )
          unless on (namespace, name) last_over_time(millrace_resource_condition_seconds{kind="BrokerCluster",condition="Stopped"}[3m])
        for: 5m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/cluster-not-ready.md
          dashboard: /d/millrace-operator?var-namespace={{ $labels.namespace }}
          summary: Cluster {{ $labels.name }} has not been ready for five minutes
          description: |
            kubectl -n {{ $labels.namespace }} describe brokercluster {{ $labels.name }} says which brokers are down, and why.
      - alert: MillraceNoOperator
        expr: absent(millrace_operator_leader == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/no-operator.md
          dashboard: /d/millrace-operator
          summary: No operator of Millrace leads
          description: |
            Clusters go on as they are, but nothing is declared, corrected or rolled, and their readiness and objectives are not
            told. See whether the operator's pods run and are scraped.
