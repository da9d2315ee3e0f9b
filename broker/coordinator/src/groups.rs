//! The machine of groups on the coordinator runtime: one [`State`] for each partition of `__consumer_offsets`.

mod closing;

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Weak};

use broker_coordinator_machine::{
    Command, Context, GroupId, Outcome, Record, Reply, State, Ticket,
};
use machine::metadata::image::Image;
use model::TopicId;
use model::batch::txn::{Marker, Producer};
use prometheus_client::metrics::counter::Counter;

use super::cluster::{Timeouts, View};
use super::runtime::{Gone, Machine, Step, Unreadable};
use super::share_hook::AttachedState;
use super::{Config, Unavailable, record};

pub const TOPIC: &str = "__consumer_offsets";

pub(crate) struct Groups {
    pub(crate) state: State,
    timeouts: Timeouts,
    evicted_producers: Counter,
    share_state: AttachedState,
    /// The share groups that take no members while one of their holders lives.
    closed: HashMap<GroupId, Vec<Weak<()>>>,
}

pub(crate) enum Input {
    Group(Command),
    /// Ends a transaction in every group of the partition.
    Marker(Marker),
    /// Keeps members out of a share group while the holder lives.
    Close(Weak<()>),
    /// The end of an attempt to delete a share group's state, with the ticket of the deletion.
    StateDeleted(Ticket, Result<(), Unavailable>),
}

impl Machine for Groups {
    const TOPIC: &'static str = TOPIC;

    /// The counter is that of evicted producers.
    type Settings = (Config, Counter, AttachedState);
    type Command = Input;
    type Reply = Reply;

    fn new((config, evicted_producers, share_state): &Self::Settings) -> Self {
        Self {
            state: State::new(config.group.clone()),
            timeouts: config.timeouts.clone(),
            evicted_producers: evicted_producers.clone(),
            share_state: share_state.clone(),
            closed: HashMap::new(),
        }
    }

    fn load(
        &mut self,
        stored: &model::batch::Record,
        transaction: Option<Producer>,
    ) -> Result<(), Unreadable> {
        match (
            record::decode(stored.key.as_ref(), stored.value.as_ref())?,
            transaction,
        ) {
            (
                Some(Record::Offset {
                    key,
                    value: Some(value),
                }),
                Some(producer),
            ) => {
                self.state.apply(&Record::PendingOffset {
                    producer,
                    key,
                    value,
                });
            }
            (Some(record), _) => self.state.apply(&record),
            (None, _) => {}
        }
        Ok(())
    }

    fn load_marker(&mut self, marker: Marker, timestamp: i64) {
        self.state.apply_marker(marker, timestamp);
    }

    fn lead(&mut self, step: &mut Step<Self>) {
        let cluster = &View {
            image: step.image(),
            timeouts: &self.timeouts,
        };
        self.state.lead_all(Context {
            now_ms: step.now_ms(),
            cluster,
        });
        let gone = self.deleted_topics(&step.image());
        self.forget(&gone, step);
        for group in self.state.deletions() {
            self.delete_state(group, step.ticket(), step);
        }
    }

    fn run(&mut self, group: &GroupId, ticket: Ticket, input: Input, step: &mut Step<Self>) {
        match input {
            Input::Group(command) if self.is_closed_to(group, &command) => {
                step.refuse(ticket, Unavailable::Loading);
            }
            Input::Group(Command::Delete) => self.delete(group, ticket, step),
            Input::Group(command) => self.decide(group, ticket, command, step),
            Input::Close(holder) => self.close(group, ticket, holder, step),
            Input::StateDeleted(deletion, result) => {
                self.end_deletion(group, deletion, result, step)
            }
            Input::Marker(marker) => {
                let result = self.state.check_marker(marker);
                if result.is_ok() {
                    let before = self.state.evicted_producers();
                    self.state.apply_marker(marker, step.now_ms());
                    let evicted = self.state.evicted_producers() - before;
                    self.evicted_producers.inc_by(evicted);
                    step.write_marker(marker);
                }
                step.reply(ticket, Reply::Marker(result));
            }
        }
    }

    fn next_deadline_ms(&self) -> Option<i64> {
        self.state.next_deadline_ms()
    }

    fn elapse(&mut self, step: &mut Step<Self>) {
        for group in self.state.due(step.now_ms()) {
            self.decide(&group, step.ticket(), Command::Elapse, step);
        }
    }

    fn sweep(&mut self, step: &mut Step<Self>) {
        let image = step.image();
        if image.is_restore_held() {
            return;
        }
        let expiring = self
            .state
            .groups()
            .filter(|id| !machine::metadata::group::keeps_offsets(&image, id));
        for group in expiring.cloned().collect::<Vec<_>>() {
            self.decide(&group, step.ticket(), Command::ExpireOffsets, step);
        }
    }

    fn forget(&mut self, gone: &Gone, step: &mut Step<Self>) {
        if !gone.is_empty() {
            self.decide_for_all(&Command::ForgetTopics(Arc::clone(gone)), step);
        }
    }
}

impl Groups {
    fn decide(&mut self, group: &GroupId, ticket: Ticket, command: Command, step: &mut Step<Self>) {
        let cluster = &View {
            image: step.image(),
            timeouts: &self.timeouts,
        };
        let context = Context {
            now_ms: step.now_ms(),
            cluster,
        };
        let decision = self.state.run(group, ticket, command, context);
        carry_out(group, decision, step);
    }

    fn decide_for_all(&mut self, command: &Command, step: &mut Step<Self>) {
        let groups: Vec<GroupId> = self.state.groups().cloned().collect();
        for group in groups {
            self.decide(&group, step.ticket(), command.clone(), step);
        }
    }

    /// A topic may have been deleted while no broker coordinated. The image is at least as new as this leadership, and every
    /// offset in the log was committed for a topic that existed before it, or that a restore was about to create.
    fn deleted_topics(&self, image: &Image) -> Gone {
        let mut gone = BTreeSet::new();
        for group in self.state.groups() {
            let committed = self
                .state
                .offsets(group)
                .map(|(topic, _, committed)| (topic, committed));
            for (topic, committed) in committed.chain(self.state.pending_offsets(group)) {
                let exists = if committed.topic_id == TopicId::default() {
                    image.topic_names.contains_key(topic)
                } else {
                    image.topics.contains_key(&committed.topic_id)
                        || image.awaited_topics().any(|of| of.1 == committed.topic_id)
                };
                if !exists {
                    gone.insert((Arc::clone(topic), committed.topic_id));
                }
            }
        }
        gone.into_iter().collect()
    }
}

fn carry_out(group: &GroupId, outcome: Outcome, step: &mut Step<Groups>) {
    write(group, &outcome.records, step);
    for (ticket, reply) in outcome.replies {
        step.reply(ticket, reply);
    }
}

fn write(group: &GroupId, records: &[Record], step: &mut Step<Groups>) {
    for record in records {
        match (record::encode(record), record) {
            (_, Record::Deletion { .. }) if step.image().level < closing::DELETION_LEVEL => {}
            (Ok((key, value)), Record::PendingOffset { producer, .. }) => {
                step.write_in_transaction(*producer, &key, value.as_deref());
            }
            (Ok((key, value)), _) => step.write(&key, value.as_deref()),
            // Every text came in by the same protocol with the same limits.
            (Err(error), _) => {
                tracing::error!(%group, %error, "a group's record cannot be written")
            }
        }
    }
}
