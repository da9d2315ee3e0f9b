# Fields for a Flux Kustomization that applies Millrace's resources. See docs/install.md#gitops.
# Flux compares status.observedGeneration with metadata.generation before it evaluates an expression.
# It chooses the expressions by group and kind, so they apply to v1alpha1 too.
spec:
  wait: true
  healthCheckExprs:
    - apiVersion: millrace.dev/v1
      kind: BrokerCluster
      inProgress: &deleting has(metadata.deletionTimestamp)
      failed: &stalled has(status.conditions) && status.conditions.exists(c, c.type == 'Stalled' && c.status == 'True')
      current: &ready >-
        has(status.conditions) && (status.conditions.exists(c, c.type == 'Stopped' && c.status == 'True')
        || status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
        && !status.conditions.exists(c, c.type == 'Available' && c.status == 'False'))
    - { apiVersion: millrace.dev/v1, kind: ConsumerGroup, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: Exchange, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: Queue, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: Topic, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: User, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: Schema, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: EventContract, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: Backup, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: Restore, inProgress: *deleting, failed: *stalled, current: *ready }
    - { apiVersion: millrace.dev/v1, kind: Link, inProgress: *deleting, failed: *stalled, current: *ready }
