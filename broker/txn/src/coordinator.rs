//! The machine of transactions on the coordinator runtime.

use broker_coordinator::runtime::{Machine, Step, Ticket, Unreadable};
use broker_coordinator_machine::txn::{
    Command, Config, Error, Output, Reply, State, Status, TransactionalId,
};
use model::batch::Record;
use model::batch::txn::{Marker, Producer};

use crate::metrics::{Memory, Metrics};
use crate::{Markers, record};

pub const TOPIC: &str = "__transaction_state";

#[derive(Clone)]
pub(crate) struct Settings {
    pub(crate) config: Config,
    pub(crate) markers: Markers,
    pub(crate) metrics: Metrics,
}

pub(crate) struct Coordinator {
    pub(crate) state: State,
    markers: Markers,
    metrics: Metrics,
    memory: Memory,
}

impl Machine for Coordinator {
    const TOPIC: &'static str = TOPIC;

    type Settings = Settings;
    type Command = Command;
    type Reply = Result<Reply, Error>;

    fn new(settings: &Settings) -> Self {
        let Settings {
            config,
            markers,
            metrics,
        } = settings.clone();
        Self {
            memory: Memory::new(&metrics, config.bytes_max),
            state: State::new(config),
            markers,
            metrics,
        }
    }

    fn load(&mut self, stored: &Record, _: Option<Producer>) -> Result<(), Unreadable> {
        let (id, transaction) = record::decode(stored)?;
        self.state.apply(&id, transaction);
        Ok(())
    }

    fn lead(&mut self, step: &mut Step<Self>) {
        self.state.lead();
        self.abort_restored(step);
        limit_starts(&mut self.state, step.now_ms());
        self.carry_out(step);
    }

    fn run(
        &mut self,
        id: &TransactionalId,
        ticket: Ticket,
        command: Command,
        step: &mut Step<Self>,
    ) {
        self.state.run(id, ticket, command, step.now_ms());
        self.carry_out(step);
    }

    fn next_deadline_ms(&self) -> Option<i64> {
        self.state.next_deadline_ms()
    }

    fn elapse(&mut self, step: &mut Step<Self>) {
        self.state.elapse(step.now_ms());
        self.carry_out(step);
    }

    fn sweep(&mut self, step: &mut Step<Self>) {
        if !step.image().is_restore_held() {
            self.state.expire(step.now_ms());
            self.carry_out(step);
        }
    }
}

impl Coordinator {
    /// Aborts the open transactions that a restored cluster has from its parent. Their later records are lost, and they
    /// would hold back readers until their timeouts.
    fn abort_restored(&mut self, step: &mut Step<Self>) {
        let image = step.image();
        let Some(restore) = &image.restore.cluster else {
            return;
        };
        let founded_ms = image.origin.map_or(i64::MIN, |origin| origin.at_ms);
        let restored_ms = founded_ms.max(restore.source.point.time_ms);
        let all = self.state.all();
        let open = all.filter(|(_, of)| of.status == Status::Ongoing && of.start_ms <= restored_ms);
        let open: Vec<_> = open.map(|(id, of)| (id, of.start_ms)).collect();
        for (id, start_ms) in open {
            let abort = Command::Abort { start_ms };
            self.state.run(&id, step.ticket(), abort, step.now_ms());
        }
    }

    fn carry_out(&mut self, step: &mut Step<Self>) {
        for output in self.state.outputs() {
            match output {
                Output::Record(id, transaction) => {
                    match record::encode(&id, transaction.as_ref()) {
                        Ok((key, value)) => step.write(&key, value.as_deref()),
                        // The front refuses an id that is too long for a key.
                        Err(error) => {
                            tracing::error!(?id, %error, "a transaction's record cannot be written")
                        }
                    }
                }
                Output::Reply(ticket, reply) => {
                    if reply == Err(Error::Full) {
                        self.metrics.count_refusal();
                    }
                    step.reply(ticket, reply);
                }
                Output::Mark {
                    id,
                    producer,
                    is_commit,
                    raises_epoch,
                    partitions,
                } => {
                    let marker = Marker {
                        producer,
                        is_commit,
                        coordinator_epoch: step.epoch().0,
                        raises_epoch,
                    };
                    let markers = self.markers.clone();
                    step.after_commit(id, async move {
                        markers.write_everywhere(marker, partitions).await;
                        Some(Command::Marked)
                    });
                }
                Output::Ended(outcome) => self.metrics.count(outcome),
                Output::Evicted => self.metrics.count_eviction(),
            }
        }
        self.memory.set(self.state.bytes());
    }
}

/// An open transaction that began by a clock ahead of this one times out as if it had begun now.
fn limit_starts(state: &mut State, now_ms: i64) {
    let all = state.all();
    let ahead = all.filter(|(_, open)| open.status == Status::Ongoing && open.start_ms > now_ms);
    for (id, mut transaction) in Vec::from_iter(ahead) {
        transaction.start_ms = now_ms;
        state.apply(&id, Some(transaction));
    }
}

#[cfg(test)]
mod tests {
    use broker_coordinator_machine::txn::Transaction;

    use super::*;

    #[test]
    fn a_new_coordinator_waits_at_most_one_timeout_whatever_its_clock() {
        for (now_ms, deadline_ms) in [(1_000, 9_000), (601_000, 608_000)] {
            let mut state = State::new(Config {
                timeout_max_ms: 8_000,
                id_expiration_ms: 8_000,
                bytes_max: 1 << 20,
            });
            let open = Transaction {
                producer: Producer { id: 1, epoch: 0 },
                status: Status::Ongoing,
                partitions: [("t".into(), 0)].into(),
                start_ms: 600_000,
                update_ms: 600_000,
                timeout_ms: 8_000,
                is_version_2: false,
                last_epoch: None,
                next_id: None,
                previous_id: None,
            };
            state.apply(&"id".into(), Some(open));
            limit_starts(&mut state, now_ms);
            assert_eq!(state.next_deadline_ms(), Some(deadline_ms));
        }
    }
}
