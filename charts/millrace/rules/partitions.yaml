# A healthy roll takes away what has too few replicas to outlast a restart, such as a topic with one replica. The brokers allow
# no restart that harms anything else. So these alerts do not begin during a healthy roll, but one that fires already goes on.
groups:
  - name: millrace-partitions
    rules:
      - alert: MillracePartitionUnderMinIsr
        expr: |
          sum by (namespace, cluster) (millrace_partitions_under_min_isr) > 0
          unless on (namespace, cluster) (
            last_over_time(millrace_cluster_roll_healthy[2m]) == 1
            unless on (namespace, cluster) ALERTS{alertname="MillracePartitionUnderMinIsr",alertstate="firing"}
          )
          unless on (namespace, cluster) last_over_time(millrace_cluster_stopped[2m]) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/partition-under-min-isr.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: "{{ $value }} partitions of {{ $labels.cluster }} refuse acks=all"
          description: |
            Partitions of cluster {{ $labels.namespace }}/{{ $labels.cluster }} have fewer in-sync replicas than min.insync.replicas: producers
            with acks=all get NOT_ENOUGH_REPLICAS. See which brokers are down or behind.
      - alert: MillracePartitionOffline
        expr: |
          max by (namespace, cluster) (millrace_partitions_offline) > 0
          unless on (namespace, cluster) (
            last_over_time(millrace_cluster_roll_healthy[2m]) == 1
            unless on (namespace, cluster) ALERTS{alertname="MillracePartitionOffline",alertstate="firing"}
          )
          unless on (namespace, cluster) last_over_time(millrace_cluster_stopped[2m]) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/partition-offline.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: "{{ $value }} partitions of {{ $labels.cluster }} are offline"
          description: |
            Partitions of cluster {{ $labels.namespace }}/{{ $labels.cluster }} have no leader: nobody can read or write them. Bring a broker
            that was in sync back. If all of those have lost their disks for good, kafka-leader-election --election-type unclean has another
            replica lead: what that one lacks is lost.
      # A cluster of one or two brokers has one voter, and a roll restarts that too.
      - alert: MillraceNoController
        expr: |
          sum by (namespace, cluster) (millrace_controller_active) != 1
          unless on (namespace, cluster) (
            last_over_time(millrace_cluster_roll_healthy[2m]) == 1 and last_over_time(millrace_cluster_brokers_wanted[2m]) < 3
          )
          unless on (namespace, cluster) last_over_time(millrace_cluster_stopped[2m]) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/no-controller.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: "{{ $labels.cluster }} has {{ $value }} active controllers"
          description: |
            The metadata group of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has no leader, or more than one broker believes to be
            it: no topic can be created and no leader elected. See whether a majority of the voters runs.
      # The memory follows the leadership of partitions, so the rule takes the fullest broker.
      - alert: MillraceTransactionMemoryFull
        expr: |
          max by (namespace, cluster) (
            last_over_time(millrace_transaction_memory_bytes[5m]) / (last_over_time(millrace_transaction_memory_limit_bytes[5m]) > 0)
          ) > 0.8
          or sum by (namespace, cluster) (increase(millrace_transaction_ids_evicted_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/transaction-memory-full.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The memory for transactional ids of {{ $labels.cluster }} is nearly full
          description: |
            Transactional ids use more than 80 % of their memory in cluster {{ $labels.namespace }}/{{ $labels.cluster }}, or ids have expired early.
            A job cannot restore a checkpoint whose id has expired. Raise millrace.transaction.bytes.
      - alert: MillraceProducersEvicted
        expr: |
          sum by (namespace, cluster) (increase(millrace_partitions_producers_evicted_total[10m])) > 0
          or sum by (namespace, cluster) (increase(millrace_coordinator_producers_evicted_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/producers-evicted.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: A partition of {{ $labels.cluster }} has forgotten producers early
          description: |
            More than 16,384 idempotent producers wrote to one partition of cluster {{ $labels.namespace }}/{{ $labels.cluster }}.
            A retried batch of a forgotten producer is stored twice. The runbook shows how to find the partition.
