# Generated from the types in crds/src; `UPDATE=1 cargo test -p crds` rewrites it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
        description: "A topic: a partitioned, replicated log that any Kafka client reads and writes."
        properties:
          spec:
            description: "A topic: a partitioned, replicated log."
            properties:
              clusterRef:
                description: The BrokerCluster, in this namespace, that holds the topic. Immutable.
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
                description: "Other topic configs by their Kafka names, e.g. `max.message.bytes`: strings, numbers, booleans or lists."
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
                description: >-
                  Name of the topic in the brokers, where it differs from metadata.name.
                  Immutable.
                maxLength: 249
                minLength: 1
                pattern: ^[a-zA-Z0-9._-]+$
                type: string
                x-kubernetes-validations:
                - message: a topic cannot be named '.' or '..'
                  rule: self != '.' && self != '..'
                - message: names that begin with '__' belong to the cluster
                  rule: "!self.startsWith('__')"
              partitions:
                description: |-
                  Number of partitions; grows only. Adding some changes which partition a key goes to. Absent:
                  the cluster's default at creation.
                format: int32
                maximum: 10000
                minimum: 1
                type: integer
                x-kubernetes-validations:
                - message: "partitions cannot shrink: records of a removed partition would be lost; create another topic instead"
                  rule: self >= oldSelf
              replicationFactor:
                description: "Replicas of each partition, at most the number of brokers. Absent: the cluster's default."
                format: int32
                maximum: 15
                minimum: 1
                type: integer
              retention:
                description: "How long and how much is kept. Absent: the cluster's default."
                properties:
                  bytes:
                    description: Bytes kept per partition (retention.bytes).
                    maxLength: 32
                    pattern: >-
                      ^([0-9]{1,15}(\.[0-9]{1,9})?(Ki|k)?|[0-7]?[0-9]{1,12}(\.[0-9]{1,9})?Mi?|[0-7]?[0-9]{1,9}(\.[0-9]{1,9})?Gi?|[0-7]?[0-9]{1,6}(\.[0-9]{1,9})?Ti?|[0-7]?[0-9]{1,3}(\.[0-9]{1,9})?Pi?)$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: >-
                        retention.bytes must be above 0, like 1048576, 500M or 10Gi; leave it out for
                        the default of the cluster
                      rule: quantity(string(self)).isGreaterThan(quantity('0'))
                  time:
                    description: |-
                      Age of the newest record of a segment at which the segment goes (retention.ms), or
                      Unlimited.
                    maxLength: 32
                    pattern: ^(Unlimited|([0-9]+(\.[0-9]+)?(ms|s|m|h))+)$
                    type: string
                    x-kubernetes-validations:
                    - message: >-
                        retention.time must be at least 1s and below 292 years, like 90s, 168h or
                        1h30m, or Unlimited
                      rule: >-
                        self == 'Unlimited' || duration(self) >= duration('1s') && duration(self) <=
                        duration('2562047h')
                type: object
            required:
            - clusterRef
            type: object
            x-kubernetes-validations:
            - fieldPath: .name
              message: "name is immutable: another name is another topic"
              rule: >-
                has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name ==
                oldSelf.name)
            - fieldPath: .partitions
              message: partitions cannot be taken back once stated
              rule: "!has(oldSelf.partitions) || has(self.partitions)"
            - fieldPath: .minInSync
              message: "minInSync cannot be above replicationFactor: no write with acks=all could ever succeed"
              rule: "!has(self.minInSync) || !has(self.replicationFactor) || self.minInSync <= self.replicationFactor"
            - fieldPath: .config
              message: state min.insync.replicas as spec.minInSync
              rule: "!has(dyn(self).config) || !['min.insync.replicas'].exists(k, optional.of(dyn(self).config)[k].hasValue())"
            - fieldPath: .config
              message: state retention.ms as spec.retention.time
              rule: "!has(dyn(self).config) || !['retention.ms'].exists(k, optional.of(dyn(self).config)[k].hasValue())"
            - fieldPath: .config
              message: state retention.bytes as spec.retention.bytes
              rule: "!has(dyn(self).config) || !['retention.bytes'].exists(k, optional.of(dyn(self).config)[k].hasValue())"
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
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
                description: >-
                  Configs that this resource has set. One that leaves the spec goes back to its
                  default.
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
                description: Who brought the broker's object into being, as far as a resource knows.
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
                description: >-
                  The brokers' id of the topic; another one means that it was deleted and created
                  anew.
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
