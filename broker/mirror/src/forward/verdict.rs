//! Decides whether a batch for a mirror is forwarded or refused. Pure.

use std::sync::Arc;

use broker_partition::MirrorAnswer;
use bytes::Bytes;
use kafka_wire::ErrorCode;
use machine::metadata::image::Image;
use machine::metadata::link::{Mirror, Phase};
use model::batch::{Batch, Header};
use model::{BrokerId, TopicPartition};

use super::answer::{again, failed, refused};

/// Another broker may have taken blocks of producer ids that this broker's image does not show yet.
const IDS_AHEAD_MAX: i64 = 1 << 24;

/// The destination of a batch that is forwarded.
pub(super) struct Target {
    pub(super) topic: Arc<str>,
    pub(super) mirror: Arc<Mirror>,
}

/// The outcome for a batch that is not forwarded.
#[derive(Debug)]
pub(super) enum Verdict {
    /// The topic is promoted.
    Local,
    Refuse(MirrorAnswer),
    /// The client sends the batch again.
    Again(MirrorAnswer),
    /// As `Again`, but a retry is of no use before the mirror has left the phase of this epoch.
    Hold {
        phase_epoch: u32,
        answer: MirrorAnswer,
    },
}

impl Verdict {
    /// No client retries a refusal, so it needs current metadata: the mirror may have been promoted.
    pub(super) fn given(self, is_metadata_current: bool) -> Self {
        match self {
            Self::Refuse(_) if !is_metadata_current => {
                Self::Again(again("this broker's metadata may be out of date"))
            }
            verdict => verdict,
        }
    }
}

/// Checks the batch's frame. A source may close the connection, which other producers share, at a malformed one.
pub(super) fn header_of(bytes: &Bytes) -> Result<Header, Verdict> {
    let invalid = |cause: String| Verdict::Refuse(failed(ErrorCode::InvalidRecord, cause));
    let batch = Batch::parse(bytes).map_err(|error| invalid(error.to_string()))?;
    let header = batch.header;
    if batch.bytes.len() != bytes.len() || header.compression() > 4 {
        return Err(invalid(
            "the records are not one batch with a known codec".to_owned(),
        ));
    }
    // Kafka would store Millrace's attributes, and the mirror would then stop at the batch.
    if header.is_control() || header.claims_delivery() {
        return Err(invalid(
            "the batch has attributes that only a broker may set".to_owned(),
        ));
    }
    Ok(header)
}

pub(super) fn judge(
    image: &Image,
    this: BrokerId,
    partition: TopicPartition,
    header: &Header,
) -> Result<Target, Verdict> {
    let mirror = image.links.mirror(partition.topic).ok_or(Verdict::Local)?;
    let topic = image.topics.get(&partition.topic).ok_or(Verdict::Local)?;
    if !leads(image, this, partition) {
        let answer = failed(
            ErrorCode::NotLeaderOrFollower,
            "this broker does not lead the partition",
        );
        return Err(Verdict::Again(answer));
    }
    let link = image.links.by_name.get(&mirror.link);
    check_phase(mirror, link.map(|link| link.definition.forwards_writes))?;
    let own_from = image.links.own_producers_from.unwrap_or(i64::MAX);
    check_producer(
        header,
        own_from..image.next_producer_id.saturating_add(IDS_AHEAD_MAX),
    )?;
    Ok(Target {
        topic: topic.name.clone(),
        mirror: mirror.clone(),
    })
}

/// Whether a batch that the source has now still reaches the mirror, and a promotion waits for this broker's batches.
pub(super) fn is_copied_here(image: &Image, this: BrokerId, partition: TopicPartition) -> bool {
    is_copied(image, partition) && leads(image, this, partition)
}

pub(super) fn is_copied(image: &Image, partition: TopicPartition) -> bool {
    let mirror = image.links.mirror(partition.topic);
    mirror.is_some_and(|mirror| mirror.phase != Phase::FailingOver)
}

fn leads(image: &Image, this: BrokerId, partition: TopicPartition) -> bool {
    let known = usize::try_from(partition.partition).ok();
    let known = known.and_then(|index| image.topics.get(&partition.topic)?.partitions.get(index));
    known.is_some_and(|known| known.leader == Some(this))
}

/// `forwards` is `None` if the link was deleted.
fn check_phase(mirror: &Mirror, forwards: Option<bool>) -> Result<(), Verdict> {
    let link = &mirror.link;
    let hold = |message: &str| Verdict::Hold {
        phase_epoch: mirror.phase_epoch,
        answer: again(message),
    };
    let refuse = |message: String| Verdict::Refuse(refused(message));
    Err(match (&mirror.phase, forwards) {
        (Phase::Promoted { .. }, _) => Verdict::Local,
        (Phase::Promoting { .. } | Phase::FailingOver, _) => {
            hold("the topic is a mirror that is being promoted; try again")
        }
        (_, None) => refuse(format!(
            "the topic is a mirror of the deleted link {link}; `millrace link fail-over {link}` makes it writable"
        )),
        (Phase::Stopped(stop), _) => refuse(format!(
            "the topic is a mirror that has stopped ({:?}); `millrace link show {link}` names the way out",
            stop.cause
        )),
        (_, Some(false)) => refuse(format!(
            "the topic is a read-only mirror of the link {link}; write to the source, promote the topic, or set the link's writes to Forward"
        )),
        (Phase::Resyncing { .. }, Some(true)) => {
            hold("the topic is a mirror that is being resynchronized; try again")
        }
        (Phase::Following, Some(true)) => return Ok(()),
    })
}

/// The source has handed out none of the ids in `own`. With any other id it could drop a batch as another producer's repeat.
fn check_producer(header: &Header, own: std::ops::Range<i64>) -> Result<(), Verdict> {
    if header.is_transactional() {
        return Err(Verdict::Refuse(refused(
            "the topic is a mirror, and a link cannot forward transactions; write to the source until the topic is promoted",
        )));
    }
    if !header.is_idempotent() || own.contains(&header.producer_id) {
        return Ok(());
    }
    let message = "the topic is a mirror, and the producer got its id before the link existed or from another cluster; restart the producer";
    // Older clients ask for a new id on this code. Newer ones keep the id and raise its epoch, and then get the refusal.
    Err(Verdict::Refuse(
        match (header.producer_epoch, header.base_sequence) {
            (0, 0) => MirrorAnswer {
                log_start_offset: 0,
                ..failed(ErrorCode::UnknownProducerId, message)
            },
            _ => refused(message),
        },
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(phase: Phase, forwards: Option<bool>) -> &'static str {
        let mirror = Mirror {
            link: "old".into(),
            source_id: None,
            source_topic: None,
            phase,
            phase_epoch: 0,
            source_epochs: Default::default(),
            has_missed_tombstones: false,
        };
        match check_phase(&mirror, forwards) {
            Ok(()) => "forward",
            Err(Verdict::Hold { .. } | Verdict::Again(_)) => "retry",
            Err(Verdict::Refuse(_)) => "refuse",
            Err(Verdict::Local) => "append",
        }
    }

    #[test]
    fn a_broker_with_outdated_metadata_asks_for_a_retry_in_place_of_a_refusal() {
        let refusal = || Verdict::Refuse(refused("a mirror"));
        assert!(matches!(refusal().given(true), Verdict::Refuse(_)));
        assert!(matches!(refusal().given(false), Verdict::Again(_)));
    }

    #[test]
    fn only_a_following_mirror_forwards_and_an_ending_one_asks_for_a_retry() {
        assert_eq!(answer(Phase::Following, Some(true)), "forward");
        assert_eq!(answer(Phase::Following, Some(false)), "refuse");
        assert_eq!(answer(Phase::Following, None), "refuse");
        assert_eq!(
            answer(Phase::Promoting { until_ms: 1 }, Some(true)),
            "retry"
        );
        assert_eq!(answer(Phase::FailingOver, None), "retry");
    }
}
