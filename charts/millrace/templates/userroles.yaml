{{- /* Who may view or edit a namespace may do the same with its resources of millrace.dev. */}}
{{- if or .Values.watchAllNamespaces .Values.watchNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "millrace.userRole" (list . "view") }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [millrace.dev]
    resources: [brokerclusters, topics, queues, exchanges, consumergroups, users, schemas, eventcontracts, backups, restores, links]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "millrace.userRole" (list . "edit") }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [millrace.dev]
    resources: [brokerclusters, topics, queues, exchanges, consumergroups, users, schemas, eventcontracts, backups, restores, links]
    verbs: [create, update, patch, delete, deletecollection]
  - apiGroups: [millrace.dev]
    resources: [brokerclusters/scale]
    verbs: [get, update, patch]
{{- end }}
