# Statuses in the shapes of crds/src/condition.rs, and the health that Argo CD and Flux must report.
# A case without `kinds` runs for every kind. A case without `status` has the default status of the kind's definition.
- name: new
  metadata: { generation: 1 }
  argo: Progressing
  message: Waiting for the operator to read the spec
  flux: InProgress

- name: no conditions
  metadata: { generation: 1 }
  status: { observedGeneration: 1 }
  argo: Progressing
  message: Waiting for the condition Ready
  flux: InProgress

- name: declared
  kinds: [Topic, Queue, Exchange, User, Schema, EventContract]
  metadata: { generation: 2 }
  status: &declared
    observedGeneration: 2
    conditions:
      - { type: Ready, status: "True", reason: Declared, message: as declared, observedGeneration: 2 }
  argo: Healthy
  message: "Declared: as declared"
  flux: Current

- name: edited since it was ready
  metadata: { generation: 3 }
  status: *declared
  argo: Progressing
  message: Waiting for the operator to read the spec
  flux: InProgress

# Argo CD reports a deletion itself, and does not run the script.
- name: being deleted
  metadata: { generation: 2, deletionTimestamp: "2026-01-01T00:00:00Z" }
  status: *declared
  flux: InProgress

- name: stalled
  metadata: { generation: 2 }
  status: &stalled
    observedGeneration: 2
    conditions:
      - { type: Ready, status: "False", reason: Unreadable, message: "spec.x: unknown value", observedGeneration: 2 }
      - { type: Stalled, status: "True", reason: Unreadable, message: "spec.x: unknown value", observedGeneration: 2 }
  argo: Degraded
  message: "Unreadable: spec.x: unknown value"
  flux: Failed

- name: edited since it stalled
  metadata: { generation: 3 }
  status: *stalled
  argo: Progressing
  message: Waiting for the operator to read the spec
  flux: InProgress

- name: applied before its cluster
  kinds: [Topic, Queue, Exchange, ConsumerGroup]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "False", reason: ClusterNotFound, message: no cluster main, observedGeneration: 1 }
      - { type: Reconciling, status: "True", reason: ClusterNotFound, message: no cluster main, observedGeneration: 1 }
  argo: Progressing
  message: "ClusterNotFound: no cluster main"
  flux: InProgress

- name: group without members
  kinds: [ConsumerGroup]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: NoMembersYet, message: no client has joined or committed yet, observedGeneration: 1 }
  argo: Healthy
  message: "NoMembersYet: no client has joined or committed yet"
  flux: Current

- name: ready with warnings
  kinds: [BrokerCluster]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: BrokersReady, message: 2 brokers are ready, observedGeneration: 1 }
      - { type: ConfigIgnored, status: "True", reason: ConfigIgnored, message: no broker reads a.b, observedGeneration: 1 }
      - { type: VolumesDiffer, status: "True", reason: VolumesDiffer, message: data-main-0 has 20Gi, observedGeneration: 1 }
  argo: Healthy
  message: "BrokersReady: 2 brokers are ready"
  flux: Current

- name: rolling
  kinds: [BrokerCluster]
  metadata: { generation: 2 }
  status:
    observedGeneration: 2
    conditions:
      - { type: Ready, status: "False", reason: Rolling, message: 1 of 3 brokers run the current spec, observedGeneration: 2 }
      - { type: Reconciling, status: "True", reason: Rolling, message: 1 of 3 brokers run the current spec, observedGeneration: 2 }
  argo: Progressing
  message: "Rolling: 1 of 3 brokers run the current spec"
  flux: InProgress

- name: a broker is down
  kinds: [BrokerCluster]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "False", reason: BrokersNotReady, message: 2 of 3 brokers are ready, observedGeneration: 1 }
      - { type: Reconciling, status: "True", reason: BrokersNotReady, message: 2 of 3 brokers are ready, observedGeneration: 1 }
  argo: Progressing
  message: "BrokersNotReady: 2 of 3 brokers are ready"
  flux: InProgress

- name: update paused
  kinds: [BrokerCluster]
  metadata: { generation: 2 }
  status:
    observedGeneration: 2
    conditions:
      - { type: Ready, status: "True", reason: UpdatePaused, message: 3 brokers wait for update.strategy Auto, observedGeneration: 2 }
  argo: Suspended
  message: "UpdatePaused: 3 brokers wait for update.strategy Auto"
  flux: Current

- name: paused
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: Declared, message: "as declared", observedGeneration: 1 }
      - { type: Paused, status: "True", reason: Paused, message: "by annotation", observedGeneration: 1 }
  argo: Suspended
  message: "Paused: by annotation"
  flux: Current

- name: paused with an edit outstanding
  kinds: [Topic, Queue, Exchange]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "False", reason: Paused, message: "partitions: 1 -> 2", observedGeneration: 1 }
      - { type: Reconciling, status: "True", reason: Paused, message: "partitions: 1 -> 2", observedGeneration: 1 }
      - { type: Paused, status: "True", reason: Paused, message: "by annotation", observedGeneration: 1 }
  argo: Suspended
  message: "Paused: by annotation"
  flux: InProgress

- name: under-replicated during a roll
  kinds: [Topic]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: Declared, message: "as declared", observedGeneration: 1 }
      - { type: Available, status: "True", reason: UnderReplicated, message: "orders-1", observedGeneration: 1 }
      - { type: Degraded, status: "True", reason: UnderReplicated, message: "orders-1", observedGeneration: 1 }
  argo: Healthy
  message: "Declared: as declared"
  flux: Current

- name: partitions offline
  kinds: [Topic]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: Declared, message: "as declared", observedGeneration: 1 }
      - { type: Available, status: "False", reason: PartitionsOffline, message: "orders-1", observedGeneration: 1 }
      - { type: Degraded, status: "True", reason: PartitionsOffline, message: "orders-1", observedGeneration: 1 }
  argo: Degraded
  message: "PartitionsOffline: orders-1"
  flux: InProgress

- name: no quorum
  kinds: [Queue]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: Declared, message: "as declared", observedGeneration: 1 }
      - { type: Available, status: "False", reason: NoQuorum, message: "mail", observedGeneration: 1 }
      - { type: Degraded, status: "True", reason: NoQuorum, message: "mail", observedGeneration: 1 }
  argo: Degraded
  message: "NoQuorum: mail"
  flux: InProgress

- name: unavailable because its cluster is still starting
  kinds: [Topic, Queue, Exchange, ConsumerGroup]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "False", reason: ClusterNotReady, message: "no broker runs", observedGeneration: 1 }
      - { type: Reconciling, status: "True", reason: ClusterNotReady, message: "no broker runs", observedGeneration: 1 }
      - { type: Available, status: "False", reason: ClusterNotReady, message: "no broker runs", observedGeneration: 1 }
      - { type: Degraded, status: "False", reason: ClusterNotReady, message: "no broker runs", observedGeneration: 1 }
  argo: Progressing
  message: "ClusterNotReady: no broker runs"
  flux: InProgress

- name: replication factor changing
  kinds: [Topic]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "False", reason: ChangingReplicationFactor, message: "2 partitions left", observedGeneration: 1 }
      - { type: Reconciling, status: "True", reason: ChangingReplicationFactor, message: "2 partitions left", observedGeneration: 1 }
      - { type: Available, status: "True", reason: Serving, message: "in sync", observedGeneration: 1 }
      - { type: Degraded, status: "False", reason: Serving, message: "in sync", observedGeneration: 1 }
      - { type: Progressing, status: "True", reason: ChangingReplicationFactor, message: "2 partitions left", observedGeneration: 1 }
  argo: Progressing
  message: "ChangingReplicationFactor: 2 partitions left"
  flux: InProgress

- name: drift reported
  kinds: [Topic, Queue, Exchange]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: Declared, message: "as declared", observedGeneration: 1 }
      - { type: Drifted, status: "True", reason: Drifted, message: "retention.ms: 1 -> 2", observedGeneration: 1 }
  argo: Healthy
  message: "Declared: as declared"
  flux: Current

- name: stopped
  metadata: { generation: 2 }
  status:
    observedGeneration: 2
    conditions:
      - { type: Ready, status: "False", reason: Stopped, message: no broker runs, observedGeneration: 2 }
      - { type: Stopped, status: "True", reason: Stopped, message: no broker runs, observedGeneration: 2 }
      - { type: Available, status: "False", reason: Stopped, message: spec.stopped is true, observedGeneration: 2 }
      - { type: Degraded, status: "False", reason: Stopped, message: spec.stopped is true, observedGeneration: 2 }
  argo: Suspended
  message: "Stopped: no broker runs"
  flux: Current

- name: restoring
  kinds: [Restore]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "False", reason: Restoring, message: restoring the topic, observedGeneration: 1 }
      - { type: Reconciling, status: "True", reason: Restoring, message: restoring the topic, observedGeneration: 1 }
  argo: Progressing
  message: "Restoring: restoring the topic"
  flux: InProgress

- name: restored
  kinds: [Restore]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: Completed, message: restored the topic, observedGeneration: 1 }
  argo: Healthy
  message: "Completed: restored the topic"
  flux: Current

- name: first-copy
  kinds: [Link]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "False", reason: Copying, message: the first copy is not complete, observedGeneration: 1 }
      - { type: Reconciling, status: "True", reason: Copying, message: the first copy is not complete, observedGeneration: 1 }
  argo: Progressing
  message: "Copying: the first copy is not complete"
  flux: InProgress

- name: expired
  kinds: [Backup]
  metadata: { generation: 1 }
  status:
    observedGeneration: 1
    conditions:
      - { type: Ready, status: "True", reason: Expired, message: the point is no longer kept, observedGeneration: 1 }
  argo: Healthy
  message: "Expired: the point is no longer kept"
  flux: Current
