# Generated from the types in crds/src; `UPDATE=1 cargo test -p crds` rewrites it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
    - jsonPath: .status.conditions[?(@.type=="Available")].status
      name: Available
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Available")].reason
      name: Health
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: An AMQP exchange and the bindings that leave it.
        properties:
          spec:
            description: An AMQP exchange and the bindings that leave it.
            properties:
              adoptionPolicy:
                description: |-
                  What to do with an exchange that exists already. Adopt: change it to match this spec. AdoptIfIdentical: manage it
                  only if nothing has to change. Fail: leave it alone and stall. Absent: Adopt.
                enum:
                - Adopt
                - AdoptIfIdentical
                - Fail
                - null
                type: string
              alternateExchange:
                description: Exchange that takes what no binding here matches. Immutable.
                maxLength: 255
                minLength: 1
                type: string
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
                description: Other exchange arguments by their AMQP names. Immutable.
                maxProperties: 64
                type: object
              autoDelete:
                description: |-
                  The brokers delete the exchange when its last binding goes. The operator then declares it again, unless
                  driftPolicy is Report. Immutable.
                type: boolean
              bindingPolicy:
                default: Additive
                description: "Additive: bindings made by others stay. Exclusive: a binding that is not listed here goes."
                enum:
                - Additive
                - Exclusive
                type: string
              bindings:
                description: >-
                  Where messages go. Merged by name, so that several owners can each apply their
                  own entries.
                items:
                  description: One binding from the exchange to a queue or another exchange.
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
                      description: The binding's arguments by their AMQP names, in place of headers.
                      maxProperties: 64
                      type: object
                    destination:
                      description: A queue or an exchange of the same vhost, by its name in the brokers.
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
                description: The BrokerCluster that holds the exchange. Immutable.
                properties:
                  name:
                    description: Name of the BrokerCluster.
                    maxLength: 63
                    minLength: 1
                    type: string
                  namespace:
                    description: |-
                      Namespace of the BrokerCluster, which must list this resource's namespace in spec.allowedNamespaces.
                      Absent: this resource's namespace.
                    maxLength: 63
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: clusterRef is immutable
                  rule: self == oldSelf
              delayedType:
                description: >-
                  How an exchange of type DelayedMessage routes. Required for that type.
                  Immutable.
                enum:
                - Direct
                - Fanout
                - Topic
                - Headers
                - null
                type: string
              deletionPolicy:
                description: |-
                  What happens to the exchange when this resource is deleted. DeleteIfUnused waits until it has no
                  bindings but those of this resource. Absent: Delete if this resource
                  created the exchange, Retain if it was there before.
                enum:
                - Delete
                - Retain
                - DeleteIfEmpty
                - DeleteIfUnused
                - null
                type: string
                x-kubernetes-validations:
                - message: "DeleteIfEmpty is for topics and queues: use DeleteIfUnused"
                  rule: self != 'DeleteIfEmpty'
              driftPolicy:
                description: |-
                  What to do when the exchange is changed or deleted directly in the brokers. Correct: undo that. Report: set the
                  condition Drifted until the next edit of the spec. Absent: Correct.
                enum:
                - Correct
                - Report
                - null
                type: string
              durable:
                default: true
                description: Whether the exchange outlives a restart of the brokers. Immutable.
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
              historyLength:
                description: "Messages that an exchange of type RecentHistory remembers. Absent: 20. Immutable."
                format: int64
                maximum: 1000000
                minimum: 1
                type: integer
              internal:
                description: Only other exchanges can send to it; clients cannot publish to it. Immutable.
                type: boolean
              name:
                description: |-
                  Name of the exchange in the brokers, where it differs from metadata.name. A predefined exchange such as
                  amq.topic gets the bindings and is never deleted. Immutable.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: >-
                    names that begin with 'amq.' belong to the broker; only amq.direct, amq.fanout,
                    amq.topic, amq.headers and amq.match can be given bindings
                  rule: "!self.startsWith('amq.') || self in ['amq.direct', 'amq.fanout', 'amq.topic', 'amq.headers', 'amq.match']"
              schema:
                description: >-
                  The brokers check each message against the schema registry. Immutable; a policy
                  can change the check of a live exchange.
                properties:
                  check:
                    description: "Id: the value names a version of the subject. Payload: it also decodes with that version."
                    enum:
                    - Id
                    - Payload
                    type: string
                  mode:
                    default: Enforce
                    description: Enforce refuses a value that fails. Observe only counts it.
                    enum:
                    - Enforce
                    - Observe
                    type: string
                  subject:
                    description: "The registry's subject. Absent: the object's name with the suffix -value."
                    maxLength: 255
                    minLength: 1
                    type: string
                required:
                - check
                type: object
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
                - DelayedMessage
                - RecentHistory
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
              message: "name is immutable: another name is another exchange"
              rule: >-
                has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name ==
                oldSelf.name)
            - fieldPath: .alternateExchange
              message: alternateExchange is fixed when the exchange is declared
              rule: >-
                has(self.alternateExchange) == has(oldSelf.alternateExchange) &&
                (!has(self.alternateExchange) || self.alternateExchange == oldSelf.alternateExchange)
            - fieldPath: .bindings
              message: >-
                a binding has headers only at an exchange of type Headers, or with delayedType
                Headers
              rule: >-
                self.type == 'Headers' || (has(self.delayedType) && self.delayedType ==
                'Headers') || !has(self.bindings) || self.bindings.all(b, !has(b.headers))
            - fieldPath: .bindings
              message: a binding has either headers or arguments
              rule: "!has(self.bindings) || self.bindings.all(b, !has(b.headers) || !has(dyn(b).arguments))"
            - fieldPath: .bindings
              message: >-
                at an exchange of type ConsistentHash the routing key of a binding is its
                weight, 1 to 10000
              rule: >-
                self.type != 'ConsistentHash' || !has(self.bindings) || self.bindings.all(b,
                b.routingKey.matches('^([1-9][0-9]{0,3}|10000)$'))
            - fieldPath: .bindings
              message: an exchange of type LocalRandom has bindings to queues, without a routing key
              rule: >-
                self.type != 'LocalRandom' || !has(self.bindings) || self.bindings.all(b,
                b.routingKey == '' && has(b.destination.queue))
            - fieldPath: .hashOn
              message: only an exchange of type ConsistentHash has hashOn
              rule: self.type == 'ConsistentHash' || !has(self.hashOn)
            - fieldPath: .hashOn
              message: hashOn is fixed when the exchange is declared
              rule: >-
                has(self.hashOn) == has(oldSelf.hashOn) && (!has(self.hashOn) || self.hashOn ==
                oldSelf.hashOn)
            - fieldPath: .delayedType
              message: an exchange of type DelayedMessage needs delayedType, and no other type has it
              rule: (self.type == 'DelayedMessage') == has(self.delayedType)
            - fieldPath: .historyLength
              message: only an exchange of type RecentHistory has historyLength
              rule: self.type == 'RecentHistory' || !has(self.historyLength)
            - fieldPath: .delayedType
              message: delayedType is fixed when the exchange is declared
              rule: >-
                has(self.delayedType) == has(oldSelf.delayedType) && (!has(self.delayedType) ||
                self.delayedType == oldSelf.delayedType)
            - fieldPath: .historyLength
              message: historyLength is fixed when the exchange is declared
              rule: >-
                has(self.historyLength) == has(oldSelf.historyLength) &&
                (!has(self.historyLength) || self.historyLength == oldSelf.historyLength)
            - fieldPath: .autoDelete
              message: autoDelete is fixed when the exchange is declared
              rule: >-
                (has(self.autoDelete) && self.autoDelete) == (has(oldSelf.autoDelete) &&
                oldSelf.autoDelete)
            - fieldPath: .internal
              message: internal is fixed when the exchange is declared
              rule: >-
                (has(self.internal) && self.internal) == (has(oldSelf.internal) &&
                oldSelf.internal)
            - fieldPath: .arguments
              message: arguments are fixed when the exchange is declared
              rule: >-
                has(dyn(self).arguments) == has(dyn(oldSelf).arguments) &&
                (!has(dyn(self).arguments) || [dyn(self).arguments] == [dyn(oldSelf).arguments])
            - fieldPath: .arguments
              message: state either spec.schema or the arguments x-schema-*
              rule: "!(has(self.schema)) || !has(dyn(self).arguments) || !['x-schema-check', 'x-schema-mode', 'x-schema-subject'].exists(k, optional.of(dyn(self).arguments)[k].hasValue())"
            - fieldPath: .schema
              message: schema is fixed when the exchange is declared
              rule: >-
                has(self.schema) == has(oldSelf.schema) && (!has(self.schema) || self.schema ==
                oldSelf.schema)
            - fieldPath: .arguments
              message: alternateExchange, hashOn, delayedType and historyLength are fields of their own
              rule: "!has(dyn(self).arguments) || !['alternate-exchange', 'hash-header', 'hash-property', 'x-delayed-type', 'x-recent-history-length'].exists(k, optional.of(dyn(self).arguments)[k].hasValue())"
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
              appliedGeneration:
                description: >-
                  Generation of the spec that was last applied. A difference from that spec is
                  drift.
                format: int64
                type: integer
              bindings:
                description: |-
                  Bindings that this resource has made or is waiting to make. An entry that leaves the spec is
                  unbound by what is remembered here.
                items:
                  properties:
                    binding:
                      description: What was bound.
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
                          description: The binding's arguments by their AMQP names, in place of headers.
                          maxProperties: 64
                          type: object
                        destination:
                          description: A queue or an exchange of the same vhost, by its name in the brokers.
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
            type: object
        required:
        - spec
        title: Exchange
        type: object
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: false
    subresources:
      status: {}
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
    - jsonPath: .status.conditions[?(@.type=="Available")].status
      name: Available
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Available")].reason
      name: Health
      priority: 1
      type: string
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
              adoptionPolicy:
                description: |-
                  What to do with an exchange that exists already. Adopt: change it to match this spec. AdoptIfIdentical: manage it
                  only if nothing has to change. Fail: leave it alone and stall. Absent: Adopt.
                enum:
                - Adopt
                - AdoptIfIdentical
                - Fail
                - null
                type: string
              alternateExchange:
                description: Exchange that takes what no binding here matches. Immutable.
                maxLength: 255
                minLength: 1
                type: string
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
                description: Other exchange arguments by their AMQP names. Immutable.
                maxProperties: 64
                type: object
              autoDelete:
                description: |-
                  The brokers delete the exchange when its last binding goes. The operator then declares it again, unless
                  driftPolicy is Report. Immutable.
                type: boolean
              bindingPolicy:
                default: Additive
                description: "Additive: bindings made by others stay. Exclusive: a binding that is not listed here goes."
                enum:
                - Additive
                - Exclusive
                type: string
              bindings:
                description: >-
                  Where messages go. Merged by name, so that several owners can each apply their
                  own entries.
                items:
                  description: One binding from the exchange to a queue or another exchange.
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
                      description: The binding's arguments by their AMQP names, in place of headers.
                      maxProperties: 64
                      type: object
                    destination:
                      description: A queue or an exchange of the same vhost, by its name in the brokers.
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
                description: The BrokerCluster that holds the exchange. Immutable.
                properties:
                  name:
                    description: Name of the BrokerCluster.
                    maxLength: 63
                    minLength: 1
                    type: string
                  namespace:
                    description: |-
                      Namespace of the BrokerCluster, which must list this resource's namespace in spec.allowedNamespaces.
                      Absent: this resource's namespace.
                    maxLength: 63
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: clusterRef is immutable
                  rule: self == oldSelf
              delayedType:
                description: >-
                  How an exchange of type DelayedMessage routes. Required for that type.
                  Immutable.
                enum:
                - Direct
                - Fanout
                - Topic
                - Headers
                - null
                type: string
              deletionPolicy:
                description: |-
                  What happens to the exchange when this resource is deleted. DeleteIfUnused waits until it has no
                  bindings but those of this resource. Absent: Delete if this resource
                  created the exchange, Retain if it was there before.
                enum:
                - Delete
                - Retain
                - DeleteIfEmpty
                - DeleteIfUnused
                - null
                type: string
                x-kubernetes-validations:
                - message: "DeleteIfEmpty is for topics and queues: use DeleteIfUnused"
                  rule: self != 'DeleteIfEmpty'
              driftPolicy:
                description: |-
                  What to do when the exchange is changed or deleted directly in the brokers. Correct: undo that. Report: set the
                  condition Drifted until the next edit of the spec. Absent: Correct.
                enum:
                - Correct
                - Report
                - null
                type: string
              durable:
                default: true
                description: Whether the exchange outlives a restart of the brokers. Immutable.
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
              historyLength:
                description: "Messages that an exchange of type RecentHistory remembers. Absent: 20. Immutable."
                format: int64
                maximum: 1000000
                minimum: 1
                type: integer
              internal:
                description: Only other exchanges can send to it; clients cannot publish to it. Immutable.
                type: boolean
              name:
                description: |-
                  Name of the exchange in the brokers, where it differs from metadata.name. A predefined exchange such as
                  amq.topic gets the bindings and is never deleted. Immutable.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: >-
                    names that begin with 'amq.' belong to the broker; only amq.direct, amq.fanout,
                    amq.topic, amq.headers and amq.match can be given bindings
                  rule: "!self.startsWith('amq.') || self in ['amq.direct', 'amq.fanout', 'amq.topic', 'amq.headers', 'amq.match']"
              schema:
                description: >-
                  The brokers check each message against the schema registry. Immutable; a policy
                  can change the check of a live exchange.
                properties:
                  check:
                    description: "Id: the value names a version of the subject. Payload: it also decodes with that version."
                    enum:
                    - Id
                    - Payload
                    type: string
                  mode:
                    default: Enforce
                    description: Enforce refuses a value that fails. Observe only counts it.
                    enum:
                    - Enforce
                    - Observe
                    type: string
                  subject:
                    description: "The registry's subject. Absent: the object's name with the suffix -value."
                    maxLength: 255
                    minLength: 1
                    type: string
                required:
                - check
                type: object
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
                - DelayedMessage
                - RecentHistory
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
              message: "name is immutable: another name is another exchange"
              rule: >-
                has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name ==
                oldSelf.name)
            - fieldPath: .alternateExchange
              message: alternateExchange is fixed when the exchange is declared
              rule: >-
                has(self.alternateExchange) == has(oldSelf.alternateExchange) &&
                (!has(self.alternateExchange) || self.alternateExchange == oldSelf.alternateExchange)
            - fieldPath: .bindings
              message: >-
                a binding has headers only at an exchange of type Headers, or with delayedType
                Headers
              rule: >-
                self.type == 'Headers' || (has(self.delayedType) && self.delayedType ==
                'Headers') || !has(self.bindings) || self.bindings.all(b, !has(b.headers))
            - fieldPath: .bindings
              message: a binding has either headers or arguments
              rule: "!has(self.bindings) || self.bindings.all(b, !has(b.headers) || !has(dyn(b).arguments))"
            - fieldPath: .bindings
              message: >-
                at an exchange of type ConsistentHash the routing key of a binding is its
                weight, 1 to 10000
              rule: >-
                self.type != 'ConsistentHash' || !has(self.bindings) || self.bindings.all(b,
                b.routingKey.matches('^([1-9][0-9]{0,3}|10000)$'))
            - fieldPath: .bindings
              message: an exchange of type LocalRandom has bindings to queues, without a routing key
              rule: >-
                self.type != 'LocalRandom' || !has(self.bindings) || self.bindings.all(b,
                b.routingKey == '' && has(b.destination.queue))
            - fieldPath: .hashOn
              message: only an exchange of type ConsistentHash has hashOn
              rule: self.type == 'ConsistentHash' || !has(self.hashOn)
            - fieldPath: .hashOn
              message: hashOn is fixed when the exchange is declared
              rule: >-
                has(self.hashOn) == has(oldSelf.hashOn) && (!has(self.hashOn) || self.hashOn ==
                oldSelf.hashOn)
            - fieldPath: .delayedType
              message: an exchange of type DelayedMessage needs delayedType, and no other type has it
              rule: (self.type == 'DelayedMessage') == has(self.delayedType)
            - fieldPath: .historyLength
              message: only an exchange of type RecentHistory has historyLength
              rule: self.type == 'RecentHistory' || !has(self.historyLength)
            - fieldPath: .delayedType
              message: delayedType is fixed when the exchange is declared
              rule: >-
                has(self.delayedType) == has(oldSelf.delayedType) && (!has(self.delayedType) ||
                self.delayedType == oldSelf.delayedType)
            - fieldPath: .historyLength
              message: historyLength is fixed when the exchange is declared
              rule: >-
                has(self.historyLength) == has(oldSelf.historyLength) &&
                (!has(self.historyLength) || self.historyLength == oldSelf.historyLength)
            - fieldPath: .autoDelete
              message: autoDelete is fixed when the exchange is declared
              rule: >-
                (has(self.autoDelete) && self.autoDelete) == (has(oldSelf.autoDelete) &&
                oldSelf.autoDelete)
            - fieldPath: .internal
              message: internal is fixed when the exchange is declared
              rule: >-
                (has(self.internal) && self.internal) == (has(oldSelf.internal) &&
                oldSelf.internal)
            - fieldPath: .arguments
              message: arguments are fixed when the exchange is declared
              rule: >-
                has(dyn(self).arguments) == has(dyn(oldSelf).arguments) &&
                (!has(dyn(self).arguments) || [dyn(self).arguments] == [dyn(oldSelf).arguments])
            - fieldPath: .arguments
              message: state either spec.schema or the arguments x-schema-*
              rule: "!(has(self.schema)) || !has(dyn(self).arguments) || !['x-schema-check', 'x-schema-mode', 'x-schema-subject'].exists(k, optional.of(dyn(self).arguments)[k].hasValue())"
            - fieldPath: .schema
              message: schema is fixed when the exchange is declared
              rule: >-
                has(self.schema) == has(oldSelf.schema) && (!has(self.schema) || self.schema ==
                oldSelf.schema)
            - fieldPath: .arguments
              message: alternateExchange, hashOn, delayedType and historyLength are fields of their own
              rule: "!has(dyn(self).arguments) || !['alternate-exchange', 'hash-header', 'hash-property', 'x-delayed-type', 'x-recent-history-length'].exists(k, optional.of(dyn(self).arguments)[k].hasValue())"
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
              appliedGeneration:
                description: >-
                  Generation of the spec that was last applied. A difference from that spec is
                  drift.
                format: int64
                type: integer
              bindings:
                description: |-
                  Bindings that this resource has made or is waiting to make. An entry that leaves the spec is
                  unbound by what is remembered here.
                items:
                  properties:
                    binding:
                      description: What was bound.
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
                          description: The binding's arguments by their AMQP names, in place of headers.
                          maxProperties: 64
                          type: object
                        destination:
                          description: A queue or an exchange of the same vhost, by its name in the brokers.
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
