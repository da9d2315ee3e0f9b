---
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata:
  name: audit
spec:
  clusterRef:
    name: main
  deletionPolicy: Retain
  partitions: 1
  replicationFactor: 3
---
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata:
  name: orders
spec:
  clusterRef:
    name: main
  deletionPolicy: Retain
  partitions: 1
  replicationFactor: 3
---
apiVersion: millrace.dev/v1alpha1
kind: Queue
metadata:
  name: "no"
spec:
  clusterRef:
    name: main
  deletionPolicy: Retain
  type: Quorum
---
apiVersion: millrace.dev/v1alpha1
kind: Queue
metadata:
  name: eu-no-d968d7ee86
spec:
  clusterRef:
    name: main
  deletionPolicy: Retain
  name: "no"
  type: Quorum
  vhost: eu
---
apiVersion: millrace.dev/v1alpha1
kind: Exchange
metadata:
  name: shop
spec:
  bindings:
    - destination:
        queue: "no"
      name: no-35702f57d4
      routingKey: a
    - destination:
        queue: "no"
      name: no-f3b3b9c71d
      routingKey: b
  clusterRef:
    name: main
  deletionPolicy: Retain
  type: Topic
---
apiVersion: millrace.dev/v1alpha1
kind: ConsumerGroup
metadata:
  name: billing-3fe0f290b1
spec:
  clusterRef:
    name: main
  groupId: Billing
  topics:
    - new
    - orders
