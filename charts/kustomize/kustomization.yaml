# The operator with the chart's default values. See docs/install.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [millrace.yaml]
configurations: [broker-image.yaml]
