{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "millrace.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "millrace.selector" . | nindent 6 }}
  podMetricsEndpoints:
    # Its series name the resource they are about by namespace: that is not where the operator runs.
    - { port: metrics, interval: {{ .Values.monitoring.interval }}, honorLabels: true }
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "millrace.name" . }}-brokers
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  namespaceSelector: {{ with include "millrace.watched" . }}{ matchNames: {{ splitList "," . | toJson }} }{{ else }}{ any: true }{{ end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: millrace
      app.kubernetes.io/component: broker
  podMetricsEndpoints:
    - port: admin
      interval: {{ .Values.monitoring.interval }}
      relabelings:
        # The rules tell clusters apart by it.
        - sourceLabels: [__meta_kubernetes_pod_label_millrace_dev_cluster]
          targetLabel: cluster
{{- end }}
