# Generated from the types in crds/src; `UPDATE=1 cargo test -p crds` rewrites it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  name: schemas.millrace.dev
spec:
  group: millrace.dev
  names:
    categories:
    - millrace
    kind: Schema
    plural: schemas
    shortNames:
    - msc
    singular: schema
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - jsonPath: .spec.type
      name: Type
      type: string
    - jsonPath: .status.latestVersion
      name: Latest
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
        description: A subject of the schema registry, with its versions and its compatibility level.
        properties:
          spec:
            description: A subject of the schema registry.
            properties:
              adoptionPolicy:
                description: |-
                  What to do with a subject that exists already. Adopt: change it to match this spec. AdoptIfIdentical: manage it only if
                  nothing has to change. Fail: leave it alone and stall. Absent: Adopt.
                enum:
                - Adopt
                - AdoptIfIdentical
                - Fail
                - null
                type: string
              clusterRef:
                description: The BrokerCluster that holds the subject. Immutable.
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
              compatibility:
                description: "Which versions must be able to read each other's data. Absent: the subject's level stays, which is Backward at first."
                enum:
                - None
                - Backward
                - BackwardTransitive
                - Forward
                - ForwardTransitive
                - Full
                - FullTransitive
                - null
                type: string
              compatibilityPolicy:
                description: |-
                  Lenient lets optional properties of a JSON Schema come and go. NoReuse keeps the removed numbers of a Protobuf schema reserved.
                  Absent: the subject's policy stays, which is Strict at first.
                enum:
                - Strict
                - Lenient
                - NoReuse
                - null
                type: string
              deletionPolicy:
                description: "Delete: deleting this resource soft-deletes the subject. Absent: Retain."
                enum:
                - Delete
                - Retain
                - DeleteIfEmpty
                - DeleteIfUnused
                - null
                type: string
                x-kubernetes-validations:
                - message: the deletionPolicy of this kind is Delete or Retain
                  rule: self in ['Delete', 'Retain']
              driftPolicy:
                description: |-
                  What to do when the subject is changed or deleted directly in the brokers. Correct: undo that. Report: set the condition
                  Drifted until the next edit of the spec. Absent: Correct.
                enum:
                - Correct
                - Report
                - null
                type: string
              subject:
                description: Name of the subject, where it differs from metadata.name. Immutable.
                maxLength: 255
                minLength: 1
                type: string
              type:
                description: The format of all versions.
                enum:
                - Avro
                - Protobuf
                - Json
                type: string
              versions:
                description: >-
                  Oldest first, so that a new cluster gives them the same numbers. A version that
                  leaves this list stays registered.
                items:
                  description: One version of a subject.
                  properties:
                    configMapRef:
                      description: The entry of a ConfigMap in this namespace that holds the schema.
                      properties:
                        key:
                          description: Key of the entry.
                          maxLength: 253
                          minLength: 1
                          type: string
                        name:
                          description: Name of the ConfigMap.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                      required:
                      - key
                      - name
                      type: object
                    references:
                      description: The versions of other subjects that the schema uses.
                      items:
                        properties:
                          name:
                            description: An Avro type's full name, a Protobuf import path, or the URI of a $ref.
                            maxLength: 512
                            minLength: 1
                            type: string
                          subject:
                            description: The subject that has the schema.
                            maxLength: 512
                            minLength: 1
                            type: string
                          version:
                            description: Its version there.
                            format: int32
                            minimum: 1
                            type: integer
                        required:
                        - name
                        - subject
                        - version
                        type: object
                      maxItems: 100
                      type: array
                    text:
                      description: The schema.
                      maxLength: 1048576
                      minLength: 1
                      type: string
                  type: object
                  x-kubernetes-validations:
                  - message: a version has either text or configMapRef
                    rule: has(self.text) != has(self.configMapRef)
                maxItems: 100
                minItems: 1
                type: array
            required:
            - clusterRef
            - type
            - versions
            type: object
            x-kubernetes-validations:
            - fieldPath: .subject
              message: "subject is immutable: another name is another subject"
              rule: >-
                has(self.subject) == has(oldSelf.subject) && (!has(self.subject) ||
                self.subject == oldSelf.subject)
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
              appliedGeneration:
                description: Generation of the spec that was last applied.
                format: int64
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
              configMapsHash:
                description: >-
                  A hash of the texts that were last registered from ConfigMaps. Another text
                  counts as an edit of the spec.
                type: string
              latestVersion:
                description: The highest of those numbers.
                format: int32
                type: integer
              observedGeneration:
                description: Generation of the spec that this status describes.
                format: int64
                type: integer
              origin:
                description: Who brought the broker's object into being, as far as a resource knows.
                enum:
                - Created
                - Adopted
                type: string
              versions:
                description: The number and the id of each registered entry of spec.versions.
                items:
                  properties:
                    id:
                      description: The id that serializers write.
                      format: int32
                      type: integer
                    version:
                      description: The number in the subject.
                      format: int32
                      type: integer
                  required:
                  - id
                  - version
                  type: object
                type: array
            type: object
        required:
        - spec
        title: Schema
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
    - jsonPath: .spec.type
      name: Type
      type: string
    - jsonPath: .status.latestVersion
      name: Latest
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
        description: A subject of the schema registry, with its versions and its compatibility level.
        properties:
          spec:
            description: A subject of the schema registry.
            properties:
              adoptionPolicy:
                description: |-
                  What to do with a subject that exists already. Adopt: change it to match this spec. AdoptIfIdentical: manage it only if
                  nothing has to change. Fail: leave it alone and stall. Absent: Adopt.
                enum:
                - Adopt
                - AdoptIfIdentical
                - Fail
                - null
                type: string
              clusterRef:
                description: The BrokerCluster that holds the subject. Immutable.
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
              compatibility:
                description: "Which versions must be able to read each other's data. Absent: the subject's level stays, which is Backward at first."
                enum:
                - None
                - Backward
                - BackwardTransitive
                - Forward
                - ForwardTransitive
                - Full
                - FullTransitive
                - null
                type: string
              compatibilityPolicy:
                description: |-
                  Lenient lets optional properties of a JSON Schema come and go. NoReuse keeps the removed numbers of a Protobuf schema reserved.
                  Absent: the subject's policy stays, which is Strict at first.
                enum:
                - Strict
                - Lenient
                - NoReuse
                - null
                type: string
              deletionPolicy:
                description: "Delete: deleting this resource soft-deletes the subject. Absent: Retain."
                enum:
                - Delete
                - Retain
                - DeleteIfEmpty
                - DeleteIfUnused
                - null
                type: string
                x-kubernetes-validations:
                - message: the deletionPolicy of this kind is Delete or Retain
                  rule: self in ['Delete', 'Retain']
              driftPolicy:
                description: |-
                  What to do when the subject is changed or deleted directly in the brokers. Correct: undo that. Report: set the condition
                  Drifted until the next edit of the spec. Absent: Correct.
                enum:
                - Correct
                - Report
                - null
                type: string
              subject:
                description: Name of the subject, where it differs from metadata.name. Immutable.
                maxLength: 255
                minLength: 1
                type: string
              type:
                description: The format of all versions.
                enum:
                - Avro
                - Protobuf
                - Json
                type: string
              versions:
                description: >-
                  Oldest first, so that a new cluster gives them the same numbers. A version that
                  leaves this list stays registered.
                items:
                  description: One version of a subject.
                  properties:
                    configMapRef:
                      description: The entry of a ConfigMap in this namespace that holds the schema.
                      properties:
                        key:
                          description: Key of the entry.
                          maxLength: 253
                          minLength: 1
                          type: string
                        name:
                          description: Name of the ConfigMap.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                      required:
                      - key
                      - name
                      type: object
                    references:
                      description: The versions of other subjects that the schema uses.
                      items:
                        properties:
                          name:
                            description: An Avro type's full name, a Protobuf import path, or the URI of a $ref.
                            maxLength: 512
                            minLength: 1
                            type: string
                          subject:
                            description: The subject that has the schema.
                            maxLength: 512
                            minLength: 1
                            type: string
                          version:
                            description: Its version there.
                            format: int32
                            minimum: 1
                            type: integer
                        required:
                        - name
                        - subject
                        - version
                        type: object
                      maxItems: 100
                      type: array
                    text:
                      description: The schema.
                      maxLength: 1048576
                      minLength: 1
                      type: string
                  type: object
                  x-kubernetes-validations:
                  - message: a version has either text or configMapRef
                    rule: has(self.text) != has(self.configMapRef)
                maxItems: 100
                minItems: 1
                type: array
            required:
            - clusterRef
            - type
            - versions
            type: object
            x-kubernetes-validations:
            - fieldPath: .subject
              message: "subject is immutable: another name is another subject"
              rule: >-
                has(self.subject) == has(oldSelf.subject) && (!has(self.subject) ||
                self.subject == oldSelf.subject)
          status:
            default:
              observedGeneration: -1
            description: What the operator last saw and did.
            properties:
              appliedGeneration:
                description: Generation of the spec that was last applied.
                format: int64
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
              configMapsHash:
                description: >-
                  A hash of the texts that were last registered from ConfigMaps. Another text
                  counts as an edit of the spec.
                type: string
              latestVersion:
                description: The highest of those numbers.
                format: int32
                type: integer
              observedGeneration:
                description: Generation of the spec that this status describes.
                format: int64
                type: integer
              origin:
                description: Who brought the broker's object into being, as far as a resource knows.
                enum:
                - Created
                - Adopted
                type: string
              versions:
                description: The number and the id of each registered entry of spec.versions.
                items:
                  properties:
                    id:
                      description: The id that serializers write.
                      format: int32
                      type: integer
                    version:
                      description: The number in the subject.
                      format: int32
                      type: integer
                  required:
                  - id
                  - version
                  type: object
                type: array
            type: object
        required:
        - spec
        title: Schema
        type: object
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
