//! What a session hears, and what it has to say about having heard it.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_runtime::clock::{now, sleep_until};
use broker_runtime::task::fair_select;
use machine::metadata::image::Queue;

use super::drains::Drains;
use super::{Caller, Consumer, Event, Notice, Shared, delivery};
use crate::host::Window;
use crate::links::{Batch, Host, Links};
use crate::mailbox::Waiting;
use crate::mailbox::charge::Charge;
use crate::protocol::{Delivered, Op, Outcome, QueueId, Refusal, Request, Response};
use crate::quorum::allowance;

/// The hearing half.
pub struct Events {
    shared: Arc<Shared>,
    links: Arc<Links>,
    /// What the front was given last and is now on its socket.
    unwritten: BTreeMap<u32, Unwritten>,
    drains: Option<Drains>,
}

#[derive(Default)]
struct Unwritten {
    positions: Vec<u64>,
    count: u32,
    bytes: u64,
}

impl Events {
    pub(super) fn new(shared: Arc<Shared>, links: Arc<Links>) -> Self {
        Self {
            shared,
            links,
            unwritten: BTreeMap::new(),
            drains: None,
        }
    }

    /// Consumers that take a backlog yield to live traffic from now on. `caller` is that of this session.
    pub fn pace_drains(&mut self, caller: Caller) {
        self.drains = Some(Drains::new(caller));
    }

    /// What has happened since the last call, in order; waits for the first event. Calling it again
    /// states that everything given before is on the socket: that opens the windows of consumers and
    /// settles what `no_ack` consumers got. Cancel-safe.
    pub async fn recv(&mut self) -> Vec<Event> {
        self.written();
        loop {
            let due = self.shared.publishes.lock().due();
            let resumes = self.drains.as_ref().and_then(Drains::due);
            let due = due.into_iter().chain(resumes).min();
            let late = async {
                match due {
                    Some(due) => sleep_until(due).await,
                    None => std::future::pending().await,
                }
            };
            let events = fair_select! {
                responses = self.shared.mailbox.take() => self.translate(responses),
                () = late => {
                    // A consumer's pause may have ended.
                    let mut events = self.translate(Vec::new());
                    let mut publishes = self.shared.publishes.lock();
                    publishes.give_up(now(), &mut events);
                    events
                }
            };
            if !events.is_empty() {
                return events;
            }
        }
    }

    /// As [`Self::recv`] without waiting.
    pub fn try_recv(&mut self) -> Vec<Event> {
        self.written();
        let responses = self.shared.mailbox.try_take();
        self.translate(responses)
    }

    /// States that everything given so far is on the socket.
    pub fn written(&mut self) {
        let mut batches: Vec<(Host, Vec<Request>)> = Vec::new();
        for (consumer, mut unwritten) in std::mem::take(&mut self.unwritten) {
            let (queue, op) = if unwritten.positions.is_empty() {
                let Some((queue, count)) = self.owed(consumer, &unwritten) else {
                    continue;
                };
                (Some(queue), Op::Written { consumer, count })
            } else {
                let queue = self
                    .shared
                    .settled(&self.links, consumer, &mut unwritten.positions);
                let op = Op::Settle {
                    consumer,
                    positions: unwritten.positions,
                    outcome: Outcome::Ack,
                };
                (queue, op)
            };
            let Some(queue) = queue else { continue };
            let host = self.links.host(&queue);
            if host.has_outdated(&queue, &op) {
                continue;
            }
            let request = Request {
                queue: queue.id,
                op,
            };
            match batches.iter_mut().find(|(of, _)| *of == host) {
                Some((_, requests)) => requests.push(request),
                None => batches.push((host, vec![request])),
            }
        }
        for (host, requests) in batches {
            let permit = self.shared.inflight.take(0);
            let session = self.shared.key;
            self.links.send(
                host,
                Batch {
                    session,
                    requests,
                    permit,
                },
            );
        }
    }

    /// How many deliveries the host of a consumer is to be told of now as written, if any.
    fn owed(&self, consumer: u32, written: &Unwritten) -> Option<(Arc<Queue>, u32)> {
        let mut consumers = self.shared.consumers.lock();
        let attached = consumers.get_mut(&consumer)?;
        let untold = &mut attached.untold;
        untold.count = untold.count.saturating_add(written.count);
        untold.bytes += written.bytes;
        let is_due = match self.links.host(&attached.queue) {
            // Only its window is known here.
            Host::Driver(_) => untold.matter_to(Window::of_classic(self.links.config())),
            Host::Shard(_) => untold.matter_to(allowance::WINDOW),
            Host::Broker(_) | Host::Topic(_) => true,
        };
        is_due.then(|| (attached.queue.clone(), std::mem::take(untold).count))
    }

    fn translate(&mut self, responses: Vec<Waiting>) -> Vec<Event> {
        let responses = match &mut self.drains {
            Some(drains) => drains.pass(&self.shared, &self.links, responses),
            None => responses,
        };
        let mut events = Vec::new();
        for Waiting { response, share } in responses {
            match response {
                Response::Confirmed { publishes } => {
                    self.shared
                        .publishes
                        .lock()
                        .close(&publishes, true, &mut events);
                }
                Response::Refused { publishes, by } => self.refused(&publishes, by, &mut events),
                Response::Balance { consumer, balance } => {
                    let notice = Notice::Credit {
                        consumer: Consumer(consumer),
                        count: balance.count,
                        available: balance.available,
                        drained: balance.drained,
                    };
                    events.extend(self.notice(consumer, notice));
                }
                Response::Activity {
                    consumer,
                    is_active,
                } => {
                    let notice = Notice::Active {
                        consumer: Consumer(consumer),
                        is_active,
                    };
                    events.extend(self.notice(consumer, notice));
                }
                Response::Deliver {
                    consumer,
                    deliveries,
                } => events.extend(self.deliver(consumer, deliveries, share.as_ref())),
                Response::Cancelled {
                    consumer,
                    by_client,
                } => events.extend(self.end(consumer, by_client)),
                Response::TimedOut { consumer, after_ms } => {
                    let cancelled = self.end(consumer, false);
                    events.extend(cancelled.map(|event| match event {
                        Event::Cancelled {
                            channel, consumer, ..
                        } => Event::TimedOut {
                            channel,
                            consumer,
                            after_ms,
                        },
                        other => other,
                    }));
                }
                // Taken out by the mailbox already, and by the session.
                Response::Called { .. } | Response::Resumed { .. } => {}
            }
        }
        events
    }

    fn refused(&self, refused: &[u64], by: Option<(QueueId, Refusal)>, events: &mut Vec<Event>) {
        let mut publishes = self.shared.publishes.lock();
        if publishes.explains() {
            let indexes = self.links.image().indexes();
            let name = by.and_then(|(id, _)| Some(&indexes.queues.get(id)?.name));
            let reason = by.map_or(Refusal::Unavailable, |(_, reason)| reason);
            publishes.explain(refused, name, reason, events);
        }
        publishes.close(refused, false, events);
    }

    fn notice(&self, consumer: u32, notice: Notice) -> Option<Event> {
        let channel = self.shared.served(consumer)?.channel;
        Some(Event::Notice { channel, notice })
    }

    /// The last event of a consumer.
    ///
    /// A shard is told once more what that holds. Something else may have been lost on the way, or be late, and after
    /// its last settlement nobody would know the consumer any more to say so. A remote home gets a leave when
    /// the consumer is done. This broker may have cancelled the consumer without telling the home.
    fn end(&self, consumer: u32, by_client: bool) -> Option<Event> {
        let (event, queue, op) = self.shared.cancelled(&self.links, consumer, by_client)?;
        if let Some(op) = op {
            let request = Request {
                queue: queue.id,
                op,
            };
            let batch = Batch {
                session: self.shared.key,
                requests: vec![request],
                permit: self.shared.inflight.take(0),
            };
            self.links.send(self.links.host(&queue), batch);
        }
        Some(event)
    }

    fn deliver(
        &mut self,
        consumer: u32,
        deliveries: Vec<Delivered>,
        share: Option<&Arc<Charge>>,
    ) -> Option<Event> {
        let served = self.shared.served(consumer)?;
        let unwritten = self.unwritten.entry(consumer).or_default();
        unwritten.count += u32::try_from(deliveries.len()).unwrap_or(u32::MAX);
        unwritten.bytes += share.map_or(0, |share| share.bytes() as u64);
        if served.no_ack {
            let positions = deliveries.iter().map(|d| d.position);
            unwritten.positions.extend(positions);
        }
        let deliveries = deliveries.into_iter();
        let deliveries = deliveries.map(|delivered| {
            let mut delivery = delivery(Consumer(consumer), delivered);
            if delivery.message.place().0.identity().is_some() {
                delivery.share = share.cloned();
            }
            delivery
        });
        let mut deliveries: Vec<_> = deliveries.collect();
        if let Some(last) = deliveries.last_mut() {
            last.share = share.cloned();
        }
        Some(Event::Delivered {
            channel: served.channel,
            consumer: Consumer(consumer),
            deliveries,
        })
    }
}
