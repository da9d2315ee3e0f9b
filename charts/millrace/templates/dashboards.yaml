{{- if .Values.monitoring.dashboards }}
{{- /* Releases of one name in two namespaces may both write to Grafana's. */}}
{{- $prefix := include "millrace.name" . }}
{{- if .Values.monitoring.dashboardNamespace }}{{ $prefix = printf "%s.%s" .Release.Namespace $prefix }}{{ end }}
{{- /* The default is here: Helm would merge one in values.yaml with the user's labels, and --reuse-values would omit it. */}}
{{- $labels := .Values.monitoring.dashboardLabels | default (dict "grafana_dashboard" "1") }}
{{- range $path, $_ := .Files.Glob "dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $prefix }}-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Values.monitoring.dashboardNamespace | default $.Release.Namespace | quote }}
  labels: {{- include "millrace.labels" $ | nindent 4 }}
    {{- toYaml $labels | nindent 4 }}
  {{- with $.Values.monitoring.dashboardAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{- /* The sidecar writes the keys of all ConfigMaps into one folder. */}}
  millrace-{{ base $path }}: {{ $.Files.Get $path | fromJson | toJson | quote }}
{{- end }}
{{- end }}
