kind: Schema
base:
  clusterRef: { name: main }
  type: Json
  versions: [{ text: "{}" }]
cases:
  - name: the base is let in
  - { name: no versions, create: { versions: [] }, refused: at least 1 }
  - { name: a version is added, update: { versions: [{ text: "{}" }, { configMapRef: { name: orders, key: v2.json } }] } }
  - { name: a version without a text, create: { versions: [{}] }, refused: either text or configMapRef }
  - { name: a version with two texts, create: { versions: [{ text: "{}", configMapRef: { name: a, key: b } }] }, refused: either text or configMapRef }
  - { name: cluster changes, update: { clusterRef: { name: other } }, refused: clusterRef is immutable }
  - { name: subject changes, create: { subject: a }, update: { subject: b }, refused: subject is immutable }
  - { name: subject is added, update: { subject: b }, refused: subject is immutable }
  - { name: deleted with the resource, update: { deletionPolicy: Delete } }
  - { name: deleted if empty, create: { deletionPolicy: DeleteIfEmpty }, refused: Delete or Retain }
