apiVersion: millrace.dev/v1alpha1
kind: BrokerCluster
metadata: { name: main }
spec:
  replicas: 3
  storage: { size: 1Gi }
  defaults: { replicationFactor: 3, minInSync: 2 }
  config:
    offsets.topic.num.partitions: 3
    share.coordinator.state.topic.num.partitions: 3
    group.initial.rebalance.delay.ms: 0
    log.cleaner.backoff.ms: 500
    log.retention.check.interval.ms: 500
    millrace.lag.interval.ms: 500
    millrace.wal.file.bytes: 4194304
