groups:
  - name: millrace-cluster
    rules:
      # The brokers' own series are gone when all brokers are: the operator's are what is left to say so.
      - alert: MillraceClusterNotReady
        expr: max by (namespace, name) (millrace_resource_ready{kind="BrokerCluster"}) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/cluster-not-ready.md
          summary: Cluster {{ $labels.name }} has not been ready for five minutes
          description: |
            kubectl -n {{ $labels.namespace }} describe brokercluster {{ $labels.name }} says which brokers are down, and why.
      - alert: MillraceNoOperator
        expr: absent(millrace_operator_leader == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/no-operator.md
          summary: No operator of Millrace leads
          description: |
            Clusters go on as they are, but nothing is declared, corrected or rolled, and their readiness and objectives are not
            told. See whether the operator's pods run and are scraped.
