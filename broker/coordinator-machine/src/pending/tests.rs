use model::TopicId;
use model::batch::txn::{Marker, Producer};

use crate::*;

struct Partition(State);

impl Partition {
    fn new() -> Self {
        Self(State::new(Config::default()))
    }

    fn run(&mut self, command: Command) -> Option<Reply> {
        let mut decision = self.0.decide(&"g".into(), Ticket(1), command, 0);
        self.0.accept(&decision);
        decision.replies.pop().map(|(_, reply)| reply)
    }

    fn commit(&mut self, producer: Option<Transactional>, offset: i64) -> Result<(), Error> {
        let commit = Commit {
            knows_member_epochs: true,
            member_id: "".into(),
            instance_id: None,
            generation: -1,
            retention_ms: None,
            producer,
            partitions: vec![CommitPartition {
                topic: "t".into(),
                topic_id: TopicId::default(),
                partition: 0,
                offset,
                leader_epoch: -1,
                metadata: "".into(),
            }],
        };
        match self.run(Command::Commit(commit)) {
            Some(Reply::Commit(result)) => result.map(drop),
            other => panic!("{other:?}"),
        }
    }

    fn end(&mut self, id: i64, epoch: i16, is_commit: bool) {
        let marker = Marker {
            producer: Producer { id, epoch },
            is_commit,
            coordinator_epoch: 3,
            raises_epoch: false,
        };
        self.0.check_marker(marker).unwrap();
        self.0.apply_marker(marker, 0);
    }

    /// The final offset, and whether a transaction is pending on it.
    fn offset(&self) -> (Option<i64>, bool) {
        let committed = self.0.committed("g", "t", 0).map(|c| c.offset);
        (committed, self.0.is_pending(&"g".into(), "t", 0))
    }
}

fn by(id: i64, epoch: i16) -> Option<Transactional> {
    Some(Transactional {
        producer: Producer { id, epoch },
        verified_after: None,
    })
}

#[test]
fn an_offset_becomes_final_with_a_commit_marker_only() {
    let mut partition = Partition::new();
    partition.commit(by(7, 0), 5).unwrap();
    assert_eq!(partition.offset(), (None, true));
    partition.end(7, 1, true);
    assert_eq!(partition.offset(), (Some(5), false));
    partition.commit(by(7, 1), 9).unwrap();
    partition.end(7, 2, false);
    assert_eq!(partition.offset(), (Some(5), false));
}

#[test]
fn the_commit_that_is_later_in_the_log_wins() {
    let mut partition = Partition::new();
    partition.commit(by(7, 0), 5).unwrap();
    partition.commit(by(8, 0), 6).unwrap();
    partition.end(8, 1, true);
    partition.end(7, 1, true);
    assert_eq!(partition.offset(), (Some(6), false));

    partition.commit(by(7, 1), 7).unwrap();
    partition.commit(None, 8).unwrap();
    assert_eq!(partition.offset(), (Some(8), true));
    partition.end(7, 2, true);
    assert_eq!(partition.offset(), (Some(8), false));
}

#[test]
fn a_delayed_commit_does_not_outlive_its_transaction() {
    let mut partition = Partition::new();
    partition.end(7, 1, false);
    assert_eq!(
        partition.commit(by(7, 0), 5),
        Err(Error::InvalidProducerEpoch)
    );

    let verified_after = Some(partition.0.last_marker(7));
    let delayed = by(7, 1).map(|commit| Transactional {
        verified_after,
        ..commit
    });
    partition.end(7, 1, false);
    assert_eq!(partition.commit(delayed, 5), Err(Error::TransactionEnded));
    assert_eq!(partition.offset(), (None, false));
}

#[test]
fn a_deleted_offset_does_not_return_with_the_marker() {
    for delete in [
        Command::Delete,
        Command::DeleteOffsets(vec![("t".into(), 0)]),
        Command::ForgetTopics([("t".into(), TopicId::default())].into()),
    ] {
        let mut partition = Partition::new();
        partition.commit(by(7, 0), 5).unwrap();
        partition.run(delete);
        partition.end(7, 1, true);
        assert_eq!(partition.offset(), (None, false));
    }
}

#[test]
fn a_group_with_a_pending_offset_does_not_expire() {
    let mut partition = Partition::new();
    partition.commit(by(7, 0), 5).unwrap();
    partition.run(Command::ExpireOffsets);
    assert_eq!(partition.0.groups().count(), 1);
    partition.end(7, 1, false);
    partition.run(Command::ExpireOffsets);
    assert_eq!(partition.0.groups().count(), 0);
}

#[test]
fn only_producers_that_kafka_would_remember_count_as_evicted() {
    for (last_ms, evicted) in [(1, 8_192), (super::KAFKA_EXPIRATION_MS, 0)] {
        let mut partition = Partition::new();
        (0..16_384).for_each(|id| partition.end(id, 1, true));
        assert_eq!(partition.0.evicted_producers(), 0);
        let marker = Marker {
            producer: Producer {
                id: 16_384,
                epoch: 1,
            },
            is_commit: true,
            coordinator_epoch: 3,
            raises_epoch: false,
        };
        partition.0.apply_marker(marker, last_ms);
        assert_eq!(partition.0.evicted_producers(), evicted);
    }
}
