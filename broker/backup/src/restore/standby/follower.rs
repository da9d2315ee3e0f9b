//! Each broker's part in a standby: it fetches the next step, adopts the committed one, and lays its logs out for the start.

use std::sync::Arc;
use std::time::Duration;

use archive::{Catalog, Store};
use broker_raft::Groups;
use machine::metadata::image::Image;
use machine::metadata::restore::cluster::Attempt;
use machine::metadata::restore::standby::{Standby, Step};
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use super::super::report::{HeldSteps, Tracked};
use super::super::trouble::{Trouble, pause};
use super::super::{Restores, Settings, copier, copy, directory};
use super::fetch::Fetch;
use super::holdings::Shared;
use super::staging;
use super::state::{Folder, State};

const TEND_INTERVAL: Duration = Duration::from_secs(30);
/// The longest wait after a failure, so that a store that answers again is noticed soon. A retry clears the reported
/// problem, so this must exceed the time for which a fail-over waits for a failing fetch.
const RETRY_DELAY_MAX: Duration = Duration::from_secs(5);

struct Follower<'a> {
    restores: &'a Restores,
    settings: &'a Settings,
    store: &'a Store,
    groups: &'a Groups,
    holdings: Shared,
    /// The lineage for which the holdings were opened.
    lineage: Option<Uuid>,
    /// The catalog of the last fetch.
    catalog: Option<Arc<Catalog>>,
    /// The step that is fetched, or the attempt that is laid out.
    tracked: Option<(Uuid, Tracked)>,
    tended_at: Instant,
}

/// Runs until it is dropped.
pub(super) async fn run(restores: &Restores, settings: &Settings, store: &Store, groups: &Groups) {
    let mut follower = Follower {
        restores,
        settings,
        store,
        groups,
        holdings: Shared::new(restores.clone()),
        lineage: None,
        catalog: None,
        tracked: None,
        tended_at: Instant::now(),
    };
    let (mut images, mut failures) = (restores.0.metadata.watch(), 0);
    loop {
        let image = Arc::clone(&images.borrow_and_update());
        let (sealed, restore) = (is_sealed(&image), image.restore.clone());
        let outcome = Box::pin(follower.turn(image)).await;
        let problem = outcome.as_ref().err().map(Trouble::to_string);
        (restores.0.reporter).edit(|report| report.fault.clone_from(&problem));
        let Some(problem) = problem else {
            failures = 0;
            // The holdings are also tended while no point comes.
            if let Ok(Err(_closed)) = timeout(TEND_INTERVAL, images.changed()).await {
                return;
            }
            continue;
        };
        if let Some((_, tracked)) = &follower.tracked {
            tracked.fail(problem);
        }
        match outcome {
            Err(Trouble::Disk(_)) => {
                let changed = async { drop(images.wait_for(|of| is_sealed(of) != sealed).await) };
                let _unchanged = timeout(pause(failures), changed).await;
            }
            _ => {
                // A repeated order publishes an image too, and must not end the pause.
                let changed = async { drop(images.wait_for(|of| of.restore != restore).await) };
                let _unchanged = timeout(pause(failures).min(RETRY_DELAY_MAX), changed).await;
            }
        }
        failures += 1;
    }
}

fn is_sealed(image: &Image) -> bool {
    (image.restore.standby.as_ref()).is_some_and(|standby| standby.starting.is_some())
}

impl Follower<'_> {
    async fn turn(&mut self, image: Arc<Image>) -> Result<(), Trouble> {
        let (this, standby) = (self.restores.this(), image.restore.standby.as_deref());
        let Some(standby) = standby.filter(|of| of.keys == self.settings.keys()) else {
            return Ok(());
        };
        let attempt = image
            .staged_attempt()
            .filter(|of| of.brokers.contains(&this));
        if let Some(attempt) = attempt
            && self.is_laid_out(attempt.id).await?
        {
            return Ok(());
        }
        if self.lineage != Some(standby.primary.lineage) || self.holdings.states().await.is_none() {
            self.open(standby).await?;
        }
        let is_unsealed = standby.starting.is_none();
        self.held_steps(|held_steps| held_steps.lacks_logs &= !is_unsealed);
        let held_steps = self.adopt(standby).await?;
        let applied = standby.applied.as_ref();
        let applied = applied.filter(|step| held_steps.held == Some(step.id));
        match (&standby.starting, attempt.zip(applied)) {
            (Some(_), Some((attempt, _))) => self.lay_out(&image, attempt).await,
            (Some(brokers), None) if brokers.first() == Some(&this) && applied.is_some() => {
                staging::stage(&self.holdings, self.settings, &image).await
            }
            (Some(_), None) => Ok(()),
            (None, _) => self.follow(standby, &held_steps).await,
        }
    }

    async fn follow(&mut self, standby: &Standby, held_steps: &HeldSteps) -> Result<(), Trouble> {
        let step = standby.newest().filter(|step| !held_steps.has(step));
        if let Some(step) = step.filter(|of| of.ring.contains(&self.restores.this())) {
            self.fetch(standby, step).await?;
            let image = self.restores.0.metadata.image();
            if let Some(standby) = &image.restore.standby {
                self.adopt(standby).await?;
            }
        }
        self.tracked = None;
        if self.tended_at.elapsed() >= TEND_INTERVAL {
            let now_ms = broker_runtime::clock::wall_ms();
            self.tended_at = Instant::now();
            let tend = move |of: &mut super::holdings::Holdings| {
                of.tend(now_ms);
                Ok(())
            };
            self.holdings.work(tend).await?;
        }
        Ok(())
    }

    /// Opens the logs that the disk has for this standby, or else empties it.
    async fn open(&mut self, standby: &Standby) -> Result<(), Trouble> {
        let (restores, lineage) = (self.restores, standby.primary.lineage);
        self.holdings.close().await?;
        (self.lineage, self.catalog) = (None, None);
        let mut states = self.stored_states().await?;
        if states[0].as_ref().is_some_and(|of| of.lineage == lineage) {
            // The controller need not wait for the logs to be opened.
            self.report(&states);
            let shards = restores.on_disk(directory::unseal).await?;
            copier::erase_shards(restores, self.groups, shards).await?;
        } else {
            states = [None, None];
            self.report(&states);
            if !standby.was_primary {
                copier::check_unused(restores).await?;
            }
            copier::erase(restores, self.groups).await?;
        }
        self.holdings.open().await?;
        self.lineage = Some(lineage);
        Ok(())
    }

    async fn stored_states(&self) -> Result<[Option<Arc<State>>; 2], Trouble> {
        let read = |data: &std::path::Path| {
            let folder = Folder::of(data);
            let held = match State::read(&folder.adopting())? {
                None => State::read(&folder.held())?,
                adopting => adopting,
            };
            Ok([held, State::read(&folder.fetched())?].map(|of| of.map(Arc::new)))
        };
        self.restores.on_disk(read).await
    }

    /// A fetched step waits for its commit, unless this broker has no applied step to lose.
    async fn adopt(&self, standby: &Standby) -> Result<HeldSteps, Trouble> {
        let held_steps = self.report(&self.holdings.states().await.unwrap_or_default());
        let applied = standby.applied.as_ref().map(|step| step.id);
        let is_free = applied.is_none() || held_steps.held != applied;
        if held_steps.fetched.is_none() || !(is_free || held_steps.fetched == applied) {
            return Ok(held_steps);
        }
        self.holdings.work(|of| of.adopt()).await?;
        Ok(self.report(&self.holdings.states().await.unwrap_or_default()))
    }

    async fn fetch(&mut self, standby: &Standby, step: &Step) -> Result<(), Trouble> {
        let (this, mut images) = (self.restores.this(), self.restores.0.metadata.watch());
        self.held_steps(|held_steps| held_steps.fetched = None);
        self.tracked = None;
        let (_, tracked) =
            (self.tracked).insert((step.id, self.restores.0.reporter.track(step.id)));
        let (known, source) = (self.catalog.take(), &step.source);
        let fetching = async {
            let catalog = catalog(self.store, known, (source.timeline, source.point.number));
            let catalog = Arc::clone(self.catalog.insert(catalog.await?));
            let fetch = Fetch {
                holdings: &self.holdings,
                store: self.store,
                has_own_store: self.settings.own_store.is_some(),
                lineage: standby.primary.lineage,
                step,
                catalog,
                tracked,
            };
            fetch.run().await
        };
        // An absent broker finishes its step, or it would never catch up.
        let is_wanted = |now: &Standby| {
            let is_current = now.newest().is_some_and(|newest| newest.id == step.id);
            (now.primary == standby.primary && now.starting.is_none())
                && (is_current || step.absent.contains(&this))
        };
        let is_dropped = |of: &Arc<Image>| !of.restore.standby.as_deref().is_some_and(is_wanted);
        let dropped = async { drop(images.wait_for(is_dropped).await) };
        tokio::select! {
            fetched = fetching => fetched,
            () = dropped => Ok(()),
        }
    }

    /// A broker that has restarted finds the marker of its attempt.
    async fn is_laid_out(&mut self, attempt: Uuid) -> Result<bool, Trouble> {
        let is_complete = move |data: &std::path::Path| Ok(directory::is_complete(data, attempt));
        if !self.restores.on_disk(is_complete).await? {
            return Ok(false);
        }
        self.report(&self.stored_states().await?);
        self.track(attempt).edit(|progress| progress.is_done = true);
        Ok(true)
    }

    async fn lay_out(&mut self, staged: &Arc<Image>, attempt: &Attempt) -> Result<(), Trouble> {
        let (staged, groups, id) = (Arc::clone(staged), self.groups.clone(), attempt.id);
        self.track(id);
        let image = copy::blocking(move || staged.opened().map_err(std::io::Error::other)).await?;
        // The layout consumes the replayed state machines, also if it fails. The holdings must then be opened again.
        self.lineage = None;
        (self.holdings.work(move |of| of.lay_out(&groups, &image))).await?;
        self.holdings.close().await?;
        (self
            .restores
            .on_disk(move |data| directory::complete(data, id)))
        .await?;
        self.is_laid_out(id).await.map(drop)
    }

    fn track(&mut self, id: Uuid) -> &Tracked {
        self.tracked.take_if(|(known, _)| *known != id);
        let new = || (id, self.restores.0.reporter.track(id));
        &self.tracked.get_or_insert_with(new).1
    }

    fn report(&self, [held, fetched]: &[Option<Arc<State>>; 2]) -> HeldSteps {
        let (newest, mut reported) = (fetched.as_ref().or(held.as_ref()), HeldSteps::default());
        self.held_steps(|held_steps| {
            held_steps.held = held.as_ref().map(|state| state.step);
            held_steps.fetched = fetched.as_ref().map(|state| state.step);
            held_steps.time_ms = held.as_ref().map(|state| state.point.time_ms);
            held_steps.is_final = newest.is_some_and(|state| state.is_final);
            held_steps.bytes = held.as_ref().map_or(0, |state| state.bytes);
            reported = *held_steps;
        });
        reported
    }

    fn held_steps(&self, edit: impl FnOnce(&mut HeldSteps)) {
        (self.restores.0.reporter).edit(|report| edit(report.held_steps.get_or_insert_default()));
    }
}

/// The catalog of a point. `known` saves the reading of earlier points.
pub(super) async fn catalog(
    store: &Store,
    known: Option<Arc<Catalog>>,
    (timeline, number): (Uuid, u64),
) -> Result<Arc<Catalog>, archive::Error> {
    match known {
        Some(of) if (of.summary.timeline, of.summary.point.number) == (timeline, number) => Ok(of),
        known => {
            let (timeline, known) = (store.timeline(timeline), known.map(Arc::unwrap_or_clone));
            timeline.catalog_after(known, number).await.map(Arc::new)
        }
    }
}
