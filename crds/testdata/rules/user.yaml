kind: User
base:
  clusterRef: { name: main }
cases:
  - name: the base is let in
  - { name: cluster changes, update: { clusterRef: { name: other } }, refused: clusterRef is immutable }
  - { name: name, create: { name: "Billing App" } }
  - { name: name changes, create: { name: a }, update: { name: b }, refused: name is immutable }
  - { name: name is added, update: { name: b }, refused: name is immutable }
  - { name: principal as name, create: { name: "User:a", authentication: External }, refused: without the prefix }
  - { name: subject of a token, create: { name: "system:serviceaccount:a:b", authentication: External } }
  - { name: colon with a password, create: { name: "a:b" }, refused: need authentication External }
  - { name: everybody, create: { name: "*", authentication: External }, refused: cannot be a name }
  - { name: the anonymous, create: { name: ANONYMOUS, authentication: External } }
  - { name: password for the anonymous, create: { name: ANONYMOUS }, refused: need authentication External }
  - { name: authentication changes, update: { authentication: PasswordAndCertificate } }

  - { name: password from a Secret, create: { password: { secretKeyRef: { name: a.b }, overlap: 0s } } }
  - { name: Secret of another namespace, create: { password: { secretKeyRef: { name: other/a } } }, refused: does not match }
  - { name: password without use, create: { authentication: Certificate, password: { revision: 1 } }, refused: password needs authentication }
  - { name: revision changes, create: { password: { revision: 1 } }, update: { password: { revision: 2 } } }
  - { name: revision of a given password, create: { password: { secretKeyRef: { name: a }, revision: 1 } }, refused: for a generated password }
  - { name: schedule of a given password, create: { password: { secretKeyRef: { name: a }, rotateEvery: 24h } }, refused: for a generated password }
  - { name: schedule, create: { password: { rotateEvery: 720h, overlap: 24h } } }
  - { name: schedule too short, create: { password: { rotateEvery: 1m, overlap: 1s } }, refused: at least 10m }
  - { name: overlap above the schedule, create: { password: { rotateEvery: 30m } }, refused: only two passwords }
  - { name: overlap of years, create: { password: { overlap: 20000h } }, refused: at most 8760h }

  - { name: certificate, create: { authentication: Certificate, certificate: { validity: 24h } } }
  - { name: certificate without use, create: { certificate: { validity: 24h } }, refused: certificate needs authentication }
  - { name: certificate too short, create: { authentication: Certificate, certificate: { validity: 5m } }, refused: at least 1h }

  - { name: Secret, create: { secret: { name: app } }, update: { secret: { bindingType: rabbitmq } } }
  - { name: binding type is added, update: { secret: { bindingType: rabbitmq } } }
  - { name: Secret is renamed, update: { secret: { name: app } }, refused: secret.name is immutable }

  - name: an ACL of each resource
    create:
      acls:
        - { resource: Topic, name: orders., pattern: Prefix, operations: [Read, Write] }
        - { resource: Topic, name: "*", operations: [All], effect: Deny, host: 10.0.0.1 }
        - { resource: Group, name: billing, operations: [Read], host: "fd00::1" }
        - { resource: Cluster, operations: [IdempotentWrite], host: "*" }
        - { resource: TransactionalId, name: t, operations: [Write, Describe] }
        - { resource: DelegationToken, name: t, operations: [Describe] }
        - { resource: User, name: "User:a", operations: [CreateTokens] }
  - { name: ACL without a name, create: { acls: [{ resource: Topic, operations: [Read] }] }, refused: needs a name }
  - { name: cluster with a name, create: { acls: [{ resource: Cluster, name: main, operations: [Alter] }] }, refused: which has none }
  - { name: prefix of the cluster, create: { acls: [{ resource: Cluster, pattern: Prefix, operations: [Alter] }] }, refused: pattern Prefix needs }
  - { name: prefix with a star, create: { acls: [{ resource: Topic, name: "a.*", pattern: Prefix, operations: [Read] }] }, refused: pattern Prefix needs }
  - { name: no operation, create: { acls: [{ resource: Topic, name: a, operations: [] }] }, refused: at least 1 }
  - { name: foreign to a topic, create: { acls: [{ resource: Topic, name: a, operations: [Read, ClusterAction] }] }, refused: operations on a Topic }
  - { name: foreign to a group, create: { acls: [{ resource: Group, name: a, operations: [Write] }] }, refused: operations on a Group }
  - { name: foreign to the cluster, create: { acls: [{ resource: Cluster, operations: [Read] }] }, refused: operations on a Cluster }
  - { name: foreign to a transaction, create: { acls: [{ resource: TransactionalId, name: a, operations: [Read] }] }, refused: operations on a TransactionalId }
  - { name: foreign to a token, create: { acls: [{ resource: DelegationToken, name: a, operations: [Read] }] }, refused: operations on a DelegationToken }
  - { name: foreign to a user, create: { acls: [{ resource: User, name: a, operations: [Read] }] }, refused: operations on a User }
  - { name: range of hosts, create: { acls: [{ resource: Topic, name: a, operations: [Read], host: 10.0.0.0/8 }] } }
  - { name: name of a host, create: { acls: [{ resource: Topic, name: a, operations: [Read], host: localhost }] }, refused: not a host name }

  - { name: permissions, create: { permissions: [{ read: ".*" }, { vhost: shop, write: "^a" }], topicPermissions: [{ exchange: e, write: "^a" }] } }
  - { name: one vhost twice, create: { permissions: [{ vhost: a }, { vhost: a }] }, refused: uplicate value }
  - { name: tags, create: { tags: [monitoring, editor] } }
  - { name: unknown tag, create: { tags: [admin] }, refused: nsupported value }
  - { name: quotas, create: { quotas: { producerByteRate: 1Mi, consumerByteRate: 1000, requestPercentage: 200, controllerMutationRate: 0.5 } } }
  - { name: negative limit, create: { limits: { maxConnections: -1 } }, refused: at least 0 }
  - { name: retained, update: { deletionPolicy: Retain } }
  - { name: deleted if unused, create: { deletionPolicy: DeleteIfUnused }, refused: Delete or Retain }
