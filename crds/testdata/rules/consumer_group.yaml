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
  - { name: retries, create: { retries: { tiers: [{ delay: 90s }, { delay: 10m }] }, deadLetter: {} } }
  - { name: tiers that fall, create: { retries: { tiers: [{ delay: 10m }, { delay: 90s }] } }, refused: a longer delay }
  - { name: two equal tiers, create: { retries: { tiers: [{ delay: 60s }, { delay: 1m }] } }, refused: a longer delay }
  - { name: a tier without a delay, create: { retries: { tiers: [{ delay: 0s }] } }, refused: 1ms to 8760h }
  - { name: empty retries, create: { retries: {} }, refused: needs tiers or maxAttempts }
  - { name: a tier that no attempt reaches, create: { retries: { tiers: [{ delay: 1m }], maxAttempts: 1 } }, refused: greater than the number of tiers }
  - { name: dead letters in their source, create: { deadLetter: { topic: orders } }, refused: must not be a topic that the group reads }
  - { name: a prefix alone, create: { topicPrefix: orders }, refused: "need retries, deadLetter" }
  - { name: parking in a share group, create: { type: Share, park: { onLimit: DeadLetter }, maxHeldRecords: 500 } }
  - { name: a reset of a share group, create: { type: Share, reset: { requestId: a, position: Latest } }, refused: millrace group seek }
  - { name: objective for dead letters alone, create: { slo: { maxLagTime: null, maxDeadLetterAge: 1h } } }
