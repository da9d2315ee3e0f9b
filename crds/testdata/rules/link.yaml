kind: Link
base:
  clusterRef: { name: main }
  kafka:
    bootstrap: ["old.example.com:9093"]
    topics: { include: ["orders.*"] }
cases:
  - name: the base is let in
  - name: every field of Kafka
    create:
      kafka: { secretName: old, groups: { include: ["*"], exclude: [tmp] }, acls: true, registry: { url: "https://old:8081" }, writes: Forward }
  - { name: IP addresses, create: { kafka: { bootstrap: ["10.0.0.1:9092", "[fd00::1]:9092"] } } }
  - { name: RabbitMQ, create: { kafka: null, rabbitmq: { url: "amqps://old", management: "https://old:15671", secretName: old, messages: Drain } } }
  - { name: no source, create: { kafka: null }, refused: either kafka or rabbitmq }
  - { name: two sources, create: { rabbitmq: { url: "amqp://old", management: "http://old", secretName: old } }, refused: either kafka or rabbitmq }
  - { name: no topics, create: { kafka: { topics: null } }, refused: required }
  - { name: no port, create: { kafka: { bootstrap: [old] } }, refused: write each address like }
  - { name: a scheme, create: { kafka: { bootstrap: ["SSL://old:9093"] } }, refused: write each address like }
  - { name: a login in the registry's URL, create: { kafka: { registry: { url: "https://a:b@old" } } }, refused: without a user }
  - name: a login in RabbitMQ's URL
    create: { kafka: null, rabbitmq: { url: "amqp://a:b@old", management: "http://old", secretName: old } }
    refused: without a user
  - name: a login in the management URL
    create: { kafka: null, rabbitmq: { url: "amqp://old", management: "http://a:b@old", secretName: old } }
    refused: without a user
  - { name: cluster changes, update: { clusterRef: { name: other } }, refused: clusterRef is immutable }
  - name: the kind of the source changes
    update: { kafka: null, rabbitmq: { url: "amqp://old", management: "http://old", secretName: old } }
    refused: create another Link
  - { name: the address changes, update: { kafka: { bootstrap: ["new.example.com:9093"] } } }
  - { name: a cut-over, update: { promote: ["orders.*"], failOver: [orders.eu], paused: true } }
