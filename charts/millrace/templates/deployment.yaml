apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "millrace.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "millrace.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "millrace.labels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ include "millrace.name" . }}
      terminationGracePeriodSeconds: 20
      securityContext: {{- include "millrace.podSecurityContext" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: operator
          image: {{ include "millrace.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/millrace]
          args: [operator, --lease-name, {{ include "millrace.name" . }}]
          env:
            - { name: RUST_LOG, value: {{ .Values.log | quote }} }
            - { name: MILLRACE_BROKER_IMAGE, value: {{ include "millrace.image" . | quote }} }
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: MILLRACE_LEASE_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            {{- with .Values.deletionGuard }}
            - { name: MILLRACE_DELETION_LIMIT, value: {{ .limit | int | quote }} }
            - { name: MILLRACE_DELETION_WINDOW_MINUTES, value: {{ .windowMinutes | int | quote }} }
            {{- end }}
            {{- with .Values.upgradeWindow }}
            - { name: MILLRACE_UPGRADE_WINDOW, value: {{ quote . }} }
            {{- end }}
            {{- if include "millrace.watched" . }}
            - {{ include "millrace.namespaceVariable" . }}
            {{- end }}
          ports:
            - { name: metrics, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 20
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources: {{- toYaml .Values.resources | nindent 12 }}
      # Two operators on one machine would fail as one.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "millrace.selector" . | nindent 14 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
