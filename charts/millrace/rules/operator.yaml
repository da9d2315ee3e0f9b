# Only the leading operator reports resources. A subquery over two minutes reads the newest value of any operator, so that a
# change of leader neither ends an alert nor restarts its wait. MillraceNoOperator in cluster.yaml covers a longer gap.
groups:
  - name: millrace-operator
    rules:
      # operator/src/metrics/clusters.rs has the same threshold for the end of a healthy roll.
      - alert: MillraceRollBlocked
        expr: last_over_time((max by (namespace, cluster) (millrace_cluster_roll_waiting_seconds))[2m:15s]) >= 600
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/roll-blocked.md
          dashboard: /d/millrace-operator?var-namespace={{ $labels.namespace }}
          summary: The roll of {{ $labels.cluster }} has waited for {{ $value | humanizeDuration }}
          description: |
            kubectl -n {{ $labels.namespace }} describe brokercluster {{ $labels.cluster }} says what the roll waits for. Do not delete
            another broker's pod.
      - alert: MillraceRestartPermitStuck
        expr: last_over_time((min by (namespace, cluster, broker) (millrace_broker_restart_permitted))[2m:15s]) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/restart-permit-stuck.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The restart permit of {{ $labels.cluster }} has been held for broker {{ $labels.broker }} for 15 minutes
          description: |
            No other broker of cluster {{ $labels.namespace }}/{{ $labels.cluster }} gets the permit until it is released or expires. Rolls
            wait meanwhile.
      - alert: MillraceReconcileStuck
        expr: max by (namespace, job, kind) (millrace_operator_reconcile_running_seconds) > 600
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/reconcile-stuck.md
          dashboard: /d/millrace-operator
          summary: A reconcile of a {{ $labels.kind }} has run for {{ $value | humanizeDuration }}
          description: |
            The operator in namespace {{ $labels.namespace }} neither changes that resource nor updates its status. Save its log, and
            restart it.
      # By release, because the leader of another release keeps MillraceNoOperator quiet.
      - alert: MillraceOperatorNoLeader
        expr: last_over_time((max by (namespace, job) (millrace_operator_leader))[2m:15s]) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/operator-no-leader.md
          dashboard: /d/millrace-operator
          summary: The operators in {{ $labels.namespace }} run, but none leads
          description: |
            No operator of this release has won its Lease for five minutes. Nothing is declared, corrected or rolled. Check the Lease, and
            the operators' access to the API server.
      # MillraceClusterNotReady covers clusters. Replicas may take hours to move, and MillraceRebalanceStuck covers that.
      # The first copy of a link may take hours too.
      - alert: MillraceResourceNotReady
        expr: |
          last_over_time((max by (kind, namespace, name) (millrace_resource_ready{kind!="BrokerCluster"}))[2m:15s]) == 0
          unless on (kind, namespace, name) last_over_time(millrace_resource_condition_seconds{condition=~"Paused|Stopped"}[3m])
          unless on (kind, namespace, name)
            last_over_time(millrace_resource_condition_seconds{condition="Reconciling",reason=~"ChangingReplicationFactor|Placing|Copying"}[3m])
        for: 15m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/resource-not-ready.md
          dashboard: /d/millrace-operator?var-namespace={{ $labels.namespace }}
          summary: "{{ $labels.kind }} {{ $labels.name }} has not been ready for 15 minutes"
          description: |
            kubectl -n {{ $labels.namespace }} describe {{ $labels.kind }}.millrace.dev {{ $labels.name }} gives the reason.
      - alert: MillracePausedTooLong
        expr: |
          last_over_time((max by (kind, namespace, name) (millrace_resource_condition_seconds{condition="Paused"}))[2m:15s]) > 86400
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/paused-too-long.md
          dashboard: /d/millrace-operator?var-namespace={{ $labels.namespace }}
          summary: "{{ $labels.kind }} {{ $labels.name }} has been paused for {{ $value | humanizeDuration }}"
          description: |
            The operator applies no edit of {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} and corrects no drift. Remove the
            annotation millrace.dev/pause-reconciliation when the pause is no longer needed.
      - alert: MillraceRestoreHeld
        expr: |
          last_over_time((max by (namespace, name) (millrace_resource_condition_seconds{condition="RestoreHeld"}))[2m:15s]) > 3600
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/restore-held.md
          dashboard: /d/millrace-operator?var-namespace={{ $labels.namespace }}
          summary: The restore of {{ $labels.name }} has been held for {{ $value | humanizeDuration }}
          description: |
            Retention and TTLs do not run in cluster {{ $labels.namespace }}/{{ $labels.name }}, so its disks fill. Check the data, and
            finish the restore.
      - alert: MillraceDriftUncorrected
        expr: |
          last_over_time((max by (kind, namespace, name) (millrace_resource_condition_seconds{condition="Drifted"}))[2m:15s]) > 1800
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/drift-uncorrected.md
          dashboard: /d/millrace-operator?var-namespace={{ $labels.namespace }}
          summary: "{{ $labels.kind }} {{ $labels.name }} has differed from its spec for {{ $value | humanizeDuration }}"
          description: |
            The brokers differ from the spec of {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }}, and the operator only reports
            it. The condition Drifted names the differences.
