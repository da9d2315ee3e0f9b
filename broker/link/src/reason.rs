//! The reasons of findings, with their descriptions. `docs/reference/findings.md` is generated from them.
//!
//! The admin API carries a reason as text, so a client or a broker can read a reason of a later release.

#[cfg(test)]
mod tests;

use machine::metadata::link::Cause;

/// A table of the reference page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Section {
    KafkaCheck,
    KafkaTopics,
    KafkaGroups,
    KafkaAclsAndSchemas,
    KafkaActions,
    KafkaVerification,
    KafkaPromotion,
    KafkaFailOver,
    KafkaStops,
    KafkaResync,
    RabbitSource,
    RabbitDefinitions,
    RabbitMessages,
    RabbitPromotion,
    RabbitFailOver,
    RabbitStops,
}

macro_rules! reasons {
    ($($reason:ident { $($section:ident: $description:literal,)+ })+) => {
        /// Programs match on the name of a variant, so it never changes.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Reason {
            $($(#[doc = $description] #[doc = ""])+ $reason,)+
        }

        impl Reason {
            pub const ALL: &[Self] = &[$(Self::$reason,)+];

            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$reason => stringify!($reason),)+
                }
            }

            /// The meaning in each place where the reason occurs, as Markdown.
            pub fn descriptions(self) -> &'static [(Section, &'static str)] {
                match self {
                    $(Self::$reason => &[$((Section::$section, $description),)+],)+
                }
            }
        }
    };
}

reasons! {
    AbortedTransaction {
        KafkaFailOver: "The open transaction of this producer was aborted.",
    }
    AclLeftOut {
        KafkaAclsAndSchemas: "These ACLs of the source are [not copied](../internals/links.md#acls-and-schemas). The message says why.",
    }
    AclsNotCopied {
        KafkaAclsAndSchemas: "The source does not list its ACLs, or this cluster has not stored them.",
    }
    AutoDeleteQueue {
        RabbitMessages: "The source would delete the queue when the link stops consuming. It is not imported either: its client declares it here.",
    }
    Blocked {
        RabbitMessages: "This cluster is short of memory or disk, or confirms slowly.",
    }
    Changed {
        KafkaVerification: "A batch differs.",
        RabbitSource: "The link has changed during the action. Repeat the action.",
    }
    ConfigLeftOut {
        KafkaTopics: "A config key of the source is [not copied](../internals/links.md#topics-and-configs).",
    }
    ConfigsNotCopied {
        KafkaTopics: "The source does not tell the configs of a topic, or this cluster has not stored them.",
    }
    Conflict {
        KafkaTopics: "A local topic has the name of a selected topic. The link never appends to it.",
        RabbitMessages: "The queue here is exclusive, auto-delete or a ledger's, or it is no stream and the source's is one.",
    }
    Converted {
        KafkaTopics: "The source has messages in the formats 0 or 1, from before Kafka 0.11. They become batches with the same offsets.",
    }
    DelayedExchange {
        RabbitMessages: "Messages that wait in the exchange cannot be seen. Promote only after the longest delay.",
    }
    Deleted {
        KafkaStops: "The source has deleted the topic. A resync is refused while the source has no such topic.",
        RabbitSource: "The link is deleted.",
    }
    Differs {
        RabbitDefinitions: "The object was changed here, or was here before with other settings. Or the source changed it during a change of the controller, or declared it anew with other settings. Delete it here to get the source's.",
    }
    Discarded {
        KafkaResync: "The records of the mirror are discarded, and the copy starts again. The message names the groups that read it again.",
    }
    Diverged {
        KafkaPromotion: "The mirror ends behind the source.",
        KafkaStops: "The source has truncated its log, as after an unclean election. Or a forced recovery has stopped the mirror, and the source has not shown its last records. A resync discards the mirror.",
    }
    EndUnknown {
        RabbitMessages: "The end of a stream at the source cannot be read.",
    }
    ExclusiveQueue {
        RabbitMessages: "Only its own connection can read the queue. It blocks the promotion.",
    }
    Expires {
        RabbitMessages: "An unused queue expires here with its moved messages.",
    }
    Extra {
        KafkaVerification: "The mirror has a record that the source lacks, such as a key whose tombstone the link has missed.",
    }
    GroupBehind {
        KafkaGroups: "A group that is in use here has a higher offset at the source. Its members run on both sides.",
    }
    GroupHasMembers {
        KafkaPromotion: "A group has members at the source that read these topics. Groups in `groups.exclude` are not checked.",
    }
    GroupInUse {
        KafkaCheck: "The group has members here, so its offsets would not be copied.",
    }
    GroupWaits {
        KafkaGroups: "The first members wait and retry, because a mirror is behind the group or an open transaction has one of its offsets.",
    }
    GroupsUnknown {
        KafkaPromotion: "The source's groups cannot be checked for members.",
    }
    HasStreams {
        KafkaResync: "A stream shows the topic, and would be deleted with the mirror. The resync is refused.",
    }
    HiddenRecords {
        KafkaTopics: "The source is a Millrace from before links. Its delayed records are copied only when they are due. They block a promotion.",
    }
    ImportMode {
        KafkaCheck: "The registry here would take no new schema from clients until every topic of the link is promoted.",
    }
    ImportedAgain {
        RabbitDefinitions: "An object that was deleted here has come back from the source.",
    }
    ImportedPaused {
        RabbitDefinitions: "A shovel or an upstream still runs at the source, so it is imported paused. Delete it there, and resume it here.",
    }
    InternalTopics {
        KafkaCheck: "These selected topics are internal, so they are not copied.",
    }
    Invalid {
        RabbitSource: "The address or the credentials of the link are not valid.",
    }
    InvalidBatch {
        KafkaStops: "A batch is damaged, or has attributes that a mirror cannot store. A resync tries again.",
    }
    LastLag {
        KafkaFailOver: "The lag of a topic, or the age of the groups' offsets, at the fail-over. Later records are missing.",
        RabbitFailOver: "The lag of a virtual host at the fail-over. Later messages may be missing.",
    }
    LaterStart {
        KafkaVerification: "The mirror starts later than the source. The records between the two starts are not compared.",
    }
    LeftAtSource {
        RabbitFailOver: "The queue had messages at the last look. They stay at the source.",
    }
    LeftBehind {
        RabbitPromotion: "A queue that cannot move is not empty.",
    }
    LeftOut {
        KafkaCheck: "No link copies passwords, quotas or delegation tokens. Groups, ACLs and schemas are copied only if the spec asks for them.",
        RabbitDefinitions: "The import refuses the object, or one of its keys. A missing queue, exchange or binding blocks the promotion, until you create a replacement.",
    }
    LinkDeleted {
        KafkaActions: "The link is deleted, and its mirrors remain. Create it again, or run `fail-over`.",
    }
    MissedTombstones {
        KafkaTopics: "The lag of a compacted topic has exceeded `delete.retention.ms`, so the mirror may keep deleted keys. A promotion repeats this warning.",
    }
    Missing {
        KafkaVerification: "The source has a record that the mirror lacks.",
    }
    MissingRight {
        KafkaTopics: "The link's user lacks a right at the source. The message names it.",
        RabbitSource: "The management API refuses the link's user, or the user may not read every queue.",
    }
    NeedsCredentials {
        RabbitSource: "The brokers cannot open the stored credentials, as after a restore.",
    }
    NoAuthorizer {
        KafkaAclsAndSchemas: "This cluster has no authorizer, so the copied ACLs have no effect.",
    }
    NoGroup {
        KafkaGroups: "A pattern matches no group of the source, also in a list of exclusions. This is a warning. The pattern `*` gets none.",
    }
    NoLeader {
        KafkaActions: "The leader of a partition here has not answered.",
    }
    NoMatch {
        RabbitSource: "The link selects no virtual host, or a pattern of the command matches none of its virtual hosts.",
    }
    NoMirror {
        KafkaActions: "A pattern of the command matches no mirror of the link.",
    }
    NoStatistics {
        RabbitPromotion: "The source's management API does not tell the unacknowledged messages of a queue.",
    }
    NoTopic {
        KafkaTopics: "A pattern matches no topic of the source, also in a list of exclusions. This is a warning.",
    }
    NoTopicIds {
        KafkaCheck: "The source has no topic ids, as before Kafka 2.8. A topic that is created again is noticed only by its last batch.",
    }
    NoVhost {
        RabbitSource: "A pattern of `vhosts` matches no virtual host of the source. This is a warning.",
    }
    NotCaughtUp {
        KafkaPromotion: "The mirror ends before the source.",
        RabbitPromotion: "The source still has messages. A promotion fails if the backlog does not shrink for 15 seconds.",
    }
    NotComplete {
        KafkaFailOver: "The fail-over has not ended within 10 seconds. A topic that has begun it becomes writable when all its partitions are online.",
    }
    NotCopying {
        KafkaTopics: "A partition fails repeatedly. It is tried again every 2 seconds.",
    }
    NotCreated {
        KafkaTopics: "A selected topic has no mirror yet. Its creation has failed and is tried again, or it waits for other topics.",
    }
    NotFollowing {
        KafkaPromotion: "A fail-over or a resync of the mirror is under way.",
    }
    NotGrown {
        KafkaTopics: "The source has more partitions, and the mirror could not get them. The link tries again.",
    }
    NotImported {
        RabbitDefinitions: "The object is not here yet, or the import has failed.",
    }
    NotLogged {
        KafkaPromotion: "The metadata group has not changed the phase of the mirrors. Repeat the promotion.",
    }
    NotMirrored {
        KafkaTopics: "The link has finished, and a selected topic is missing here. A change of the link's spec starts it again.",
    }
    NotMoving {
        RabbitMessages: "The move of a queue has failed or is paused. The link tries again.",
    }
    NotPinned {
        KafkaTopics: "The source's cluster id is not stored yet. The link tries again, and creates no mirror meanwhile.",
    }
    NotRecorded {
        RabbitSource: "The metadata group has refused a change of the link, or has not answered.",
    }
    NotRestarted {
        KafkaResync: "A step of the resync has failed. The message says why.",
    }
    NotSettled {
        KafkaPromotion: "The in-sync replicas have not confirmed the mirror's last records.",
        RabbitPromotion: "A broker still moves messages after the drain. Repeat the promotion.",
    }
    OffsetsNotCopied {
        KafkaGroups: "The source, a mirror's leader or the group's coordinator here has not answered.",
    }
    OpenTransaction {
        KafkaPromotion: "A transaction is open in the mirror.",
    }
    OtherCluster {
        KafkaStops: "The address leads to a cluster with another id. A resync goes on once the address is corrected. To copy the other cluster, delete the link and create it again first.",
        RabbitStops: "The address leads to a cluster with another id. Nothing is imported or moved. Correct the address, or run `resync` to follow that cluster. `check` warns with this reason if `url` and `management` lead to different cluster names.",
    }
    OtherConsumers {
        RabbitPromotion: "A queue has another consumer at the source. This is checked before the drain too. Readers of streams do not count.",
    }
    OtherTopic {
        KafkaPromotion: "The source no longer lists the topic that was copied.",
    }
    OtherUser {
        RabbitDefinitions: "A user here has the name of a source's user and another password hash, so it does not get this permission. Grant the permission here, or delete the user here.",
    }
    Overtaken {
        KafkaStops: "The source has deleted records, or compacted a transaction's marker, before they were copied. A resync discards the mirror.",
    }
    Partitions {
        KafkaPromotion: "The topic has another number of partitions at the source.",
    }
    Paused {
        KafkaPromotion: "The link is paused.",
        RabbitPromotion: "The link is paused.",
    }
    Promoted {
        KafkaVerification: "The topic is promoted, so it is not compared.",
    }
    Recreated {
        KafkaStops: "The source has created the topic again. A resync discards the mirror.",
    }
    Refused {
        RabbitMessages: "The queue here is full and rejects publishes. The messages stay at the source.",
    }
    RetentionRisk {
        KafkaTopics: "The lag is above half of the source's `retention.ms`, or the source's log start is moving close to the mirror's end.",
    }
    RightsUnknown {
        KafkaCheck: "The source has not told the rights of the link's user on the topics.",
    }
    SchemaConfigLeftOut {
        KafkaAclsAndSchemas: "A setting of the source's registry is unknown here, or could not be stored.",
    }
    SchemaConflict {
        KafkaAclsAndSchemas: "An id or a version number means another schema here, or this cluster refuses the schema. The link overwrites nothing.",
    }
    SchemaNotDeleted {
        KafkaAclsAndSchemas: "A version is deleted at the source, and could not be deleted here.",
    }
    SchemasComparedEarly {
        KafkaPromotion: "The registry is too slow to be compared while writes wait. A schema that was registered during the promotion is missing here. This is a warning.",
    }
    SchemasNotChecked {
        KafkaCheck: "Only the first 64 MiB of schemas are checked, and none of a registry that takes more than 200 s to read.",
    }
    SchemasNotCopied {
        KafkaAclsAndSchemas: "The source's registry cannot be read or cuts its list of subjects off, the name of a subject is not valid here, or the copy is not complete yet.",
    }
    ShareGroups {
        KafkaGroups: "The state of share groups is not copied. Set their start with `millrace group seek`.",
    }
    SourceIsWritten {
        KafkaPromotion: "The source's ends have not stood still for 5 seconds.",
        RabbitPromotion: "A message has arrived at the source in the 6 seconds after the drain.",
    }
    SourceUnavailable {
        KafkaTopics: "The source does not answer, refuses the login, or does not tell the ends of a topic.",
        RabbitSource: "The source's management API or its AMQP port does not answer, or the answer cannot be read.",
    }
    StaleOffsets {
        KafkaGroups: "The group repeats records. It started at the ends of mirrors that had copied nothing for 20 seconds. Or it started at the last copied offsets, because the link was paused or the source did not answer within 3 seconds.",
    }
    StrayWrites {
        KafkaTopics: "The source has new records in a promoted topic. They are not copied.",
        RabbitMessages: "The source has new messages in a promoted virtual host. They are not moved.",
    }
    Stuck {
        RabbitStops: "The next message of a queue is too large for this cluster, or cannot be read. The other queues go on. Remove the message at the source, and run `resync`.",
        RabbitStops: "A schema check or a contract refuses the next message of a queue or a stream. Register its schema, set the check to observe, or remove the message at the source. Then run `resync`.",
        RabbitStops: "The source has deleted messages of a stream that were not copied, or has created the stream again. Delete the stream here, and the link copies it from its start.",
    }
    Timeout {
        KafkaPromotion: "The checks have not ended within the 9 seconds for which writes may wait.",
    }
    TooManyQueues {
        RabbitSource: "The virtual hosts have more queues than one link moves. Divide them among several links.",
    }
    TooOld {
        KafkaCheck: "The source is older than Kafka 2.1.",
    }
    TtlRestarts {
        RabbitMessages: "A moved message gets its whole time to live again. That also holds for the property `expiration`, which has no finding.",
    }
    Unacknowledged {
        RabbitPromotion: "A client of the source holds a message.",
    }
    UnsupportedType {
        RabbitMessages: "The queue is no classic queue, quorum queue or stream, or Millrace lacks the exchange's type.",
    }
    Unverified {
        KafkaVerification: "A partition could not be read, or too many of its records are compacted on one side only.",
    }
    WritesInFlight {
        KafkaPromotion: "The source has not answered all forwarded writes.",
    }
}

impl From<Cause> for Reason {
    fn from(cause: Cause) -> Self {
        match cause {
            Cause::Diverged => Self::Diverged,
            Cause::Recreated => Self::Recreated,
            Cause::Deleted => Self::Deleted,
            Cause::OtherCluster => Self::OtherCluster,
            Cause::Overtaken => Self::Overtaken,
            Cause::InvalidBatch => Self::InvalidBatch,
        }
    }
}
