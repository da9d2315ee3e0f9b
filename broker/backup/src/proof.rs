//! Proves that this broker and the controller see the same objects. Equal URLs do not: a folder may lack its mount.
//!
//! The broker writes a probe with a random name, and the controller looks for it. The controller needs one other broker to find its own.

use std::sync::Arc;
use std::time::Duration;

use archive::{Error, Store};
use broker_metadata as metadata;
use broker_peer::Mesh;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use machine::metadata::image::{Broker, Image};
use model::BrokerId;
use model::archive::ObjectName;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::protocol::{Question, knows_checks};

/// A failed proof is not repeated sooner.
pub(crate) const FRESH: Duration = Duration::from_secs(1);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Proof {
    metadata: metadata::Handle,
    mesh: Mesh,
    store: Store,
    /// Uploads rely on a proof for this long.
    period: Duration,
    /// The controller of the last probe, and its time. Locked during a probe.
    last: tokio::sync::Mutex<Option<(BrokerId, Instant)>>,
    problem: Mutex<Option<String>>,
}

impl Proof {
    pub(crate) fn new(
        metadata: metadata::Handle,
        mesh: Mesh,
        store: Store,
        period: Duration,
    ) -> Self {
        Self {
            metadata,
            mesh,
            store,
            period,
            last: tokio::sync::Mutex::default(),
            problem: Mutex::default(),
        }
    }

    /// Set while no other broker has found the last probe.
    pub(crate) fn problem(&self) -> Option<String> {
        self.problem.lock().clone()
    }

    /// Must precede an upload.
    pub(crate) async fn ensure(&self) -> Result<(), Error> {
        self.ensure_within(self.period).await
    }

    /// Must precede a deletion of local records, and follow a finding of damage. The folder may have just lost its mount.
    pub(crate) async fn ensure_now(&self) -> Result<(), Error> {
        self.ensure_within(Duration::ZERO).await
    }

    /// Fails unless another broker has found a probe that began at most `age_max` before the call.
    pub(crate) async fn ensure_within(&self, age_max: Duration) -> Result<(), Error> {
        let called = Instant::now();
        let mut last = self.last.lock().await;
        let (image, this) = (self.metadata.image(), self.metadata.this_broker());
        let controller = self.metadata.controller();
        let witnesses = witnesses(&image, this, controller);
        let is_known = controller.is_some_and(|id| id == this || image.brokers.contains_key(&id));
        if is_known && witnesses.is_empty() {
            (*last, *self.problem.lock()) = (None, None);
            return Ok(());
        }
        let timeline = image.archive.timeline.as_ref().map(|timeline| timeline.id);
        let Some((controller, timeline)) = controller.zip(timeline) else {
            return Err(Error::new(format!(
                "broker {this} waits for a controller with a timeline; check that the brokers run and can reach the store"
            )));
        };
        let age_max = self.problem().map_or(age_max, |_| FRESH);
        if !last.is_some_and(|(by, at)| by == controller && called < at + age_max) {
            let began = Instant::now();
            let ask = |probe| self.ask(&witnesses, probe);
            let is_shared = self.store.with_probe(timeline, ask).await?;
            *last = Some((controller, began));
            self.set_problem((!is_shared).then(|| {
                let pair = match controller == this {
                    true => format!("the controller, broker {this}, and all other brokers"),
                    false => format!("broker {this} and the controller, broker {controller},"),
                };
                format!(
                    "{pair} see different objects at {}, so broker {this} uploads nothing and keeps its records; give all brokers the same store, and check that a folder is mounted on each host",
                    self.store.identity()
                )
            }));
        }
        self.problem().map(Error::new).map_or(Ok(()), Err)
    }

    /// Whether one of these brokers finds the object. Fails if none answers.
    async fn ask(&self, witnesses: &[BrokerId], object: ObjectName) -> Result<bool, Error> {
        let question = Question::Has { object };
        let ask = |id: &BrokerId| self.mesh.ask_within(*id, &question, ANSWER_TIMEOUT);
        let mut answers: FuturesUnordered<_> = witnesses.iter().map(ask).collect();
        let (mut is_answered, mut failure) = (false, String::new());
        while let Some(answer) = answers.next().await {
            let answer: Result<bool, String> = answer.unwrap_or_else(|unanswered| {
                Err(format!(
                    "no other broker has confirmed the store of broker {} ({unanswered}); check that all run with the same settings",
                    self.metadata.this_broker()
                ))
            });
            match answer {
                Ok(true) => return Ok(true),
                Ok(false) => is_answered = true,
                Err(error) => failure = error,
            }
        }
        is_answered
            .then_some(false)
            .ok_or_else(|| Error::new(failure))
    }

    fn set_problem(&self, problem: Option<String>) {
        let before = std::mem::replace(&mut *self.problem.lock(), problem.clone());
        if let Some(problem) = problem.filter(|_| before.is_none()) {
            tracing::error!(problem, "the brokers do not share their object store");
        }
    }
}

/// The brokers that look for the probe of `this`: the controller, or for the controller all others that serve.
fn witnesses(image: &Image, this: BrokerId, controller: Option<BrokerId>) -> Vec<BrokerId> {
    let is_asked = |broker: &&Arc<Broker>| match controller == Some(this) {
        true => broker.id != this && !broker.fenced,
        false => controller == Some(broker.id),
    };
    let asked = image
        .brokers
        .values()
        .filter(is_asked)
        .map(|broker| broker.id);
    asked.filter(|id| knows_checks(image, *id)).collect()
}
