# The brokers' own series tell what they use, also while no operator runs. Only a listener with TLS has them.
groups:
  - name: millrace-certificates
    rules:
      # operator/src/cluster/certificates/health.rs has the same threshold. The inner max drops the series of a replaced pod.
      - alert: MillraceCertificateExpiring
        expr: |
          min by (namespace, cluster, listener) (
            max by (namespace, cluster, listener, pod) (last_over_time(millrace_certificate_expiry_timestamp_seconds[5m]))
          ) - time() < 7 * 86400
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/certificate-expiring.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The certificate of listener {{ $labels.listener }} of {{ $labels.cluster }} expires in {{ $value | humanizeDuration }}
          description: |
            Its renewal is overdue. The condition CertificatesHealthy in kubectl -n {{ $labels.namespace }} describe brokercluster
            {{ $labels.cluster }} gives the cause.
      - alert: MillraceCertificateExpiresWithinADay
        expr: |
          min by (namespace, cluster, listener) (
            max by (namespace, cluster, listener, pod) (last_over_time(millrace_certificate_expiry_timestamp_seconds[5m]))
          ) - time() < 86400
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/certificate-expires-within-a-day.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The certificate of listener {{ $labels.listener }} of {{ $labels.cluster }} has less than a day left
          description: |
            Once it has expired, nobody can open a connection to that listener of cluster {{ $labels.namespace }}/{{ $labels.cluster }}.
      - alert: MillraceCertificateUnusable
        expr: |
          last_over_time((max by (namespace, cluster) (millrace_certificate_unusable))[2m:15s]) == 1
          or last_over_time((max by (namespace, cluster) (millrace_cluster_certificate_problem))[2m:15s]) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/certificate-unusable.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: A certificate of {{ $labels.cluster }} cannot be used
          description: |
            The last good one stays in use until it expires. The condition CertificatesHealthy in kubectl -n {{ $labels.namespace }}
            describe brokercluster {{ $labels.cluster }} names the certificate and the cause.
      - alert: MillraceLoginsEvicted
        expr: sum by (namespace, cluster, stage) (increase(millrace_logins_evicted_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/logins-evicted.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: A broker of {{ $labels.cluster }} has ended {{ $labels.stage }} logins to make room for new ones
          description: |
            Cluster {{ $labels.namespace }}/{{ $labels.cluster }} is at a bound of pending logins or console sessions.
            Clients may fail to connect, or users lose their session early.
