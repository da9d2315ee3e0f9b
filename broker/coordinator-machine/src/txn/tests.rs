use std::collections::BTreeMap;

use super::*;

/// A coordinator whose records are committed at once.
struct Coordinator {
    state: State,
    log: BTreeMap<TransactionalId, Option<Transaction>>,
    /// The producer and the verdict of each round of markers.
    markers: Vec<(Producer, bool)>,
    replies: Vec<Result<Reply, Error>>,
    evicted: usize,
    now_ms: i64,
}

fn config() -> Config {
    Config {
        timeout_max_ms: 900_000,
        id_expiration_ms: 10_000_000,
        bytes_max: 1000,
    }
}

const fn producer(id: i64, epoch: i16) -> Producer {
    Producer { id, epoch }
}

fn init(current: Option<Producer>) -> Command {
    Command::Init {
        timeout_ms: 60_000,
        current,
        fresh_id: 7,
    }
}

fn add(producer: Producer) -> Command {
    Command::Add {
        producer,
        partitions: vec![("t".into(), 0)],
        is_version_2: true,
    }
}

fn end(producer: Producer, is_commit: bool, is_version_2: bool) -> Command {
    Command::End {
        producer,
        is_commit,
        is_version_2,
        fresh_id: Some(8),
    }
}

fn gives(id: i64, epoch: i16) -> Option<Result<Reply, Error>> {
    Some(Ok(Reply::Producer(producer(id, epoch))))
}

impl Coordinator {
    fn new() -> Self {
        Self {
            state: State::new(config()),
            log: BTreeMap::new(),
            markers: Vec::new(),
            replies: Vec::new(),
            evicted: 0,
            now_ms: 0,
        }
    }

    /// Producer 7 has this epoch and an open transaction.
    fn open(epoch: i16) -> Self {
        let mut coordinator = Self::new();
        let transaction = Transaction {
            producer: producer(7, epoch),
            ..Transaction::new(7, 60_000, 0)
        };
        coordinator.state.apply(&"a".into(), Some(transaction));
        assert_eq!(coordinator.run(add(producer(7, epoch))), gives(7, epoch));
        coordinator
    }

    fn run(&mut self, command: Command) -> Option<Result<Reply, Error>> {
        self.run_for("a", command)
    }

    fn run_for(&mut self, id: &str, command: Command) -> Option<Result<Reply, Error>> {
        self.state.run(&id.into(), Ticket(0), command, self.now_ms);
        self.collect()
    }

    fn collect(&mut self) -> Option<Result<Reply, Error>> {
        for output in self.state.outputs() {
            match output {
                Output::Record(id, value) => drop(self.log.insert(id, value)),
                Output::Reply(_, reply) => self.replies.push(reply),
                Output::Mark {
                    producer,
                    is_commit,
                    ..
                } => self.markers.push((producer, is_commit)),
                Output::Ended(_) => {}
                Output::Evicted => self.evicted += 1,
            }
        }
        self.replies.pop()
    }

    fn advance(&mut self, ms: i64) -> Option<Result<Reply, Error>> {
        self.now_ms += ms;
        self.state.elapse(self.now_ms);
        self.collect()
    }

    fn fail_over(&mut self) {
        self.state = State::new(config());
        for (id, value) in &self.log {
            let stored = value.clone().map(|t| Transaction {
                last_epoch: None,
                ..t
            });
            self.state.apply(id, stored);
        }
        self.state.lead();
        self.collect();
    }
}

#[test]
fn a_delayed_end_of_version_2_never_ends_the_next_transaction() {
    let mut c = Coordinator::open(0);
    let commit = end(producer(7, 0), true, true);
    assert_eq!(c.run(commit.clone()), gives(7, 1));
    c.run(Command::Marked);
    assert_eq!(c.run(commit.clone()), gives(7, 1));
    assert_eq!(
        c.run(end(producer(7, 0), false, true)),
        Some(Err(Error::InvalidState))
    );
    c.run(add(producer(7, 1)));
    assert_eq!(c.run(commit), Some(Err(Error::Fenced)));
    assert_eq!(c.run(add(producer(7, 0))), Some(Err(Error::Fenced)));
    assert_eq!(c.markers, [(producer(7, 1), true)]);
}

#[test]
fn a_request_waits_for_the_markers_for_a_limited_time() {
    let mut c = Coordinator::open(0);
    c.run(end(producer(7, 0), true, false));
    assert_eq!(c.run(add(producer(7, 0))), None);
    assert_eq!(c.advance(WAIT_MAX_MS), Some(Err(Error::Concurrent)));
    assert_eq!(c.run(add(producer(7, 0))), None);
    assert_eq!(c.run(Command::Marked), gives(7, 0));
    assert_eq!(c.state.get("a").unwrap().status, Status::Ongoing);
    assert_eq!(c.state.next_deadline_ms(), Some(c.now_ms + 60_000));
}

#[test]
fn a_new_producer_aborts_the_open_transaction_and_fences_the_old_producer() {
    let mut c = Coordinator::open(0);
    assert_eq!(c.run(init(None)), Some(Err(Error::Concurrent)));
    assert_eq!(c.markers, [(producer(7, 1), false)]);
    c.run(Command::Marked);
    assert_eq!(c.run(init(None)), gives(7, 2));
    assert_eq!(
        c.run(end(producer(7, 0), true, true)),
        Some(Err(Error::Fenced))
    );
    assert_eq!(c.run(init(Some(producer(7, 0)))), Some(Err(Error::Fenced)));
}

#[test]
fn a_transaction_times_out_on_the_next_coordinator_too() {
    let mut c = Coordinator::open(0);
    c.advance(59_999);
    c.fail_over();
    assert_eq!(c.markers, []);
    c.advance(1);
    assert_eq!(c.markers, [(producer(7, 1), false)]);
    c.run(Command::Marked);
    assert_eq!(
        c.run(end(producer(7, 0), true, true)),
        Some(Err(Error::InvalidState))
    );
    assert_eq!(c.run(init(Some(producer(7, 0)))), gives(7, 1));
}

#[test]
fn the_next_coordinator_sends_the_markers_of_a_decided_transaction() {
    let mut c = Coordinator::open(3);
    c.run(end(producer(7, 3), true, true));
    c.fail_over();
    assert_eq!(c.markers, [(producer(7, 4), true); 2]);
    assert_eq!(c.run(end(producer(7, 3), true, true)), None);
    assert_eq!(c.run(Command::Marked), gives(7, 4));
}

#[test]
fn a_producer_gets_a_new_id_when_its_epochs_run_out() {
    let mut c = Coordinator::open(EPOCH_MAX);
    let commit = end(producer(7, EPOCH_MAX), true, true);
    assert_eq!(c.run(commit.clone()), gives(8, 0));
    assert_eq!(c.markers, [(producer(7, i16::MAX), true)]);
    c.fail_over();
    c.run(Command::Marked);
    assert_eq!(c.run(commit), gives(8, 0));
    assert_eq!(c.run(add(producer(8, 0))), gives(8, 0));

    let mut c = Coordinator::open(EPOCH_MAX);
    c.advance(60_000);
    c.run(Command::Marked);
    assert_eq!(c.run(add(producer(7, i16::MAX))), Some(Err(Error::Fenced)));
    let recover = Command::Init {
        timeout_ms: 1,
        current: Some(producer(7, EPOCH_MAX)),
        fresh_id: 9,
    };
    assert_eq!(c.run(recover.clone()), gives(9, 0));
    assert_eq!(c.run(recover), gives(9, 0));
}

#[test]
fn a_full_coordinator_refuses_new_ids_until_an_old_one_has_been_idle_for_long() {
    let mut c = Coordinator::open(0);
    let name = |letter: &str| letter.repeat(60);
    assert_eq!(c.run_for(&name("b"), init(None)), gives(7, 0));
    c.now_ms += 1;
    assert_eq!(c.run_for(&name("c"), init(None)), gives(7, 0));
    assert_eq!(c.run_for(&name("d"), init(None)), gives(7, 0));
    assert_eq!(c.run_for(&name("e"), init(None)), Some(Err(Error::Full)));
    c.now_ms += 16 * 60 * 1000;
    assert_eq!(c.run_for(&name("e"), init(None)), gives(7, 0));
    let ids =
        |c: &Coordinator| BTreeSet::from_iter(c.state.all().map(|(id, _)| id[..1].to_owned()));
    let ids = |c: &Coordinator| Vec::from_iter(ids(c));
    assert_eq!(ids(&c), ["a", "c", "d", "e"]);
    c.state.expire(c.now_ms + 10_000_000);
    c.collect();
    c.fail_over();
    assert_eq!(ids(&c), ["a"]);
    assert_eq!(c.evicted, 1, "an expiry in time does not count");
}

#[test]
fn a_delayed_end_of_version_1_does_not_wait_behind_the_next_transaction() {
    let mut c = Coordinator::open(0);
    let commit = end(producer(7, 0), true, false);
    c.run(commit.clone());
    assert_eq!(c.run(add(producer(7, 0))), None);
    assert_eq!(c.run(commit), Some(Err(Error::Concurrent)));
    c.run(Command::Marked);
    assert_eq!(c.state.get("a").unwrap().status, Status::Ongoing);
}

#[test]
fn an_abort_after_a_timeout_in_the_last_epoch_gets_a_new_id() {
    let mut c = Coordinator::open(EPOCH_MAX);
    c.advance(60_000);
    c.run(Command::Marked);
    let abort = end(producer(7, EPOCH_MAX), false, true);
    assert_eq!(c.run(abort.clone()), gives(8, 0));
    assert_eq!(c.run(abort), gives(8, 0));
}

#[test]
fn an_administrator_aborts_only_the_undecided_transaction_that_it_names() {
    let abort = |start_ms| Command::Abort { start_ms };
    let refused = Some(Err(Error::InvalidState));
    let mut open = Coordinator::open(3);
    assert_eq!(open.run(abort(1)), refused);
    assert_eq!(open.run(abort(0)), gives(7, 3));
    assert_eq!(open.markers, [(producer(7, 4), false)]);
    open.run(Command::Marked);
    assert_eq!(open.run(end(producer(7, 3), true, true)), refused);

    let mut committing = Coordinator::open(3);
    committing.run(end(producer(7, 3), true, false));
    assert_eq!(committing.run(abort(0)), refused);
    assert_eq!(committing.markers, [(producer(7, 3), true)]);
}

/// Eight subtasks with a checkpoint every 10 seconds, in one of 50 partitions of a broker with 512 MiB.
#[test]
fn the_ids_that_flink_takes_in_seven_days_fit_the_smallest_default() {
    let bytes_max = (16 << 20) / 50;
    let mut state = State::new(Config {
        bytes_max,
        ..config()
    });
    let (mut first, mut taken) = (None, 0);
    for number in (0..7 * 8_640 * 8).step_by(50) {
        let number: i64 = number + number / 50 % 8;
        let id: TransactionalId =
            format!("payments-to-warehouse-sink-{}-{}", number % 8, number / 8).into();
        let start_ms = 1_800_000_000_000 + number / 8 * 10_000;
        let committed = Transaction {
            status: Status::CompleteCommit,
            start_ms,
            ..Transaction::new(number, 900_000, start_ms + 10_000)
        };
        first.get_or_insert_with(|| (id.clone(), committed.clone()));
        state.apply(&id, Some(committed));
        taken += 1;
    }
    assert_eq!(state.all().count(), taken);
    assert!(state.bounded(state.all()).is_none() && state.bounded(state.all().take(999)).is_some());
    assert!(
        state.bytes() < bytes_max * 8 / 10,
        "{} bytes raise the alert",
        state.bytes()
    );

    let (id, committed) = first.unwrap();
    assert_eq!(state.get(&id).as_ref(), Some(&committed));
    let mut c = Coordinator {
        state,
        ..Coordinator::new()
    };
    assert_eq!(
        c.run_for(&id, end(committed.producer, true, false)),
        gives(0, 0)
    );
}
