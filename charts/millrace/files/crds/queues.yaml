# Generated from the types in crds/src; `UPDATE=1 cargo test -p crds` rewrites it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
        description: An AMQP queue that any AMQP 0-9-1 client publishes to and consumes from.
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
                description: "Other queue arguments by their AMQP names: strings, numbers, booleans, lists or tables. Immutable."
                maxProperties: 64
                type: object
              clusterRef:
                description: The BrokerCluster, in this namespace, that holds the queue. Immutable.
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
                description: >-
                  Where rejected, expired, overflowing and too often delivered messages go.
                  Immutable.
                properties:
                  exchange:
                    description: |-
                      Exchange that dead letters are published to; empty = the default exchange, which takes the
                      routing key for a queue name.
                    maxLength: 255
                    type: string
                  routingKey:
                    description: "Routing key of the dead letters. Absent: the message's own."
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
                description: >-
                  Deliveries of one message before it is dead-lettered or dropped. Quorum only.
                  Immutable.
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
                - message: messageTtl must be at least 1ms and below 292 years, like 90s, 168h or 1h30m
                  rule: duration(self) >= duration('1ms') && duration(self) <= duration('2562047h')
              name:
                description: >-
                  Name of the queue in the brokers, where it differs from metadata.name.
                  Immutable.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: names that begin with 'amq.' belong to the broker
                  rule: "!self.startsWith('amq.')"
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
              message: "name is immutable: another name is another queue"
              rule: >-
                has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name ==
                oldSelf.name)
            - fieldPath: .durable
              message: a Quorum queue or Stream is always durable
              rule: self.type == 'Classic' || self.durable
            - fieldPath: .deliveryLimit
              message: deliveryLimit needs type Quorum
              rule: self.type == 'Quorum' || !has(self.deliveryLimit)
            - fieldPath: .type
              message: "a Stream has no deadLetter, maxLength or messageTtl: bound it by the arguments x-max-age and x-max-length-bytes"
              rule: >-
                self.type != 'Stream' || (!has(self.deadLetter) && !has(self.maxLength) &&
                !has(self.messageTtl))
            - fieldPath: .deadLetter
              message: deadLetter is fixed when the queue is declared
              rule: >-
                has(self.deadLetter) == has(oldSelf.deadLetter) && (!has(self.deadLetter) ||
                self.deadLetter == oldSelf.deadLetter)
            - fieldPath: .deliveryLimit
              message: deliveryLimit is fixed when the queue is declared
              rule: >-
                has(self.deliveryLimit) == has(oldSelf.deliveryLimit) &&
                (!has(self.deliveryLimit) || self.deliveryLimit == oldSelf.deliveryLimit)
            - fieldPath: .maxLength
              message: maxLength is fixed when the queue is declared
              rule: >-
                has(self.maxLength) == has(oldSelf.maxLength) && (!has(self.maxLength) ||
                self.maxLength == oldSelf.maxLength)
            - fieldPath: .messageTtl
              message: messageTtl is fixed when the queue is declared
              rule: >-
                has(self.messageTtl) == has(oldSelf.messageTtl) && (!has(self.messageTtl) ||
                duration(self.messageTtl) == duration(oldSelf.messageTtl))
            - fieldPath: .arguments
              message: arguments are fixed when the queue is declared
              rule: >-
                has(dyn(self).arguments) == has(dyn(oldSelf).arguments) &&
                (!has(dyn(self).arguments) || [dyn(self).arguments] == [dyn(oldSelf).arguments])
            - fieldPath: .arguments
              message: >-
                type, deadLetter, deliveryLimit, maxLength and messageTtl are fields of their
                own
              rule: "!has(dyn(self).arguments) || !['x-queue-type', 'x-dead-letter-exchange', 'x-dead-letter-routing-key', 'x-delivery-limit', 'x-max-length', 'x-message-ttl'].exists(k, optional.of(dyn(self).arguments)[k].hasValue())"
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
                description: Who brought the broker's object into being, as far as a resource knows.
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
