# Only the controller reports links. A subquery reads the newest value of any broker, so that a change of controller neither ends
# an alert nor restarts its wait.
groups:
  - name: millrace-links
    rules:
      - alert: MillraceLinkLagging
        expr: |
          last_over_time((max by (namespace, cluster, link) (millrace_link_lag_seconds))[3m:15s]) > 300
          unless last_over_time((max by (namespace, cluster, link) (millrace_link_paused))[3m:15s]) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/link-lagging.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Link {{ $labels.link }} is {{ $value | humanizeDuration }} behind its source
          description: |
            A fail-over of link {{ $labels.link }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} would lack this much.
            `millrace link show {{ $labels.link }}` has the cause.
      - alert: MillraceLinkStopped
        expr: last_over_time((max by (namespace, cluster, link) (millrace_link_stopped))[3m:15s]) > 0
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/link-stopped.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Link {{ $labels.link }} has stopped copying a topic or a virtual host
          description: |
            Link {{ $labels.link }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} does not go on by itself.
            `millrace link show {{ $labels.link }}` has the cause and the way out.
      # A link has no lag before its first copy is complete.
      - alert: MillraceLinkUnreachable
        expr: last_over_time((max by (namespace, cluster, link) (millrace_link_unreachable))[3m:15s]) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/link-unreachable.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Link {{ $labels.link }} cannot use its source
          description: |
            Link {{ $labels.link }} in cluster {{ $labels.namespace }}/{{ $labels.cluster }} has copied nothing for five minutes.
            `millrace link show {{ $labels.link }}` has the cause.
      - alert: MillraceStandbyLagging
        expr: last_over_time((max by (namespace, cluster) (millrace_standby_lag_seconds))[3m:15s]) > 300
        for: 5m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/standby-lagging.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: Standby {{ $labels.namespace }}/{{ $labels.cluster }} is {{ $value | humanizeDuration }} behind its primary
          description: |
            The newest point that standby {{ $labels.namespace }}/{{ $labels.cluster }} has applied is this old.
            `millrace restore status` has the cause.
