kind: Exchange
base:
  clusterRef: { name: main }
  type: Topic
  bindings:
    - { name: all, destination: { queue: work }, routingKey: "orders.#" }
cases:
  - name: the base is let in
  - { name: no type, create: { type: null }, refused: required }
  - { name: unknown type, create: { type: Delayed }, refused: unsupported value }
  - { name: cluster changes, update: { clusterRef: { name: other } }, refused: clusterRef is immutable }
  - { name: type changes, update: { type: Fanout }, refused: type is fixed }
  - { name: durability changes, update: { durable: false }, refused: durable is fixed }
  - { name: vhost changes, update: { vhost: other }, refused: vhost is immutable }
  - { name: name changes, create: { name: a }, update: { name: b }, refused: name is immutable }
  - { name: name of the broker, create: { name: amq.rabbitmq.trace }, refused: belong to the broker }
  - { name: empty name, create: { name: "" }, refused: at least 1 }
  - { name: alternate exchange, create: { alternateExchange: rest } }
  - { name: alternate exchange appears, update: { alternateExchange: rest }, refused: alternateExchange is fixed }
  - { name: binding to an exchange, create: { bindings: [{ name: a, destination: { exchange: b } }] } }
  - { name: binding to nothing, create: { bindings: [{ name: a, destination: {} }] }, refused: exactly one of queue and exchange }
  - { name: binding to both, create: { bindings: [{ name: a, destination: { queue: q, exchange: b } }] }, refused: exactly one of queue and exchange }
  - { name: binding without a name, create: { bindings: [{ destination: { queue: q } }] }, refused: required }
  - name: two bindings of one name
    create: { bindings: [{ name: a, destination: { queue: q } }, { name: a, destination: { queue: r } }] }
    refused: uplicate value
  - name: headers at a headers exchange
    create: { type: Headers, bindings: [{ name: a, destination: { queue: q }, headers: { match: Any, values: { kind: big, size: 3, paid: true, share: 0.5 } } }] }
  - name: headers at a topic exchange
    create: { bindings: [{ name: a, destination: { queue: q }, headers: { values: { kind: big } } }] }
    refused: only at an exchange of type Headers
  - name: weights at a consistent hash exchange
    create: { type: ConsistentHash, hashOn: { property: MessageId }, bindings: [{ name: a, destination: { queue: q }, routingKey: "10000" }] }
  - name: no weight at a consistent hash exchange
    create: { type: ConsistentHash, bindings: [{ name: a, destination: { queue: q } }] }
    refused: is its weight
  - name: excessive weight at a consistent hash exchange
    create: { type: ConsistentHash, bindings: [{ name: a, destination: { queue: q }, routingKey: "10001" }] }
    refused: is its weight
  - { name: hash at a topic exchange, create: { hashOn: { header: user } }, refused: only an exchange of type ConsistentHash }
  - { name: hash of nothing, create: { type: ConsistentHash, bindings: null, hashOn: {} }, refused: exactly one of header and property }
  - { name: hash of two, create: { type: ConsistentHash, bindings: null, hashOn: { header: user, property: Timestamp } }, refused: exactly one of header and property }
  - { name: hash changes, create: { type: ConsistentHash, bindings: null, hashOn: { header: a } }, update: { hashOn: { header: b } }, refused: hashOn is fixed }
  - name: queues at a local random exchange
    create: { type: LocalRandom, bindings: [{ name: a, destination: { queue: q } }] }
  - name: a key at a local random exchange
    create: { type: LocalRandom, bindings: [{ name: a, destination: { queue: q }, routingKey: k }] }
    refused: without a routing key
  - name: an exchange at a local random exchange
    create: { type: LocalRandom, bindings: [{ name: a, destination: { exchange: x } }] }
    refused: has bindings to queues
  - { name: modulus hash, create: { type: ModulusHash } }
  - { name: random, create: { type: Random } }
  - name: bindings change
    update: { bindings: [{ name: all, destination: { queue: other }, routingKey: "#" }] }
  - { name: bindings go, update: { bindings: null } }
  - { name: bindings of others go, update: { bindingPolicy: Exclusive } }
  - { name: predefined exchange, create: { name: amq.topic } }
  - { name: flags, create: { autoDelete: true, internal: true } }
  - { name: defaults of the flags are stated, update: { autoDelete: false, internal: false } }
  - { name: autoDelete appears, update: { autoDelete: true }, refused: autoDelete is fixed }
  - { name: internal goes, create: { internal: true }, update: { internal: null }, refused: internal is fixed }
  - { name: delayed, create: { type: DelayedMessage, delayedType: Topic } }
  - { name: delayed without a type, create: { type: DelayedMessage }, refused: needs delayedType }
  - { name: delayed type of a topic exchange, create: { delayedType: Topic }, refused: needs delayedType }
  - { name: delayed type changes, create: { type: DelayedMessage, delayedType: Topic }, update: { delayedType: Direct }, refused: delayedType is fixed }
  - name: headers at a delayed headers exchange
    create: { type: DelayedMessage, delayedType: Headers, bindings: [{ name: a, destination: { queue: q }, headers: { values: { kind: big } } }] }
  - { name: history, create: { type: RecentHistory, historyLength: 5 } }
  - { name: no history, create: { type: RecentHistory, historyLength: 0 }, refused: at least 1 }
  - { name: history of a topic exchange, create: { historyLength: 5 }, refused: only an exchange of type RecentHistory }
  - { name: history changes, create: { type: RecentHistory }, update: { historyLength: 5 }, refused: historyLength is fixed }
  - { name: arguments stay, create: { arguments: { team: shop } }, update: { bindings: null } }
  - { name: arguments change, create: { arguments: { team: shop } }, update: { arguments: { team: mail } }, refused: arguments are fixed }
  - { name: argument of a typed field, create: { arguments: { alternate-exchange: rest } }, refused: fields of their own }
  - { name: arguments of a binding, create: { bindings: [{ name: a, destination: { queue: q }, arguments: { x-stream-partition-order: 0 } }] } }
  - name: headers and arguments of a binding
    create: { type: Headers, bindings: [{ name: a, destination: { queue: q }, headers: { values: { kind: big } }, arguments: { size: 3 } }] }
    refused: either headers or arguments
  - { name: deleted if unused, create: { deletionPolicy: DeleteIfUnused } }
  - { name: deleted if empty, create: { deletionPolicy: DeleteIfEmpty }, refused: use DeleteIfUnused }
