kind: ConsumerGroup
base:
  clusterRef: { name: main }
  topics: [orders]
  slo: { maxLagTime: 5m }
cases:
  - name: the base is let in
  - { name: no topics, create: { topics: [] }, refused: at least 1 }
  - { name: topics absent, create: { topics: null }, refused: required }
  - { name: one topic twice, create: { topics: [a, a] }, refused: uplicate value }
  - { name: topics change, update: { topics: [orders, returns] } }
  - { name: cluster changes, update: { clusterRef: { name: other } }, refused: clusterRef is immutable }
  - { name: group, create: { groupId: "billing v2" } }
  - { name: group changes, create: { groupId: a }, update: { groupId: b }, refused: groupId is immutable }
  - { name: no objective, create: { slo: null } }
  - { name: empty objective, create: { slo: { maxLagTime: null } }, refused: needs maxLagTime or maxLagRecords }
  - { name: objective in records, create: { slo: { maxLagTime: null, maxLagRecords: 1000 } } }
  - { name: objective below a second, create: { slo: { maxLagTime: 10ms } }, refused: at least 1s }
  - { name: negative records, create: { slo: { maxLagRecords: -1 } }, refused: at least 0 }
  - { name: deleted with the resource, update: { deletionPolicy: Delete } }
  - { name: objective with a long fraction, create: { slo: { maxLagTime: 0.3333333333h } } }
  - { name: objective of a thousand years, create: { slo: { maxLagTime: 8760000h } }, refused: below 292 years }
  - { name: deleted if unused, create: { deletionPolicy: DeleteIfUnused } }
  - { name: deleted if empty, create: { deletionPolicy: DeleteIfEmpty }, refused: use DeleteIfUnused }
  - { name: objective for retention alone, create: { slo: { maxLagTime: null, maxRetentionUsedPercent: 30 } } }
  - { name: all of the retention, create: { slo: { maxRetentionUsedPercent: 100 } }, refused: "99" }
  - { name: a start, create: { startFrom: { ago: 1h } } }
  - { name: two starts, create: { startFrom: { ago: 1h, position: Latest } }, refused: either position or ago }
  - { name: a reset, update: { reset: { requestId: a, time: "2026-01-01T00:00:00Z" } } }
  - { name: a reset to two targets, update: { reset: { requestId: a, position: Earliest, shiftBy: -5 } }, refused: exactly one of }
  - { name: a reset without a target, update: { reset: { requestId: a, undo: false } }, refused: exactly one of }
