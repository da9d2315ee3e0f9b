//! Checks the objects of named backups, in turns and after damage was found, and records the result in the metadata.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;

use archive::{Inventory, Needed};
use machine::metadata::archive::{HEALING_LEVEL, Request};
use machine::metadata::image::Image;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::sleep;
use uuid::Uuid;

use super::{Controller, Halt};

/// Texts that each have the path of a missing or damaged object. A failed restore leaves only such a text.
pub(super) type Findings = BTreeSet<String>;

pub(super) struct NamedChecks<'a> {
    controller: &'a Controller,
    state: Mutex<State>,
    has_pending: Notify,
}

#[derive(Default)]
struct State {
    last_round: Findings,
    /// No pass over the named backups has begun with these.
    pending: Findings,
    /// Chooses the next backup for [`NamedChecks::recheck_one`].
    turn: usize,
}

/// A named backup that has its point.
struct Named {
    name: Arc<str>,
    asked: u64,
    timeline: Uuid,
    number: u64,
    /// The damaged object that the metadata name.
    known: Option<String>,
}

impl<'a> NamedChecks<'a> {
    pub(super) fn new(controller: &'a Controller) -> Self {
        // If each controller began with the same backup, short terms would never reach the last one.
        let turn = usize::try_from(controller.backups.metadata.image().index);
        let state = State {
            turn: turn.unwrap_or_default(),
            ..State::default()
        };
        Self {
            controller,
            state: Mutex::new(state),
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
            let all = kept_or_damaged(&backups.metadata.image());
            for named in all.iter().filter(|named| named.known.is_none()) {
                while self.check(named, &is_suspect).await.is_err() {
                    sleep(backups.settings.verification_period()).await;
                }
            }
        }
    }

    /// Checks the next backup, because an object may have been lost or put back.
    ///
    /// The damaged ones get every second turn, so that many sound ones do not delay the end of a mark.
    pub(super) async fn recheck_one(&self) {
        let all = kept_or_damaged(&self.controller.backups.metadata.image());
        let (damaged, sound): (Vec<_>, Vec<_>) = all.iter().partition(|of| of.known.is_some());
        let turn = {
            let mut state = self.state.lock();
            state.turn = state.turn.wrapping_add(1);
            state.turn
        };
        let mut groups = vec![damaged, sound];
        groups.retain(|group| !group.is_empty());
        let group = in_turn(&groups, turn);
        if let Some(named) = group.and_then(|group| in_turn(group, turn / groups.len())) {
            let is_suspect = |path: &str| Some(path) == named.known.as_deref();
            let _tried_again_in_its_next_turn = self.check(named, &is_suspect).await;
        }
    }

    async fn check(
        &self,
        named: &Named,
        is_suspect: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<(), Halt> {
        let object = match self.first_damage(named, is_suspect).await {
            Ok(()) => None,
            Err(error) if error.is_damage() => error.object().map(str::to_owned),
            Err(error) => return Err(Halt::Store(error)),
        };
        let image = self.controller.backups.metadata.image();
        let is_kept = image.archive.keeps(&named.name, named.asked);
        if object == named.known || (object.is_some() && !is_kept) {
            return Ok(());
        }
        self.controller.prove_store().await?;
        let (name, asked) = (named.name.to_string(), named.asked);
        let mark = Request::MarkDamage {
            name,
            asked,
            object,
        };
        self.controller.submit(mark).await
    }

    async fn first_damage(
        &self,
        named: &Named,
        is_suspect: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<(), archive::Error> {
        let timeline = self.controller.store.timeline(named.timeline);
        let catalog = timeline.catalog(named.number).await?;
        let mut inventory = Inventory::new(timeline, self.controller.parent.clone());
        let needed = Needed::by_point(Some(&catalog));
        let first = inventory
            .check(&needed, is_suspect)
            .await?
            .into_iter()
            .next();
        first.map_or(Ok(()), |loss| Err(loss.error))
    }
}

fn in_turn<T>(all: &[T], turn: usize) -> Option<&T> {
    all.get(turn.checked_rem(all.len())?)
}

/// A sound backup of an earlier timeline is left out, because that timeline may be in another store.
fn kept_or_damaged(image: &Image) -> Vec<Named> {
    if image.level < HEALING_LEVEL {
        return Vec::new();
    }
    let archive = &image.archive;
    let taken = archive.backups.iter().filter_map(|(name, backup)| {
        let (timeline, point) = backup.taken?;
        Some(Named {
            name: Arc::clone(name),
            asked: backup.asked,
            timeline,
            number: point.number,
            known: archive.damaged.get(name).cloned(),
        })
    });
    let is_checked = |of: &Named| of.known.is_some() || archive.keeps(&of.name, of.asked);
    taken.filter(is_checked).collect()
}
