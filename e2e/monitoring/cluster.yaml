apiVersion: millrace.dev/v1alpha1
kind: BrokerCluster
metadata: { name: main }
spec:
  replicas: 3
  storage: { size: 1Gi }
  objectStore: { url: "file://store" }
  backup: { interval: 1s }
  links: { allow: ["localhost:9192"] }
  config:
    offsets.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    group.initial.rebalance.delay.ms: 0
    millrace.lag.interval.ms: 200
    log.retention.check.interval.ms: 500
    millrace.wal.file.bytes: 4194304
    # On a busy machine, a change of leader would alter the expected counts.
    millrace.peer.suspect.ms: 30000
---
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata: { name: orders }
spec: { clusterRef: { name: main }, partitions: 3 }
---
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata: { name: orders.dlq }
spec: { clusterRef: { name: main }, partitions: 1 }
---
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata: { name: retries }
spec: { clusterRef: { name: main }, partitions: 1, config: { millrace.delivery.delay.ms: 3600000 } }
---
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata: { name: noise }
spec: { clusterRef: { name: main }, partitions: 1 }
---
# The source has no topics, so the link changes no figure of the other panels.
apiVersion: millrace.dev/v1alpha1
kind: Link
metadata: { name: old }
spec: { clusterRef: { name: main }, kafka: { bootstrap: ["localhost:9192"], topics: { include: ["*"] } } }
