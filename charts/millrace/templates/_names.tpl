{{- define "millrace.name" -}}
{{- if contains "millrace" .Release.Name }}{{ .Release.Name | trunc 50 | trimSuffix "-" }}{{ else }}{{ printf "%s-millrace" (.Release.Name | trunc 40 | trimSuffix "-") }}{{ end -}}
{{- end }}

{{- define "millrace.selector" -}}
app.kubernetes.io/name: millrace
app.kubernetes.io/component: operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "millrace.labels" -}}
{{ include "millrace.selector" . }}
app.kubernetes.io/version: {{ include "millrace.labelValue" .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ include "millrace.labelValue" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end }}

{{- define "millrace.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default (.Chart.AppVersion | replace "+" "_") }}
{{- end }}

{{- /* OpenShift assigns each pod ids from the range of its namespace, and refuses others. */}}
{{- define "millrace.podSecurityContext" -}}
{{- $ids := .Values.userIds | default "Auto" }}
{{- $openShift := .Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
runAsNonRoot: true
{{- if or (eq $ids "Fixed") (and (eq $ids "Auto") (not $openShift)) }}
runAsUser: 10001
runAsGroup: 10001
{{- end }}
seccompProfile: { type: RuntimeDefault }
{{- end }}

{{- /* A version may have build metadata after a "+", as Flux adds it. A label may not. */}}
{{- define "millrace.labelValue" -}}
{{ . | replace "+" "_" | trunc 63 | trimAll "-_." | quote }}
{{- end }}

{{- /* Prefix of objects without a namespace. Releases in two namespaces may have the same name. */}}
{{- define "millrace.globalName" -}}
{{ .Release.Namespace }}:{{ include "millrace.name" . }}
{{- end }}

{{- /* Takes (list $ OBJECT). Gives "NAMESPACE/NAME" of the object's release, if that is another one. */}}
{{- define "millrace.otherRelease" -}}
{{- $release := (first .).Release }}
{{- $annotations := dig "metadata" "annotations" dict (last .) }}
{{- $owner := printf "%s/%s" (get $annotations "meta.helm.sh/release-namespace") (get $annotations "meta.helm.sh/release-name") }}
{{- if not (has $owner (list "/" (printf "%s/%s" $release.Namespace $release.Name))) }}{{ $owner }}{{ end }}
{{- end }}

{{- /* Takes (list $ SUFFIX). A release keeps a user role that it has under its short name: users may have bound it. */}}
{{- define "millrace.userRole" -}}
{{- $root := first . }}
{{- $short := printf "%s-%s" (include "millrace.name" $root) (last .) }}
{{- $role := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $short }}
{{- if and $role $root.Release.IsUpgrade (not (include "millrace.otherRelease" (list $root $role))) }}{{ $short }}
{{- else }}{{ include "millrace.globalName" $root }}-{{ last . }}{{ end }}
{{- end }}

{{- /* The watched namespaces, separated by commas. Empty is all of them. */}}
{{- define "millrace.watched" -}}
{{ if .Values.watchNamespaces }}{{ join "," .Values.watchNamespaces }}{{ else if not .Values.watchAllNamespaces }}{{ .Release.Namespace }}{{ end }}
{{- end }}

{{- /* The variable that tells the operator where it watches. Only for a release that does not watch all namespaces. */}}
{{- define "millrace.namespaceVariable" -}}
{{- if .Values.watchNamespaces -}}
{ name: MILLRACE_NAMESPACE, value: {{ include "millrace.watched" . | quote }} }
{{- else -}}
{ name: MILLRACE_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
{{- end }}
{{- end }}
