kind: Backup
base:
  clusterRef: { name: main }
cases:
  - name: the base is let in
  - { name: kept for longer, create: { keep: 24h }, update: { keep: 2160h } }
  - { name: kept for no time, create: { keep: 0s }, refused: keep must be at least 1s }
  - { name: cluster changes, update: { clusterRef: { name: other } }, refused: clusterRef is immutable }
  - { name: deleted with the resource, update: { deletionPolicy: Delete } }
  - { name: deleted if empty, create: { deletionPolicy: DeleteIfEmpty }, refused: Delete or Retain }
