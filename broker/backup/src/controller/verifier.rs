//! Verifies in the background that the store has the newest point and the tiers, and has lost parts uploaded again.
//!
//! ```text
//! writer: points => verifier: losses => writer: drops the heads and manifests of backed-up logs
//!                                    => leader: mends a tiered partition
//! ```

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{BackupState, BackupStatus};
use archive::{Catalog, Inventory, Loss, Lost, Needed, Timeline};
use futures::future::join_all;
use machine::metadata::image::Image;
use machine::metadata::restore::job::State;
use model::BrokerId;
use model::archive::{LogKey, ObjectName};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until};
use uuid::Uuid;

use super::Controller;
use super::named::{Findings, NamedChecks};
use crate::protocol::{self, Unreadable};
use crate::{clock, yielding};

/// After a round that was not clean, the pause doubles between these.
const RETRY: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(60));
/// Rounds and samples get one request for so many others of this broker. The brokers' proofs take some more.
const REQUESTS_FOR_ONE: i64 = 20;
/// A round reads the points that were not kept for it.
const POINTS_MAX: usize = 5_000;
/// A leader is told of so many damaged ranges in one round.
const RANGES_MAX: usize = 1_000;

/// The results of the rounds in one timeline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Verification {
    pub(crate) timeline: Uuid,
    /// The beginning of the last round that found every object.
    verified_ms: Option<i64>,
    /// Set until a round finds every object of a restorable point.
    damage: Option<String>,
    /// The latest finding and its time. Earlier points may need that object, also after a new upload.
    pub(crate) last_damage: Option<(String, i64)>,
    /// The failed request that has ended the last round.
    failure: Option<String>,
    /// See [`BackupStatus::unrestored`].
    pub(super) unrestored: Option<String>,
}

/// The logs that the next point must not continue.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Repairs {
    /// The point that was checked.
    pub(super) point: u64,
    pub(super) heads: BTreeSet<LogKey>,
    pub(super) manifests: BTreeSet<LogKey>,
}

pub(super) struct Verifier<'a> {
    controller: &'a Controller,
    timeline: Timeline,
    exchange: Mutex<Exchange>,
    /// The index of the metadata at the beginning of the last round that has ended.
    round_index: watch::Sender<u64>,
    /// The writer has repairs to make, or a point to name.
    pub(super) wants_point: Notify,
    /// The writer has met damage.
    pub(super) wants_round: Notify,
}

#[derive(Default)]
struct Exchange {
    catalog: Option<Arc<Catalog>>,
    parcels: VecDeque<(u64, Vec<ObjectName>)>,
    repairs: Option<Repairs>,
    /// The index of the metadata at the beginning of the last round, if that found every object.
    cleared_index: u64,
}

/// The metadata and the point that one round checks.
struct Scope {
    image: Arc<Image>,
    catalog: Option<Arc<Catalog>>,
}

impl Verification {
    pub(crate) fn add_to(self, status: &mut BackupStatus) {
        if status.timeline != Some(self.timeline.to_string()) {
            return;
        }
        status.verified_ms = self.verified_ms;
        (status.last_damage, status.last_damage_ms) = self.last_damage.unzip();
        let is_fresh = matches!(status.state, BackupState::Current | BackupState::Partial);
        if is_fresh && self.damage.is_some() {
            (status.state, status.problem) = (BackupState::Failing, self.damage);
        }
        status.problem =
            (status.problem.take().or(self.failure)).or_else(|| self.unrestored.clone());
        status.unrestored = self.unrestored;
    }
}

impl Controller {
    /// Keeps the damage that the writer has met for the status and the alert.
    pub(super) fn note_damage(&self, error: &archive::Error) {
        if let Some(timeline) = error.timeline() {
            let now_ms = clock::now_ms(&self.backups.metadata);
            self.verification_of(timeline).last_damage = Some((finding(error), now_ms));
        }
    }

    fn verification_of(&self, timeline: Uuid) -> MutexGuard<'_, Verification> {
        let mut known = self.backups.verification.lock();
        if known.timeline != timeline {
            *known = Verification::default();
            known.timeline = timeline;
        }
        known
    }
}

fn finding(error: &archive::Error) -> String {
    let object = error.object().unwrap_or_default();
    format!("the object {object} is {}", error.finding())
}

impl<'a> Verifier<'a> {
    pub(super) fn new(controller: &'a Controller, timeline: Timeline) -> Self {
        drop(controller.verification_of(timeline.id()));
        Self {
            controller,
            timeline,
            exchange: Mutex::default(),
            round_index: watch::Sender::default(),
            wants_point: Notify::new(),
            wants_round: Notify::new(),
        }
    }

    /// `parcels` are those of the point, if this controller has written it.
    pub(super) fn note_point(&self, catalog: &Catalog, parcels: Option<Vec<ObjectName>>) {
        let (number, catalog) = (catalog.summary.point.number, Arc::new(catalog.clone()));
        let mut exchange = self.exchange.lock();
        exchange.catalog = Some(catalog);
        exchange.parcels.extend(parcels.map(|of| (number, of)));
        if exchange.parcels.len() > POINTS_MAX {
            exchange.parcels.pop_front();
        }
    }

    pub(super) fn take_repairs(&self) -> Option<Repairs> {
        self.exchange.lock().repairs.take()
    }

    /// Returns when a round that began at the entry `asked` of the metadata or later has ended.
    pub(super) async fn await_round(&self, asked: u64) {
        let mut rounds = self.round_index.subscribe();
        drop(rounds.wait_for(|index| asked <= *index).await);
    }

    /// Whether a round has found every object since the entry `asked` of the metadata.
    pub(super) fn has_cleared(&self, asked: u64) -> bool {
        asked <= self.exchange.lock().cleared_index
    }

    pub(super) async fn run(&self) -> Infallible {
        let named = NamedChecks::new(self.controller);
        tokio::select! {
            never = Box::pin(self.run_rounds(&named)) => never,
            never = Box::pin(named.run()) => never,
        }
    }

    async fn run_rounds(&self, named: &NamedChecks<'_>) -> Infallible {
        let (backups, store) = (&self.controller.backups, &self.controller.store);
        let period = backups.settings.verification_period();
        let mut inventory = Inventory::new(self.timeline.clone(), self.controller.parent.clone());
        let mut images = backups.metadata.watch();
        let mut failed = failed_restores(&backups.metadata.image());
        let mut budget = Budget::new(store.counts().requests);
        let mut retry = RETRY.0;
        loop {
            let (began, image) = (Instant::now(), backups.metadata.image());
            let before = std::mem::replace(&mut failed, failed_restores(&image));
            let new = failed.iter().filter(|(id, _)| !before.contains_key(*id));
            let reasons: Vec<&str> = new.map(|(_, reason)| reason.as_str()).collect();
            budget.earn(store.counts().requests);
            let (is_clean, findings) = Box::pin(self.round(&mut inventory, &reasons)).await;
            self.round_index.send_replace(image.index);
            named.note_round(findings);
            budget.spend(store.counts().requests);
            let is_asked = |now: &Arc<Image>| {
                let mut backups = now.archive.backups.values();
                backups.any(|backup| backup.asked > image.index)
                    || (failed_restores(now).keys()).any(|id| !failed.contains_key(id))
            };
            if is_clean && budget.has_room_for_named() {
                // The point of a new named backup waits for the next round.
                tokio::select! {
                    () = Box::pin(named.recheck_one()) => {}
                    true = async { images.wait_for(is_asked).await.is_ok() } => {}
                }
                budget.spend_on_named(store.counts().requests);
            }
            let due = match is_clean {
                true => began + period,
                false => Instant::now() + retry.min(period),
            };
            retry = if is_clean {
                RETRY.0
            } else {
                RETRY.1.min(retry * 2)
            };
            tokio::select! {
                () = sleep_until(due) => {}
                () = self.wants_round.notified(), if is_clean => {}
                true = async { images.wait_for(is_asked).await.is_ok() } => {}
                true = Box::pin(self.sample_finds_damage(&mut inventory, &mut budget)), if is_clean => {}
            }
        }
    }

    /// Reads content for as long as the budget lasts.
    async fn sample_finds_damage(&self, inventory: &mut Inventory, budget: &mut Budget) -> bool {
        let (metadata, store) = (&self.controller.backups.metadata, &self.controller.store);
        let pauses = yielding::pauses(metadata.background(), || false);
        let scope = self.scope(inventory);
        let needed = scope.needed();
        while budget.has_room() {
            let is_sound = inventory.sample(&needed, &pauses).await;
            budget.spend_on_sample(store.counts().requests);
            if is_sound != Ok(true) {
                return is_sound.is_ok();
            }
        }
        false
    }

    fn scope(&self, inventory: &mut Inventory) -> Scope {
        let mut exchange = self.exchange.lock();
        for (number, parcels) in exchange.parcels.drain(..) {
            inventory.note_point(number, parcels);
        }
        Scope {
            image: self.controller.backups.metadata.image(),
            catalog: exchange.catalog.clone(),
        }
    }

    /// `reasons` are those of the restores that have failed since the last round. Returns whether all is verified, and the damage.
    async fn round(&self, inventory: &mut Inventory, reasons: &[&str]) -> (bool, Findings) {
        let backups = &self.controller.backups;
        let began_ms = clock::now_ms(&backups.metadata);
        let of_damage = format!("the object {}/", self.timeline.id());
        let with_damage = reasons.iter().filter(|reason| reason.contains(&of_damage));
        let mut findings: Findings = with_damage.map(|&reason| reason.to_owned()).collect();
        if let Some(reason) = findings.last() {
            let finding = format!("a restore has failed on {reason}");
            backups.verification.lock().last_damage = Some((finding, began_ms));
        }
        let is_suspect = |path: &str| reasons.iter().any(|reason| reason.contains(path));
        let mut scope = self.scope(inventory);
        let mut losses = inventory.check(&scope.needed(), &is_suspect).await;
        // With a short window, a sweep may have deleted what the cluster has ceased to need meanwhile.
        if losses.as_ref().is_ok_and(|losses| !losses.is_empty()) {
            scope = self.scope(inventory);
            losses = match self.controller.proof.ensure_now().await {
                Ok(()) => inventory.check(&scope.needed(), &is_suspect).await,
                Err(unproven) => Err(unproven),
            };
        }
        let failure = losses.as_ref().err();
        backups.verification.lock().failure =
            failure.map(|error| format!("the store cannot be verified: {error}"));
        findings.extend(losses.iter().flatten().map(|loss| finding(&loss.error)));
        let is_clean = match losses.as_deref() {
            Ok([]) => self.clear(&scope, began_ms),
            Ok(losses @ [first, ..]) => {
                self.report(&scope, first, began_ms);
                self.repair(&scope, losses).await;
                false
            }
            Err(_) => false,
        };
        (is_clean, findings)
    }

    fn clear(&self, Scope { image, catalog }: &Scope, began_ms: i64) -> bool {
        let before = std::mem::replace(&mut self.exchange.lock().cleared_index, image.index);
        let mut named = image.archive.backups.values();
        if named.any(|backup| backup.taken.is_none() && backup.asked > before) {
            self.wants_point.notify_one();
        }
        let backups = &self.controller.backups;
        let is_restorable = |catalog: &Catalog| catalog.summary.is_restorable();
        let is_verified = !backups.is_enabled() || catalog.as_deref().is_some_and(is_restorable);
        if is_verified {
            let mut known = backups.verification.lock();
            (known.verified_ms, known.damage) = (Some(began_ms), None);
        }
        is_verified
    }

    fn report(&self, scope: &Scope, Loss { error, part }: &Loss, began_ms: i64) {
        self.exchange.lock().cleared_index = 0;
        let finding = finding(error);
        let name = |log: &LogKey| super::log_name(&scope.image, *log);
        let damage = match part {
            Lost::Slabs { log, .. } if scope.image.archive.tier_of(*log).is_some() => format!(
                "{finding}, and has tiered records of {}; the tiering problem says whether a broker still has them",
                name(log)
            ),
            Lost::Slabs { log, .. } | Lost::Pieces(log) => format!(
                "{finding}, and the newest point needs it for {}; the brokers upload that log again",
                name(log)
            ),
            Lost::Heads => {
                format!("{finding}, and the newest point needs it; a new point replaces it")
            }
        };
        let mut known = self.controller.backups.verification.lock();
        if known.damage.as_ref() != Some(&damage) {
            tracing::error!(problem = damage, "the object store has lost data");
        }
        (known.damage, known.last_damage) = (Some(damage), Some((finding, began_ms)));
    }

    async fn repair(&self, scope: &Scope, losses: &[Loss]) {
        let (repairs, by_leader) = scope.repairs(losses);
        self.exchange.lock().repairs = repairs;
        self.wants_point.notify_one();
        let (mesh, image) = (&self.controller.backups.mesh, &scope.image);
        let tell = |(leader, ranges)| protocol::tell_unreadable(mesh, image, leader, ranges);
        join_all(by_leader.into_iter().map(tell)).await;
    }
}

impl Scope {
    fn needed(&self) -> Needed<'_> {
        let (archive, catalog) = (&self.image.archive, self.catalog.as_deref());
        let mut manifests = Needed::by_point(catalog).manifests;
        for (log, head) in catalog.iter().flat_map(|catalog| &catalog.heads) {
            // The next point names it.
            let published = archive.manifests.get(log).copied();
            let needed = catalog.and_then(|catalog| catalog.needed_manifest(*log));
            let next = published.filter(|of| of.end > head.start && Some(*of) != needed);
            let next = next.filter(|_| archive.tier_of(*log).is_none());
            manifests.extend(next.map(|manifest| (*log, manifest, Needed::start_of(head))));
        }
        for at in archive.tiers.keys() {
            let tier = archive.tier(*at);
            let stored = tier.and_then(|tier| Some((tier.manifest?, tier.start.0)));
            let log = LogKey::Partition(*at);
            manifests.extend(stored.map(|(manifest, start)| (log, manifest, start)));
        }
        Needed { catalog, manifests }
    }

    /// The work of the writer, and the ranges of tiered partitions by their leaders.
    fn repairs(&self, losses: &[Loss]) -> (Option<Repairs>, BTreeMap<BrokerId, Vec<Unreadable>>) {
        let archive = &self.image.archive;
        let (mut repairs, mut by_leader) = (None::<Repairs>, BTreeMap::<_, Vec<_>>::new());
        for Loss { error, part } in losses {
            let is_published = |log: &LogKey, object: &ObjectName| {
                archive.manifests.get(log).map(|of| of.object) == Some(*object)
            };
            match part {
                Lost::Heads => drop(repairs.get_or_insert_default()),
                Lost::Pieces(log) => drop(repairs.get_or_insert_default().heads.insert(*log)),
                Lost::Slabs {
                    log: log @ LogKey::Partition(at),
                    manifest,
                    positions,
                } if archive.tier(*at).is_some() => {
                    let number = usize::try_from(at.partition).ok();
                    let topic = self.image.topics.get(&at.topic).zip(number);
                    let leader = topic.and_then(|(of, number)| of.partitions.get(number)?.leader);
                    if let Some(leader) = leader.filter(|_| is_published(log, manifest)) {
                        let ranges = by_leader.entry(leader).or_default();
                        let has_room = ranges.len() < RANGES_MAX;
                        ranges.extend(has_room.then(|| Unreadable::new(*at, positions, error)));
                    }
                }
                Lost::Slabs { log, manifest, .. } => {
                    let repairs = repairs.get_or_insert_default();
                    repairs.heads.insert(*log);
                    if is_published(log, manifest) {
                        repairs.manifests.insert(*log);
                    }
                }
            }
        }
        let point = self.catalog.as_ref().map(|of| of.summary.point.number);
        let repairs = repairs.zip(point);
        let repairs = repairs.map(|(repairs, point)| Repairs { point, ..repairs });
        (repairs, by_leader)
    }
}

/// The reason of each failed restore of a topic or a queue, by its id.
fn failed_restores(image: &Image) -> BTreeMap<Arc<str>, String> {
    let jobs = image.restore.jobs.iter();
    let failed = jobs.filter_map(|(id, job)| match &job.state {
        State::Failed(reason) => Some((Arc::clone(id), reason.clone())),
        _ => None,
    });
    failed.collect()
}

/// The requests that the verification may still make. Its methods take the total of this broker's requests.
struct Budget {
    total: u64,
    /// In requests of other work.
    credit: i64,
    /// The samples get as many requests as the last check of a named backup has made, before the next one.
    owed_to_samples: i64,
}

impl Budget {
    fn new(total: u64) -> Self {
        Self {
            total,
            credit: 0,
            owed_to_samples: 0,
        }
    }

    /// The requests since the last call were of other work. What the last period has left expires.
    fn earn(&mut self, total: u64) {
        self.credit = self.credit.min(0) + self.advance(total);
    }

    /// The requests since the last call count as the verification's, also those of concurrent work.
    /// Returns their number.
    fn spend(&mut self, total: u64) -> i64 {
        let requests = self.advance(total).max(1);
        self.credit -= REQUESTS_FOR_ONE * requests;
        requests
    }

    fn spend_on_named(&mut self, total: u64) {
        self.owed_to_samples = self.spend(total);
    }

    fn spend_on_sample(&mut self, total: u64) {
        self.owed_to_samples -= self.spend(total);
    }

    fn has_room_for_named(&self) -> bool {
        self.has_room() && self.owed_to_samples <= 0
    }

    fn has_room(&self) -> bool {
        self.credit > 0
    }

    fn advance(&mut self, total: u64) -> i64 {
        (total - std::mem::replace(&mut self.total, total)).cast_signed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_and_samples_stay_within_a_tenth_of_the_other_requests() {
        // An idle broker makes three requests for each point. A round makes two, and the sample of a slab 33.
        let (mut budget, mut total, mut others) = (Budget::new(0), 0, 0);
        for _ in 0..100 {
            (total, others) = (total + 3 * 48, others + 3 * 48);
            budget.earn(total);
            total += 2;
            budget.spend(total);
            while budget.has_room() {
                total += 33;
                budget.spend(total);
            }
        }
        assert!((300..others / 10).contains(&(total - others)), "{total}");
    }

    #[test]
    fn costly_named_backups_leave_half_of_the_budget_to_the_samples() {
        let (mut budget, mut total, mut named, mut sampled) = (Budget::new(0), 0, 0, 0);
        for _ in 0..1_000 {
            total += 3 * 48;
            budget.earn(total);
            if budget.has_room_for_named() {
                (total, named) = (total + 200, named + 200);
                budget.spend_on_named(total);
            }
            while budget.has_room() {
                (total, sampled) = (total + 2, sampled + 2);
                budget.spend_on_sample(total);
            }
        }
        for requests in [named, sampled] {
            assert!((3_200..4_000).contains(&requests), "{named} {sampled}");
        }
    }

    #[test]
    fn damage_fails_a_current_backup_of_the_same_timeline() {
        let damaged = Verification {
            damage: Some("gone".into()),
            ..Verification::default()
        };
        for (timeline, state, expected) in [
            (Uuid::nil(), BackupState::Current, BackupState::Failing),
            (Uuid::nil(), BackupState::Partial, BackupState::Failing),
            (Uuid::nil(), BackupState::Off, BackupState::Off),
            (Uuid::max(), BackupState::Current, BackupState::Current),
        ] {
            let mut status = BackupStatus {
                state,
                timeline: Some(timeline.to_string()),
                ..BackupStatus::default()
            };
            damaged.clone().add_to(&mut status);
            assert_eq!(status.state, expected);
        }
    }
}
