kind: BrokerCluster
base:
  replicas: 3
  storage: { size: 1Gi }
cases:
  - name: the base is let in
  - { name: no storage, create: { storage: null }, refused: required }
  - { name: tiny storage, create: { storage: { size: 1Mi } }, refused: at least 64Mi }
  - { name: storage grows, update: { storage: { size: 2Gi } } }
  - { name: storage in another unit, update: { storage: { size: 1073741824 } } }
  - { name: storage shrinks, update: { storage: { size: 1000Mi } }, refused: storage.size cannot shrink }
  - { name: storage class changes, create: { storage: { class: a } }, update: { storage: { class: b } }, refused: storage.class is fixed }
  - { name: no broker, create: { replicas: 0 }, refused: at least 1 }
  - { name: too many brokers, create: { replicas: 101 }, refused: at most 100 }
  - { name: brokers grow, update: { replicas: 5 } }
  - { name: brokers shrink, update: { replicas: 2 } }
  - { name: brokers shrink below the default factor, create: { defaults: { replicationFactor: 3 } }, update: { replicas: 2 }, refused: cannot be above replicas }
  - { name: defaults, create: { defaults: { replicationFactor: 3, minInSync: 2, partitions: 6 } } }
  - { name: more replicas than brokers, create: { defaults: { replicationFactor: 4 } }, refused: cannot be above replicas }
  - { name: more in sync than brokers, create: { defaults: { minInSync: 4 } }, refused: cannot be above replicas }
  - { name: more in sync than replicas, create: { defaults: { replicationFactor: 2, minInSync: 3 } }, refused: cannot be above defaults.replicationFactor }
  - { name: config, create: { config: { log.segment.bytes: 1048576, compression.type: producer } } }
  - { name: config of the operator, create: { config: { node.id: 7 } }, refused: are set by the operator }
  - { name: config of a default, create: { config: { num.partitions: 7 } }, refused: as spec.defaults }
  - { name: config with a line break, create: { config: { a: "1\nnode.id=7" } }, refused: a single line }
  - { name: config of other types, create: { config: { auto.create.topics.enable: false, log.cleaner.min.cleanable.ratio: 0.1 } } }
  - { name: storage beyond 63 bits, create: { storage: { size: 10000Pi } }, refused: below 8000Pi }
  - { name: ports, create: { listeners: { kafka: { port: 19092 }, amqp: { port: 15672 } } } }
  - { name: one port twice, create: { listeners: { kafka: { port: 5672 } } }, refused: ports of their own }
  - { name: port of the peers, create: { listeners: { kafka: { port: 7644 } } }, refused: are taken }
  - { name: management, update: { listeners: { management: { port: 15672 } } } }
  - { name: management on the port of AMQP, create: { listeners: { management: { port: 5672 } } }, refused: is taken }
  - { name: registry, update: { listeners: { registry: { port: 8081 } } } }
  - { name: registry on the port of management, create: { listeners: { management: { port: 8081 }, registry: { port: 8081 } } }, refused: listeners.registry is taken }
  - { name: MQTT and STOMP, update: { listeners: { mqtt: { port: 1883 }, webMqtt: { port: 15675 }, stomp: { port: 61613 }, webStomp: { port: 15674 } } } }
  - { name: MQTT on the port of AMQP, create: { listeners: { mqtt: { port: 5672 } } }, refused: listeners.mqtt is taken }
  - { name: STOMP on the port of the registry, create: { listeners: { registry: { port: 8081 }, stomp: { port: 8081 } } }, refused: listeners.stomp is taken }
  - { name: two WebSockets on one port, create: { listeners: { webMqtt: { port: 8000 }, webStomp: { port: 8000 } } }, refused: listeners.webStomp is taken }
  - { name: external MQTT alone, create: { security: { ports: { mqtt: 8884 } }, listeners: { external: [{ name: out, type: LoadBalancer, mqtt: { port: 9883, servicePort: 8883 } }] } } }
  - { name: privileged port, create: { listeners: { kafka: { port: 80 } } }, refused: at least 1024 }
  - { name: rack, create: { rack: { key: rack.example.com/row } } }
  - { name: paused, update: { update: { strategy: Paused } } }
  - { name: unknown strategy, update: { update: { strategy: Never } }, refused: unsupported value }
  - { name: resources, create: { resources: { requests: { cpu: 500m, memory: 1Gi }, limits: { memory: 2Gi } } } }
  - { name: nodes, create: { nodeSelector: { pool: brokers }, tolerations: [{ key: dedicated, operator: Equal, value: brokers, effect: NoSchedule }, { operator: Exists, effect: NoExecute, tolerationSeconds: 600 }] } }
  - { name: toleration with a field that there is not, create: { tolerations: [{ keys: dedicated }] }, refused: unknown field }
  - { name: label that is no text, create: { nodeSelector: { pool: [brokers] } }, refused: must be of type string }
  - { name: users, create: { amqp: { usersSecret: { name: people } } } }
  - { name: users of nobody, create: { amqp: {} }, refused: required }
  - { name: image, update: { image: "example.com/millrace:2" } }
  - { name: volumes go with the cluster, update: { storage: { reclaim: Delete } } }
  - { name: allowed namespaces, update: { allowedNamespaces: [shop, "*"] } }
  - { name: allowed namespaces by a pattern, create: { allowedNamespaces: ["shop-*"] }, refused: does not match }
  - { name: feature level, update: { featureLevel: 9 } }
  - { name: feature level zero, create: { featureLevel: 0 }, refused: at least 1 }
  - { name: supervised restart, update: { update: { strategy: Supervised, restart: monday } } }
  - { name: rebalance, update: { rebalance: { id: monday, action: DryRun } } }
  - { name: rebalance without an id, create: { rebalance: { action: Run } }, refused: required }
  - { name: no wait between restarts, update: { update: { minReady: 0s } } }
  - { name: longest wait between restarts, update: { update: { minReady: 5m } } }
  - { name: too long a wait between restarts, create: { update: { minReady: 301s } }, refused: at most 5m }
  - { name: rebuild, update: { rebuild: { policy: Never, after: 1h } } }
  - { name: rebuild by default, update: { rebuild: {} } }
  - { name: rebuild at once, create: { rebuild: { after: 1s } }, refused: at least 10s }
  - name: templates
    create:
      template:
        pod:
          labels: { team: shop, app.kubernetes.io/version: "2" }
          annotations: { example.com/owner: shop }
          priorityClassName: high
          affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: [{ key: pool, operator: In, values: [brokers] }] }] } } }
          securityContext: { runAsUser: 2000, seLinuxOptions: { level: "s0:c1" } }
          containerSecurityContext: { readOnlyRootFilesystem: false }
          userIds: Platform
          terminationGracePeriodSeconds: 600
          env: [{ name: RUST_LOG, valueFrom: { configMapKeyRef: { name: logging, key: filter } } }]
          volumes: [{ name: shared, emptyDir: { sizeLimit: 1Gi } }]
          volumeMounts: [{ name: shared, mountPath: /shared }]
          sidecars: [{ name: shipper, image: "shipper:1", ports: [{ containerPort: 2020 }], resources: { limits: { cpu: 1 } } }]
          topologySpreadConstraints: [{ topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule }]
        service: { labels: { team: shop }, annotations: { example.com/internal: "true" } }
        brokersService: { labels: { team: shop } }
  - { name: pod label of the selector, create: { template: { pod: { labels: { app.kubernetes.io/name: x } } } }, refused: the operator sets the labels }
  - { name: service label of the operator, create: { template: { service: { labels: { millrace.dev/cluster: x } } } }, refused: the operator sets the labels }
  - { name: pod annotation of the operator, create: { template: { pod: { annotations: { millrace.dev/rack: x } } } }, refused: the operator sets the annotations }
  - { name: service annotation of the operator, create: { template: { brokersService: { annotations: { millrace.dev/x: x } } } }, refused: the operator sets the annotations }
  - { name: misspelt affinity, create: { template: { pod: { affinity: { nodeAfinity: {} } } } }, refused: unknown field }
  - { name: volume of the node, create: { template: { pod: { volumes: [{ name: v, hostPath: { path: / } }] } } }, refused: unknown field }
  - { name: grace period without time to stop, create: { template: { pod: { terminationGracePeriodSeconds: 5 } } }, refused: at least 45 }
  - { name: secured from the start, create: { security: {} } }
  - name: every kind of login
    create:
      security:
        mechanisms: [PLAIN]
        oauth: { jwksUrl: "https://id.example.com/keys", issuer: "https://id.example.com", audience: millrace }
        clientCertificates: {}
        delegationTokens: true
        superUsers: [admin]
        certificate: { issuerRef: { name: corporate }, extraNames: ["*.example.com", 192.0.2.1] }
  - { name: security added without a word on plain listeners, update: { security: { superUsers: [a] } }, refused: set security.keepPlainListeners }
  - { name: security added beside plain listeners, update: { security: { keepPlainListeners: true } } }
  - { name: security added in place of plain listeners, update: { security: { keepPlainListeners: false } } }
  - { name: plain listeners closed, create: { security: { keepPlainListeners: true } }, update: { security: { keepPlainListeners: null } } }
  - { name: security removed at once, create: { security: {} }, update: { security: null }, refused: opens the cluster }
  - { name: security removed after plain listeners, create: { security: { keepPlainListeners: true } }, update: { security: null } }
  - { name: super user that hides another, create: { security: { superUsers: ["a;User:b"] } }, refused: does not match }
  - { name: issuer with a line break, create: { security: { oauth: { jwksUrl: "https://a", issuer: "a\nb=c", audience: a } } }, refused: does not match }
  - { name: keys from a file, create: { security: { oauth: { jwksUrl: "file:///a", issuer: a, audience: a } } }, refused: does not match }
  - { name: certificate from two sources, create: { security: { certificate: { issuerRef: { name: a }, secretName: b } } }, refused: remove one of them }
  - { name: rotation, update: { ca: { rotate: monday, clientGrace: 10m } } }
  - { name: rotation that outlasts the CA, create: { ca: { clientGrace: 9000h } }, refused: at most 2160h }
  - { name: short certificates, create: { ca: { certificateLifetime: 1h } }, refused: between 720h and 8760h }
  - { name: network policy, update: { networkPolicy: { admin: [{ namespaceSelector: { matchLabels: { team: monitoring } } }] } } }
  - { name: external listener, create: { security: {}, listeners: { external: [{ name: out, type: NodePort, kafka: { port: 9095 }, brokerPort: "{id+9100}" }] } } }
  - { name: external listener without security, create: { listeners: { external: [{ name: out, type: NodePort, kafka: { port: 9095 } }] } }, refused: needs spec.security }
  - { name: plain external listener by name, create: { listeners: { external: [{ name: out, type: NodePort, access: InsecurePlaintext, kafka: { port: 9095 } }] } } }
  - { name: external listener without a protocol, create: { security: {}, listeners: { external: [{ name: out, type: NodePort }] } }, refused: needs kafka or amqp }
  - { name: external certificates without a CA, create: { security: {}, listeners: { external: [{ name: out, type: NodePort, access: ClientCertificate, kafka: { port: 9095 } }] } }, refused: needs security.clientCertificates }
  - { name: one address, create: { security: {}, listeners: { external: [{ name: out, type: LoadBalancer, routing: Sni, brokerHost: "b{id}.example.com", brokerPort: 443, kafka: { port: 9095 } }] } } }
  - { name: one address and one name, create: { security: {}, listeners: { external: [{ name: out, type: LoadBalancer, routing: Sni, brokerHost: example.com, kafka: { port: 9095 } }] } }, refused: "needs a brokerHost with {id}" }
  - { name: one address without TLS, create: { listeners: { external: [{ name: out, type: LoadBalancer, routing: Sni, access: InsecurePlaintext, brokerHost: "b{id}.example.com", kafka: { port: 9095 } }] } }, refused: routing Sni needs TLS }
  - { name: plain listener with a certificate, create: { listeners: { external: [{ name: out, type: NodePort, access: InsecurePlaintext, certificate: { secretName: a }, kafka: { port: 9095 } }] } }, refused: has no certificate }
  - { name: recovery, update: { recovery: { name: monday, clusterId: a-1, dryRun: true } } }
  - { name: recovery without the cluster's id, update: { recovery: { name: monday } }, refused: required }
  - { name: id of retained volumes, update: { clusterId: 0b1c5a3e-7d52-4c6f-9a10-3e8f6f1d2c44 } }
  - { name: id with a line break, create: { clusterId: "a\nnode.id=7" }, refused: does not match }
  - { name: stopped, update: { stopped: true } }
  - { name: reclaim of a stopped cluster, create: { stopped: true }, update: { storage: { reclaim: Delete } }, refused: while the cluster is stopped }
  - { name: upgrade window, update: { update: { upgradeWindow: "Mon-Wed,Sat 22:00-04:00" } } }
  - { name: upgrade window with a zone, create: { update: { upgradeWindow: "02:00-04:00 CET" } }, refused: does not match }
  - { name: backup, update: { objectStore: { url: "s3://acme/main", secretName: s3, kmsKey: alias/a }, backup: { interval: 1s, window: 24h, exclude: ["logs.*"] } } }
  - { name: backup without a store, create: { backup: {} }, refused: backup needs objectStore }
  - { name: backup too often, create: { objectStore: { url: "gs://a" }, backup: { interval: 99ms } }, refused: from 100ms to 24h }
  - { name: backup without a window, create: { objectStore: { url: "gs://a" }, backup: { window: 0s } }, refused: from 1s to }
  - { name: two exclusions in one, create: { objectStore: { url: "gs://a" }, backup: { exclude: ["a,b"] } }, refused: match }
  - { name: store with keys in its url, create: { objectStore: { url: "s3://id:key@a/b" } }, refused: keys belong in the Secret }
  - { name: store above its bucket, create: { objectStore: { url: "s3://a/../b" } }, refused: write url like }
  - { name: store with an endpoint, create: { objectStore: { url: "s3://a/b/", endpoint: "https://minio:9000", region: eu-1, caSecretName: ca } } }
  - { name: endpoint without a scheme, create: { objectStore: { url: "s3://a", endpoint: "minio:9000" } }, refused: write endpoint like }
  - { name: CA of a plain endpoint, create: { objectStore: { url: "s3://a", endpoint: "http://minio", caSecretName: ca } }, refused: needs an https }
  - { name: KMS key outside S3, create: { objectStore: { url: "az://a", kmsKey: k } }, refused: only S3 takes }
  - { name: folder with keys, create: { objectStore: { url: "file://a", secretName: s } }, refused: a folder has only a url }
  - { name: restore stays, create: { restore: { from: { url: "s3://a" }, time: "2027-01-05T09:30:00Z" } }, update: { replicas: 5 } }
  - { name: restore is corrected, create: { restore: { from: { url: "s3://a" } } }, update: { restore: { backup: friday } } }
  - { name: restore is added, update: { restore: { from: { url: "s3://a" } } }, refused: only for a new cluster }
  - { name: a cluster that serves recovers itself, create: { objectStore: { url: "s3://a" } }, update: { restore: { from: { url: "s3://a" } } } }
  - name: a cluster that serves goes back in its own store
    create: { objectStore: { url: "s3://a" } }
    update: { restore: { from: { url: "s3://a" }, backup: friday } }
    refused: only for a new cluster
  - { name: restore of two points, create: { restore: { from: { url: "s3://a" }, time: "2027-01-05T09:30:00Z", backup: friday } }, refused: not both }
  - { name: a standby takes over, create: { restore: { from: { url: "s3://a" }, follow: true } }, update: { takeOver: Promote } }
  - { name: a standby of one point, create: { restore: { from: { url: "s3://a" }, follow: true, backup: friday } }, refused: follows the newest point }
  - { name: takeOver without a standby, create: { restore: { from: { url: "s3://a" } }, takeOver: FailOver }, refused: takeOver is for a standby }
  - { name: a handover, create: { objectStore: { url: "s3://a" }, backup: {} }, update: { handOver: true } }
  - name: a cluster that hands over becomes a standby
    create: { objectStore: { url: "s3://a" }, backup: {}, handOver: true }
    update: { restore: { from: { url: "s3://b" }, follow: true } }
  - { name: a cluster that serves becomes a standby, update: { restore: { from: { url: "s3://b" }, follow: true } }, refused: either handOver or restore.discard }
  - { name: a cluster discards its data, update: { restore: { from: { url: "s3://b" }, follow: true, discard: true } } }
  - { name: a new standby with an old order, update: { restore: { from: { url: "s3://b" }, follow: true, discard: true }, takeOver: FailOver }, refused: no takeOver }
  - { name: discard without follow, create: { restore: { from: { url: "s3://b" }, discard: true } }, refused: needs restore.follow }
  - name: both orders
    create: { objectStore: { url: "s3://a" }, backup: {}, restore: { from: { url: "s3://b" }, follow: true }, takeOver: Promote, handOver: true }
    refused: contradict each other
  - { name: a handover without a backup, update: { handOver: true }, refused: handOver needs backup }
  - { name: allowed addresses, update: { links: { allow: ["old.example.com:9093", "*.example.com", 10.0.0.0/8, "[fd00::/8]:5671"] } } }
  - { name: allowed addresses twice, create: { links: {}, config: { millrace.links.allow: a } }, refused: would compete with links.allow }
