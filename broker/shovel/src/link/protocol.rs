//! The questions between brokers: to the controller, and from it to the queues' homes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::admin::{LinkReport, LinkSelection};
use broker_peer::{Encode, Json, Service};
use broker_runtime::clock::wall_ms;
use bytes::Bytes;
use futures::future::BoxFuture;
use model::BrokerId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::Links;
use crate::question::QueueName;
use crate::transfer::State;

/// An action is given up when no controller has answered for this long.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(20);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The controller answers after this time at the latest, and is then asked again.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// A report waits this long for its caller.
const REPORT_KEPT: Duration = Duration::from_secs(30);

static NEXT_ACTION: AtomicU64 = AtomicU64::new(0);

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Action {
    Verify,
    Promote,
    FailOver,
    Resync,
}

/// The asking broker, its clock and its counter.
type ActionId = (BrokerId, i64, u64);

/// The queues that move, each with whether it is a stream at the source.
pub(super) type Orders = Vec<(QueueName, bool)>;

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Question {
    /// To the controller. The answer is a `LinkStatus`.
    Status { link: String },
    /// To the controller. It starts the action, or waits for the one with this id. The answer is an `Option<LinkReport>`.
    Act {
        id: ActionId,
        link: String,
        action: Action,
        selection: LinkSelection,
    },
    /// To every broker. The answer is a `Vec<Report>`.
    Work {
        link: u64,
        orders: Option<Orders>,
        restarts_stuck: bool,
    },
}

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::RabbitLink;
    type Codec = Json;
}

/// One broker's work on one queue.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Report {
    pub(super) queue: QueueName,
    /// Since the broker's start.
    pub(super) moved: u64,
    /// The first offset of a stream that is not here yet.
    pub(super) position: Option<i64>,
    pub(super) pump: Option<Pumping>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Pumping {
    pub(super) state: State,
    /// Deliveries that are not acknowledged yet.
    pub(super) pending: u64,
    pub(super) is_consuming: bool,
}

/// The controller's actions. A sender that closes without a report means that this broker is no controller any more.
#[derive(Default)]
pub(super) struct Running(Mutex<BTreeMap<ActionId, watch::Receiver<Option<LinkReport>>>>);

fn json<T: Serialize>(answer: &T) -> Option<Bytes> {
    Some(<Json as Encode<T>>::encode(answer))
}

impl Links {
    pub(super) fn serve(self: &Arc<Self>) {
        let links = Arc::downgrade(self);
        self.parts.mesh.serve_questions(
            move |question: Question| -> BoxFuture<'static, Option<Bytes>> {
                let links = links.upgrade();
                Box::pin(async move { links?.answer(question).await })
            },
        );
    }

    async fn answer(self: Arc<Self>, question: Question) -> Option<Bytes> {
        match question {
            Question::Work {
                link,
                orders,
                restarts_stuck,
            } => json(&self.work(link, orders, restarts_stuck)),
            _ if !self.is_controller() => None,
            Question::Status { link } => json(&self.status_here(&self.by_name(&link)?)),
            Question::Act {
                id,
                link,
                action,
                selection,
            } => {
                let begin = || self.begin(id, link, action, selection);
                let mut report = self
                    .actions
                    .0
                    .lock()
                    .entry(id)
                    .or_insert_with(begin)
                    .clone();
                let ended = async { report.wait_for(Option::is_some).await.map(|of| of.clone()) };
                match timeout(ANSWER_WITHIN, ended).await {
                    Ok(report) => json(&report.ok()?),
                    Err(_) => json(&None::<LinkReport>),
                }
            }
        }
    }

    /// The action is a task, so that a caller that goes away leaves no promotion half done.
    fn begin(
        self: &Arc<Self>,
        id: ActionId,
        link: String,
        action: Action,
        selection: LinkSelection,
    ) -> watch::Receiver<Option<LinkReport>> {
        let (sender, receiver) = watch::channel(None);
        let links = Arc::clone(self);
        let acting = async move {
            if let Some(report) = Box::pin(links.act_here(&link, action, &selection)).await {
                sender.send_replace(Some(report));
                sleep(REPORT_KEPT).await;
            }
            links.actions.0.lock().remove(&id);
        };
        tokio::spawn(self.stop.clone().run_until_cancelled_owned(acting));
        receiver
    }

    /// Every action can be repeated, so the next controller gets one that was not answered.
    pub(super) async fn act(
        &self,
        link: &str,
        action: Action,
        selection: &LinkSelection,
    ) -> Result<LinkReport, String> {
        let (metadata, mesh) = (&self.parts.metadata, &self.parts.mesh);
        let number = NEXT_ACTION.fetch_add(1, Ordering::Relaxed);
        let question = Question::Act {
            id: (metadata.this_broker(), wall_ms(), number),
            link: link.to_owned(),
            action,
            selection: selection.clone(),
        };
        let mut heard_at = Instant::now();
        while heard_at.elapsed() < CONTROLLER_TIMEOUT && !self.stop.is_cancelled() {
            let answer: Option<Option<LinkReport>> = match metadata.controller() {
                Some(to) => mesh.ask_within(to, &question, 2 * ANSWER_WITHIN).await.ok(),
                None => None,
            };
            match answer {
                Some(Some(report)) => return Ok(report),
                Some(None) => heard_at = Instant::now(),
                None => sleep(RETRY_INTERVAL).await,
            }
        }
        Err(
            "the controller has not answered, and the action may have taken effect; repeat it"
                .to_owned(),
        )
    }
}
