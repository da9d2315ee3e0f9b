# The Millrace operator and its definitions. Generated from the Helm chart by charts/kustomize/update; do not edit.
apiVersion: v1
kind: Namespace
metadata:
  name: millrace
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: millrace
  namespace: "millrace"
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/version: 0.1.0
  name: brokerclusters.millrace.dev
spec:
  group: millrace.dev
  names:
    categories:
    - millrace
    kind: BrokerCluster
    plural: brokerclusters
    shortNames:
    - mbc
    singular: brokercluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.replicas
      name: Brokers
      type: integer
    - description: Brokers that are ready
      jsonPath: .status.readyReplicas
      name: Up
      type: integer
    - description: What the rolling restart does
      jsonPath: .status.roll.phase
      name: Phase
      type: string
    - jsonPath: .status.health.underMinInSync
      name: UnderMinISR
      type: integer
    - jsonPath: .status.health.offline
      name: Offline
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.image
      name: Image
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A cluster of brokers that serve Kafka and AMQP clients.
        properties:
          metadata:
            properties:
              name:
                type: string
            type: object
          spec:
            description: A cluster of brokers.
            properties:
              amqp:
                description: Who may log in by AMQP.
                properties:
                  usersSecret:
                    description: Secret of this namespace with the users. Without
                      one nobody can log in by AMQP.
                    properties:
                      key:
                        default: users
                        description: Key of the Secret that holds the file.
                        maxLength: 253
                        minLength: 1
                        type: string
                      name:
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                required:
                - usersSecret
                type: object
              config:
                additionalProperties:
                  additionalProperties:
                    additionalProperties:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    items:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    maxLength: 1024
                    x-kubernetes-preserve-unknown-fields: true
                  items:
                    additionalProperties:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    items:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    maxLength: 1024
                    x-kubernetes-preserve-unknown-fields: true
                  maxLength: 1024
                  pattern: ^[^\n]*$
                  x-kubernetes-preserve-unknown-fields: true
                description: Broker configs by their Kafka names.
                maxProperties: 128
                type: object
              defaults:
                description: What topics get that do not say.
                properties:
                  minInSync:
                    description: |-
                      Replicas that must hold a record before acks=all succeeds (min.insync.replicas). Absent: one
                      less than replicationFactor, at least 1.
                    format: int32
                    maximum: 15
                    minimum: 1
                    type: integer
                  partitions:
                    description: 'Partitions of a topic (num.partitions). Absent:
                      1.'
                    format: int32
                    maximum: 10000
                    minimum: 1
                    type: integer
                  replicationFactor:
                    description: |-
                      Replicas of each partition (default.replication.factor). Absent: 3, or the number of
                      brokers if that is less.
                    format: int32
                    maximum: 15
                    minimum: 1
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: defaults.minInSync cannot be above defaults.replicationFactor
                  rule: '!has(self.minInSync) || !has(self.replicationFactor) || self.minInSync
                    <= self.replicationFactor'
              image:
                description: 'Image of the brokers. Absent: the operator''s own.'
                maxLength: 512
                minLength: 1
                type: string
              imagePullPolicy:
                default: IfNotPresent
                description: When the kubelet fetches the image.
                enum:
                - IfNotPresent
                - Always
                - Never
                type: string
              imagePullSecrets:
                description: Secrets of this namespace by which a private image is
                  fetched.
                items:
                  description: Credentials of a registry.
                  properties:
                    name:
                      maxLength: 253
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              listeners:
                default:
                  amqp:
                    port: 5672
                  kafka:
                    port: 9092
                description: Ports that clients use.
                properties:
                  amqp:
                    default:
                      port: 5672
                    properties:
                      port:
                        format: int32
                        maximum: 65535
                        minimum: 1024
                        type: integer
                    required:
                    - port
                    type: object
                  kafka:
                    default:
                      port: 9092
                    properties:
                      port:
                        format: int32
                        maximum: 65535
                        minimum: 1024
                        type: integer
                    required:
                    - port
                    type: object
                  management:
                    description: 'RabbitMQ''s management API and metrics; 15672 is
                      what its tools expect. Absent: not served.'
                    properties:
                      port:
                        format: int32
                        maximum: 65535
                        minimum: 1024
                        type: integer
                    required:
                    - port
                    type: object
                type: object
                x-kubernetes-validations:
                - message: listeners need ports of their own
                  rule: self.kafka.port != self.amqp.port
                - message: ports 9644 (admin) and 7644 (peers) are taken
                  rule: '![self.kafka.port, self.amqp.port].exists(p, p in [9644,
                    7644])'
                - message: the port of listeners.management is taken
                  rule: '!has(self.management) || !(self.management.port in [9644,
                    7644, self.kafka.port, self.amqp.port])'
              nodeSelector:
                additionalProperties:
                  type: string
                description: |-
                  Labels that the brokers' nodes must have. Among these nodes brokers are still spread over racks
                  and machines. A broker whose volume lies on one node cannot leave it.
                maxProperties: 32
                type: object
              rack:
                default:
                  key: topology.kubernetes.io/zone
                description: Where a broker's rack comes from, over which replicas
                  are spread.
                properties:
                  key:
                    default: topology.kubernetes.io/zone
                    description: |-
                      Label of the broker's node whose value is the broker's rack. Brokers are spread over its
                      values.
                    maxLength: 317
                    minLength: 1
                    type: string
                type: object
              replicas:
                default: 3
                description: Number of brokers. It can grow.
                format: int32
                maximum: 100
                minimum: 1
                type: integer
                x-kubernetes-validations:
                - message: 'replicas cannot shrink: what a removed broker holds would
                    be lost'
                  rule: self >= oldSelf
              resources:
                description: Compute resources of each broker.
                properties:
                  limits:
                    additionalProperties:
                      maxLength: 1024
                      x-kubernetes-int-or-string: true
                    maxProperties: 16
                    type: object
                  requests:
                    additionalProperties:
                      maxLength: 1024
                      x-kubernetes-int-or-string: true
                    maxProperties: 16
                    type: object
                type: object
              storage:
                description: The disk of each broker. Its size and class are immutable.
                properties:
                  class:
                    description: 'StorageClass. Absent: the cluster''s default class.'
                    maxLength: 253
                    minLength: 1
                    type: string
                  reclaim:
                    default: Retain
                    description: What happens to the volumes when this resource is
                      deleted.
                    enum:
                    - Delete
                    - Retain
                    type: string
                  size:
                    description: Size of each broker's volume.
                    maxLength: 32
                    pattern: ^([0-9]{1,15}(\.[0-9]{1,9})?(Ki|k)?|[0-7]?[0-9]{1,12}(\.[0-9]{1,9})?Mi?|[0-7]?[0-9]{1,9}(\.[0-9]{1,9})?Gi?|[0-7]?[0-9]{1,6}(\.[0-9]{1,9})?Ti?|[0-7]?[0-9]{1,3}(\.[0-9]{1,9})?Pi?)$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: storage.size must be at least 64Mi
                      rule: '!quantity(string(self)).isLessThan(quantity(''64Mi''))'
                required:
                - size
                type: object
                x-kubernetes-validations:
                - message: storage is fixed when the cluster is created
                  rule: self.size == oldSelf.size && has(self.class) == has(oldSelf.class)
                    && (!has(self.class) || self.class == oldSelf.class)
              tolerations:
                description: Taints of nodes that the brokers run on all the same.
                items:
                  description: The pod this Toleration is attached to tolerates any
                    taint that matches the triple <key,value,effect> using the matching
                    operator <operator>.
                  properties:
                    effect:
                      description: Effect indicates the taint effect to match. Empty
                        means match all taint effects. When specified, allowed values
                        are NoSchedule, PreferNoSchedule and NoExecute.
                      type: string
                    key:
                      description: Key is the taint key that the toleration applies
                        to. Empty means match all taint keys. If the key is empty,
                        operator must be Exists; this combination means to match all
                        values and all keys.
                      type: string
                    operator:
                      description: Operator represents a key's relationship to the
                        value. Valid operators are Exists and Equal. Defaults to Equal.
                        Exists is equivalent to wildcard for value, so that a pod
                        can tolerate all taints of a particular category.
                      type: string
                    tolerationSeconds:
                      description: TolerationSeconds represents the period of time
                        the toleration (which must be of effect NoExecute, otherwise
                        this field is ignored) tolerates the taint. By default, it
                        is not set, which means tolerate the taint forever (do not
                        evict). Zero and negative values will be treated as 0 (evict
                        immediately) by the system.
                      format: int64
                      type: integer
                    value:
                      description: Value is the taint value the toleration matches
                        to. If the operator is Exists, the value should be empty,
                        otherwise just a regular string.
                      type: string
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
              update:
                default:
                  strategy: Auto
                description: How a change that needs a restart reaches the brokers.
                properties:
                  strategy:
                    default: Auto
                    description: 'Auto: one broker at a time, as soon as the brokers
                      allow it. Paused: no broker is restarted.'
                    enum:
                    - Auto
                    - Paused
                    type: string
                type: object
            required:
            - storage
            type: object
            x-kubernetes-validations:
            - fieldPath: .config
              message: node.id, cluster.id, broker.rack, listeners, advertised.listeners,
                log.dirs, controller.quorum.voters and millrace.amqp.users.file are
                set by the operator
              rule: '!has(dyn(self).config) || ![''node.id'', ''broker.id'', ''cluster.id'',
                ''broker.rack'', ''listeners'', ''advertised.listeners'', ''log.dirs'',
                ''log.dir'', ''controller.quorum.voters'', ''millrace.amqp.users.file''].exists(k,
                optional.of(dyn(self).config)[k].hasValue())'
            - fieldPath: .config
              message: state default.replication.factor, min.insync.replicas and num.partitions
                as spec.defaults
              rule: '!has(dyn(self).config) || ![''default.replication.factor'', ''min.insync.replicas'',
                ''num.partitions''].exists(k, optional.of(dyn(self).config)[k].hasValue())'
            - fieldPath: .defaults
              message: defaults.replicationFactor cannot be above replicas
              rule: '!has(self.defaults) || !has(self.defaults.replicationFactor)
                || self.defaults.replicationFactor <= self.replicas'
            - fieldPath: .defaults
              message: defaults.minInSync cannot be above replicas
              rule: '!has(self.defaults) || !has(self.defaults.minInSync) || self.defaults.minInSync
                <= self.replicas'
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
              amqpAddress:
                description: Address that AMQP clients connect to.
                type: string
              brokers:
                items:
                  properties:
                    id:
                      format: int32
                      type: integer
                    pod:
                      type: string
                    ready:
                      type: boolean
                    zone:
                      type: string
                  required:
                  - id
                  - pod
                  - ready
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - id
                x-kubernetes-list-type: map
              conditions:
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              controllerId:
                description: Broker that leads the metadata group.
                format: int32
                type: integer
              health:
                description: Partitions that are not as they should be.
                properties:
                  offline:
                    description: Partitions without a leader.
                    format: int32
                    type: integer
                  underMinInSync:
                    description: Partitions that refuse acks=all.
                    format: int32
                    type: integer
                  underReplicated:
                    description: Partitions with fewer in-sync replicas than replicas.
                    format: int32
                    type: integer
                required:
                - offline
                - underMinInSync
                - underReplicated
                type: object
              image:
                type: string
              kafkaBootstrap:
                description: Address that Kafka clients start from.
                type: string
              observedGeneration:
                description: Generation of the spec that the rest speaks of.
                format: int64
                type: integer
              readyReplicas:
                description: Brokers that are ready.
                format: int32
                type: integer
              replicas:
                description: Brokers that exist, for /scale.
                format: int32
                type: integer
              roll:
                description: A rolling restart.
                properties:
                  current:
                    description: The restart under way. Written before the pod is
                      deleted, so that nobody deletes it twice.
                    properties:
                      permit:
                        description: The brokers' permit for it.
                        type: string
                      pod:
                        type: string
                      uid:
                        description: Uid of the pod that is to go; another uid means
                          that it is gone.
                        type: string
                    required:
                    - pod
                    - uid
                    type: object
                  done:
                    description: Brokers that run the target, of `total`.
                    format: int32
                    type: integer
                  phase:
                    enum:
                    - Idle
                    - Rolling
                    - Paused
                    - Blocked
                    type: string
                  target:
                    description: Hash of what every broker's pod should run.
                    type: string
                  total:
                    format: int32
                    type: integer
                  waitingFor:
                    description: What is waited for.
                    items:
                      type: string
                    type: array
                required:
                - done
                - phase
                - target
                - total
                type: object
              selector:
                description: Selector of the brokers' pods, for /scale.
                type: string
            type: object
        required:
        - spec
        title: BrokerCluster
        type: object
        x-kubernetes-validations:
        - fieldPath: .metadata.name
          message: 'metadata.name also names Services and pods: start it with a letter,
            use only a-z, 0-9 and ''-'', and at most 40 characters'
          optionalOldSelf: true
          rule: (size(self.metadata.name) <= 40 && self.metadata.name.matches('^[a-z][-a-z0-9]*$'))
            || (oldSelf != null && oldSelf.hasValue())
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/version: 0.1.0
  name: consumergroups.millrace.dev
spec:
  group: millrace.dev
  names:
    categories:
    - millrace
    kind: ConsumerGroup
    plural: consumergroups
    shortNames:
    - mcg
    singular: consumergroup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.members
      name: Members
      type: integer
    - description: Age of the oldest record not committed yet
      jsonPath: .status.lag.maxTime
      name: Lag(s)
      type: string
    - description: Records not committed yet
      jsonPath: .status.lag.records
      name: Lag
      type: integer
    - jsonPath: .status.conditions[?(@.type=="LagWithinSLO")].status
      name: SLO
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'A consumer group that is watched: what it should read and how
          far behind it may be.'
        properties:
          spec:
            description: A consumer group that is watched.
            properties:
              clusterRef:
                description: The BrokerCluster, in this namespace, that serves the
                  group. Immutable.
                properties:
                  name:
                    description: Name of the BrokerCluster.
                    maxLength: 63
                    minLength: 1
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: clusterRef is immutable
                  rule: self == oldSelf
              deletionPolicy:
                default: Retain
                description: |-
                  What happens to the group and its offsets when this resource is deleted. Delete waits until
                  the group has no members.
                enum:
                - Delete
                - Retain
                type: string
              groupId:
                description: The group's id, where it differs from metadata.name.
                  Immutable.
                maxLength: 249
                minLength: 1
                type: string
              slo:
                description: How far behind the group may be.
                properties:
                  maxLagRecords:
                    description: Greatest number of records not committed yet, over
                      all declared topics.
                    format: int64
                    minimum: 0
                    type: integer
                  maxLagTime:
                    description: Greatest age of the oldest record not committed yet.
                    maxLength: 32
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: slo.maxLagTime must be at least 1s and below 292 years,
                        like 90s, 168h or 1h30m
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('2562047h')
                type: object
                x-kubernetes-validations:
                - message: slo needs maxLagTime or maxLagRecords
                  rule: has(self.maxLagTime) || has(self.maxLagRecords)
              topics:
                description: Topics that the group is expected to read, by their names
                  in the brokers.
                items:
                  maxLength: 249
                  minLength: 1
                  type: string
                maxItems: 200
                minItems: 1
                type: array
                x-kubernetes-list-type: set
            required:
            - clusterRef
            - topics
            type: object
            x-kubernetes-validations:
            - fieldPath: .groupId
              message: groupId is immutable
              rule: has(self.groupId) == has(oldSelf.groupId) && (!has(self.groupId)
                || self.groupId == oldSelf.groupId)
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw.
            properties:
              conditions:
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              groupId:
                description: The group's id in the brokers.
                type: string
              lag:
                description: Lag over the declared topics.
                properties:
                  maxTime:
                    description: Age of the oldest record not committed yet.
                    maxLength: 32
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                    type: string
                  records:
                    description: Records not committed yet.
                    format: int64
                    type: integer
                required:
                - maxTime
                - records
                type: object
              members:
                format: int32
                type: integer
              observedGeneration:
                description: Generation of the spec that the rest speaks of.
                format: int64
                type: integer
              state:
                description: State as Kafka's tools name it; absent while no client
                  has made the group.
                type: string
              uncommitted:
                description: Declared topics without any committed offset of this
                  group.
                items:
                  type: string
                type: array
            type: object
        required:
        - spec
        title: ConsumerGroup
        type: object
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/version: 0.1.0
  name: exchanges.millrace.dev
spec:
  group: millrace.dev
  names:
    categories:
    - millrace
    kind: Exchange
    plural: exchanges
    shortNames:
    - mx
    singular: exchange
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - jsonPath: .spec.vhost
      name: Vhost
      type: string
    - jsonPath: .spec.type
      name: Type
      type: string
    - description: Declared bindings that are in place
      jsonPath: .status.bound
      name: Bound
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: An AMQP exchange and the bindings that leave it.
        properties:
          spec:
            description: An AMQP exchange and the bindings that leave it.
            properties:
              alternateExchange:
                description: Exchange that takes what no binding here matches. Immutable.
                maxLength: 255
                minLength: 1
                type: string
              bindingPolicy:
                default: Additive
                description: 'Additive: bindings made by others stay. Exclusive: a
                  binding that is not listed here goes.'
                enum:
                - Additive
                - Exclusive
                type: string
              bindings:
                description: Where messages go. Merged by name, so that several owners
                  can each apply their own entries.
                items:
                  description: One binding from the exchange to a queue or another
                    exchange.
                  properties:
                    destination:
                      description: A queue or an exchange of the same vhost, by its
                        name in the brokers.
                      properties:
                        exchange:
                          maxLength: 255
                          minLength: 1
                          type: string
                        queue:
                          maxLength: 255
                          minLength: 1
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: a destination is exactly one of queue and exchange
                        rule: has(self.queue) != has(self.exchange)
                    headers:
                      description: Headers to match, at an exchange of type Headers.
                      properties:
                        match:
                          default: All
                          description: x-match of the binding.
                          enum:
                          - All
                          - Any
                          - AllWithX
                          - AnyWithX
                          type: string
                        values:
                          additionalProperties:
                            additionalProperties:
                              additionalProperties:
                                maxItems: 0
                                maxLength: 1024
                                maxProperties: 0
                                x-kubernetes-preserve-unknown-fields: true
                              items:
                                maxItems: 0
                                maxLength: 1024
                                maxProperties: 0
                                x-kubernetes-preserve-unknown-fields: true
                              maxLength: 1024
                              x-kubernetes-preserve-unknown-fields: true
                            items:
                              additionalProperties:
                                maxItems: 0
                                maxLength: 1024
                                maxProperties: 0
                                x-kubernetes-preserve-unknown-fields: true
                              items:
                                maxItems: 0
                                maxLength: 1024
                                maxProperties: 0
                                x-kubernetes-preserve-unknown-fields: true
                              maxLength: 1024
                              x-kubernetes-preserve-unknown-fields: true
                            maxLength: 1024
                            x-kubernetes-preserve-unknown-fields: true
                          maxProperties: 64
                          type: object
                      required:
                      - values
                      type: object
                    name:
                      description: Name of the entry in this list.
                      maxLength: 63
                      minLength: 1
                      type: string
                    routingKey:
                      default: ""
                      description: Routing key, pattern or weight, at most 255 bytes.
                      maxLength: 255
                      type: string
                  required:
                  - destination
                  - name
                  type: object
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              clusterRef:
                description: The BrokerCluster, in this namespace, that holds the
                  exchange. Immutable.
                properties:
                  name:
                    description: Name of the BrokerCluster.
                    maxLength: 63
                    minLength: 1
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: clusterRef is immutable
                  rule: self == oldSelf
              deletionPolicy:
                description: |-
                  What happens to the exchange when this resource is deleted. Absent: Delete if this resource
                  created the exchange, Retain if it was there before.
                enum:
                - Delete
                - Retain
                - null
                type: string
              durable:
                default: true
                description: Whether the exchange outlives a restart of the brokers.
                  Immutable.
                type: boolean
                x-kubernetes-validations:
                - message: durable is fixed when the exchange is declared
                  rule: self == oldSelf
              hashOn:
                description: |-
                  What of a message decides where it goes, at an exchange of type ConsistentHash. Absent: the routing
                  key. Immutable.
                properties:
                  header:
                    maxLength: 255
                    minLength: 1
                    type: string
                  property:
                    enum:
                    - CorrelationId
                    - MessageId
                    - Timestamp
                    - null
                    type: string
                type: object
                x-kubernetes-validations:
                - message: hashOn is exactly one of header and property
                  rule: has(self.header) != has(self.property)
              name:
                description: Name of the exchange in the brokers, where it differs
                  from metadata.name. Immutable.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: names that begin with 'amq.' belong to the broker
                  rule: '!self.startsWith(''amq.'')'
              type:
                description: How a message finds its bindings. Immutable.
                enum:
                - Direct
                - Fanout
                - Topic
                - Headers
                - ConsistentHash
                - ModulusHash
                - Random
                - LocalRandom
                type: string
                x-kubernetes-validations:
                - message: type is fixed when the exchange is declared
                  rule: self == oldSelf
              vhost:
                default: /
                description: Virtual host. Immutable.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: vhost is immutable
                  rule: self == oldSelf
            required:
            - clusterRef
            - type
            type: object
            x-kubernetes-validations:
            - fieldPath: .name
              message: 'name is immutable: another name is another exchange'
              rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name
                == oldSelf.name)
            - fieldPath: .alternateExchange
              message: alternateExchange is fixed when the exchange is declared
              rule: has(self.alternateExchange) == has(oldSelf.alternateExchange)
                && (!has(self.alternateExchange) || self.alternateExchange == oldSelf.alternateExchange)
            - fieldPath: .bindings
              message: a binding has headers only at an exchange of type Headers
              rule: self.type == 'Headers' || !has(self.bindings) || self.bindings.all(b,
                !has(b.headers))
            - fieldPath: .bindings
              message: at an exchange of type ConsistentHash the routing key of a
                binding is its weight, 1 to 10000
              rule: self.type != 'ConsistentHash' || !has(self.bindings) || self.bindings.all(b,
                b.routingKey.matches('^([1-9][0-9]{0,3}|10000)$'))
            - fieldPath: .bindings
              message: an exchange of type LocalRandom has bindings to queues, without
                a routing key
              rule: self.type != 'LocalRandom' || !has(self.bindings) || self.bindings.all(b,
                b.routingKey == '' && has(b.destination.queue))
            - fieldPath: .hashOn
              message: only an exchange of type ConsistentHash has hashOn
              rule: self.type == 'ConsistentHash' || !has(self.hashOn)
            - fieldPath: .hashOn
              message: hashOn is fixed when the exchange is declared
              rule: has(self.hashOn) == has(oldSelf.hashOn) && (!has(self.hashOn)
                || self.hashOn == oldSelf.hashOn)
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
              bindings:
                description: |-
                  Bindings that this resource has made or is waiting to make. An entry that leaves the spec is
                  unbound by what is remembered here.
                items:
                  properties:
                    binding:
                      description: What was bound.
                      properties:
                        destination:
                          description: A queue or an exchange of the same vhost, by
                            its name in the brokers.
                          properties:
                            exchange:
                              maxLength: 255
                              minLength: 1
                              type: string
                            queue:
                              maxLength: 255
                              minLength: 1
                              type: string
                          type: object
                          x-kubernetes-validations:
                          - message: a destination is exactly one of queue and exchange
                            rule: has(self.queue) != has(self.exchange)
                        headers:
                          description: Headers to match, at an exchange of type Headers.
                          properties:
                            match:
                              default: All
                              description: x-match of the binding.
                              enum:
                              - All
                              - Any
                              - AllWithX
                              - AnyWithX
                              type: string
                            values:
                              additionalProperties:
                                additionalProperties:
                                  additionalProperties:
                                    maxItems: 0
                                    maxLength: 1024
                                    maxProperties: 0
                                    x-kubernetes-preserve-unknown-fields: true
                                  items:
                                    maxItems: 0
                                    maxLength: 1024
                                    maxProperties: 0
                                    x-kubernetes-preserve-unknown-fields: true
                                  maxLength: 1024
                                  x-kubernetes-preserve-unknown-fields: true
                                items:
                                  additionalProperties:
                                    maxItems: 0
                                    maxLength: 1024
                                    maxProperties: 0
                                    x-kubernetes-preserve-unknown-fields: true
                                  items:
                                    maxItems: 0
                                    maxLength: 1024
                                    maxProperties: 0
                                    x-kubernetes-preserve-unknown-fields: true
                                  maxLength: 1024
                                  x-kubernetes-preserve-unknown-fields: true
                                maxLength: 1024
                                x-kubernetes-preserve-unknown-fields: true
                              maxProperties: 64
                              type: object
                          required:
                          - values
                          type: object
                        name:
                          description: Name of the entry in this list.
                          maxLength: 63
                          minLength: 1
                          type: string
                        routingKey:
                          default: ""
                          description: Routing key, pattern or weight, at most 255
                            bytes.
                          maxLength: 255
                          type: string
                      required:
                      - destination
                      - name
                      type: object
                    name:
                      type: string
                    state:
                      enum:
                      - Bound
                      - DestinationAbsent
                      type: string
                  required:
                  - binding
                  - name
                  - state
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              bound:
                description: Declared bindings that are in place.
                format: int32
                type: integer
              conditions:
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              name:
                description: Name in the brokers.
                type: string
              observedGeneration:
                description: Generation of the spec that the rest speaks of.
                format: int64
                type: integer
              origin:
                description: Who brought the broker's object into being, as far as
                  a resource knows.
                enum:
                - Created
                - Adopted
                type: string
            type: object
        required:
        - spec
        title: Exchange
        type: object
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/version: 0.1.0
  name: queues.millrace.dev
spec:
  group: millrace.dev
  names:
    categories:
    - millrace
    kind: Queue
    plural: queues
    shortNames:
    - mq
    singular: queue
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - jsonPath: .spec.vhost
      name: Vhost
      type: string
    - jsonPath: .spec.type
      name: Type
      type: string
    - description: Messages ready to be delivered
      jsonPath: .status.ready
      name: Messages
      type: integer
    - jsonPath: .status.unacked
      name: Unacked
      type: integer
    - jsonPath: .status.consumers
      name: Consumers
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: An AMQP queue that any AMQP 0-9-1 client publishes to and consumes
          from.
        properties:
          spec:
            description: An AMQP queue.
            properties:
              arguments:
                additionalProperties:
                  additionalProperties:
                    additionalProperties:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    items:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    maxLength: 1024
                    x-kubernetes-preserve-unknown-fields: true
                  items:
                    additionalProperties:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    items:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    maxLength: 1024
                    x-kubernetes-preserve-unknown-fields: true
                  maxLength: 1024
                  x-kubernetes-preserve-unknown-fields: true
                description: 'Other queue arguments by their AMQP names: strings,
                  numbers, booleans, lists or tables. Immutable.'
                maxProperties: 64
                type: object
              clusterRef:
                description: The BrokerCluster, in this namespace, that holds the
                  queue. Immutable.
                properties:
                  name:
                    description: Name of the BrokerCluster.
                    maxLength: 63
                    minLength: 1
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: clusterRef is immutable
                  rule: self == oldSelf
              deadLetter:
                description: Where rejected, expired, overflowing and too often delivered
                  messages go. Immutable.
                properties:
                  exchange:
                    description: |-
                      Exchange that dead letters are published to; empty = the default exchange, which takes the
                      routing key for a queue name.
                    maxLength: 255
                    type: string
                  routingKey:
                    description: 'Routing key of the dead letters. Absent: the message''s
                      own.'
                    maxLength: 255
                    type: string
                required:
                - exchange
                type: object
              deletionPolicy:
                description: |-
                  What happens to the queue and its messages when this resource is deleted. Absent: Delete if
                  this resource created the queue, Retain if it was there before.
                enum:
                - Delete
                - Retain
                - null
                type: string
              deliveryLimit:
                description: Deliveries of one message before it is dead-lettered
                  or dropped. Quorum only. Immutable.
                format: int64
                maximum: 1000000
                minimum: 1
                type: integer
              durable:
                default: true
                description: Whether the queue outlives a restart of its broker. Immutable.
                type: boolean
                x-kubernetes-validations:
                - message: durable is fixed when the queue is declared
                  rule: self == oldSelf
              maxLength:
                description: Ready messages kept; the oldest go first. Immutable.
                format: int64
                maximum: 1000000000000
                minimum: 1
                type: integer
              messageTtl:
                description: Age at which a message expires. Immutable.
                maxLength: 32
                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                type: string
                x-kubernetes-validations:
                - message: messageTtl must be at least 1ms and below 292 years, like
                    90s, 168h or 1h30m
                  rule: duration(self) >= duration('1ms') && duration(self) <= duration('2562047h')
              name:
                description: Name of the queue in the brokers, where it differs from
                  metadata.name. Immutable.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: names that begin with 'amq.' belong to the broker
                  rule: '!self.startsWith(''amq.'')'
              type:
                default: Quorum
                description: |-
                  Quorum: replicated by Raft, survives the loss of a minority. Classic: on one broker.
                  Stream: a topic, which consumers read without taking anything away. Immutable.
                enum:
                - Quorum
                - Classic
                - Stream
                type: string
                x-kubernetes-validations:
                - message: type is fixed when the queue is declared
                  rule: self == oldSelf
              vhost:
                default: /
                description: Virtual host. Immutable.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: vhost is immutable
                  rule: self == oldSelf
            required:
            - clusterRef
            type: object
            x-kubernetes-validations:
            - fieldPath: .name
              message: 'name is immutable: another name is another queue'
              rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name
                == oldSelf.name)
            - fieldPath: .durable
              message: a Quorum queue or Stream is always durable
              rule: self.type == 'Classic' || self.durable
            - fieldPath: .deliveryLimit
              message: deliveryLimit needs type Quorum
              rule: self.type == 'Quorum' || !has(self.deliveryLimit)
            - fieldPath: .type
              message: 'a Stream has no deadLetter, maxLength or messageTtl: bound
                it by the arguments x-max-age and x-max-length-bytes'
              rule: self.type != 'Stream' || (!has(self.deadLetter) && !has(self.maxLength)
                && !has(self.messageTtl))
            - fieldPath: .deadLetter
              message: deadLetter is fixed when the queue is declared
              rule: has(self.deadLetter) == has(oldSelf.deadLetter) && (!has(self.deadLetter)
                || self.deadLetter == oldSelf.deadLetter)
            - fieldPath: .deliveryLimit
              message: deliveryLimit is fixed when the queue is declared
              rule: has(self.deliveryLimit) == has(oldSelf.deliveryLimit) && (!has(self.deliveryLimit)
                || self.deliveryLimit == oldSelf.deliveryLimit)
            - fieldPath: .maxLength
              message: maxLength is fixed when the queue is declared
              rule: has(self.maxLength) == has(oldSelf.maxLength) && (!has(self.maxLength)
                || self.maxLength == oldSelf.maxLength)
            - fieldPath: .messageTtl
              message: messageTtl is fixed when the queue is declared
              rule: has(self.messageTtl) == has(oldSelf.messageTtl) && (!has(self.messageTtl)
                || duration(self.messageTtl) == duration(oldSelf.messageTtl))
            - fieldPath: .arguments
              message: arguments are fixed when the queue is declared
              rule: has(dyn(self).arguments) == has(dyn(oldSelf).arguments) && (!has(dyn(self).arguments)
                || [dyn(self).arguments] == [dyn(oldSelf).arguments])
            - fieldPath: .arguments
              message: type, deadLetter, deliveryLimit, maxLength and messageTtl are
                fields of their own
              rule: '!has(dyn(self).arguments) || ![''x-queue-type'', ''x-dead-letter-exchange'',
                ''x-dead-letter-routing-key'', ''x-delivery-limit'', ''x-max-length'',
                ''x-message-ttl''].exists(k, optional.of(dyn(self).arguments)[k].hasValue())'
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
              conditions:
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              consumers:
                format: int64
                type: integer
              name:
                description: Name in the brokers.
                type: string
              observedGeneration:
                description: Generation of the spec that the rest speaks of.
                format: int64
                type: integer
              origin:
                description: Who brought the broker's object into being, as far as
                  a resource knows.
                enum:
                - Created
                - Adopted
                type: string
              ready:
                description: Messages ready to be delivered.
                format: int64
                type: integer
              unacked:
                description: Messages delivered and not settled yet.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: Queue
        type: object
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/version: 0.1.0
  name: topics.millrace.dev
spec:
  group: millrace.dev
  names:
    categories:
    - millrace
    kind: Topic
    plural: topics
    shortNames:
    - mt
    singular: topic
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - jsonPath: .status.partitions
      name: Partitions
      type: integer
    - description: Replicas of each partition
      jsonPath: .status.replicationFactor
      name: RF
      type: integer
    - jsonPath: .spec.minInSync
      name: MinISR
      type: integer
    - jsonPath: .spec.retention.time
      name: Retention
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'A topic: a partitioned, replicated log that any Kafka client
          reads and writes.'
        properties:
          spec:
            description: 'A topic: a partitioned, replicated log.'
            properties:
              clusterRef:
                description: The BrokerCluster, in this namespace, that holds the
                  topic. Immutable.
                properties:
                  name:
                    description: Name of the BrokerCluster.
                    maxLength: 63
                    minLength: 1
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: clusterRef is immutable
                  rule: self == oldSelf
              config:
                additionalProperties:
                  additionalProperties:
                    additionalProperties:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    items:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    maxLength: 1024
                    x-kubernetes-preserve-unknown-fields: true
                  items:
                    additionalProperties:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    items:
                      maxItems: 0
                      maxLength: 1024
                      maxProperties: 0
                      x-kubernetes-preserve-unknown-fields: true
                    maxLength: 1024
                    x-kubernetes-preserve-unknown-fields: true
                  maxLength: 1024
                  x-kubernetes-preserve-unknown-fields: true
                description: 'Other topic configs by their Kafka names, e.g. `max.message.bytes`:
                  strings, numbers, booleans or lists.'
                maxProperties: 64
                type: object
              deletionPolicy:
                description: |-
                  What happens to the topic and its records when this resource is deleted. Absent: Delete if
                  this resource created the topic, Retain if the topic was there before.
                enum:
                - Delete
                - Retain
                - null
                type: string
              minInSync:
                description: |-
                  Replicas that must hold a record before a write with acks=all succeeds
                  (min.insync.replicas). Absent: the cluster's default.
                format: int32
                maximum: 15
                minimum: 1
                type: integer
              name:
                description: Name of the topic in the brokers, where it differs from
                  metadata.name. Immutable.
                maxLength: 249
                minLength: 1
                pattern: ^[a-zA-Z0-9._-]+$
                type: string
                x-kubernetes-validations:
                - message: a topic cannot be named '.' or '..'
                  rule: self != '.' && self != '..'
                - message: names that begin with '__' belong to the cluster
                  rule: '!self.startsWith(''__'')'
              partitions:
                description: |-
                  Number of partitions; grows only. Adding some changes which partition a key goes to. Absent:
                  the cluster's default at creation.
                format: int32
                maximum: 10000
                minimum: 1
                type: integer
                x-kubernetes-validations:
                - message: 'partitions cannot shrink: records of a removed partition
                    would be lost; create another topic instead'
                  rule: self >= oldSelf
              replicationFactor:
                description: 'Replicas of each partition, at most the number of brokers.
                  Absent: the cluster''s default.'
                format: int32
                maximum: 15
                minimum: 1
                type: integer
              retention:
                description: 'How long and how much is kept. Absent: the cluster''s
                  default.'
                properties:
                  bytes:
                    description: Bytes kept per partition (retention.bytes).
                    maxLength: 32
                    pattern: ^([0-9]{1,15}(\.[0-9]{1,9})?(Ki|k)?|[0-7]?[0-9]{1,12}(\.[0-9]{1,9})?Mi?|[0-7]?[0-9]{1,9}(\.[0-9]{1,9})?Gi?|[0-7]?[0-9]{1,6}(\.[0-9]{1,9})?Ti?|[0-7]?[0-9]{1,3}(\.[0-9]{1,9})?Pi?)$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: retention.bytes must be above 0, like 1048576, 500M
                        or 10Gi; leave it out for the default of the cluster
                      rule: quantity(string(self)).isGreaterThan(quantity('0'))
                  time:
                    description: |-
                      Age of the newest record of a segment at which the segment goes (retention.ms), or
                      Unlimited.
                    maxLength: 32
                    pattern: ^(Unlimited|([0-9]+(\.[0-9]+)?(ms|s|m|h))+)$
                    type: string
                    x-kubernetes-validations:
                    - message: retention.time must be at least 1s and below 292 years,
                        like 90s, 168h or 1h30m, or Unlimited
                      rule: self == 'Unlimited' || duration(self) >= duration('1s')
                        && duration(self) <= duration('2562047h')
                type: object
            required:
            - clusterRef
            type: object
            x-kubernetes-validations:
            - fieldPath: .name
              message: 'name is immutable: another name is another topic'
              rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name
                == oldSelf.name)
            - fieldPath: .partitions
              message: partitions cannot be taken back once stated
              rule: '!has(oldSelf.partitions) || has(self.partitions)'
            - fieldPath: .minInSync
              message: 'minInSync cannot be above replicationFactor: no write with
                acks=all could ever succeed'
              rule: '!has(self.minInSync) || !has(self.replicationFactor) || self.minInSync
                <= self.replicationFactor'
            - fieldPath: .config
              message: state min.insync.replicas as spec.minInSync
              rule: '!has(dyn(self).config) || ![''min.insync.replicas''].exists(k,
                optional.of(dyn(self).config)[k].hasValue())'
            - fieldPath: .config
              message: state retention.ms as spec.retention.time
              rule: '!has(dyn(self).config) || ![''retention.ms''].exists(k, optional.of(dyn(self).config)[k].hasValue())'
            - fieldPath: .config
              message: state retention.bytes as spec.retention.bytes
              rule: '!has(dyn(self).config) || ![''retention.bytes''].exists(k, optional.of(dyn(self).config)[k].hasValue())'
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
              conditions:
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              health:
                description: Partitions that are not as they should be.
                properties:
                  offline:
                    description: Partitions without a leader.
                    format: int32
                    type: integer
                  underMinInSync:
                    description: Partitions that refuse acks=all.
                    format: int32
                    type: integer
                  underReplicated:
                    description: Partitions with fewer in-sync replicas than replicas.
                    format: int32
                    type: integer
                required:
                - offline
                - underMinInSync
                - underReplicated
                type: object
              managedConfigs:
                description: Configs that this resource has set. One that leaves the
                  spec goes back to its default.
                items:
                  type: string
                type: array
              name:
                description: Name in the brokers.
                type: string
              observedGeneration:
                description: Generation of the spec that the rest speaks of.
                format: int64
                type: integer
              origin:
                description: Who brought the broker's object into being, as far as
                  a resource knows.
                enum:
                - Created
                - Adopted
                type: string
              partitions:
                format: int32
                type: integer
              replicationFactor:
                format: int32
                type: integer
              topicId:
                description: The brokers' id of the topic; another one means that
                  it was deleted and created anew.
                type: string
            type: object
        required:
        - spec
        title: Topic
        type: object
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
---
# What the operator does where it watches, verb by verb.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "millrace:millrace"
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
rules:
  # Reads the resources.
  - apiGroups: [millrace.dev]
    resources: [brokerclusters, topics, queues, exchanges, consumergroups]
    verbs: [list, watch]
  # Looks at what lives in the brokers before it acts there, and sets its finalizer.
  - apiGroups: [millrace.dev]
    resources: [topics, queues, exchanges, consumergroups]
    verbs: [get, patch]
  # Where owner references are guarded: own objects that block the owner's deletion.
  - apiGroups: [millrace.dev]
    resources: [brokerclusters/finalizers]
    verbs: [update]
  - apiGroups: [millrace.dev]
    resources: [brokerclusters/status, topics/status, queues/status, exchanges/status, consumergroups/status]
    verbs: [patch]
  # Applies a cluster's objects (apply is patch, and create for what is new), after it has read whose they are.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [""]
    resources: [configmaps, services, serviceaccounts]
    verbs: [get, create, patch]
  # Removes configurations that no broker runs with any more.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [list, delete]
  # Finds the volumes that an earlier cluster of the same name left.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, create, patch]
  # Sees the brokers' pods, writes their rack on them, restarts them. Creates pods only in dry runs.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, create, patch, delete]
  # Reads why a StatefulSet cannot create a pod.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# A broker's rack is a label of its node.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "millrace:millrace-nodes"
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: millrace:millrace-view
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [millrace.dev]
    resources: [brokerclusters, topics, queues, exchanges, consumergroups]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: millrace:millrace-edit
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [millrace.dev]
    resources: [brokerclusters, topics, queues, exchanges, consumergroups]
    verbs: [create, update, patch, delete, deletecollection]
  - apiGroups: [millrace.dev]
    resources: [brokerclusters/scale]
    verbs: [get, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "millrace:millrace"
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "millrace:millrace" }
subjects: [{ kind: ServiceAccount, name: millrace, namespace: "millrace" }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "millrace:millrace-nodes"
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "millrace:millrace-nodes" }
subjects: [{ kind: ServiceAccount, name: millrace, namespace: "millrace" }]
---
# One of several operators leads.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: millrace-lease
  namespace: "millrace"
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [millrace]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: millrace-lease
  namespace: "millrace"
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: millrace-lease }
subjects: [{ kind: ServiceAccount, name: millrace, namespace: "millrace" }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: millrace
  namespace: "millrace"
  labels:
    app.kubernetes.io/name: millrace
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: "millrace"
    app.kubernetes.io/version: "0.1.0"
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: millrace
      app.kubernetes.io/component: operator
      app.kubernetes.io/instance: "millrace"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: millrace
        app.kubernetes.io/component: operator
        app.kubernetes.io/instance: "millrace"
        app.kubernetes.io/version: "0.1.0"
    spec:
      serviceAccountName: millrace
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: operator
          image: millrace:0.1.0
          imagePullPolicy: IfNotPresent
          command: [/millrace]
          args: [operator, --lease-name, millrace]
          env:
            - { name: RUST_LOG, value: "info" }
            - { name: MILLRACE_BROKER_IMAGE, value: "millrace:0.1.0" }
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: MILLRACE_LEASE_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
          ports:
            - { name: metrics, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 20
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 20m
              memory: 64Mi
      # Two operators on one machine would fail as one.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: millrace
              app.kubernetes.io/component: operator
              app.kubernetes.io/instance: "millrace"
