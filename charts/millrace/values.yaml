# Image of the operator, and of brokers whose BrokerCluster names none.
image:
  repository: millrace
  # Absent: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Operators; one leads, the others wait.
replicas: 1
# A PodDisruptionBudget that lets node drains evict one operator at a time. Needs at least 2 replicas.
disruptionBudget: false

# Namespaces to watch. false: only the release's own, with a Role and no rights elsewhere but to read nodes and volumes.
watchAllNamespaces: true
# Only these namespaces, with a Role in each, whatever watchAllNamespaces says. They must exist.
watchNamespaces: []

# When clusters may begin to follow a new image, in UTC, such as "Sat,Sun 02:00-06:00". Empty: at any time.
# spec.update.upgradeWindow of a cluster replaces it.
upgradeWindow: ""

crds:
  # Install the definitions with the chart, and upgrade them with it.
  enabled: true
  # Leave them, and every resource of theirs, when the chart is uninstalled.
  keep: true

# The operator stops deleting in the brokers after `limit` deletions in a cluster within the window. 0 turns the guard off.
deletionGuard:
  limit: 10
  windowMinutes: 10

# User and group of the operator's pods. Fixed: 10001. Platform: the platform assigns them. Auto: Platform on OpenShift.
userIds: Auto

resources:
  requests: { cpu: 20m, memory: 64Mi }
  limits: { memory: 256Mi }
nodeSelector: {}
tolerations: []
affinity: {}
# Log filter, e.g. info or operator=debug,kube=info.
log: info

# For clusters that run the Prometheus Operator.
monitoring:
  # Scrape the operator and every broker.
  podMonitor: false
  # Alert rules of rules/.
  prometheusRule: false
  # Labels by which your Prometheus selects the two.
  labels: {}
  interval: 15s
  # Where a browser finds the files of this repository. With it, each alert gets a runbook_url.
  runbookBaseUrl: ""
  # The dashboards of dashboards/, as ConfigMaps for Grafana's sidecar.
  dashboards: false
  # Absent: the release's namespace.
  dashboardNamespace: ""
  # Labels by which the sidecar selects them. Absent: grafana_dashboard: "1".
  dashboardLabels: {}
  # For example the annotation from which your sidecar takes the folder.
  dashboardAnnotations: {}
