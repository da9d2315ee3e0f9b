# A replaced pod has another address and so other series. Its name stays with its disk, so the rules go by the name.
groups:
  - name: millrace-disk
    rules:
      - alert: MillraceDiskFilling
        expr: |
          max by (namespace, cluster, pod) (
            last_over_time(millrace_disk_free_bytes[5m]) / last_over_time(millrace_disk_total_bytes[5m])
          ) < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/disk-filling.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The disk of {{ $labels.pod }} has {{ $value | humanizePercentage }} left
          description: |
            The disk of broker {{ $labels.pod }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} is filling. Lower the retention of the
            largest topics, or give the cluster larger disks.
      - alert: MillraceDiskFullSoon
        # Only with six hours of history: a trend over minutes says nothing.
        expr: |
          predict_linear((max by (namespace, cluster, pod) (millrace_disk_free_bytes))[6h:1m], 4 * 3600) < 0
          and on (namespace, cluster, pod)
          last_over_time(millrace_disk_free_bytes[1h] offset 6h)
          and on (namespace, cluster, pod)
          last_over_time(millrace_disk_free_bytes[10m])
        for: 10m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/disk-full-soon.md
          dashboard: /d/millrace-cluster?var-namespace={{ $labels.namespace }}&var-cluster={{ $labels.cluster }}
          summary: The disk of {{ $labels.pod }} is full in less than four hours
          description: |
            If the disk of broker {{ $labels.pod }} of cluster {{ $labels.namespace }}/{{ $labels.cluster }} goes on filling as in the last six
            hours, it is full within four.
