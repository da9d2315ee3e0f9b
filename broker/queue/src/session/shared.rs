//! What the sending and the hearing half of a session both know, and hosts reach it by.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use broker_runtime::idle::BoxedMap;
use machine::metadata::image::Queue;
use model::BrokerId;
use parking_lot::Mutex;

use super::attached::Attached;
use super::publishes::Publishes;
use super::{ChannelId, Consumer, Event, GETTER};
use crate::inflight::Inflight;
use crate::links::{Batch, Host, Links};
use crate::mailbox::Mailbox;
use crate::protocol::{Op, QueueId, Reply, Request, Response, SessionKey};

/// State that both halves touch, each for one batch at a time.
pub(crate) struct Shared {
    pub(super) key: SessionKey,
    pub(crate) mailbox: Mailbox,
    /// Those that came first are resumed first.
    pub(super) consumers: Mutex<BoxedMap<u32, Attached>>,
    pub(super) publishes: Mutex<Publishes>,
    pub(super) inflight: Arc<Inflight>,
    pub(super) moves_messages: AtomicBool,
    pub(super) replayed: OnceLock<QueueId>,
}

/// What `Events` has to know of a consumer for one batch.
pub(super) struct Served {
    pub(super) channel: ChannelId,
    pub(super) no_ack: bool,
}

impl Shared {
    /// See [`super::Session::mark_as_moving_messages`].
    pub(crate) fn moves_messages(&self) -> bool {
        self.moves_messages.load(Ordering::Relaxed)
    }

    /// See [`super::Session::mark_as_replaying`].
    pub(crate) fn replays(&self, queue: QueueId) -> bool {
        self.replayed.get() == Some(&queue)
    }

    /// `None` when the consumer's channel is closed.
    pub(super) fn served(&self, consumer: u32) -> Option<Served> {
        let consumers = self.consumers.lock();
        let attached = consumers.get(&consumer)?;
        Some(Served {
            channel: attached.channel,
            no_ack: attached.resume.no_ack,
        })
    }

    /// Counts settlements out and forgets a cancelled consumer with its last one. Leaves in `positions` those that the
    /// queue is to be told, and returns the queue if there are any.
    pub(super) fn settled(
        &self,
        links: &Links,
        consumer: u32,
        positions: &mut Vec<u64>,
    ) -> Option<Arc<Queue>> {
        let mut consumers = self.consumers.lock();
        let attached = consumers.get_mut(&consumer)?;
        let is_remote = matches!(links.host(&attached.queue), Host::Broker(_));
        attached.unmark(positions);
        attached.settle(positions, is_remote);
        let queue = attached.queue.clone();
        if attached.is_done(is_remote) {
            consumers.remove(&consumer);
        }
        (!positions.is_empty()).then_some(queue)
    }

    /// A consumer's last event, the first time; with it what its queue is told, see `Events::end`.
    pub(super) fn cancelled(
        &self,
        links: &Links,
        consumer: u32,
        by_client: bool,
    ) -> Option<(Event, Arc<Queue>, Option<Op>)> {
        let mut consumers = self.consumers.lock();
        let attached = consumers.get_mut(&consumer)?;
        if attached.cancelled || attached.resume.prefetch == GETTER {
            return None;
        }
        attached.resume.holding = true;
        attached.cancelled = true;
        let event = Event::Cancelled {
            channel: attached.channel,
            consumer: Consumer(consumer),
            by_client,
        };
        let (queue, host) = (attached.queue.clone(), links.host(&attached.queue));
        let is_done = attached.is_done(matches!(host, Host::Broker(_)));
        let op = match host {
            Host::Shard(_) => Some(attached.resume(false)),
            Host::Broker(_) => is_done.then_some(Op::Leave { consumer }),
            Host::Driver(_) | Host::Topic(_) => None,
        };
        if is_done {
            consumers.remove(&consumer);
        }
        Some((event, queue, op))
    }

    /// What to tell a host that may have lost what was under way. `fenced`: whatever it or another has said
    /// before counts for nothing from now on, see [`Self::admit`].
    pub(crate) fn resumes(&self, fenced: bool, is_hosted: impl Fn(&Queue) -> bool) -> Vec<Request> {
        let mut consumers = self.consumers.lock();
        let hosted = consumers.values_mut();
        let hosted = hosted.filter(|c| c.is_known() && is_hosted(&c.queue));
        let requests = hosted.map(|attached| {
            if fenced {
                attached.resumed_after_call = Some(self.mailbox.last_call());
            }
            Request {
                queue: attached.queue.id,
                op: attached.resume(fenced),
            }
        });
        requests.collect()
    }

    /// As [`Self::resumes`], for one queue. `None` if this session has no consumer there.
    pub(crate) fn resumes_of(&self, queue: QueueId) -> Option<Batch> {
        let requests = self.resumes(true, |of| of.id == queue);
        (!requests.is_empty()).then(|| Batch {
            session: self.key,
            requests,
            permit: self.inflight.take(0),
        })
    }

    /// Turns the consumers of a classic queue into those of the quorum queue that it has become. Returns their resumes.
    pub(crate) fn follow_conversion(&self, queue: &Arc<Queue>) -> Option<Batch> {
        let mut consumers = self.consumers.lock();
        let is_old = |c: &&mut Attached| c.queue.id == queue.id && !c.queue.was_classic();
        let resumes = consumers
            .values_mut()
            .filter(is_old)
            .map(|attached| Request {
                queue: queue.id,
                op: attached.convert(queue.clone()),
            });
        let requests: Vec<Request> = resumes.collect();
        (!requests.is_empty()).then(|| Batch {
            session: self.key,
            requests,
            permit: self.inflight.take(0),
        })
    }

    /// Lets the consumers of a queue in a hand-over take deliveries from its next home.
    pub(crate) fn expect_another_host(&self, queue: QueueId) {
        let mut consumers = self.consumers.lock();
        for attached in consumers.values_mut().filter(|c| c.queue.id == queue) {
            attached.expect_another_host();
        }
    }

    /// Puts what a host says into the mailbox; `from` names one that says it by itself. True when that may have
    /// begun to serve a consumer: it has to be told what that holds.
    pub(crate) fn hear(&self, from: Option<BrokerId>, mut responses: Vec<Response>) -> bool {
        let is_new = self.admit(from, &mut responses);
        self.mailbox.put(responses);
        is_new
    }

    /// Takes out deliveries of a host that served a consumer before it was resumed elsewhere: somebody else may
    /// have them, and have acknowledged them, by now. All others are held from here on, not only once the front
    /// looks: a host may have to be told before.
    fn admit(&self, from: Option<BrokerId>, responses: &mut Vec<Response>) -> bool {
        let concerns = |response: &Response| {
            matches!(
                response,
                Response::Deliver { .. }
                    | Response::Resumed { .. }
                    | Response::Balance { .. }
                    | Response::Activity { .. }
                    | Response::Called { .. }
                    | Response::Cancelled { .. }
                    | Response::TimedOut { .. }
            )
        };
        if !responses.iter().any(concerns) {
            return false;
        }
        let mut is_new = false;
        let mut consumers = self.consumers.lock();
        responses.retain_mut(|response| match response {
            Response::Deliver {
                consumer,
                deliveries,
            } => {
                let Some(attached) = consumers.get_mut(consumer) else {
                    return true;
                };
                let admitted = attached.hears(from, &mut is_new);
                if admitted {
                    attached.count_deliveries(deliveries.len());
                    attached.hold(deliveries.iter().map(|d| d.position));
                    attached.mark(deliveries);
                }
                admitted
            }
            Response::Balance { consumer, balance } => consumers
                .get_mut(consumer)
                .is_some_and(|c| c.hears(from, &mut is_new) && c.take_balance(balance)),
            Response::Activity {
                consumer,
                is_active,
            } => consumers
                .get_mut(consumer)
                .is_some_and(|c| c.hears(from, &mut is_new) && c.take_activity(*is_active)),
            Response::Resumed { consumer, token } => {
                if let (Some(attached), Some(from)) = (consumers.get_mut(consumer), from) {
                    attached.resumed(*token, from);
                }
                false
            }
            Response::Cancelled {
                consumer,
                by_client: true,
            } if consumers
                .get(consumer)
                .is_some_and(Attached::ignores_cancel) =>
            {
                false
            }
            Response::Cancelled {
                consumer,
                by_client: false,
            } if consumers
                .get_mut(consumer)
                .is_some_and(Attached::refuse_by_cancel) =>
            {
                false
            }
            Response::Cancelled { consumer, .. } | Response::TimedOut { consumer, .. } => {
                if let Some(attached) = consumers.get_mut(consumer) {
                    attached.end();
                }
                true
            }
            Response::Called { call, reply } => {
                if let Reply::Closed { consumer } = reply
                    && consumers.get_mut(consumer).is_some_and(|c| !c.refuse())
                {
                    *reply = Reply::Unavailable;
                }
                if matches!(reply, Reply::Consuming)
                    && let Some(consumer) = self.mailbox.getter(*call)
                    && consumers.get_mut(&consumer).is_some_and(|c| !c.accept())
                {
                    *reply = Reply::Unavailable;
                }
                if let Reply::Got(Some((delivered, _))) = reply
                    && let Some(getter) = self.mailbox.getter(*call)
                    && let Some(attached) = consumers.get_mut(&getter)
                {
                    // A shard answers with its reply. So this is a late answer of the former home.
                    let is_outdated = from.is_some() && attached.queue.was_classic();
                    if is_outdated || attached.is_taken_back(*call) {
                        *reply = Reply::Unavailable;
                    } else {
                        attached.hold([delivered.position]);
                        attached.mark(std::slice::from_mut(delivered));
                    }
                }
                true
            }
            _ => true,
        });
        is_new
    }

    /// These requests have come to their shard.
    pub(crate) fn arrived(&self, requests: &[Request]) {
        let mut consumers = self.consumers.lock();
        for request in requests {
            let (consumer, settled) = match &request.op {
                Op::Consume(resume, _) => (resume.consumer, 0),
                Op::Get { consumer, .. } => (*consumer, 0),
                Op::Modify { consumer, .. } => (*consumer, 1),
                Op::Settle {
                    consumer,
                    positions,
                    ..
                } => (*consumer, positions.len()),
                _ => continue,
            };
            if let Some(attached) = consumers.get_mut(&consumer) {
                attached.arrived(settled);
            }
        }
    }

    /// These requests have reached the remote home of their queues, or were dropped. Returns the leaves of the
    /// cancelled consumers that are done now: the home may have missed their cancel.
    pub(crate) fn finish_settlements(&self, requests: &[Request]) -> Option<Batch> {
        let mut leaves = Vec::new();
        let mut consumers = self.consumers.lock();
        for request in requests {
            if let Op::Settle {
                consumer,
                positions,
                ..
            } = &request.op
                && let Some(attached) = consumers.get_mut(consumer)
            {
                attached.finish_settlements(positions);
                if attached.is_done(true) {
                    consumers.remove(consumer);
                    leaves.push(Request {
                        queue: request.queue,
                        op: Op::Leave {
                            consumer: *consumer,
                        },
                    });
                }
            }
        }
        (!leaves.is_empty()).then(|| Batch {
            session: self.key,
            requests: leaves,
            permit: self.inflight.take(0),
        })
    }

    pub(crate) fn key(&self) -> SessionKey {
        self.key
    }
}
