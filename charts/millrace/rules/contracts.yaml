# Only the leader of a ledger's shard reports it. The subqueries bridge a change of leader.
groups:
  - name: millrace-contracts
    rules:
      # A series begins with its first failure, and increase() does not count that one.
      - alert: MillraceChecksFail
        expr: |
          sum by (namespace, cluster, kind, name, reason, mode) (
            increase(millrace_checks_failed_total[10m]) > 0
            or
            (millrace_checks_failed_total > 0 unless millrace_checks_failed_total offset 10m)
          )
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/checks-fail.md
          dashboard: /d/millrace-contracts?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Writes to {{ $labels.kind }} {{ $labels.name }} fail a check ({{ $labels.reason }})
          description: |
            In the last ten minutes, writes to {{ $labels.kind }} {{ $labels.name }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} broke
            its schema or its contract. The mode is {{ $labels.mode }}.
      # Uncertain events wait in the same queue, and have their own alert.
      - alert: MillraceEventsRefused
        expr: |
          last_over_time((max by (namespace, cluster, consumer) (millrace_ledger_refused))[2m:15s])
            - last_over_time((max by (namespace, cluster, consumer) (millrace_ledger_uncertain))[2m:15s]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/events-refused.md
          dashboard: /d/millrace-contracts?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The ledger of {{ $labels.consumer }} holds {{ $value | humanize }} refused events
          description: |
            Consumer {{ $labels.consumer }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} has not handled these events.
            They wait in the queue {{ $labels.consumer }}.refused.
      - alert: MillraceEffectsUncertain
        expr: |
          last_over_time((max by (namespace, cluster, consumer) (millrace_ledger_uncertain))[2m:15s]) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/effects-uncertain.md
          dashboard: /d/millrace-contracts?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Consumer {{ $labels.consumer }} has {{ $value | humanize }} uncertain effects
          description: |
            Consumer {{ $labels.consumer }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} got events and did not answer.
            Find out whether their effects have happened, and resolve each one.
      - alert: MillraceLedgerHorizonShort
        expr: |
          last_over_time((max by (namespace, cluster, consumer) (millrace_ledger_horizon_seconds))[2m:15s])
            < 0.9 * last_over_time((max by (namespace, cluster, consumer) (millrace_ledger_keep_seconds))[2m:15s])
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/ledger-horizon-short.md
          dashboard: /d/millrace-contracts?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The ledger of {{ $labels.consumer }} finds duplicates of the last {{ $value | humanizeDuration }} only
          description: |
            The ledger of {{ $labels.consumer }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} has reached maxReceipts.
            It forgets receipts before their keep is over.
      # resets() counts the samples in which the backlog has shrunk.
      - alert: MillraceLedgerStalled
        expr: |
          last_over_time((max by (namespace, cluster, consumer) (millrace_ledger_unwritten))[2m:15s]) > 0
          unless sum by (namespace, cluster, consumer) (resets(millrace_ledger_unwritten[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/ledger-stalled.md
          dashboard: /d/millrace-contracts?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The ledger of {{ $labels.consumer }} cannot write its journal or its inbox
          description: |
            The ledger of {{ $labels.consumer }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} holds {{ $value | humanize }} unwritten records.
            It takes no more events once its backlog is full.
