//! The pump of one queue, and its counters across restarts.

use std::sync::Arc;

use amqp_wire::Value;
use broker_queue::Admission;
use machine::metadata::image::Queue;
use machine::metadata::link::Phase;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::link::Links;
use crate::link::line::{Line, Tap};
use crate::link::protocol::{Pumping, Report};
use crate::link::stream::{Resume, signature};
use crate::question::QueueName;
use crate::transfer::{Destination, LocalQueue, Plan, Progress, Rewrite, State, Yielding};

/// The source's own consumers come first. RabbitMQ's federation has the same priority.
const GATED_PRIORITY: i32 = -1;

pub(super) struct Setup {
    pub(super) queue: Arc<Queue>,
    pub(super) is_stream: bool,
    pub(super) is_gated: bool,
    pub(super) generation: u64,
}

pub(super) struct Slot {
    queue_id: u64,
    is_wanted: bool,
    /// Messages that earlier pumps have moved.
    earlier: u64,
    /// Of the last pump.
    progress: watch::Receiver<Progress>,
    pump: Option<Pump>,
}

struct Pump {
    setup: Setup,
    stop: CancellationToken,
    task: JoinHandle<()>,
}

impl Setup {
    fn key(&self) -> (u64, bool, bool, u64) {
        (
            self.queue.id,
            self.is_stream,
            self.is_gated,
            self.generation,
        )
    }
}

impl Slot {
    pub(super) fn new(queue: &Queue) -> Self {
        Self {
            queue_id: queue.id,
            is_wanted: true,
            earlier: 0,
            progress: watch::channel(Progress::default()).1,
            pump: None,
        }
    }

    pub(super) fn is_of(&self, queue: &Queue) -> bool {
        self.queue_id == queue.id
    }

    fn running(&self) -> Option<&Pump> {
        self.pump.as_ref().filter(|pump| !pump.task.is_finished())
    }

    pub(super) fn is_running(&self) -> bool {
        self.running().is_some()
    }

    pub(super) fn stop(&self) {
        self.pump.iter().for_each(|pump| pump.stop.cancel());
    }

    pub(super) fn stop_if_stuck(&self) {
        if matches!(self.progress.borrow().state, State::Stuck(_)) {
            self.stop();
        }
    }

    /// Stops a pump that has another setup.
    pub(super) fn keep_only(&mut self, setup: Option<&Setup>, is_wanted: bool) {
        self.is_wanted = is_wanted;
        if self.pump.as_ref().map(|pump| pump.setup.key()) != setup.map(Setup::key) {
            self.stop();
        }
    }

    /// `failure` is the reason why no pump can start.
    pub(super) fn report(&self, name: &QueueName, failure: Option<&str>) -> Report {
        let progress = self.progress.borrow();
        let pump = match (self.running(), failure) {
            (Some(_), _) => Some(Pumping {
                state: progress.state.clone(),
                pending: progress.pending,
                is_consuming: progress.is_consuming,
            }),
            (None, Some(why)) if self.is_wanted => Some(Pumping {
                state: State::Failed(why.to_owned()),
                pending: 0,
                is_consuming: false,
            }),
            (None, _) => None,
        };
        Report {
            queue: name.clone(),
            moved: self.earlier + progress.forwarded,
            position: progress.next_offset,
            pump,
        }
    }

    pub(super) fn start(
        &mut self,
        links: &Links,
        link: &Arc<str>,
        setup: Setup,
        line: Arc<Line>,
        prefetch: u16,
    ) {
        // A handover waits for the pump. Otherwise it would acknowledge messages that the final point lacks.
        let Some(visit) = links.parts.metadata.door().enter() else {
            return;
        };
        let (sender, progress) = watch::channel(Progress::default());
        self.earlier += self.progress.borrow().forwarded;
        self.progress = progress;
        let (queue, link) = (Arc::clone(&setup.queue), Arc::clone(link));
        let local = LocalQueue {
            queues: links.parts.queues.clone(),
            metadata: links.parts.metadata.clone(),
            vhost: Arc::clone(&queue.vhost),
            name: Arc::clone(&queue.name),
        };
        let gate = || (links.demand).gate(Arc::clone(&queue.vhost), Arc::clone(&queue.name));
        let gate = setup.is_gated.then(gate);
        let name = format!("link '{link}', queue '{}' in '{}'", queue.name, queue.vhost);
        let (queues, tag) = (local.queues.clone(), format!("millrace-link-{link}"));
        let is_drained = !setup.is_gated && !setup.is_stream;
        let yielding = is_drained.then(|| unless_promoting(&local, &link));
        let plan = move |source| {
            let mut plan = Plan::new(name, source, Destination::Queue(local));
            if gate.is_some() {
                (plan.consumer_arguments).set("x-priority", Value::I32(GATED_PRIORITY));
            }
            (plan.gate, plan.prefetch) = (gate, prefetch);
            plan.yielding = yielding;
            plan.consumer_tag = tag.chars().take(amqp_wire::ShortStr::LEN_MAX).collect();
            plan
        };
        let tap = Tap {
            line,
            queue: Arc::clone(&queue.name),
        };
        let (stop, is_stream) = (links.stop.child_token(), setup.is_stream);
        let own_stop = stop.clone();
        let task = tokio::spawn(async move {
            let _visit = visit;
            let mut plan = if is_stream {
                let link = signature(&link, &tap.line.pinned);
                let finding = Box::pin(Resume::find(&queues, &queue, &link));
                match own_stop.run_until_cancelled(finding).await {
                    Some(Ok(resume)) => resume.steer(link, tap, sender.subscribe(), plan),
                    // The stream is deleted, or the pump is stopped.
                    _ => return,
                }
            } else {
                plan(Box::new(tap))
            };
            plan.rewrite = Some(checked(plan.rewrite.take(), Admission::new(queues, queue)));
            plan.run(sender, own_stop).await;
        });
        self.pump = Some(Pump { setup, stop, task });
    }
}

/// A promotion waits for the queue's messages, so the pump then makes no pause.
fn unless_promoting(local: &LocalQueue, link: &Arc<str>) -> Yielding {
    let (metadata, link) = (local.metadata.clone(), Arc::clone(link));
    let vhost = Arc::clone(&local.vhost);
    Yielding::new(local.metadata.background(), move || {
        let image = metadata.image();
        let link = image.links.by_name.get(&link);
        let phase = link.and_then(|link| link.vhosts.get(&vhost));
        matches!(phase, Some(Phase::Promoting { .. }))
    })
}

/// A message that a schema check or a contract refuses makes the pump stuck, and stays at the source.
fn checked(rewrite: Option<Rewrite>, admission: Admission) -> Rewrite {
    let admission = Mutex::new(admission);
    Box::new(move |delivery, ends| {
        let rewritten = match &rewrite {
            Some(rewrite) => rewrite(delivery, ends)?,
            None => Some(delivery.message.clone()),
        };
        let Some(message) = rewritten else {
            return Ok(None);
        };
        let shown = || broker_queue::Message {
            routing_key: message.routing_key.as_str().into(),
            properties: message.properties.clone(),
            body: message.body.clone(),
            ..broker_queue::Message::default()
        };
        let fault = admission.lock().fault(message.exchange.as_str(), shown);
        match fault {
            Some(fault) => Err(format!(
                "a check here refuses it, unless you change the check: {fault}"
            )),
            None => Ok(Some(message)),
        }
    })
}
