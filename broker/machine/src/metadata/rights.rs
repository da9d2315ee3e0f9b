//! One revision for all inputs of a decision about rights. Whatever runs for a user is decided again when it changes.

use std::fmt;
use std::sync::Arc;

use super::command::Command;
use super::image::Image;
use super::security::Request;

/// Two images with the same revision give each user the same rights.
///
/// It is not stored. An image that was read from a snapshot or a backup has a new one.
#[derive(Clone, Default)]
pub struct Revision(Arc<()>);

impl Revision {
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

/// Members of the group have equal images, whatever their revisions are.
impl PartialEq for Revision {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl fmt::Debug for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Revision").finish_non_exhaustive()
    }
}

/// Whether `command` can change what a running flow may do. Each change wakes every connection.
///
/// The match has no wildcard, so a new command must be put on one side.
pub(super) fn are_changed_by(image: &Image, command: &Command) -> bool {
    match command {
        Command::PutUser(_)
        | Command::DeleteUser { .. }
        | Command::SetPermission { .. }
        | Command::SetTopicPermission { .. }
        | Command::DeleteVhost { .. }
        | Command::Security(
            Request::CreateAcls(_)
            | Request::DeleteAcls(_)
            | Request::AlterScram { .. }
            | Request::PutAccount(_)
            | Request::DeleteAccount { .. }
            | Request::ReportFileUsers { .. }
            | Request::SetTokenExpiry { .. },
        ) => true,
        Command::CreateVhost { name } => !image.vhosts.contains_key(name.as_str()),
        // Without an authorizer, the permissions for a stream decide about its topic.
        Command::DeclareStream { topic, .. } => {
            !image.topic_names.contains_key(topic.name.as_str())
                && image.indexes().queues.is_source(&topic.name)
        }
        Command::DeclareFedQueue { takes_over, .. } => *takes_over,
        Command::Security(
            Request::DeriveScram { .. }
            | Request::CreateToken(_)
            | Request::Advertise { .. }
            | Request::OpenSession { .. }
            | Request::CloseSession { .. },
        )
        // A restore of the cluster replaces the image, and the revision with it.
        | Command::Restore(_)
        | Command::RegisterBroker { .. }
        | Command::FenceBroker { .. }
        | Command::UnfenceBroker { .. }
        | Command::DrainBroker { .. }
        | Command::CancelDrain { .. }
        | Command::UnregisterBroker { .. }
        | Command::GrantRestartPermit { .. }
        | Command::ReleaseRestartPermit { .. }
        | Command::AdoptUncleanDefault { .. }
        | Command::AdoptInSyncDefault { .. }
        | Command::FinalizeLevel { .. }
        | Command::CreateTopic { .. }
        | Command::DeleteTopic { .. }
        | Command::CreatePartitions { .. }
        | Command::AlterConfigs { .. }
        | Command::ReviseConfigs { .. }
        | Command::AlterQuotas { .. }
        | Command::AlterPartition { .. }
        | Command::ResignReplica { .. }
        | Command::ElectPreferred { .. }
        | Command::ElectUnclean { .. }
        | Command::ReassignPartitions { .. }
        | Command::AllocateProducerIds { .. }
        | Command::DescribeVhost { .. }
        | Command::DeclareExchange { .. }
        | Command::DeleteExchange { .. }
        | Command::DeleteUnusedExchange { .. }
        | Command::DeclareQueue { .. }
        | Command::DeleteQueue { .. }
        | Command::DeleteQueueById { .. }
        | Command::DeleteStrandedQueue { .. }
        | Command::MoveQueue { .. }
        | Command::EndQueueMove { .. }
        | Command::ConvertQueue { .. }
        | Command::OverrideQueue { .. }
        | Command::Bind { .. }
        | Command::Unbind { .. }
        | Command::SetPolicy { .. }
        | Command::ClearPolicy { .. }
        | Command::SetParameter { .. }
        | Command::SetContract { .. }
        | Command::SetFailurePolicy { .. }
        | Command::SwapOwner { .. }
        | Command::SetApplied { .. }
        | Command::ChangeShard { .. }
        | Command::EndShardChange { .. }
        | Command::Rebalance(_)
        | Command::Registry(_)
        | Command::Recovery(_)
        | Command::Archive(_)
        | Command::Link(_)
        | Command::Seal(_) => false,
    }
}
