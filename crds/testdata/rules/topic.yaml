# Cases of one kind: `create` is merged into `base`, `update` into what was created (null removes).
kind: Topic
base:
  clusterRef: { name: main }
  partitions: 12
  replicationFactor: 3
  minInSync: 2
cases:
  - name: the base is let in
  - { name: nothing but a cluster is needed, create: { partitions: null, replicationFactor: null, minInSync: null } }
  - { name: no cluster, create: { clusterRef: null }, refused: required }
  - { name: unknown field, create: { partitons: 3 }, refused: unknown field }
  - { name: cluster changes, update: { clusterRef: { name: other } }, refused: clusterRef is immutable }
  - { name: partitions grow, update: { partitions: 24 } }
  - { name: partitions shrink, update: { partitions: 6 }, refused: partitions cannot shrink }
  - { name: partitions stated later, create: { partitions: null }, update: { partitions: 6 } }
  - { name: partitions taken back, update: { partitions: null }, refused: cannot be taken back }
  - { name: no partition, create: { partitions: 0 }, refused: at least 1 }
  - { name: too many partitions, create: { partitions: 10001 }, refused: at most 10000 }
  - { name: no replica, create: { replicationFactor: 0, minInSync: null }, refused: at least 1 }
  - { name: too many replicas, create: { replicationFactor: 16 }, refused: at most 15 }
  - { name: minInSync equal to replicas, create: { minInSync: 3 } }
  - { name: minInSync above replicas, create: { minInSync: 4 }, refused: minInSync cannot be above replicationFactor }
  - { name: minInSync raised above replicas, update: { minInSync: 4 }, refused: minInSync cannot be above replicationFactor }
  - { name: minInSync alone, create: { replicationFactor: null, minInSync: 4 } }
  - { name: legal name, create: { name: Orders.retry_1m-x } }
  - { name: name with a slash, create: { name: a/b }, refused: does not match }
  - { name: name of one dot, create: { name: "." }, refused: "cannot be named '.'" }
  - { name: name of two dots, create: { name: ".." }, refused: "cannot be named '.'" }
  - { name: internal name, create: { name: __consumer_offsets }, refused: belong to the cluster }
  - { name: name changes, create: { name: a }, update: { name: b }, refused: name is immutable }
  - { name: name appears, update: { name: b }, refused: name is immutable }
  - { name: name goes, create: { name: a }, update: { name: null }, refused: name is immutable }
  - { name: retention, create: { retention: { time: 168h, bytes: 1Gi } } }
  - { name: retention in plain bytes, create: { retention: { bytes: 1048576 } } }
  - { name: unlimited retention, create: { retention: { time: Unlimited } } }
  - { name: retention in days, create: { retention: { time: 7d } }, refused: "like 90s, 168h or 1h30m, or Unlimited" }
  - { name: retention with a long fraction, create: { retention: { time: 0.3333333333h } } }
  - { name: retention of a thousand years, create: { retention: { time: 8760000h } }, refused: below 292 years }
  - { name: retention beyond 63 bits of milliseconds, create: { retention: { time: 99999999999999999999h } }, refused: below 292 years }
  - { name: retention of the most bytes, create: { retention: { bytes: 9223372036854775807 } } }
  - { name: retention beyond 63 bits of bytes, create: { retention: { bytes: 10000Pi } }, refused: below 8000Pi }
  - { name: retention of negative bytes, create: { retention: { bytes: -1 } }, refused: leave it out }
  - { name: retention below a second, create: { retention: { time: 500ms } }, refused: at least 1s }
  - { name: retention of no bytes, create: { retention: { bytes: 0 } }, refused: above 0 }
  - { name: retention of an odd unit, create: { retention: { bytes: 1GB } }, refused: "like 1048576, 500M or 10Gi" }
  - { name: configs, create: { config: { max.message.bytes: 2097152, compression.type: producer } } }
  - { name: config of a typed field, create: { config: { retention.ms: 1000 } }, refused: spec.retention.time }
  - { name: config of a typed size, create: { config: { retention.bytes: 1000 } }, refused: spec.retention.bytes }
  - { name: config of typed replicas, create: { config: { min.insync.replicas: 1 } }, refused: spec.minInSync }
  - { name: configs of other types, create: { config: { min.cleanable.dirty.ratio: 0.1, preallocate: false, cleanup.policy: [compact, delete] } } }
  - { name: config of a typed field that is no number, create: { config: { retention.ms: false } }, refused: spec.retention.time }
  - { name: config of a typed field appears, create: { config: { preallocate: false } }, update: { config: { retention.ms: 1 } }, refused: spec.retention.time }
  - { name: retained, create: { deletionPolicy: Retain } }
  - { name: policy changes, create: { deletionPolicy: Retain }, update: { deletionPolicy: Delete } }
  - { name: unknown policy, create: { deletionPolicy: Keep }, refused: unsupported value }
  - { name: null is absent, create: { retention: { time: 1h } }, update: { retention: null } }
