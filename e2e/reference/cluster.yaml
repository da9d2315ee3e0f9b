apiVersion: millrace.dev/v1alpha1
kind: BrokerCluster
metadata: { name: reference }
spec:
  replicas: 1
  storage: { size: 1Gi }
  objectStore: { url: "file://store" }
  backup: {}
  config:
    offsets.topic.num.partitions: 1
    millrace.lag.interval.ms: 100
    millrace.wal.file.bytes: 4194304
---
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata: { name: orders.dlq }
spec:
  clusterRef: { name: reference }
---
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata: { name: delayed }
spec:
  clusterRef: { name: reference }
  config: { millrace.delivery.delay.ms: 1000 }
