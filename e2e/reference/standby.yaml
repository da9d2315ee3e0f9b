apiVersion: millrace.dev/v1
kind: BrokerCluster
metadata: { name: standby }
spec:
  replicas: 1
  storage: { size: 1Gi }
  restore:
    from: { url: "file://store" }
    follow: true
