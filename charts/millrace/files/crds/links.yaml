# Generated from the types in crds/src; `UPDATE=1 cargo test -p crds` rewrites it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  name: links.millrace.dev
spec:
  group: millrace.dev
  names:
    categories:
    - millrace
    kind: Link
    plural: links
    shortNames:
    - mln
    singular: link
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - description: Seconds behind the source
      jsonPath: .status.lagSeconds
      name: Lag
      type: integer
    - jsonPath: .status.percent
      name: Percent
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
    name: v1
    schema:
      openAPIV3Schema:
        description: >-
          Copies topics from a running Kafka, or moves queues from a running RabbitMQ.
          Deleting it promotes nothing and deletes no data.
        properties:
          spec:
            description: >-
              The source, and the topics or virtual hosts to cut over. In a pattern, * stands
              for any text.
            properties:
              clusterRef:
                description: >-
                  The BrokerCluster, which must be in this namespace. Its spec.links.allow must
                  cover the source. Immutable.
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
              failOver:
                description: |-
                  Patterns of the topics or virtual hosts that are cut over at once, without the source. Records that were not
                  copied are missing. Each pattern acts once, and goes before promote.
                items:
                  maxLength: 255
                  minLength: 1
                  type: string
                maxItems: 256
                type: array
              kafka:
                description: >-
                  A Kafka, a Redpanda or another Millrace, whose topics are copied at the same
                  offsets.
                properties:
                  acls:
                    default: false
                    description: With true, the source's ACLs are copied. They grant rights in this cluster.
                    type: boolean
                  bootstrap:
                    description: Brokers of the source, each as HOST:PORT.
                    items:
                      maxLength: 300
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-validations:
                    - message: write each address like kafka.example.com:9093, without a scheme or a user
                      rule: self.all(a, a.matches('^([A-Za-z0-9._-]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]{1,5}$'))
                  groups:
                    description: "The groups whose offsets are copied. Absent: none."
                    properties:
                      exclude:
                        description: Patterns of the names that are left out.
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 256
                        type: array
                      include:
                        description: Patterns of the selected names. "*" selects all.
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 256
                        minItems: 1
                        type: array
                    required:
                    - include
                    type: object
                  registry:
                    description: The source's schema registry, whose schemas are copied with their ids.
                    properties:
                      url:
                        description: The address of the registry. Its login is in the Secret.
                        maxLength: 1024
                        type: string
                        x-kubernetes-validations:
                        - message: write url like https://registry.example.com:8081, without a user or a query
                          rule: self.matches('^https?://[!-~]+$') && !self.matches('[@?#]')
                    required:
                    - url
                    type: object
                  secretName:
                    description: "Secret of this namespace with the login and the certificates. Absent: plain text without a login."
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                  topics:
                    description: The topics that are copied.
                    properties:
                      exclude:
                        description: Patterns of the names that are left out.
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 256
                        type: array
                      include:
                        description: Patterns of the selected names. "*" selects all.
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 256
                        minItems: 1
                        type: array
                    required:
                    - include
                    type: object
                  writes:
                    default: Refuse
                    description: >-
                      The answer to a producer before the promotion. Forward passes its records to
                      the source.
                    enum:
                    - Refuse
                    - Forward
                    type: string
                required:
                - bootstrap
                - topics
                type: object
              paused:
                default: false
                description: With true, nothing is copied, and the lag grows.
                type: boolean
              promote:
                description: |-
                  Patterns of the topics or virtual hosts that are cut over once both sides agree. A refused promotion is tried
                  again after 30 seconds, and then at growing intervals. A promotion cannot be undone.
                items:
                  maxLength: 255
                  minLength: 1
                  type: string
                maxItems: 256
                type: array
              rabbitmq:
                description: A RabbitMQ, whose definitions are copied and whose messages are moved.
                properties:
                  management:
                    description: The address of the source's management API.
                    maxLength: 1024
                    type: string
                    x-kubernetes-validations:
                    - message: >-
                        write management like https://rabbit.example.com:15671, without a user or a
                        query
                      rule: self.matches('^https?://[!-~]+$') && !self.matches('[@?#]')
                  messages:
                    default: OnDemand
                    description: OnDemand moves messages while a consumer waits for them here. Drain moves all.
                    enum:
                    - OnDemand
                    - Drain
                    type: string
                  secretName:
                    description: >-
                      Secret of this namespace with the keys username and password, and with any
                      certificates.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                  url:
                    description: The source's AMQP address.
                    maxLength: 1024
                    type: string
                    x-kubernetes-validations:
                    - message: write url like amqps://rabbit.example.com, without a user or a query
                      rule: self.matches('^amqps?://[!-~]+$') && !self.matches('[@?#]')
                  vhosts:
                    description: "Patterns of the virtual hosts. Absent: all."
                    items:
                      maxLength: 255
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                required:
                - management
                - secretName
                - url
                type: object
            required:
            - clusterRef
            type: object
            x-kubernetes-validations:
            - message: give either kafka or rabbitmq
              rule: has(self.kafka) != has(self.rabbitmq)
            - message: "the kind of the source is immutable: create another Link"
              rule: has(self.kafka) == has(oldSelf.kafka)
          status:
            default:
              observedGeneration: -1
            description: The state that the operator saw.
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
              copied:
                description: Records or messages that are here.
                format: int64
                type: integer
              cutOver:
                description: The last attempt at spec.promote or spec.failOver.
                properties:
                  action:
                    description: The field of the spec that asked for it.
                    enum:
                    - Promote
                    - FailOver
                    type: string
                  attempts:
                    description: Attempts in a row for this generation.
                    format: int32
                    type: integer
                  findings:
                    description: The first 20 failed checks of a promotion, or possible losses of a fail-over.
                    items:
                      properties:
                        blocking:
                          description: With false, it is a warning.
                          type: boolean
                        message:
                          description: The cause and the fix.
                          type: string
                        reason:
                          description: One word for programs, such as Diverged or Conflict.
                          type: string
                        subject:
                          description: The topic, partition, group, subject or queue.
                          type: string
                      required:
                      - blocking
                      - message
                      - reason
                      - subject
                      type: object
                    type: array
                  generation:
                    description: >-
                      Generation of the spec that asked for it. After an edit the next attempt starts
                      at once.
                    format: int64
                    type: integer
                  message:
                    description: The brokers' answer.
                    type: string
                  nextAttemptAt:
                    description: No attempt starts before this time.
                    format: date-time
                    type: string
                  result:
                    description: The outcome of the attempt.
                    enum:
                    - Running
                    - Succeeded
                    - Failed
                    type: string
                required:
                - action
                - attempts
                - generation
                - result
                type: object
              failedOver:
                description: The patterns of spec.failOver that have acted.
                items:
                  type: string
                type: array
              findings:
                description: >-
                  The first 20 differences and parts that do not move. `millrace link show` has
                  more.
                items:
                  properties:
                    blocking:
                      description: With false, it is a warning.
                      type: boolean
                    message:
                      description: The cause and the fix.
                      type: string
                    reason:
                      description: One word for programs, such as Diverged or Conflict.
                      type: string
                    subject:
                      description: The topic, partition, group, subject or queue.
                      type: string
                  required:
                  - blocking
                  - message
                  - reason
                  - subject
                  type: object
                type: array
              lagSeconds:
                description: >-
                  The age of the newest state of the source that is wholly copied, rounded up.
                  Absent until the first copy is complete.
                format: int64
                type: integer
              members:
                description: The numbers of topics or virtual hosts.
                properties:
                  promoted:
                    description: Those that are promoted or have failed over.
                    format: int32
                    type: integer
                  stopped:
                    description: Those that have stopped.
                    format: int32
                    type: integer
                  total:
                    description: All that the link has.
                    format: int32
                    type: integer
                required:
                - promoted
                - stopped
                - total
                type: object
              observedAt:
                description: When the brokers gave the figures. The operator asks every 10 seconds.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the spec that this status describes.
                format: int64
                type: integer
              percent:
                description: The share of copied in the sum of copied and remaining.
                format: int32
                type: integer
              remaining:
                description: Records or messages that are only at the source.
                format: int64
                type: integer
              secretVersion:
                description: The uid and the resourceVersion of the Secret that the brokers have.
                type: string
              sourceId:
                description: The source's cluster id, or RabbitMQ's cluster name.
                type: string
              state:
                description: Absent while the brokers do not tell it.
                enum:
                - Copying
                - Following
                - Paused
                - NeedsCredentials
                - Unreachable
                - Stopped
                - Promoting
                - Promoted
                - null
                type: string
            type: object
        required:
        - spec
        title: Link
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
    - jsonPath: .status.state
      name: State
      type: string
    - description: Seconds behind the source
      jsonPath: .status.lagSeconds
      name: Lag
      type: integer
    - jsonPath: .status.percent
      name: Percent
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
        description: >-
          Copies topics from a running Kafka, or moves queues from a running RabbitMQ.
          Deleting it promotes nothing and deletes no data.
        properties:
          spec:
            description: >-
              The source, and the topics or virtual hosts to cut over. In a pattern, * stands
              for any text.
            properties:
              clusterRef:
                description: >-
                  The BrokerCluster, which must be in this namespace. Its spec.links.allow must
                  cover the source. Immutable.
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
              failOver:
                description: |-
                  Patterns of the topics or virtual hosts that are cut over at once, without the source. Records that were not
                  copied are missing. Each pattern acts once, and goes before promote.
                items:
                  maxLength: 255
                  minLength: 1
                  type: string
                maxItems: 256
                type: array
              kafka:
                description: >-
                  A Kafka, a Redpanda or another Millrace, whose topics are copied at the same
                  offsets.
                properties:
                  acls:
                    default: false
                    description: With true, the source's ACLs are copied. They grant rights in this cluster.
                    type: boolean
                  bootstrap:
                    description: Brokers of the source, each as HOST:PORT.
                    items:
                      maxLength: 300
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-validations:
                    - message: write each address like kafka.example.com:9093, without a scheme or a user
                      rule: self.all(a, a.matches('^([A-Za-z0-9._-]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]{1,5}$'))
                  groups:
                    description: "The groups whose offsets are copied. Absent: none."
                    properties:
                      exclude:
                        description: Patterns of the names that are left out.
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 256
                        type: array
                      include:
                        description: Patterns of the selected names. "*" selects all.
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 256
                        minItems: 1
                        type: array
                    required:
                    - include
                    type: object
                  registry:
                    description: The source's schema registry, whose schemas are copied with their ids.
                    properties:
                      url:
                        description: The address of the registry. Its login is in the Secret.
                        maxLength: 1024
                        type: string
                        x-kubernetes-validations:
                        - message: write url like https://registry.example.com:8081, without a user or a query
                          rule: self.matches('^https?://[!-~]+$') && !self.matches('[@?#]')
                    required:
                    - url
                    type: object
                  secretName:
                    description: "Secret of this namespace with the login and the certificates. Absent: plain text without a login."
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                  topics:
                    description: The topics that are copied.
                    properties:
                      exclude:
                        description: Patterns of the names that are left out.
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 256
                        type: array
                      include:
                        description: Patterns of the selected names. "*" selects all.
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 256
                        minItems: 1
                        type: array
                    required:
                    - include
                    type: object
                  writes:
                    default: Refuse
                    description: >-
                      The answer to a producer before the promotion. Forward passes its records to
                      the source.
                    enum:
                    - Refuse
                    - Forward
                    type: string
                required:
                - bootstrap
                - topics
                type: object
              paused:
                default: false
                description: With true, nothing is copied, and the lag grows.
                type: boolean
              promote:
                description: |-
                  Patterns of the topics or virtual hosts that are cut over once both sides agree. A refused promotion is tried
                  again after 30 seconds, and then at growing intervals. A promotion cannot be undone.
                items:
                  maxLength: 255
                  minLength: 1
                  type: string
                maxItems: 256
                type: array
              rabbitmq:
                description: A RabbitMQ, whose definitions are copied and whose messages are moved.
                properties:
                  management:
                    description: The address of the source's management API.
                    maxLength: 1024
                    type: string
                    x-kubernetes-validations:
                    - message: >-
                        write management like https://rabbit.example.com:15671, without a user or a
                        query
                      rule: self.matches('^https?://[!-~]+$') && !self.matches('[@?#]')
                  messages:
                    default: OnDemand
                    description: OnDemand moves messages while a consumer waits for them here. Drain moves all.
                    enum:
                    - OnDemand
                    - Drain
                    type: string
                  secretName:
                    description: >-
                      Secret of this namespace with the keys username and password, and with any
                      certificates.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                  url:
                    description: The source's AMQP address.
                    maxLength: 1024
                    type: string
                    x-kubernetes-validations:
                    - message: write url like amqps://rabbit.example.com, without a user or a query
                      rule: self.matches('^amqps?://[!-~]+$') && !self.matches('[@?#]')
                  vhosts:
                    description: "Patterns of the virtual hosts. Absent: all."
                    items:
                      maxLength: 255
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                required:
                - management
                - secretName
                - url
                type: object
            required:
            - clusterRef
            type: object
            x-kubernetes-validations:
            - message: give either kafka or rabbitmq
              rule: has(self.kafka) != has(self.rabbitmq)
            - message: "the kind of the source is immutable: create another Link"
              rule: has(self.kafka) == has(oldSelf.kafka)
          status:
            default:
              observedGeneration: -1
            description: The state that the operator saw.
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
              copied:
                description: Records or messages that are here.
                format: int64
                type: integer
              cutOver:
                description: The last attempt at spec.promote or spec.failOver.
                properties:
                  action:
                    description: The field of the spec that asked for it.
                    enum:
                    - Promote
                    - FailOver
                    type: string
                  attempts:
                    description: Attempts in a row for this generation.
                    format: int32
                    type: integer
                  findings:
                    description: The first 20 failed checks of a promotion, or possible losses of a fail-over.
                    items:
                      properties:
                        blocking:
                          description: With false, it is a warning.
                          type: boolean
                        message:
                          description: The cause and the fix.
                          type: string
                        reason:
                          description: One word for programs, such as Diverged or Conflict.
                          type: string
                        subject:
                          description: The topic, partition, group, subject or queue.
                          type: string
                      required:
                      - blocking
                      - message
                      - reason
                      - subject
                      type: object
                    type: array
                  generation:
                    description: >-
                      Generation of the spec that asked for it. After an edit the next attempt starts
                      at once.
                    format: int64
                    type: integer
                  message:
                    description: The brokers' answer.
                    type: string
                  nextAttemptAt:
                    description: No attempt starts before this time.
                    format: date-time
                    type: string
                  result:
                    description: The outcome of the attempt.
                    enum:
                    - Running
                    - Succeeded
                    - Failed
                    type: string
                required:
                - action
                - attempts
                - generation
                - result
                type: object
              failedOver:
                description: The patterns of spec.failOver that have acted.
                items:
                  type: string
                type: array
              findings:
                description: >-
                  The first 20 differences and parts that do not move. `millrace link show` has
                  more.
                items:
                  properties:
                    blocking:
                      description: With false, it is a warning.
                      type: boolean
                    message:
                      description: The cause and the fix.
                      type: string
                    reason:
                      description: One word for programs, such as Diverged or Conflict.
                      type: string
                    subject:
                      description: The topic, partition, group, subject or queue.
                      type: string
                  required:
                  - blocking
                  - message
                  - reason
                  - subject
                  type: object
                type: array
              lagSeconds:
                description: >-
                  The age of the newest state of the source that is wholly copied, rounded up.
                  Absent until the first copy is complete.
                format: int64
                type: integer
              members:
                description: The numbers of topics or virtual hosts.
                properties:
                  promoted:
                    description: Those that are promoted or have failed over.
                    format: int32
                    type: integer
                  stopped:
                    description: Those that have stopped.
                    format: int32
                    type: integer
                  total:
                    description: All that the link has.
                    format: int32
                    type: integer
                required:
                - promoted
                - stopped
                - total
                type: object
              observedAt:
                description: When the brokers gave the figures. The operator asks every 10 seconds.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the spec that this status describes.
                format: int64
                type: integer
              percent:
                description: The share of copied in the sum of copied and remaining.
                format: int32
                type: integer
              remaining:
                description: Records or messages that are only at the source.
                format: int64
                type: integer
              secretVersion:
                description: The uid and the resourceVersion of the Secret that the brokers have.
                type: string
              sourceId:
                description: The source's cluster id, or RabbitMQ's cluster name.
                type: string
              state:
                description: Absent while the brokers do not tell it.
                enum:
                - Copying
                - Following
                - Paused
                - NeedsCredentials
                - Unreachable
                - Stopped
                - Promoting
                - Promoted
                - null
                type: string
            type: object
        required:
        - spec
        title: Link
        type: object
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
