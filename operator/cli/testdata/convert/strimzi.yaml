apiVersion: v1
kind: List
metadata:
  resourceVersion: ""
items:
- apiVersion: kafka.strimzi.io/v1beta2
  kind: KafkaTopic
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"kafka.strimzi.io/v1beta2","kind":"KafkaTopic","metadata":{"name":"orders"}}
    creationTimestamp: "2026-03-02T09:15:00Z"
    finalizers:
    - strimzi.io/topic-operator
    generation: 2
    labels:
      strimzi.io/cluster: shop
      team: checkout
    managedFields:
    - apiVersion: kafka.strimzi.io/v1beta2
      fieldsType: FieldsV1
      fieldsV1:
        f:spec:
          .: {}
          f:partitions: {}
      manager: kubectl-client-side-apply
      operation: Update
    name: orders
    namespace: prod
    resourceVersion: "48211"
    uid: 5b0c1f0e-6a53-4a57-8f0e-2f6c3d1b9a10
  spec:
    config:
      max.message.bytes: 2097152
      message.format.version: "2.8"
      min.insync.replicas: 2
      retention.bytes: -1
      retention.ms: 604800000
    partitions: 6
    replicas: 3
  status:
    conditions:
    - lastTransitionTime: "2026-03-02T09:15:01Z"
      status: "True"
      type: Ready
    observedGeneration: 2
    topicName: orders
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaTopic
  metadata:
    labels:
      strimzi.io/cluster: shop
    name: prices
    namespace: prod
  spec:
    config:
      cleanup.policy: compact
      delete.retention.ms: "3600000"
      min.cleanable.dirty.ratio: 0.1
    partitions: 2
    replicas: 3
    topicName: Price_List
