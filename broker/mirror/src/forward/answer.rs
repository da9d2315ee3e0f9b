//! The answers to a mirror's producers. Clients act on the codes, so each constructor gives the reason for its own.

use broker_partition::{AppendError, MirrorAnswer};
use kafka_wire::ErrorCode;
use kafka_wire::messages::produce::PartitionProduceResponse;

use crate::client::code_name;

/// Characters of the source's error message that the producer gets.
const MESSAGE_CHARS_MAX: usize = 500;

pub(super) fn failed(code: ErrorCode, message: impl Into<String>) -> MirrorAnswer {
    MirrorAnswer {
        code: code.code(),
        message: Some(message.into()),
        base_offset: -1,
        log_append_time_ms: -1,
        log_start_offset: -1,
    }
}

/// No client retries this code, and none closes its producer for it.
pub(super) fn refused(message: impl Into<String>) -> MirrorAnswer {
    failed(ErrorCode::PolicyViolation, message)
}

/// Nothing was written. Every client sends the batch again with the same sequence, to the same broker.
pub(super) fn again(message: impl Into<String>) -> MirrorAnswer {
    failed(ErrorCode::NotEnoughReplicas, message)
}

/// The source may have written the batch. Every client sends it again.
pub(super) fn unknown(message: impl Into<String>) -> MirrorAnswer {
    failed(ErrorCode::RequestTimedOut, message)
}

pub(super) fn behind_gap() -> MirrorAnswer {
    again("an earlier batch of the producer must be sent again first")
}

/// The codes are those of a local append.
pub(super) fn of_screen(error: &AppendError) -> MirrorAnswer {
    let code = match error {
        AppendError::CorruptMessage => ErrorCode::CorruptMessage,
        _ => ErrorCode::InvalidRecord,
    };
    failed(code, error.to_string())
}

pub(super) fn is_unknown(answer: &MirrorAnswer) -> bool {
    answer.code == ErrorCode::RequestTimedOut.code()
}

pub(super) fn is_retriable(answer: &MirrorAnswer) -> bool {
    is_unknown(answer) || answer.code == ErrorCode::NotEnoughReplicas.code()
}

/// The producer's answer for the source's. A code about the source's leaders or rights would mislead the client here.
pub(super) fn of_source(response: &PartitionProduceResponse) -> MirrorAnswer {
    let code = ErrorCode::from_code(response.error_code).unwrap_or(ErrorCode::UnknownServerError);
    let told = || {
        let message = response.error_message.as_deref().unwrap_or_default();
        let message: String = message
            .chars()
            .filter(|c| !c.is_control())
            .take(MESSAGE_CHARS_MAX)
            .collect();
        let told = format!(
            "the link's source answers {} {message}",
            code_name(response.error_code)
        );
        told.trim_end().to_owned()
    };
    match code {
        ErrorCode::None => MirrorAnswer {
            code: 0,
            message: None,
            base_offset: response.base_offset,
            log_append_time_ms: response.log_append_time_ms,
            log_start_offset: response.log_start_offset,
        },
        ErrorCode::TopicAuthorizationFailed | ErrorCode::ClusterAuthorizationFailed => refused(
            "the link's user may not write to the topic at the source; grant it Write on the topic there",
        ),
        ErrorCode::NotEnoughReplicas | ErrorCode::UnknownTopicOrPartition => again(told()),
        // A former leader may have written the batch before it lost its leadership.
        _ if code.is_retriable() && code != ErrorCode::CorruptMessage => unknown(told()),
        _ => MirrorAnswer {
            log_start_offset: response.log_start_offset,
            ..failed(code, told())
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_producer_is_not_sent_to_another_leader_by_the_source() {
        for (given, expected) in [
            (ErrorCode::None, ErrorCode::None),
            (ErrorCode::NotLeaderOrFollower, ErrorCode::RequestTimedOut),
            (
                ErrorCode::UnknownTopicOrPartition,
                ErrorCode::NotEnoughReplicas,
            ),
            (
                ErrorCode::ClusterAuthorizationFailed,
                ErrorCode::PolicyViolation,
            ),
            (ErrorCode::MessageTooLarge, ErrorCode::MessageTooLarge),
            (
                ErrorCode::OutOfOrderSequenceNumber,
                ErrorCode::OutOfOrderSequenceNumber,
            ),
        ] {
            let response = PartitionProduceResponse {
                error_code: given.code(),
                ..Default::default()
            };
            assert_eq!(of_source(&response).code, expected.code(), "{given:?}");
        }
    }
}
