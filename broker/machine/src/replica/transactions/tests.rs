use model::BrokerId;
use model::batch::{Builder, Header};

use super::*;
use crate::replica::producers::Producers;
use crate::replica::{Ack, Admission, Ends, Membership, Position, Refusal, Replica, Rules};

const ADDED: Writer = Writer::Opening(Verification::Added);

/// A leader whose one follower copies on request.
struct Leader {
    replica: Replica,
    end: Offset,
}

impl Leader {
    fn new() -> Self {
        let rules = Rules {
            in_sync_min: 2,
            lag_max_ms: 30_000,
            synced_only: false,
        };
        let both = vec![BrokerId(1), BrokerId(2)];
        let mut replica = Replica::new(
            BrokerId(1),
            rules,
            Ends::default(),
            Offset(0),
            Producers::default(),
        );
        let membership = Membership {
            leader: Some(BrokerId(1)),
            replicas: both.clone(),
            in_sync: both,
            ..Membership::default()
        };
        replica.assign(membership, 0);
        Self {
            replica,
            end: Offset(0),
        }
    }

    fn admit(&mut self, batch: &[u8], writer: Writer) -> Result<(), Refusal> {
        let header = Header::parse(batch).unwrap();
        match self
            .replica
            .admit_from(&header, writer, Ack::InSync, (0, 1000), 0)
        {
            Admission::Write { base_offset, .. } => self.end = Offset(base_offset.0 + 1),
            Admission::Duplicate(_) => {}
            Admission::Refused(why) => return Err(why),
        }
        Ok(())
    }

    fn produce(
        &mut self,
        (id, epoch): (i64, i16),
        sequence: i32,
        writer: Writer,
    ) -> Result<(), Refusal> {
        let mut builder = Builder::default()
            .producer(id, epoch, sequence)
            .transactional();
        builder.push(0, None, None);
        self.admit(&builder.build().unwrap(), writer)
    }

    fn mark(&mut self, marker: Marker) -> Result<(), Refusal> {
        self.admit(&marker.batch(0), Writer::Marker(marker))
    }

    /// Returns the last stable offset.
    fn replicate(&mut self) -> i64 {
        self.replica.written(self.end, 0);
        self.replica.position_of(
            BrokerId(2),
            Position {
                next: self.end,
                held: self.end,
            },
            0,
        );
        self.replica.last_stable_offset().0
    }

    fn confirmed(&self) -> Writer {
        Writer::Opening(Verification::Confirmed {
            leader_epoch: Epoch(0),
            log_end: self.end,
        })
    }
}

fn marker((id, epoch): (i64, i16), is_commit: bool) -> Marker {
    Marker {
        producer: Producer { id, epoch },
        is_commit,
        coordinator_epoch: 5,
        raises_epoch: epoch > 0,
    }
}

#[test]
fn the_last_stable_offset_waits_for_the_oldest_transaction_and_for_its_marker_to_be_committed() {
    let mut leader = Leader::new();
    leader.produce((7, 0), 0, ADDED).unwrap();
    leader.produce((8, 0), 0, ADDED).unwrap();
    leader.produce((7, 0), 1, Writer::Client).unwrap();
    assert_eq!(leader.replicate(), 0);
    leader.mark(marker((7, 1), true)).unwrap();
    leader.replica.written(leader.end, 0);
    assert_eq!(leader.replica.last_stable_offset(), Offset(0));
    assert_eq!(leader.replicate(), 1);
    leader.mark(marker((8, 1), false)).unwrap();
    assert_eq!(leader.replicate(), 5);
    let aborted = Aborted {
        producer_id: 8,
        first_offset: Offset(1),
        marker_offset: Offset(4),
    };
    assert_eq!(
        leader.replica.take_aborts(),
        [Abort {
            aborted,
            stable_below: Offset(5)
        }]
    );
}

#[test]
fn a_delayed_batch_opens_no_transaction_after_the_marker() {
    let mut leader = Leader::new();
    assert_eq!(
        leader.produce((7, 0), 0, Writer::Client),
        Err(Refusal::NotInTransaction)
    );

    let confirmed = leader.confirmed();
    leader.mark(marker((7, 0), false)).unwrap();
    assert_eq!(
        leader.produce((7, 0), 0, confirmed),
        Err(Refusal::NotInTransaction)
    );
    assert_eq!(leader.produce((7, 0), 0, leader.confirmed()), Ok(()));

    leader.mark(marker((8, 1), false)).unwrap();
    let fenced = leader.produce((8, 0), 0, ADDED);
    assert!(matches!(
        fenced,
        Err(Refusal::StaleProducer { current: 1, .. })
    ));
}

#[test]
fn a_delayed_marker_does_not_end_the_next_transaction() {
    let mut leader = Leader::new();
    leader.produce((7, 0), 0, ADDED).unwrap();
    let first = marker((7, 1), true);
    leader.mark(first).unwrap();
    leader.mark(first).unwrap();
    leader.produce((7, 1), 0, ADDED).unwrap();
    assert!(matches!(
        leader.mark(first),
        Err(Refusal::StaleProducer { .. })
    ));
    let of_old_coordinator = Marker {
        coordinator_epoch: 4,
        ..marker((7, 2), false)
    };
    assert_eq!(
        leader.mark(of_old_coordinator),
        Err(Refusal::CoordinatorFenced {
            given: 4,
            current: 5
        })
    );
    assert_eq!(leader.replicate(), 3);
}

#[test]
fn a_batch_does_not_overtake_one_whose_verification_was_not_answered() {
    let mut leader = Leader::new();
    let unanswered = Writer::Opening(Verification::Unanswered);
    assert_eq!(
        leader.produce((7, 0), 0, unanswered),
        Err(Refusal::Unverified)
    );
    assert_eq!(
        leader.produce((7, 0), 1, leader.confirmed()),
        Err(Refusal::Unverified)
    );
    assert_eq!(leader.produce((7, 0), 0, leader.confirmed()), Ok(()));
}

#[test]
fn a_failed_write_reopens_the_transaction_that_its_marker_ended() {
    let mut leader = Leader::new();
    leader.produce((7, 0), 0, ADDED).unwrap();
    leader.replicate();
    let abort = marker((7, 1), false);
    leader.mark(abort).unwrap();
    leader.produce((8, 0), 0, ADDED).unwrap();
    leader.replica.write_failed("full", 0);
    leader.end = Offset(1);
    assert_eq!(leader.replicate(), 0);
    assert_eq!(leader.replica.take_aborts(), []);

    leader.mark(abort).unwrap();
    assert_eq!(leader.replicate(), 2);
    assert_eq!(leader.replica.take_aborts().len(), 1);
}

#[test]
fn an_open_transaction_outlives_expiry_and_a_restart() {
    let mut leader = Leader::new();
    leader.produce((7, 0), 0, ADDED).unwrap();
    leader.produce((8, 0), 0, ADDED).unwrap();
    leader.mark(marker((8, 1), true)).unwrap();
    let producers = leader.replica.producers();
    assert_eq!(
        Producers::decode(producers.encode()).as_ref(),
        Some(producers)
    );
    leader.replica.expire_producers(i64::MAX);
    let active: Vec<_> = leader.replica.producers().active().collect();
    assert_eq!(active.len(), 1);
    assert_eq!(
        (active[0].id, active[0].transaction_start),
        (7, Some(Offset(0)))
    );
}
