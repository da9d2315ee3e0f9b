kind: EventContract
base:
  clusterRef: { name: main }
  consumers: [{ name: mail, resultVersion: 1, accepts: [1], queue: mail }]
cases:
  - name: the base is let in
  - { name: cluster changes, update: { clusterRef: { name: other } }, refused: clusterRef is immutable }
  - { name: virtual host changes, update: { vhost: other }, refused: vhost is immutable }
  - { name: accepts changes, update: { consumers: [{ name: mail, resultVersion: 1, accepts: [1, 2], queue: mail, keep: 720h }] } }
  - name: a new result version
    update: { consumers: [{ name: mail, resultVersion: 1, accepts: [1], queue: mail }, { name: mail, resultVersion: 2, accepts: [1], http: {} }] }
  - name: the queue changes
    update: { consumers: [{ name: mail, resultVersion: 1, accepts: [1], queue: other }] }
    refused: another resultVersion
  - name: the effect changes
    update: { consumers: [{ name: mail, resultVersion: 1, accepts: [1], queue: mail, effect: External }] }
    refused: another resultVersion
  - { name: no delivery, create: { consumers: [{ name: a, resultVersion: 1, accepts: [1] }] }, refused: exactly one of }
  - { name: two deliveries, create: { consumers: [{ name: a, resultVersion: 1, accepts: [1], queue: a, http: {} }] }, refused: exactly one of }
  - name: an external group
    create: { consumers: [{ name: a, resultVersion: 1, accepts: [1], effect: External, group: { id: a, from: b, inbox: c } }] }
    refused: use queue or http
  - { name: keep below a second, create: { consumers: [{ name: a, resultVersion: 1, accepts: [1], http: {}, keep: 1ms }] }, refused: at least 1s }
  - { name: deleted if empty, create: { deletionPolicy: DeleteIfEmpty }, refused: Delete or Retain }
