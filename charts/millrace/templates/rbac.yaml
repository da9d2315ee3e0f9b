{{- $name := include "millrace.name" . }}
{{- $scope := ternary "Cluster" "" .Values.watchAllNamespaces }}
{{- $global := include "millrace.globalName" . }}
{{- $role := ternary $global $name .Values.watchAllNamespaces }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
---
# What the operator does where it watches, verb by verb.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $scope }}Role
metadata:
  name: {{ $role | quote }}
  {{- if not .Values.watchAllNamespaces }}
  namespace: {{ .Release.Namespace | quote }}
  {{- end }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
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
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $scope }}RoleBinding
metadata:
  name: {{ $role | quote }}
  {{- if not .Values.watchAllNamespaces }}
  namespace: {{ .Release.Namespace | quote }}
  {{- end }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ $scope }}Role, name: {{ $role | quote }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }]
---
# A broker's rack is a label of its node.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "{{ $global }}-nodes"
  labels: {{- include "millrace.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "{{ $global }}-nodes"
  labels: {{- include "millrace.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "{{ $global }}-nodes" }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }]
---
# One of several operators leads.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $name }}]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-lease }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }]
