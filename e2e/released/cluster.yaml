apiVersion: millrace.dev/v1alpha1
kind: BrokerCluster
metadata: { name: released }
spec:
  replicas: 3
  storage: { size: 1Gi }
  config:
    # The stored data must not age out, however late it is opened.
    log.retention.ms: -1
    offsets.retention.minutes: 2147483647
    # A small data directory that still has snapshots and compacted segments.
    millrace.wal.file.bytes: 1048576
    millrace.raft.snapshot.log.bytes: 16384
    log.cleaner.backoff.ms: 500
    # Retention runs often, so a test sees what it would delete.
    log.retention.check.interval.ms: 500
    millrace.lag.interval.ms: 200
