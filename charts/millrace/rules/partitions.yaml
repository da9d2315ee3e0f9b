groups:
  - name: millrace-partitions
    rules:
      - alert: MillracePartitionUnderMinIsr
        expr: sum by (namespace, cluster) (millrace_partitions_under_min_isr) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/partition-under-min-isr.md
          summary: "{{ $value }} partitions of {{ $labels.cluster }} refuse acks=all"
          description: |
            Partitions of cluster {{ $labels.namespace }}/{{ $labels.cluster }} have fewer in-sync replicas than min.insync.replicas: producers
            with acks=all get NOT_ENOUGH_REPLICAS. See which brokers are down or behind.
      - alert: MillracePartitionOffline
        expr: max by (namespace, cluster) (millrace_partitions_offline) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/partition-offline.md
          summary: "{{ $value }} partitions of {{ $labels.cluster }} are offline"
          description: |
            Partitions of cluster {{ $labels.namespace }}/{{ $labels.cluster }} have no leader: nobody can read or write them. Bring a broker
            that was in sync back. If all of those have lost their disks for good, kafka-leader-election --election-type unclean has another
            replica lead: what that one lacks is lost.
      - alert: MillraceNoController
        expr: sum by (namespace, cluster) (millrace_controller_active) != 1
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/no-controller.md
          summary: "{{ $labels.cluster }} has {{ $value }} active controllers"
          description: |
            The metadata group of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has no leader, or more than one broker believes to be
            it: no topic can be created and no leader elected. See whether a majority of the voters runs.
