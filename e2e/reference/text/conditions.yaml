# Section, condition, status, reason. A reason has its meaning, or a list of its meaning and its remedy.
# `warnings` are conditions that are their own reason.
# `other_words` are the remaining CamelCase strings of the section's modules: events, words of Kubernetes, and conditions
# that the modules only read.
Every kind:
  other_words: [Altered, BrokerCluster, Corrected, Created, Drifted, PartitionsAdded, Reconcile, Recreated, StatefulSet, "True"]
  introduction: >-
    Every resource has `Ready`. All but `Backup`, `Restore` and `Link` also have `Available`, `Degraded` and `Progressing`. These reasons can
    occur on each kind.
  Ready:
    Reconciling:
      BrokersUnavailable:
        - A request to the brokers has failed.
        - Look at the conditions of the `BrokerCluster`.
      Retrying: An object changed between a read and a write. The operator reads it again.
      ReconcileFailed:
        - The API server did not answer, or the operator itself has failed.
        - If it lasts, read the operator's log.
    Stalled or Reconciling:
      ApiServerRefused:
        - >-
          The API server refused a request or a broker's pod. The message quotes it. The resource stalls if a request of
          the operator got 400, 403 or 422.
        - Correct the spec, the quota, the admission policy or the operator's role.
    Stalled:
      Unreadable:
        - The resource has a value that this operator cannot read. The message names the field.
        - Correct the value, or upgrade the operator.
  Available, Degraded and Progressing:
    Unknown:
      Unreadable:
        - The operator cannot read the resource.
        - See `Ready`.

BrokerCluster:
  other_words: [
    # Events
    CaAdded, CaDropped, CaRotated, CaSwitched, RestoreFinished,
    # Words of Kubernetes and cert-manager
    Always, Bound, BrokerCluster, Certificate, ConfigMap, CrashLoopBackOff, CreateContainerConfigError, CreateContainerError,
    ErrImageNeverPull, ErrImagePull, ExternalDNS, ExternalIP, "False", FileSystemResizePending, ImagePullBackOff, In,
    InternalDNS, InternalIP, InvalidImageName, Issuer, Lost, Millrace, Platform, PodReadyToStartContainers, PodScheduled, ResizeError,
    DoesNotExist, Exists, Gt, Lt, NotIn, PreferNoSchedule, Secret, StatefulSet, "True", Unschedulable, Ki, Mi, Gi, Ti, Pi, Ei]
  introduction: See also [Operating a cluster](../cluster.md).
  Ready:
    meaning: The spec is in effect, and every broker is ready. A rebalance does not change it.
    "True":
      BrokersReady: All brokers are ready.
      Following: The cluster is a [standby](../cluster.md#standby) without a problem. It serves no client.
      UpgradePending: All brokers are ready. They get the operator's image [in their window and turn](../upgrades.md#one-cluster-at-a-time).
      UpdatePaused:
        - Brokers need a restart, and the roll is paused or waits for an approval.
        - Set `spec.update.strategy` to `Auto`, or add the annotation that the message names.
    Stopped:
      Stopped:
        - The cluster is [stopped](../cluster.md#stopping-and-starting), and keeps its volumes.
        - Remove `spec.stopped` to start it.
      HandedOver:
        - The cluster has handed over to its standby, and serves no client.
        - Make it a [standby](../cluster.md#standby). If no standby has taken over, `spec.handOver` with `false` opens it again.
    True or Reconciling:
      Paused:
        - The cluster is paused, and changes of the spec are not applied. A cluster that has no brokers yet is not ready.
        - Remove the annotation `millrace.dev/pause-reconciliation`.
    Reconciling:
      BrokersNotReady:
        - Fewer brokers are ready than the cluster has. The message gives each known cause.
        - If it lasts, see [Troubleshooting](../troubleshooting.md).
      BrokersUnreachable:
        - The pods are ready, and no broker answers the operator on port 9644.
        - Check the network policies and the DNS between the operator and the brokers.
      NoController:
        - The metadata quorum has no leader.
        - See the [runbook](../runbooks/no-controller.md).
      Stopping:
        - "`spec.stopped` is true, and the named pods still exist."
        - If it lasts beyond the pods' grace period, look at their nodes.
      Growing: The cluster has got more brokers, and the controller still adds voters or replicas.
      Restoring: The brokers lay out the data of `spec.restore`, and serve no client yet.
      NotFollowing: &not-following
        - The standby has a problem. The message has it.
        - See the [runbook](../runbooks/standby-lagging.md).
      AwaitingHandover:
        - "`spec.takeOver` is `Promote`, and the standby does not have the last point of its primary."
        - Set `spec.handOver` of the primary to `true`. If the primary is lost, use `FailOver`.
      TakingOver: The standby starts to serve.
      HandingOver: The cluster closes to its clients, and takes its last point.
      Reopening: The handover is cancelled, and the cluster opens again.
      FailingBack: &failing-back
        - The cluster has served, and keeps its data until it finds the backup of the cluster that took over from it.
        - Promote the standby, or correct the cause in the message.
      AwaitingSelfContained:
        - "`spec.restore` was removed, and tiered partitions still read its store. The brokers keep that store meanwhile."
        - See `SelfContained`.
      CheckingStore:
        - The spec leaves an object store, and no broker has told yet whether it has tiered records.
        - Bring a broker up, or add the annotation that the message names.
      Rolling: The operator restarts the brokers, one at a time.
      RollBlocked:
        - The next restart is not safe yet, another restart has the permit, or a restarted broker cannot start.
        - See the [runbook](../runbooks/roll-blocked.md).
      Configuring: The operator sets changed keys of `spec.config` in the running brokers.
      ScalingIn: The operator empties and removes the brokers with the highest ids. The message says what they still have.
      Recovering: No broker has decided on `spec.recovery` yet. The message has the last answer.
      Rebuilding: The operator replaces a broker whose node or volume is lost.
      ExpandingVolumes: The claims grow to `spec.storage.size`.
      RaisingFeatureLevel: "`spec.featureLevel` waits until every broker is up to date and ready. Security and external listeners may wait for the level."
      RequiringTls: The brokers begin to refuse peers without TLS.
      AwaitingCertificate:
        - A certificate or a CA from a Secret or an issuer has never been usable.
        - Correct the Secret or the issuer that the message names.
      AwaitingAddress:
        - An external listener has no address yet.
        - Check its Services and the load balancer.
      Advertising: The certificates and the brokers get new external addresses.
    Stalled or Reconciling:
      RestoreBlocked:
        - >-
          The restore does not advance. The message has the cause. The cluster stalls if `spec.restore` selects no single point,
          or one [behind the cluster's own backup](../restore.md#manifests-that-stay-in-git).
        - Correct `spec.restore` or its Secret.
    Stalled:
      StartedEmpty:
        - The cluster started without `spec.restore`, and its store has an earlier cluster's backup from within `spec.backup.window`. The brokers serve.
        - Create the cluster again with empty volumes and `spec.restore`. Or give it another `objectStore`, or remove that timeline.
      HandoverRefused:
        - The brokers refuse `spec.handOver`. The message quotes them.
        - Correct the cause, or remove the field.
      OrderSpent:
        - "`spec.takeOver` is left from an earlier takeover, and the cluster is a standby again."
        - Remove the field.
      StoreInUse:
        - "`spec.objectStore` was removed, or has another `url` or `endpoint`, while partitions are tiered. The brokers keep their store."
        - Undo the change, or see [Leaving a store](../backup.md#leaving-a-store).
      RestoreUnsupported:
        - The brokers' image cannot restore a cluster, so they do not start.
        - Remove `spec.image`, or set a newer one.
      BackupUnsupported:
        - The brokers' image ignores `spec.backup`.
        - Set a newer `spec.image`, or remove `spec.backup`.
      HasOwnData:
        - The spec asks for a restore, and the volumes had data. The other resources wait.
        - Remove `spec.restore` to keep that data, or restore into a `BrokerCluster` with another name.
      InvalidName:
        - Services cannot have the cluster's name.
        - Create the cluster with a name that starts with a letter and has no dot.
      NameTooLong:
        - Pods cannot have the cluster's name.
        - Create the cluster with a shorter name.
      NameTaken:
        - An object of another owner has a name that the cluster needs.
        - Use another cluster name, or delete the object. The message about a claim names the label that gives it to the cluster.
      InvalidConfig:
        - "`spec.config` has an invalid value, a new misspelt key, or a key that belongs in `spec.security` or `spec.listeners`."
        - Correct or remove the key.
      InvalidListener:
        - Two listeners have the same port, or an external listener is invalid.
        - Correct the listener that the message names.
      InvalidSecurity:
        - Delegation tokens are on, and no SCRAM mechanism is.
        - Add a SCRAM mechanism to `spec.security.mechanisms`.
      InvalidResources:
        - "`spec.resources` has an amount that is no quantity, such as `2GB`."
        - Write `2Gi` or `2G`.
      InvalidObjectStore:
        - A store is a folder, which works only in local mode.
        - Give the URL of a bucket.
      InvalidTemplate:
        - A variable, volume, mount or sidecar of `spec.template.pod` is incomplete, or conflicts with the operator's own.
        - Correct the entry that the message names.
      PlainListenersInUse:
        - A new `spec.security` would close the plain listeners of a running cluster.
        - Set `keepPlainListeners` to `true` while clients move, or to `false` to close the listeners now.
      SecurityRemoved:
        - The spec lacks `security`, and the running brokers have no plain listeners.
        - Restore the block. To open the cluster, first apply it with `keepPlainListeners` set to `true`.
      CaUnusable:
        - The Secret of the built-in CA is damaged.
        - Restore the Secret, or delete it to get a new CA.
      VolumesTooSmall:
        - A new cluster has a `spec.storage.size` below 300Mi.
        - Raise the size.
      VolumesNotExpandable:
        - A claim has no StorageClass that allows expansion.
        - Set `allowVolumeExpansion` on the class, or set the size back.
      VolumesLeft:
        - An earlier cluster of this name left the volumes of more brokers than `spec.replicas`.
        - Ask for as many brokers, or delete the claims to get an empty cluster.
      VolumesOfAnotherCluster:
        - A broker has exited, because its volume has the data of a cluster with another id. The message names the id.
        - Set `spec.clusterId` to [go on with that data](../cluster.md#retained-volumes), or give the broker its own volume.
      ClusterIdDiffers:
        - "`spec.clusterId` is not the id of the cluster, and no volume is known to have it. The cluster keeps its id."
        - Correct or remove the field.
      ScaleInRefused:
        - The brokers refuse to empty those that leave. Usually a replication factor or a zone rule would break.
        - Change the objects that the message names, or raise `spec.replicas` again.
      RebalanceRefused:
        - The brokers refuse `spec.rebalance`. The message quotes them.
        - Change or remove the request, or raise the feature level if the message says so.
      NeedsFeatureLevel:
        - "`spec.security` or an external listener needs a higher feature level. The rest of the spec is applied."
        - Raise `spec.featureLevel`. See [Upgrades](../upgrades.md).
      FeatureLevelUnsupported:
        - The brokers do not support `spec.featureLevel`.
        - Lower it, or set a newer `spec.image`.
      BrokersTooOld:
        - The brokers are too old for `spec.featureLevel`, `spec.rebalance` or a scale-in.
        - Set a newer `spec.image` and raise `spec.featureLevel`, or take the change back.
  Available:
    meaning: A broker is ready, and the metadata quorum has a leader. Single partitions and queues count under `Degraded`.
    "True":
      Serving: The cluster serves clients.
    "False":
      Starting: No broker has been created yet.
      Stopped: "`spec.stopped` is true."
      Standby: The cluster is a standby.
      NoBrokerReady:
        - No broker is ready.
        - See `Ready`.
      NoController:
        - The metadata quorum has no leader.
        - See the [runbook](../runbooks/no-controller.md).
    Unknown:
      BrokersUnreachable: &unreachable
        - No broker answers the operator.
        - See `Ready`.
      NotObserved: &unobserved
        - The reconcile ended before it looked at the brokers.
        - See `Ready`.
  Degraded:
    meaning: >-
      Something does not serve, or has fewer copies than it should. The reason of `True` is the first one below that holds.
      The message has all that hold.
    "True":
      PartitionsOffline: &offline
        - Partitions have no leader.
        - See the [runbook](../runbooks/partition-offline.md).
      QueuesUnavailable:
        - Quorum queues have no majority, or the broker of a durable classic queue is down.
        - See the [runbook](../runbooks/queue-no-quorum.md).
      UnderMinInSync: &under-minimum
        - Partitions have too few in-sync replicas, and refuse `acks=all`.
        - See the [runbook](../runbooks/partition-under-min-isr.md).
      DiskFull:
        - Brokers are below their free-space reserve. They refuse producers, and publishers are blocked.
        - See the [runbook](../runbooks/disk-filling.md).
      BrokerLost:
        - The node or the volume of a broker is lost.
        - With `spec.rebuild.policy` set to `Auto`, the operator rebuilds the broker. The message says what it waits for.
      BrokersDown:
        - Brokers have no pod, are not ready or are fenced. The message gives each cause.
        - See [Troubleshooting](../troubleshooting.md).
      UnderReplicated: &under-replicated
        - Partitions miss an in-sync replica.
        - See the [runbook](../runbooks/partition-under-replicated.md).
      QueuesDegraded:
        - Quorum queues have a majority, and miss a member.
        - Bring the member's broker back.
      PartitionsMisplaced:
        - Partitions break a zone rule or could use more zones, and no change is under way.
        - See the [runbook](../runbooks/zone-spread-violated.md).
      NotFollowing: *not-following
    "False":
      Healthy: Every replica is in sync.
      Following: Every broker of the standby has its point.
      Starting: The brokers of a new cluster are starting.
      Stopped: "`spec.stopped` is true."
      Resuming: The brokers start after a stop. This lasts for at most 5 minutes.
      Rolling: At most the broker that a roll restarts is down, and everything serves.
    Unknown:
      BrokersUnreachable: *unreachable
      NotObserved: *unobserved
  Progressing:
    meaning: >-
      A change is under way. Its reason is one of these, or one of `Ready`. Without a change under way, it is `False` for a
      cluster that is stalled, paused or degraded.
    "True":
      Rebalancing: The brokers move replicas, or an automatic rebalance waits for its delay.
      LoadingCertificates: A broker has not loaded its new certificates yet.
    "False":
      Settled: No change is under way.
  MetadataReplicated:
    meaning: The metadata survives the loss of any one disk.
    "True":
      Replicated: At least 3 voters have the metadata.
    "False":
      VotersMissing:
        - Fewer than 3 voters are known to have the metadata. The message names the others.
        - See `Ready`.
      TooFewVoters:
        - The quorum has fewer than 3 voters. One lost disk loses the metadata, and with it every topic and queue.
        - Run at least 3 brokers, and do not set `millrace.quorum.size` below 3.
    Unknown:
      BrokersUnreachable: *unreachable
  MajorityColocated:
    meaning: >-
      One node or zone has a majority of the metadata voters, of a shard's members or of a partition's replicas. The condition
      is present only while it is true. See [Spread over nodes and zones](../cluster.md#spread-over-nodes-and-zones).
    "True":
      OnOneNode:
        - The loss of the named node would stop them.
        - See the [runbook](../runbooks/majority-colocated.md).
      InOneZone:
        - The loss of the named zone would stop them, and the zones allow a better spread.
        - See the [runbook](../runbooks/majority-colocated.md).
  BackupHealthy:
    meaning: Present only with `spec.backup`. It does not change `Ready`. See [Backup and restore](../backup.md).
    "True":
      Current: The newest point is recent and whole.
    "False":
      Starting: No point can be restored yet.
      Partial:
        - The newest point has some logs as of an earlier time.
        - See `Degraded`.
      Failing:
        - A point is late, or the newest one needs a missing or damaged object. The message has the cause.
        - See the runbooks for [requests](../runbooks/object-store-unreachable.md) and for [damage](../runbooks/backup-damaged.md).
      Stale:
        - The newest point is overdue.
        - See the [runbook](../runbooks/backup-stale.md).
      Collided:
        - A copy of this cluster writes to the same timeline.
        - See the [runbook](../runbooks/backup-collided.md).
      BackupUnsupported:
        - The brokers' image takes no backup.
        - See `Ready`.
    Unknown:
      NotObserved: No broker tells the state of the backup.
  Restored:
    meaning: Present only for a cluster that has or had `spec.restore`.
    "True":
      Restored: The cluster serves the restored data. Or `spec.restore` names its own store, and it has not lost its data yet.
    "False":
      Restoring: The brokers lay out the data. The message has the progress.
      Following: The cluster is a standby.
      RestoreBlocked:
        - The restore does not advance. The message has the cause.
        - Correct `spec.restore` or its Secret.
      HasOwnData:
        - The volumes had data, so nothing was restored.
        - See `Ready`.
      RestoreUnsupported:
        - The brokers' image cannot restore a cluster.
        - See `Ready`.
    Unknown:
      NotObserved: No broker tells of a restore.
  Standby:
    meaning: Present only with `spec.restore.follow`. See [Standby](../cluster.md#standby).
    "True":
      Following: The cluster applies each new point of its primary. `status.restore.lagSeconds` has the lag.
      NotFollowing: *not-following
    "False":
      NotRestored: The cluster has not applied its first point.
      TookOver: The cluster has taken over, and does not follow.
      FailingBack: *failing-back
    Unknown:
      NotObserved: No broker tells of the standby.
  HandedOver:
    meaning: Present only from the start of a handover until the cluster opens again or is a standby.
    "True":
      HandedOver: The store has the cluster's last point, so its standby can be promoted.
    "False":
      HandingOver: The cluster closes to its clients, and takes its last point.
      Reopening: The handover is cancelled, and the cluster opens again.
    Unknown:
      NotObserved: No broker tells of the handover.
  SelfContained:
    meaning: >-
      Present for a restored cluster, and while tiered partitions read an earlier timeline. It does not change `Ready`. Keep the objects
      of that timeline until it is `True`.
    "True":
      SelfContained: The cluster reads no object of an earlier timeline.
    "False":
      Copying: The leaders copy tiered records into the cluster's own timeline.
      CopyBlocked:
        - The copy does not advance. The message has the cause.
        - Correct the store or the Secret that the message names.
    Unknown:
      NotObserved: No broker tells of the tiered partitions.
  TieringHealthy:
    meaning: Present only while partitions are [tiered](../tiering.md). It does not change `Ready`.
    "True":
      Tiered: The brokers report no problem with tiered records.
    "False":
      Failing:
        - Records cannot be uploaded or copied, so the volumes may fill. Or a reader has met a missing or damaged object. The message has the cause.
        - See the runbooks for [uploads](../runbooks/tiering-stalled.md) and for [reads](../runbooks/tiered-records-unreadable.md).
    Unknown:
      NotObserved: No broker tells of the tiered partitions.
  Secured:
    meaning: It describes the running pods. The reason of `False` is the first one below that holds. See [Security](../security.md).
    "True":
      Secured: Every listener needs TLS and a login.
    "False":
      PlainListeners:
        - Client listeners have no TLS. The message names them.
        - Add `spec.security`, turn `keepPlainListeners` off, and use no listener with `InsecurePlaintext`.
      AdminOpen:
        - The admin API needs no login.
        - Add `spec.security`, and turn `keepPlainListeners` off.
      PlainPeers:
        - Brokers still accept peers without TLS.
        - Let the roll finish. Raise `spec.featureLevel` if the message says so.
    Unknown:
      NotObserved: Not every broker has answered yet.
  CertificatesHealthy:
    meaning: The certificates are usable, and none expires soon. See [TLS](../tls.md).
    "True":
      Valid: The message names the certificate that expires first.
      RotatingCa: The built-in CA is being replaced. The message says what the rotation waits for.
    "False":
      Unusable:
        - The operator or a broker cannot use a certificate.
        - See the [runbook](../runbooks/certificate-unusable.md).
      Expiring:
        - A certificate expires within 7 days.
        - See the [runbook](../runbooks/certificate-expiring.md).
    Unknown:
      NotIssued: No certificate has been issued yet.
  warnings:
    Paused:
      - The operator applies no change to the cluster. Its topics, queues and other resources are not paused.
      - Remove the annotation `millrace.dev/pause-reconciliation`.
    ConfigIgnored:
      - "`spec.config` has keys that no broker reads, or that the operator replaces."
      - Correct or remove them.
    RestoreHeld:
      - The restored cluster is [held](../backup.md#a-held-cluster). It serves, and nothing expires.
      - Check the data. Then set `spec.finishRestore` to the id in the message, or run `millrace restore finish`.
    VolumesDiffer:
      - Existing claims have another size or class than `spec.storage`. The brokers use them as they are.
      - Make the spec match the claims, or ignore the warning.
    VolumesTooSmall:
      - "`spec.storage.size` is below the 300Mi that a broker needs to accept records."
      - Raise the size.
    NamespacesUnconfined:
      - The named namespaces are allowed, and neither trusted nor tenants. They can adopt any object without an owner, and give their users any topic.
      - Add each to `spec.tenants` or to `spec.trustedNamespaces`. See [tenants](../ownership.md#tenants).
    SingleReplica:
      - The named topics have one replica, and new topics get more. A `Topic` without `spec.replicationFactor` has this condition too.
      - Set `spec.replicationFactor` of the `Topic`, or run `millrace topic replicas`. The value 1 in a `Topic` ends the warning too.

Every kind but BrokerCluster:
  other_words: [HandedOver, NamespaceTerminating, PartitionsAdded]
  introduction: >-
    These resources each declare one object in the brokers. See [Resources](../resources.md) and [Ownership](../ownership.md).
    The later sections add the reasons of each kind. A `Backup`, a `Restore` and a `Link` share only the reasons of `Ready` about their cluster,
    their tenant, a pause and a deletion.
  Ready:
    meaning: The spec is applied.
    "True":
      Declared: The brokers have the object.
    Stopped:
      ClusterStopped:
        - The cluster is [stopped](../cluster.md#stopping-and-starting). The operator applies the spec when it starts.
        - Remove `spec.stopped` from the `BrokerCluster`.
      ClusterIsStandby: The cluster is a [standby](../cluster.md#standby). The operator applies the spec when it has taken over.
      ClusterHandedOver: The cluster has handed over to its standby, or is doing so.
    Reconciling:
      ClusterNotFound:
        - The `BrokerCluster` does not exist.
        - Create it, or correct `spec.clusterRef`.
      ClusterNotReady:
        - No broker of the cluster runs.
        - Look at the conditions of the `BrokerCluster`.
      ClusterNotRestored:
        - The cluster has `spec.restore`, and does not serve the restored data.
        - Look at the condition `Restored` of the `BrokerCluster`.
      Absent: The object is not in the brokers, and the operator has not created it yet.
      OwnerLeaving: Another resource owns the object, and is being deleted.
      Paused:
        - The resource is paused, and an edit or its deletion waits.
        - Remove the annotation `millrace.dev/pause-reconciliation`.
      InUse:
        - The resource is being deleted, and its object is in use or not empty.
        - Stop its users or empty it. To keep the object, set `spec.deletionPolicy` to `Retain`.
      DeletionBlocked:
        - The resource is being deleted, and a request has failed. Usually the brokers do not answer.
        - Bring the brokers back. To keep the object, add the annotation `millrace.dev/force-finalize=true`.
    Stalled:
      NamespaceNotWatched:
        - The cluster is in a namespace that this operator does not watch.
        - Add that namespace to the chart's `watchNamespaces`, or move the resource.
      NamespaceNotAllowed:
        - The cluster does not allow the namespace of the resource.
        - Add the namespace to `spec.allowedNamespaces` of the `BrokerCluster`.
      OutsideTenant:
        - The resource uses a name or a virtual host outside its tenant, or one that belongs to another tenant.
        - Change what the message names, or `spec.tenants` of the `BrokerCluster`. See [tenants](../ownership.md#tenants).
      OwnedByOtherNamespace:
        - The resource would change an object that another namespace owns.
        - Move the resource to that namespace, or add its own to `spec.trustedNamespaces` of the `BrokerCluster`.
      QuotaExceeded:
        - The tenant would exceed a quota. The resource changes nothing.
        - Delete objects of the tenant, or raise the quota in `spec.tenants` of the `BrokerCluster`.
      Refused:
        - The brokers refused a change. The message quotes them.
        - Correct the spec.
      NeedsFeatureLevel:
        - The kind or a field needs a higher feature level.
        - Upgrade the brokers, then raise `spec.featureLevel` of the `BrokerCluster`. See [Upgrades](../upgrades.md).
      AlreadyExists:
        - The object exists, and `spec.adoptionPolicy` is `Fail`.
        - Choose another name, or set the policy to `Adopt` or `AdoptIfIdentical`.
      Conflict:
        - Another resource declares the same object. Or the object exists and differs, and `spec.adoptionPolicy` is `AdoptIfIdentical`.
        - Delete one of the two resources. Or make the spec match, or set the policy to `Adopt`.
      OwnedElsewhere:
        - The owner is in another Kubernetes cluster, or in a namespace that is not watched or no longer allowed.
        - Add the annotation `millrace.dev/take-over` with the value that the message names.
      Missing:
        - The object was deleted in the brokers. The resource is paused, or `spec.driftPolicy` is `Report`.
        - End the pause. With `Report`, edit the spec or set the policy to `Correct`.
      DeletionHeld:
        - The guard against mass deletion has stopped this deletion.
        - Add the annotation `millrace.dev/confirm-deletion=true` to delete the object, or `millrace.dev/force-finalize=true` to keep it.
      NameTaken:
        - The guard against mass deletion needs the ConfigMap `CLUSTER-deletions`, which has another owner.
        - Rename that ConfigMap, or add the annotation `millrace.dev/confirm-deletion=true`.
  Available and Degraded:
    meaning: >-
      `Available` says that clients can use the object. `Degraded` says that a part of it does not serve, or has fewer copies
      than it should. Both have the same reason. The tables give the status of `Available`, then that of `Degraded`.
    True, False:
      Serving: The object serves.
    False, True:
      NoController:
        - The cluster has no controller, so it takes no write.
        - See `Ready` of the `BrokerCluster`.
    False, False:
      Absent: The object is not in the brokers.
      ClusterStopped: The cluster is stopped.
      ClusterNotFound:
        - The `BrokerCluster` does not exist.
        - See `Ready`.
      ClusterNotReady:
        - No broker of the cluster runs.
        - See `Ready`.
      ClusterNotRestored:
        - The cluster does not serve the data of `spec.restore`.
        - See `Ready`.
    Unknown, Unknown:
      NotObserved:
        - The operator has not looked at the object.
        - See `Ready`.
  Progressing:
    meaning: It is `True` with the reason of `Ready` while the resource is `Reconciling`, except for `Paused`.
    "False":
      Idle: No change is under way.
  warnings:
    Paused:
      - The operator changes nothing in the brokers for this resource. It keeps the status current.
      - Remove the annotation `millrace.dev/pause-reconciliation`.
    Drifted:
      - The object was changed in the brokers. The resource is paused, or `spec.driftPolicy` is `Report`.
      - Make the spec match the object. To restore the object, end the pause and set the policy to `Correct`.

Topic:
  other_words: ["True", Unlimited]
  Ready:
    "True":
      Mirrored: The topic is a link's mirror. The message names the parts of the spec that wait for its promotion.
    Reconciling:
      AwaitingMirror: A `Link` selects the name, so the operator waits for the link to create the topic.
      ChangingReplicationFactor: The brokers add or remove replicas for `spec.replicationFactor`.
      Placing: Partitions do not follow `spec.placement` yet.
    Stalled:
      TooFewBrokers:
        - "`spec.replicationFactor` is above `spec.replicas` of the cluster."
        - Lower it, or add brokers.
      TooFewReplicas:
        - "`spec.minInSync` or the number of required zones is above the replication factor."
        - Lower it, or raise `spec.replicationFactor`.
      NotTiered:
        - The spec has `tiering`, and the brokers keep all records on their disks.
        - Give the cluster an `objectStore`, and raise it to feature level 10.
      PartitionsShrink:
        - "`spec.partitions` is below the number that the topic has."
        - Set it back. A topic cannot lose partitions.
  Available and Degraded:
    False, True:
      PartitionsOffline: *offline
      UnderMinInSync: *under-minimum
    True, True:
      UnderReplicated: *under-replicated
      ZoneRuleBroken:
        - Partitions break a zone rule, and no replica is moving.
        - See the [runbook](../runbooks/zone-spread-violated.md).
  Progressing:
    "True":
      ReplicasMoving: The brokers move replicas of the topic, as in a rebalance.
  warnings:
    PartitionsAdded:
      - The topic has got more partitions. New records of a key may go to another partition than its old ones.
      - Check the consumers that need the order of a key, and compaction. The next edit of the spec ends the warning.

Queue:
  Ready:
    Stalled:
      Conflict:
        - The queue exists with another type, durability or fixed argument, or is exclusive.
        - Change the resource, or delete the queue once its messages are handled.
  Available and Degraded:
    False, True:
      NoQuorum:
        - At least half of the members of a quorum queue are down.
        - See the [runbook](../runbooks/queue-no-quorum.md).
      BrokerDown:
        - The broker of a classic queue is down.
        - Bring that broker back.
    False, Unknown:
      NoAnswer:
        - The broker that serves the queue does not answer. A new queue and an election also look like this.
        - If it lasts, look at the conditions of the `BrokerCluster`.
    True, True:
      MembersDown:
        - The queue serves without some of its members.
        - Bring the brokers back that the message names.

Exchange:
  Ready:
    Reconciling:
      DestinationAbsent:
        - A binding waits for its queue or exchange.
        - Create the destination, or correct the binding.
    Stalled:
      Conflict:
        - The exchange exists with another type, other flags or other arguments.
        - Change the resource, or delete the exchange.
  Available and Degraded:
    True, True:
      BindingsMissing:
        - Declared bindings are not in place. The message names them.
        - See `Ready` and `Drifted`.

ConsumerGroup:
  other_words: [Dead]
  Ready:
    "True":
      Observed: The group exists. The message has its state and its number of members.
      NoMembersYet: No client has joined or committed yet.
    Reconciling:
      ResetWaiting:
        - "`spec.reset` waits until the group has no members."
        - Stop the consumers, or set `spec.reset.whenActive` to `Fence`.
      TopicNotFound:
        - Retries and dead letters wait for a topic of `spec.topics`, or for the `Topic` that declares the dead-letter topic.
        - Create the topic, or correct its name.
      RecordsWaiting:
        - The edit removes retries or parking, and records still wait for a retry or keys are parked.
        - Let the retries finish. Release, skip or discard the parked keys.
      CoordinatorOffline: &no-coordinator
        - The group's partition of `__consumer_offsets` has no leader.
        - See the [runbook](../runbooks/partition-offline.md).
      CoordinatorUnanswered: &unanswered
        - The group's coordinator is loading its groups, or cannot be reached. The status shows its last answer.
        - If it lasts, run `millrace cluster health`.
      UnderMinInSync: &no-commits
        - The group's partition of `__consumer_offsets` has too few in-sync replicas, so commits fail.
        - See the [runbook](../runbooks/partition-under-min-isr.md).
  Available and Degraded:
    False, True:
      CoordinatorOffline: *no-coordinator
      UnderMinInSync: *no-commits
    Unknown, Unknown:
      CoordinatorUnanswered: *unanswered
    True, True:
      PartitionsOffline:
        - Partitions of `spec.topics` have no leader.
        - See the [runbook](../runbooks/partition-offline.md).
  LagWithinSLO:
    meaning: It is present with `spec.slo`. See [Lag](../lag.md).
    "True":
      WithinSLO: The lag is within `spec.slo`.
    "False":
      LagTime:
        - The lag is above `spec.slo.maxLagTime`.
        - See the [runbook](../runbooks/lag-time-above-slo.md).
      LagRecords:
        - The lag is above `spec.slo.maxLagRecords`.
        - See the [runbook](../runbooks/lag-records-above-slo.md).
    Unknown:
      NothingCommitted: The group has no commit, and the brokers measure no partition of `spec.topics` yet. The topics may not exist.
      CoordinatorOffline: *no-coordinator
      CoordinatorUnanswered: *unanswered
      UnderMinInSync: *no-commits
  RetentionSafe:
    meaning: >-
      It is present once the brokers know how much of the retention the unread records have used. The limit is
      `spec.slo.maxRetentionUsedPercent`, by default 50.
    "True":
      WithinRetention: No unread record has used more of its retention than the limit.
    "False":
      RetentionAtRisk:
        - An unread record has used more of its retention than the limit.
        - See the [runbook](../runbooks/retention-at-risk.md).
  DeadLettersHandled:
    meaning: >-
      It is present for a group with [retries or dead letters](../kafka-retries.md). The limit is
      `spec.slo.maxDeadLetterAge`, by default 24 hours.
    "True":
      WithinSLO: No dead letter is older than the limit.
    "False":
      DeadLetterOld:
        - A dead letter that was neither replayed nor dropped is older than the limit.
        - See the [runbook](../runbooks/group-dead-letter-old.md).
    Unknown:
      Unavailable: The brokers cannot count the dead letters now.
  SubscriptionMatches:
    meaning: It is present for a group with [retries or dead letters](../kafka-retries.md).
    "True":
      Matches: The members read the topics that retries and order need.
    "False":
      TypeMismatch:
        - The clients form another type of group than `spec.type`.
        - Correct `spec.type`, or the clients.
      InboxNotRead:
        - No member reads the group's inbox, so retries and replays are not delivered.
        - Subscribe the consumers to the inbox, which `status.failures.inbox` names.
      SourceRead:
        - Members of an ordered group read a source topic beside the inbox, so they get each record twice.
        - Subscribe the consumers to the inbox only.
    Unknown:
      NoAssignment: No member has a partition.

User:
  other_words: ["False", Secured]
  Ready:
    Reconciling:
      ClusterNotReady:
        - The operator cannot read the `BrokerCluster`.
        - Look at its conditions.
      SecretNotFound:
        - The Secret or the key of `spec.password.secretKeyRef` does not exist.
        - Create it in the namespace of the `User`.
      CaNotReady:
        - A Secret of the cluster's CA does not exist yet, or is unusable.
        - If it lasts, look at `CertificatesHealthy` of the `BrokerCluster`.
      ListenersChanging: The user's Secret keeps its addresses until every broker runs the cluster's new listeners.
    Stalled:
      Invalid:
        - The name, the name of the Secret or the ACLs are not allowed.
        - Correct the field that the message names.
      InvalidPassword:
        - The value in the Secret of `spec.password.secretKeyRef` is no valid password.
        - Correct the value.
      SecretTaken:
        - The Secret for the credentials exists, and does not belong to this `User`.
        - Delete it, or create the `User` with another `spec.secret.name`.
      CertificatesNotAccepted:
        - The user logs in by certificate, and the cluster accepts none.
        - Add `spec.security.clientCertificates` to the `BrokerCluster`.
      NamespaceNotTrusted:
        - The name, a tag, an ACL or the adoption of an existing user needs a trusted namespace.
        - Change what the message names, or add the namespace to `spec.trustedNamespaces` of the `BrokerCluster`.
  warnings:
    AclsNotEnforced:
      - The user has ACLs or Kafka quotas, and a Kafka listener of the cluster needs no login.
      - Add `spec.security` to the `BrokerCluster`, and turn `keepPlainListeners` off.

Schema:
  Ready:
    Reconciling:
      ConfigMapNotFound:
        - The ConfigMap or the key of a version does not exist.
        - Create it in the namespace of the `Schema`.
      DependencyAbsent:
        - A version refers to a subject or a version that is not registered.
        - Register it, or correct the reference.
    Stalled:
      Incompatible:
        - A version breaks the compatibility rule of the subject. The versions before it stay registered.
        - Change that version, or `spec.compatibility`.

EventContract:
  Ready:
    Reconciling:
      DependencyAbsent:
        - The contract names a subject, a schema version or a consumer's topic that does not exist.
        - Create it, or correct the name.
    Stalled:
      Conflict:
        - Another contract has a consumer of the same name, or two consumers read one queue.
        - Give the consumer its own name and its own queue.

Backup:
  introduction: See [Naming a point](../backup.md#naming-a-point).
  Ready:
    "True":
      Taken: The point is kept.
      Expired: "`spec.keep` has passed. The resource can be deleted."
      EarlierTimeline: The point is in an earlier timeline, which the cluster neither deletes nor checks. `millrace backup verify` checks it.
    Reconciling:
      AwaitingPoint:
        - The backup waits for the next whole point.
        - If it lasts, see `BackupHealthy` of the `BrokerCluster`.
    Stalled:
      Damaged:
        - The point needs an object that is missing or damaged.
        - Put the object back from a copy of the store, or create another `Backup`.
      Refused:
        - The cluster has no backup, or too many named ones.
        - Set `spec.backup` of the `BrokerCluster`, or delete expired backups.
      OtherNamespace:
        - The cluster is in another namespace.
        - Create the resource in the cluster's namespace.
      Forgotten:
        - The named backup was deleted in the brokers. The operator takes no other point in its place.
        - Delete the resource. Create it again for a new point.

Restore:
  introduction: See [Restoring a topic or a queue](../backup.md#restoring-a-topic-or-a-queue).
  Ready:
    "True":
      Planned: The dry run has found the object. The status has the point and the size.
      Completed: The new object is complete.
    Reconciling:
      Restoring: The brokers write the new object.
      RestoreBlocked:
        - The restore does not advance. The message has the cause.
        - Correct the cause, or delete the resource to cancel the restore.
    Stalled:
      Refused:
        - The new name is taken, the point is outside the window, or the point lacks the object. The operator asks again every 30 seconds.
        - Free the name, or create another `Restore`.
      NotOwner:
        - The resource is not in the cluster's namespace, and its namespace did not own the object at the point. Or a tenant names a stream with `x-topic`.
        - Create it in the namespace that owned the object, or in that of the cluster.
      Failed:
        - The restore has ended without an object. The message has the cause.
        - Correct the cause. Then delete the resource, and create it again.
      Cancelled:
        - The restore was cancelled in the brokers.
        - Delete the resource, and create it again.
      Forgotten:
        - The restore had started, and the brokers no longer know it. It is not started again.
        - If the new object is missing, delete the resource and create it again.
  # A static of this kind has the name of the BrokerCluster's constant.
  other_words: [Starting]

Link:
  introduction: See [Links](../resources.md#links).
  Ready:
    "True":
      Following: The link copies all that it selects. `status.lagSeconds` has the lag.
      LinkPaused: "`spec.paused` is true."
      Promoted: Every topic or virtual host is cut over. The resource can be deleted.
    Reconciling:
      Copying: The first copy is not complete. `status.percent` has the progress.
      PartlyCopied:
        - A part is not being copied, such as a topic whose name is taken here.
        - See `status.findings`.
      SourceUnreachable:
        - The source does not answer, refuses the login, or is not allowed.
        - See the [runbook](../runbooks/link-unreachable.md).
      NeedsCredentials: The brokers cannot open the stored credentials, as after a restore. The operator sends the Secret again.
      NotObserved: The controller does not tell the state of the link.
      Promoting: A promotion is under way.
      FailingOver: A fail-over is under way.
      CutOverRefused:
        - The last promotion or fail-over has failed. The message has the first cause, and the time of the next attempt.
        - Correct the causes in `status.cutOver.findings`. After an edit of the spec, the next attempt starts at once.
    Stalled:
      CopyingStopped:
        - A topic or a virtual host has stopped.
        - See the [runbook](../runbooks/link-stopped.md).
      NoMatch:
        - A pattern of `spec.promote` or `spec.failOver` selects nothing. It acts as soon as it does.
        - Correct or remove the pattern.
      PromotionPaused:
        - "`spec.promote` waits, because the link is paused."
        - Set `spec.paused` to `false`.
      SecretNotFound:
        - The Secret does not exist. The brokers keep the earlier spec and credentials.
        - Create the Secret.
      InvalidSecret:
        - The Secret is empty, or has a value that is not text.
        - Correct the Secret.
      Refused:
        - The brokers refuse the spec or a key of the Secret. The message quotes them.
        - Correct it.
      OtherNamespace:
        - The cluster is in another namespace.
        - Create the resource in the cluster's namespace.
      TenantNotAllowed:
        - The cluster lists its own namespace as a tenant.
        - Create the link with `millrace link create`, as an administrator.
