description: The Millrace operator, and the rolls and resources of one namespace. The panels need the operator's metrics.
perCluster: false
variables:
  namespace: millrace_resource_ready
rows:
  - title: Resources
    stats:
      - title: Resources
        description: Resources of all kinds in the namespace.
        query: count(max by (kind, name) (millrace_resource_ready{namespace="$namespace"}))
      - title: Not ready
        description: Resources whose Ready condition is not true for their current generation.
        query: sum(1 - max by (kind, name) (millrace_resource_ready{namespace="$namespace"}))
        colours: { 0: green, 1: orange }
    graphs:
      - title: Not ready, by kind
        description: A resource is not ready for a moment after each edit.
        stacked: true
        queries:
          "{{kind}}": sum by (kind) (1 - max by (kind, name) (millrace_resource_ready{namespace="$namespace"}))
      - title: Conditions, 20 oldest
        description: Time for which a resource has been Reconciling, Stalled, Progressing, Degraded, Paused or Drifted.
        unit: s
        empty: All resources are settled
        queries:
          "{{kind}} {{name}}: {{condition}} ({{reason}})": >-
            topk(20, max by (kind, name, condition, reason) (millrace_resource_condition_seconds{namespace="$namespace"}))
      - title: Firing alerts
        description: Alerts about this namespace, by name. The panel needs the chart's rules.
        empty: No alert fires
        stacked: true
        queries:
          "{{alertname}}": count by (alertname) (ALERTS{namespace="$namespace",alertstate="firing",alertname=~"Millrace.+"})

  - title: Clusters and rolls
    graphs:
      - title: Brokers
        description: During a scale-in, the wanted brokers include those that are being emptied.
        queries:
          "{{cluster}} wanted": max by (cluster) (millrace_cluster_brokers_wanted{namespace="$namespace"})
          "{{cluster}} ready": max by (cluster) (millrace_cluster_brokers_ready{namespace="$namespace"})
      - title: Rolls
        description: Brokers that a roll has not finished. While a roll is healthy (1), it holds back the alerts that a restart explains.
        queries:
          "{{cluster}} brokers left": max by (cluster) (millrace_cluster_roll_brokers_left{namespace="$namespace"})
          "{{cluster}} healthy": max by (cluster) (millrace_cluster_roll_healthy{namespace="$namespace"})
      - title: Wait of a roll
        description: MillraceRollBlocked fires at 10 minutes. status.roll.waitingFor names the cause.
        unit: s
        queries:
          "{{cluster}}": max by (cluster) (millrace_cluster_roll_waiting_seconds{namespace="$namespace"})

  # These series have the operator's own namespace, so the chosen one does not apply.
  - title: Operators of all namespaces
    stats:
      - title: Operators scraped
        description: Operators that answered the last scrape.
        query: count(millrace_operator_leader)
      - title: Leaders
        description: Each release needs exactly one.
        query: sum(millrace_operator_leader)
        colours: { 0: red, 1: green }
    graphs:
      - title: Reconciles
        description: By result. A failure is named after its source, which is kubernetes, brokers or object.
        unit: suffix:/s
        queries:
          "{{kind}} {{result}}": sum by (kind, result) (rate(millrace_operator_reconciles_total[$__rate_interval]))
      - title: Duration of a reconcile, p99
        description: Estimated from buckets, over the reconciles that have ended.
        unit: s
        queries:
          "{{kind}}": histogram_quantile(0.99, sum by (kind, le) (rate(millrace_operator_reconcile_seconds_bucket[$__rate_interval])))
      - title: Oldest running reconcile
        description: MillraceReconcileStuck fires above 10 minutes.
        unit: s
        queries:
          "{{kind}}": max by (kind) (millrace_operator_reconcile_running_seconds)
