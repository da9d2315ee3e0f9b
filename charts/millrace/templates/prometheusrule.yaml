{{- if .Values.monitoring.prometheusRule }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "millrace.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups:
    {{- range $path, $_ := .Files.Glob "rules/*.yaml" }}
    {{- $groups := ($.Files.Get $path | fromYaml).groups }}
    {{- with $base := $.Values.monitoring.runbookBaseUrl }}
    {{- range $groups }}{{ range .rules }}{{ with .annotations }}
    {{- $_ := set . "runbook_url" (printf "%s/%s" (trimSuffix "/" $base) .runbook) }}
    {{- end }}{{ end }}{{ end }}
    {{- end }}
    {{- toYaml $groups | nindent 4 }}
    {{- end }}
{{- end }}
