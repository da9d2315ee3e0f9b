{{- $name := include "millrace.name" . }}
{{- $global := include "millrace.globalName" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
{{- /* Once for each watched namespace, or once without a namespace. */}}
{{- range $namespace := splitList "," (include "millrace.watched" .) }}
{{- $scope := ternary "Cluster" "" (empty $namespace) }}
{{- $role := ternary $name $global (eq $namespace $.Release.Namespace) }}
---
# What the operator does where it watches, verb by verb.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $scope }}Role
metadata:
  name: {{ $role | quote }}
  {{- if $namespace }}
  namespace: {{ $namespace | quote }}
  {{- end }}
  labels: {{- include "millrace.labels" $ | nindent 4 }}
rules:
  # Reads the resources.
  - apiGroups: [millrace.dev]
    resources: [brokerclusters, topics, queues, exchanges, consumergroups, users, schemas, eventcontracts, backups, restores, links]
    verbs: [list, watch]
  # Reads a cluster's status afresh: it records the operations under way.
  - apiGroups: [millrace.dev]
    resources: [brokerclusters]
    verbs: [get]
  # Looks at what lives in the brokers before it acts there, and sets its finalizer.
  - apiGroups: [millrace.dev]
    resources: [topics, queues, exchanges, consumergroups, users, schemas, eventcontracts, backups, restores, links]
    verbs: [get, patch]
  # Where owner references are guarded: own objects that block the owner's deletion.
  - apiGroups: [millrace.dev]
    resources: [brokerclusters/finalizers]
    verbs: [update]
  - apiGroups: [millrace.dev]
    resources: [brokerclusters/status, topics/status, queues/status, exchanges/status, consumergroups/status, users/status,
      schemas/status, eventcontracts/status, backups/status, restores/status, links/status]
    verbs: [patch]
  # Applies a cluster's objects (apply is patch, and create for what is new), after it has read whose they are.
  # Deletes a StatefulSet, without its pods, to change its claim template.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [configmaps, services, serviceaccounts]
    verbs: [get, create, patch]
  # Removes configurations that no broker runs with any more.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [list, delete]
  # Removes the Services of external listeners and brokers that are gone.
  - apiGroups: [""]
    resources: [services]
    verbs: [list, delete]
  # Keeps the CA, the certificates and the users' credentials. Reads Secrets by name only.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, update]
  # For a cluster with issuerRef.
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    verbs: [get, create, patch, delete]
  # For a cluster with networkPolicy.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, create, patch, delete]
  # Finds and expands the brokers' volumes. Deletes those of removed and of rebuilt brokers.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, create, patch]
  # Sees the brokers' pods, writes their rack on them, restarts them. Creates pods only in dry runs.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, create, patch, delete]
  # A new cluster gets default requests, unless its namespace has a LimitRange.
  - apiGroups: [""]
    resources: [limitranges]
    verbs: [list]
  # Reads why a StatefulSet cannot create a pod, and why a pod cannot mount its volume.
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
  {{- if $namespace }}
  namespace: {{ $namespace | quote }}
  {{- end }}
  labels: {{- include "millrace.labels" $ | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ $scope }}Role, name: {{ $role | quote }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace | quote }} }]
{{- end }}
---
# Reads that no namespace can grant.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "{{ $global }}-nodes"
  labels: {{- include "millrace.labels" . | nindent 4 }}
rules:
  # A broker's rack is a label of its node. A local volume names its node by a label. A majority moves to a free node.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  # Tells a local volume, which is lost with its node, from one that can follow its pod.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  # The uid of this namespace tells Kubernetes clusters apart in the brokers' ownership records.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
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
