//! Checks the objects of named backups after damage was found, and records the result in the metadata.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;

use archive::{Inventory, Needed, Timeline};
use machine::metadata::archive::{HEALING_LEVEL, Request};
use machine::metadata::image::Image;
use model::archive::NamedPoint;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::{Controller, Halt};

/// Texts that each have the path of a missing or damaged object. A failed restore leaves only such a text.
pub(super) type Findings = BTreeSet<String>;

pub(super) struct NamedChecks<'a> {
    controller: &'a Controller,
    timeline: Timeline,
    state: Mutex<State>,
    has_pending: Notify,
}

#[derive(Default)]
struct State {
    last_round: Findings,
    /// No pass over the named backups has begun with these.
    pending: Findings,
    /// The damaged backup that was last checked again.
    rechecked: Option<Arc<str>>,
}

impl<'a> NamedChecks<'a> {
    pub(super) fn new(controller: &'a Controller, timeline: Timeline) -> Self {
        Self {
            controller,
            timeline,
            state: Mutex::default(),
            has_pending: Notify::new(),
        }
    }

    /// Findings that the round before had too cause no request.
    pub(super) fn note_round(&self, findings: Findings) {
        let mut state = self.state.lock();
        if !findings.is_subset(&state.last_round) {
            state.pending.extend(findings.iter().cloned());
            self.has_pending.notify_one();
        }
        state.last_round = findings;
    }

    /// Passes over the named backups after each new finding.
    pub(super) async fn run(&self) -> Infallible {
        let backups = &self.controller.backups;
        loop {
            self.has_pending.notified().await;
            let findings = std::mem::take(&mut self.state.lock().pending);
            let is_suspect = |path: &str| findings.iter().any(|finding| finding.contains(path));
            let image = backups.metadata.image();
            let is_open = |named: &&NamedPoint| {
                image.level >= HEALING_LEVEL
                    && !image.archive.damaged.contains_key(named.name.as_str())
            };
            for named in named_points(&image).filter(is_open) {
                while self.check(named, None, &is_suspect).await.is_err() {
                    sleep(backups.settings.verification_period()).await;
                }
            }
        }
    }

    /// Checks the next damaged backup again, because its object may have been put back.
    pub(super) async fn recheck_one(&self) {
        let image = self.controller.backups.metadata.image();
        let last = self.state.lock().rechecked.take();
        let damaged = image.archive.damaged.iter();
        let Some((name, object)) = damaged.min_by_key(|(name, _)| Some(*name) <= last.as_ref())
        else {
            return;
        };
        self.state.lock().rechecked = Some(Arc::clone(name));
        if let Some(named) = named_points(&image).find(|named| named.name == **name) {
            let is_suspect = |path: &str| path == object;
            let _tried_again_in_its_next_turn = self.check(named, Some(object), &is_suspect).await;
        }
    }

    /// `known` is the damaged object that the metadata name.
    async fn check(
        &self,
        named: &NamedPoint,
        known: Option<&str>,
        is_suspect: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<(), Halt> {
        let object = match self.first_damage(named.point.number, is_suspect).await {
            Ok(()) => None,
            Err(error) if error.is_damage() => error.object().map(str::to_owned),
            Err(error) => return Err(Halt::Store(error)),
        };
        if object.as_deref() == known {
            return Ok(());
        }
        self.controller.prove_store().await?;
        let (name, asked) = (named.name.clone(), named.asked);
        let mark = Request::MarkDamage {
            name,
            asked,
            object,
        };
        self.controller.submit(mark).await
    }

    async fn first_damage(
        &self,
        number: u64,
        is_suspect: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<(), archive::Error> {
        let catalog = self.timeline.catalog(number).await?;
        let mut inventory = Inventory::new(self.timeline.clone(), self.controller.parent.clone());
        let needed = Needed::by_point(Some(&catalog));
        let first = inventory
            .check(&needed, is_suspect)
            .await?
            .into_iter()
            .next();
        first.map_or(Ok(()), |loss| Err(loss.error))
    }
}

fn named_points(image: &Image) -> impl Iterator<Item = &NamedPoint> {
    let timeline = image.archive.timeline.iter();
    timeline.flat_map(|timeline| &timeline.window.named)
}
