# Stands for cert-manager's definition in the scenarios `secured` and `issued`. It has only the fields that the operator writes.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: certificates.cert-manager.io}
spec:
  group: cert-manager.io
  scope: Namespaced
  names: {kind: Certificate, plural: certificates}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [issuerRef, secretName]
              properties:
                secretName: {type: string}
                commonName: {type: string}
                subject: {type: object, properties: {organizations: {type: array, items: {type: string}}}}
                dnsNames: {type: array, items: {type: string}}
                ipAddresses: {type: array, items: {type: string}}
                usages: {type: array, items: {type: string}}
                privateKey: {type: object, additionalProperties: {type: string}}
                issuerRef: {type: object, additionalProperties: {type: string}}
