# Most of these gauges come from the controller alone. A subquery over two minutes reads the newest value of any broker, so that
# a change of controller neither ends an alert nor restarts its wait. partitions.yaml explains the clauses about a roll.
groups:
  - name: millrace-replication
    rules:
      - alert: MillraceQueueNoQuorum
        expr: |
          last_over_time((max by (namespace, cluster) (millrace_queues_unavailable))[2m:15s]) > 0
          unless on (namespace, cluster) (
            last_over_time(millrace_cluster_roll_healthy[2m]) == 1
            unless on (namespace, cluster) ALERTS{alertname="MillraceQueueNoQuorum",alertstate="firing"}
          )
          unless on (namespace, cluster) last_over_time(millrace_cluster_stopped[2m]) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/queue-no-quorum.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: "{{ $value }} queues of {{ $labels.cluster }} are unavailable"
          description: |
            In cluster {{ $labels.namespace }}/{{ $labels.cluster }}, quorum queues lack a majority of their members, or the broker of durable
            classic queues is down. These queues confirm and deliver nothing. Start the brokers that are down.
      # The value is a time from the metadata log, so it is the same on every broker, and a restart does not make it new.
      - alert: MillraceUncleanElection
        expr: time() - (max by (namespace, cluster) (max_over_time(millrace_unclean_election_timestamp_seconds[1h])) > 0) < 3600
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/unclean-election.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: "{{ $labels.cluster }} elected a leader that was not in sync"
          description: |
            An unclean election took place in cluster {{ $labels.namespace }}/{{ $labels.cluster }} {{ $value | humanizeDuration }} ago.
            Acknowledged records may be lost. The brokers' logs name the partitions.
      - alert: MillracePartitionUnderReplicated
        expr: |
          sum by (namespace, cluster) (millrace_partitions_under_replicated) > 0
          unless on (namespace, cluster) last_over_time(millrace_cluster_roll_healthy[2m]) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/partition-under-replicated.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: "{{ $value }} partitions of {{ $labels.cluster }} lack an in-sync replica"
          description: |
            Replicas of cluster {{ $labels.namespace }}/{{ $labels.cluster }} are out of sync, and no healthy roll explains it. See which
            brokers are down or behind.
      - alert: MillraceQuorumCritical
        expr: |
          last_over_time((max by (namespace, cluster) (millrace_quorums_critical))[2m:15s]) > 0
          unless on (namespace, cluster) last_over_time(millrace_cluster_roll_healthy[2m]) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/quorum-critical.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: "{{ $value }} quorums of {{ $labels.cluster }} cannot lose another member"
          description: |
            The metadata group or shards of quorum queues of cluster {{ $labels.namespace }}/{{ $labels.cluster }} miss a member. One more
            failure stops them. Bring the missing broker back, and stop no other.
      # Moves may be the repair. MillraceRebalanceStuck fires if they make no progress.
      - alert: MillraceZoneSpreadViolated
        expr: |
          last_over_time((max by (namespace, cluster) (millrace_partitions_misplaced))[2m:15s]) > 0
          unless last_over_time((max by (namespace, cluster) (millrace_rebalance_moves_left))[2m:15s]) > 0
          unless on (namespace, cluster) last_over_time(millrace_cluster_roll_healthy[2m]) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/zone-spread-violated.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: "{{ $value }} partitions of {{ $labels.cluster }} are in the wrong zones"
          description: |
            Partitions of cluster {{ $labels.namespace }}/{{ $labels.cluster }} break a zone rule of their topic, or could be spread over more
            zones, and no move is under way. The loss of one zone may take them offline.
      # The operator's own repair begins after rebuild.after, which is 10 minutes by default.
      - alert: MillraceMajorityColocated
        expr: last_over_time((max by (namespace, cluster) (millrace_cluster_majority_colocated))[2m:15s]) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/majority-colocated.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: One node or zone has a majority of {{ $labels.cluster }}
          description: |
            The loss of one node or zone would stop the metadata, quorum queues or partitions of cluster
            {{ $labels.namespace }}/{{ $labels.cluster }}. Its condition MajorityColocated names the place, and says why no broker has moved.
      - alert: MillraceRebalanceStuck
        expr: |
          (
            last_over_time((max by (namespace, cluster) (millrace_rebalance_moves_left))[2m:15s]) > 0
            or last_over_time((max by (namespace, cluster) (millrace_rebalance_blocked))[2m:15s]) > 0
          )
          unless sum by (namespace, cluster) (increase(millrace_rebalance_moves_started_total[5m])) > 0
          unless last_over_time((max by (namespace, cluster) (millrace_rebalance_moves_left))[2m:15s])
            < last_over_time((max by (namespace, cluster) (millrace_rebalance_moves_left))[2m:15s] offset 5m)
          unless last_over_time((max by (namespace, cluster) (millrace_rebalance_bytes_left))[2m:15s])
            < last_over_time((max by (namespace, cluster) (millrace_rebalance_bytes_left))[2m:15s] offset 5m)
        for: 15m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/rebalance-stuck.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: A rebalance or scale-in of {{ $labels.cluster }} makes no progress
          description: |
            Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has replicas to move. For 15 minutes no move has started or ended, and the
            bytes that are left have not fallen.
