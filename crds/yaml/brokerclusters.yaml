# Generated from the types in crds/src; `UPDATE=1 cargo test -p crds` rewrites it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
              allowedNamespaces:
                description: |-
                  Other namespaces whose resources may name this cluster in clusterRef. "*" allows every
                  namespace. The cluster's own namespace is always allowed.
                items:
                  maxLength: 63
                  pattern: ^(\*|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                  type: string
                maxItems: 256
                type: array
              amqp:
                description: Who may log in by AMQP.
                properties:
                  usersSecret:
                    description: Secret of this namespace with the users. Without one nobody can log in by AMQP.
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
                    description: "Partitions of a topic (num.partitions). Absent: 1."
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
                  rule: "!has(self.minInSync) || !has(self.replicationFactor) || self.minInSync <= self.replicationFactor"
              image:
                description: "Image of the brokers. Absent: the operator's own."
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
                description: Secrets of this namespace by which a private image is fetched.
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
                    description: "RabbitMQ's management API and metrics; 15672 is what its tools expect. Absent: not served."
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
                  rule: "![self.kafka.port, self.amqp.port].exists(p, p in [9644, 7644])"
                - message: the port of listeners.management is taken
                  rule: "!has(self.management) || !(self.management.port in [9644, 7644, self.kafka.port, self.amqp.port])"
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
                description: Where a broker's rack comes from, over which replicas are spread.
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
                - message: "replicas cannot shrink: what a removed broker holds would be lost"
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
                    description: "StorageClass. Absent: the cluster's default class."
                    maxLength: 253
                    minLength: 1
                    type: string
                  reclaim:
                    default: Retain
                    description: What happens to the volumes when this resource is deleted.
                    enum:
                    - Delete
                    - Retain
                    type: string
                  size:
                    description: Size of each broker's volume.
                    maxLength: 32
                    pattern: >-
                      ^([0-9]{1,15}(\.[0-9]{1,9})?(Ki|k)?|[0-7]?[0-9]{1,12}(\.[0-9]{1,9})?Mi?|[0-7]?[0-9]{1,9}(\.[0-9]{1,9})?Gi?|[0-7]?[0-9]{1,6}(\.[0-9]{1,9})?Ti?|[0-7]?[0-9]{1,3}(\.[0-9]{1,9})?Pi?)$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: storage.size must be at least 64Mi
                      rule: "!quantity(string(self)).isLessThan(quantity('64Mi'))"
                required:
                - size
                type: object
                x-kubernetes-validations:
                - message: storage is fixed when the cluster is created
                  rule: >-
                    self.size == oldSelf.size && has(self.class) == has(oldSelf.class) &&
                    (!has(self.class) || self.class == oldSelf.class)
              tolerations:
                description: Taints of nodes that the brokers run on all the same.
                items:
                  description: >-
                    The pod this Toleration is attached to tolerates any taint that matches the
                    triple <key,value,effect> using the matching operator <operator>.
                  properties:
                    effect:
                      description: >-
                        Effect indicates the taint effect to match. Empty means match all taint
                        effects. When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                      type: string
                    key:
                      description: >-
                        Key is the taint key that the toleration applies to. Empty means match all
                        taint keys. If the key is empty, operator must be Exists; this combination means to
                        match all values and all keys.
                      type: string
                    operator:
                      description: >-
                        Operator represents a key's relationship to the value. Valid operators are
                        Exists and Equal. Defaults to Equal. Exists is equivalent to wildcard for value, so
                        that a pod can tolerate all taints of a particular category.
                      type: string
                    tolerationSeconds:
                      description: >-
                        TolerationSeconds represents the period of time the toleration (which must be
                        of effect NoExecute, otherwise this field is ignored) tolerates the taint. By
                        default, it is not set, which means tolerate the taint forever (do not evict). Zero
                        and negative values will be treated as 0 (evict immediately) by the system.
                      format: int64
                      type: integer
                    value:
                      description: >-
                        Value is the taint value the toleration matches to. If the operator is Exists,
                        the value should be empty, otherwise just a regular string.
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
                    description: "Auto: one broker at a time, as soon as the brokers allow it. Paused: no broker is restarted."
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
              message: >-
                node.id, cluster.id, broker.rack, listeners, advertised.listeners, log.dirs,
                controller.quorum.voters and millrace.amqp.users.file are set by the operator
              rule: "!has(dyn(self).config) || !['node.id', 'broker.id', 'cluster.id', 'broker.rack', 'listeners', 'advertised.listeners', 'log.dirs', 'log.dir', 'controller.quorum.voters', 'millrace.amqp.users.file'].exists(k, optional.of(dyn(self).config)[k].hasValue())"
            - fieldPath: .config
              message: >-
                state default.replication.factor, min.insync.replicas and num.partitions as
                spec.defaults
              rule: "!has(dyn(self).config) || !['default.replication.factor', 'min.insync.replicas', 'num.partitions'].exists(k, optional.of(dyn(self).config)[k].hasValue())"
            - fieldPath: .defaults
              message: defaults.replicationFactor cannot be above replicas
              rule: "!has(self.defaults) || !has(self.defaults.replicationFactor) || self.defaults.replicationFactor <= self.replicas"
            - fieldPath: .defaults
              message: defaults.minInSync cannot be above replicas
              rule: "!has(self.defaults) || !has(self.defaults.minInSync) || self.defaults.minInSync <= self.replicas"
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
                  description: >-
                    Condition contains details for one aspect of the current state of this API
                    Resource.
                  properties:
                    lastTransitionTime:
                      description: >-
                        lastTransitionTime is the last time the condition transitioned from one status
                        to another. This should be when the underlying condition changed.  If that is not
                        known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: >-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      type: string
                    observedGeneration:
                      description: >-
                        observedGeneration represents the .metadata.generation that the condition was
                        set based upon. For instance, if .metadata.generation is currently 12, but the
                        .status.conditions[x].observedGeneration is 9, the condition is out of date with
                        respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: >-
                        reason contains a programmatic identifier indicating the reason for the
                        condition's last transition. Producers of specific condition types may define expected
                        values and meanings for this field, and whether the values are considered a
                        guaranteed API. The value should be a CamelCase string. This field may not be empty.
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
                    description: >-
                      The restart under way. Written before the pod is deleted, so that nobody
                      deletes it twice.
                    properties:
                      permit:
                        description: The brokers' permit for it.
                        type: string
                      pod:
                        type: string
                      uid:
                        description: Uid of the pod that is to go; another uid means that it is gone.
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
          message: "metadata.name also names Services and pods: start it with a letter, use only a-z, 0-9 and '-', and at most 40 characters"
          optionalOldSelf: true
          rule: >-
            (size(self.metadata.name) <= 40 &&
            self.metadata.name.matches('^[a-z][-a-z0-9]*$')) || (oldSelf != null && oldSelf.hasValue())
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
