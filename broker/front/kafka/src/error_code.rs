//! The one place where inner errors become Kafka's error codes. Clients act on the codes, so each
//! says here why it was chosen where that is not plain.

use broker_coordinator as coordinator;
use broker_coordinator_machine as group;
use broker_metadata::{Unavailable, VoterRefusal};
use broker_partition::{AppendError, DeleteError, ReadError};
use kafka_wire::ErrorCode;
use machine::metadata::command::Refusal;

pub(crate) fn append(error: &AppendError) -> ErrorCode {
    match error {
        // The client looks for another leader, and finds it where there is one.
        AppendError::NotLeader { .. } | AppendError::CutOff | AppendError::Stopping => {
            ErrorCode::NotLeaderOrFollower
        }
        AppendError::NotOneBatch(_)
        | AppendError::ChecksFailed(_)
        | AppendError::InvalidRecord { .. } => ErrorCode::InvalidRecord,
        AppendError::CorruptMessage => ErrorCode::CorruptMessage,
        AppendError::MessageTooLarge { .. } => ErrorCode::MessageTooLarge,
        AppendError::RecordListTooLarge { .. } => ErrorCode::RecordListTooLarge,
        AppendError::InvalidTimestamp { .. } | AppendError::DeliveryTooFar { .. } => {
            ErrorCode::InvalidTimestamp
        }
        // Kafka answers -1 for an unknown codec; clients can do nothing with that.
        AppendError::UnsupportedCompression(_) => ErrorCode::InvalidRecord,
        AppendError::NotEnoughReplicas { .. } => ErrorCode::NotEnoughReplicas,
        AppendError::Timeout | AppendError::Memory(_) => ErrorCode::RequestTimedOut,
        AppendError::OutOfOrderSequence { .. } => ErrorCode::OutOfOrderSequenceNumber,
        // Never PRODUCER_FENCED on produce (KIP-588).
        AppendError::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        AppendError::NotInTransaction | AppendError::TransactionOpen => ErrorCode::InvalidTxnState,
        // Kafka's choice: old producers do not retry on a coordinator's error in a produce response.
        AppendError::Unverified => ErrorCode::NotEnoughReplicas,
        AppendError::CoordinatorFenced { .. } => ErrorCode::TransactionCoordinatorFenced,
        // The links answer a mirror's producers. A batch gets here only while the replica lags behind the promotion.
        AppendError::Mirror { .. } => ErrorCode::NotEnoughReplicas,
        AppendError::Storage(_) => ErrorCode::KafkaStorageError,
    }
}

/// Only codes that every client's fetcher knows.
pub(crate) fn read(error: &ReadError) -> ErrorCode {
    match error {
        ReadError::NotLeader { .. } => ErrorCode::NotLeaderOrFollower,
        ReadError::OffsetOutOfRange { .. } | ReadError::Beyond { .. } => {
            ErrorCode::OffsetOutOfRange
        }
        ReadError::FencedEpoch(_) => ErrorCode::FencedLeaderEpoch,
        ReadError::UnknownEpoch(_) => ErrorCode::UnknownLeaderEpoch,
        ReadError::NotAvailable | ReadError::Loading => ErrorCode::OffsetNotAvailable,
        ReadError::Storage(_) | ReadError::Damaged { .. } | ReadError::Store(_) => {
            ErrorCode::KafkaStorageError
        }
    }
}

pub(crate) fn delete(error: &DeleteError) -> ErrorCode {
    match error {
        DeleteError::NotLeader { .. } | DeleteError::Stopping => ErrorCode::NotLeaderOrFollower,
        DeleteError::OffsetOutOfRange { .. } => ErrorCode::OffsetOutOfRange,
        DeleteError::Mirror => ErrorCode::PolicyViolation,
        DeleteError::Storage(_) => ErrorCode::KafkaStorageError,
    }
}

/// No majority took the command: admin clients repeat on a timeout, and it may have been done.
pub(crate) fn unavailable(_: Unavailable) -> ErrorCode {
    ErrorCode::RequestTimedOut
}

pub(crate) fn refusal(refusal: &Refusal) -> ErrorCode {
    match refusal {
        Refusal::TopicExists(_) => ErrorCode::TopicAlreadyExists,
        Refusal::UnknownTopic | Refusal::UnknownPartition => ErrorCode::UnknownTopicOrPartition,
        Refusal::InvalidPartitions(_) => ErrorCode::InvalidPartitions,
        Refusal::TooManyPartitions => ErrorCode::PolicyViolation,
        Refusal::InvalidReplicationFactor(_) => ErrorCode::InvalidReplicationFactor,
        Refusal::InvalidReplicaAssignment(_) => ErrorCode::InvalidReplicaAssignment,
        Refusal::InvalidTopicName(_) => ErrorCode::InvalidTopicException,
        Refusal::InvalidConfig(_) => ErrorCode::InvalidConfig,
        Refusal::FencedLeaderEpoch => ErrorCode::FencedLeaderEpoch,
        Refusal::StalePartitionEpoch | Refusal::ConfigsChanged | Refusal::SealLifted => {
            ErrorCode::InvalidUpdateVersion
        }
        Refusal::IneligibleReplica => ErrorCode::IneligibleReplica,
        Refusal::StaleBrokerEpoch => ErrorCode::StaleBrokerEpoch,
        Refusal::NoReassignmentInProgress => ErrorCode::NoReassignmentInProgress,
        Refusal::BrokerNotRegistered(_) => ErrorCode::BrokerIdNotRegistered,
        Refusal::LevelTooLow { .. } | Refusal::LevelNotSupported { .. } => {
            ErrorCode::UnsupportedVersion
        }
        Refusal::InvalidArgument(_) => ErrorCode::InvalidRequest,
        // AMQP's own: no command of this front meets them.
        _ => ErrorCode::UnknownServerError,
    }
}

/// Kafka's, where it has the case.
pub(crate) fn voter(refusal: &VoterRefusal) -> ErrorCode {
    match refusal {
        VoterRefusal::Duplicate(..) => ErrorCode::DuplicateVoter,
        VoterRefusal::NotFound(..) => ErrorCode::VoterNotFound,
        VoterRefusal::Unknown(_) | VoterRefusal::NoCandidate(_) => ErrorCode::InvalidRequest,
        VoterRefusal::TimedOut(_) => ErrorCode::RequestTimedOut,
    }
}

pub(crate) fn coordinator(unavailable: &coordinator::Unavailable) -> ErrorCode {
    match unavailable {
        coordinator::Unavailable::Loading => ErrorCode::CoordinatorLoadInProgress,
        coordinator::Unavailable::NotCoordinator => ErrorCode::NotCoordinator,
        coordinator::Unavailable::NotAvailable => ErrorCode::CoordinatorNotAvailable,
    }
}

pub(crate) fn group(error: &group::Error) -> ErrorCode {
    match error {
        group::Error::InvalidGroupId => ErrorCode::InvalidGroupId,
        group::Error::InvalidSessionTimeout => ErrorCode::InvalidSessionTimeout,
        group::Error::InconsistentProtocol => ErrorCode::InconsistentGroupProtocol,
        group::Error::UnknownMember => ErrorCode::UnknownMemberId,
        group::Error::MemberIdRequired(_) => ErrorCode::MemberIdRequired,
        group::Error::FencedInstance => ErrorCode::FencedInstanceId,
        group::Error::GroupFull => ErrorCode::GroupMaxSizeReached,
        group::Error::IllegalGeneration => ErrorCode::IllegalGeneration,
        group::Error::RebalanceInProgress => ErrorCode::RebalanceInProgress,
        group::Error::GroupNotFound => ErrorCode::GroupIdNotFound,
        group::Error::NonEmptyGroup => ErrorCode::NonEmptyGroup,
        group::Error::SubscribedToTopic => ErrorCode::GroupSubscribedToTopic,
        group::Error::OffsetMetadataTooLarge => ErrorCode::OffsetMetadataTooLarge,
        group::Error::CommitTooLarge => ErrorCode::InvalidCommitOffsetSize,
        group::Error::StaleMemberEpoch => ErrorCode::StaleMemberEpoch,
        group::Error::MemberEpochsUnsupported => ErrorCode::UnsupportedVersion,
        group::Error::Explained(fault, _) => match fault {
            group::Fault::InvalidRequest => ErrorCode::InvalidRequest,
            group::Fault::GroupNotFound => ErrorCode::GroupIdNotFound,
            group::Fault::GroupFull => ErrorCode::GroupMaxSizeReached,
            group::Fault::UnknownMember => ErrorCode::UnknownMemberId,
            group::Fault::FencedEpoch => ErrorCode::FencedMemberEpoch,
            group::Fault::FencedInstance => ErrorCode::FencedInstanceId,
            group::Fault::UnreleasedInstance => ErrorCode::UnreleasedInstanceId,
            group::Fault::UnsupportedAssignor => ErrorCode::UnsupportedAssignor,
            group::Fault::NoMemory => ErrorCode::CoordinatorNotAvailable,
        },
        group::Error::InvalidProducerEpoch => ErrorCode::InvalidProducerEpoch,
        group::Error::TransactionEnded => ErrorCode::InvalidTxnState,
        group::Error::CoordinatorFenced => ErrorCode::TransactionCoordinatorFenced,
    }
}

/// A failed fetch gets only codes that the Java share consumer knows.
pub(crate) fn share(error: &broker_share::Error) -> ErrorCode {
    use broker_share::Error;
    match error {
        Error::NotLeader | Error::Unloaded => ErrorCode::NotLeaderOrFollower,
        Error::NotLoaded => ErrorCode::UnknownTopicOrPartition,
        Error::NoMembers | Error::TooManyLoaded | Error::FeedsInbox => {
            ErrorCode::UnknownServerError
        }
        Error::WriteTimedOut => ErrorCode::RequestTimedOut,
        Error::Refused(group::share::Refusal::NeverAcquired(_)) => ErrorCode::InvalidRequest,
        Error::Refused(_) => ErrorCode::InvalidRecordState,
        Error::Storage(_) => ErrorCode::KafkaStorageError,
    }
}

pub(crate) fn share_session(error: group::share::SessionError) -> ErrorCode {
    match error {
        group::share::SessionError::NotFound => ErrorCode::ShareSessionNotFound,
        group::share::SessionError::WrongEpoch(_) => ErrorCode::InvalidShareSessionEpoch,
        group::share::SessionError::LimitReached => ErrorCode::ShareSessionLimitReached,
    }
}

/// `knows_fenced` is false for request versions that predate `PRODUCER_FENCED`, and for batches (KIP-588).
pub(crate) fn transaction(failed: &broker_txn::Failed, knows_fenced: bool) -> ErrorCode {
    use group::txn::Error;
    match failed {
        broker_txn::Failed::Unavailable(unavailable) => coordinator(unavailable),
        broker_txn::Failed::Refused(error) => match error {
            Error::InvalidTimeout => ErrorCode::InvalidTransactionTimeout,
            Error::UnknownProducer => ErrorCode::InvalidProducerIdMapping,
            Error::Fenced if knows_fenced => ErrorCode::ProducerFenced,
            Error::Fenced => ErrorCode::InvalidProducerEpoch,
            Error::Concurrent => ErrorCode::ConcurrentTransactions,
            Error::InvalidState => ErrorCode::InvalidTxnState,
            Error::Full => ErrorCode::PolicyViolation,
        },
    }
}

pub(crate) fn marker(error: &broker_txn::MarkerError) -> ErrorCode {
    use broker_txn::MarkerError;
    match error {
        MarkerError::UnknownPartition => ErrorCode::UnknownTopicOrPartition,
        MarkerError::NoReplica | MarkerError::GroupUnavailable(_) => ErrorCode::NotLeaderOrFollower,
        MarkerError::Append(AppendError::Mirror { is_ending: false }) => ErrorCode::PolicyViolation,
        MarkerError::Append(error) => append(error),
        MarkerError::Group(error) => group(error),
    }
}
