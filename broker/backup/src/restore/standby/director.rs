//! The controller's part in a standby: it watches the store, and logs the steps that [`super::course`] decides.

use std::time::Duration;

use archive::Store;
use broker_metadata::TermEnd;
use machine::metadata::feature::Levels;
use machine::metadata::image::Image;
use machine::metadata::restore::standby::{Following, Order, Request, Standby};
use machine::metadata::restore::{Source, cluster, places};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::super::director::{fence, raise_level, submit};
use super::super::participants::{self, Silence, select_brokers};
use super::super::report::{self, Reports};
use super::super::trouble::Trouble;
use super::super::{Restores, Settings, starting_point};
use super::course::{self, Course, StoreView};
use super::lookout::{self, Lookout};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// After the order, a store or a broker that does not answer is waited for this long.
const START_PATIENCE: Duration = Duration::from_secs(4);

/// The lineage and the order of a standby.
type Purpose = (Uuid, Option<Order>);

struct Director<'a> {
    restores: &'a Restores,
    settings: &'a Settings,
    store: &'a Store,
    looks: Mutex<Looks>,
}

#[derive(Default)]
struct Looks {
    /// The last result, with the purpose that was known before that look.
    last: Option<(Purpose, Result<Source, Trouble>)>,
    /// The start of the running poll of the store.
    began: Option<Instant>,
    remark: Option<String>,
}

/// The facts that one controller keeps between its steps.
#[derive(Default)]
struct Memory {
    silence: Silence,
    /// The first point that was seen after the order. A primary that still runs cannot delay the start with later ones.
    goal: Option<(Order, Source)>,
    troubled_since: Option<Instant>,
}

/// Runs until it is dropped. It is idle while another broker is the controller.
pub(super) async fn run(restores: &Restores, settings: &Settings, store: &Store) {
    let term = || async {
        let director = Director {
            restores,
            settings,
            store,
            looks: Mutex::default(),
        };
        tokio::select! {
            () = Box::pin(director.watch_store()) => {}
            () = Box::pin(director.steer()) => {}
        }
    };
    while restores.0.metadata.while_controller(term()).await == TermEnd::Deposed {
        restores.0.reporter.edit(|report| report.problem = None);
    }
}

impl Director<'_> {
    async fn watch_store(&self) {
        let (mut images, mut lookout) = (self.restores.0.metadata.watch(), None);
        let mut last = None;
        loop {
            let image = self.restores.0.metadata.image();
            if let Some(standby) = self.standby(&image) {
                let purpose = purpose(standby);
                lookout.take_if(|(lineage, _)| *lineage != purpose.0);
                let own = image.archive.timeline.as_ref().map(|timeline| timeline.id);
                let new = || (purpose.0, Lookout::new(self.store.clone(), standby, own));
                let (_, lookout) = lookout.get_or_insert_with(new);
                self.looks.lock().began = Some(Instant::now());
                let seen = Box::pin(lookout.look(last != Some(purpose))).await;
                last = seen.is_ok().then_some(purpose);
                *self.looks.lock() = Looks {
                    last: Some((purpose, seen)),
                    began: None,
                    remark: lookout.remark(),
                };
            }
            let known = self.standby(&image).map(purpose);
            let changed = images.wait_for(|image| self.standby(image).map(purpose) != known);
            let _unchanged = timeout(LOOK_INTERVAL, async { drop(changed.await) }).await;
        }
    }

    async fn steer(&self) {
        let mut memory = Memory::default();
        loop {
            let failure = self.step(&mut memory).await.err();
            let pause = failure.as_ref().map_or(POLL_INTERVAL, |_| RETRY_INTERVAL);
            let needs_edit = failure.as_ref().is_some_and(Trouble::needs_edit);
            let problem = failure.map(|of| of.to_string());
            let problem = problem.or_else(|| self.store_problem());
            (self.restores.0.reporter)
                .edit(|report| (report.problem, report.needs_edit) = (problem, needs_edit));
            sleep(pause).await;
        }
    }

    async fn step(&self, memory: &mut Memory) -> Result<(), Trouble> {
        let reports = report::gather(&self.restores.0.mesh).await;
        let image = self.restores.0.metadata.image();
        let Some(standby) = self.standby(&image) else {
            return self.begin(&image, &reports, &mut memory.silence).await;
        };
        if let Some(attempt) = image.staged_attempt()
            && let Some(lives) = report::all_done(&reports, attempt.id, attempt.brokers.clone())
        {
            let open = cluster::Request::Open {
                attempt: attempt.id,
                lives,
            };
            return submit(self.restores, open.into()).await;
        }
        let mut silent = standby.ring.clone();
        silent.retain(|id| course::held_steps(standby, &reports, *id).is_none());
        let patience = (standby.order).map_or(self.settings.patience, |_| START_PATIENCE);
        let lost = memory.silence.observe(silent, Instant::now(), patience);
        let is_stuck = memory.is_stuck(standby, &reports);
        let course = Course {
            standby,
            reports: &reports,
            lost: &lost,
            store_view: &memory.store_view(self.store_view(standby), standby.order, is_stuck),
            is_stuck,
            fresh: Uuid::new_v4(),
        };
        match course.decide() {
            Some(request) => submit(self.restores, request.into()).await,
            None => Ok(()),
        }
    }

    /// Makes the cluster a standby with this broker's `millrace.restore` settings.
    async fn begin(
        &self,
        image: &Image,
        reports: &Reports,
        silence: &mut Silence,
    ) -> Result<(), Trouble> {
        let (restores, settings) = (self.restores, self.settings);
        let silent = participants::silent(image.brokers.keys().copied(), reports);
        let lost = silence.observe(silent, Instant::now(), settings.patience);
        let is_known = |brokers: Vec<_>| brokers.iter().all(|id| image.brokers.contains_key(id));
        if !select_brokers(settings, reports, &lost).is_ok_and(is_known) {
            return Ok(());
        }
        if image.level.0 < Levels::BUILD.max {
            return raise_level(restores, image).await;
        }
        for id in &lost {
            fence(restores, image, *id).await?;
        }
        let brokers = Vec::from_iter(image.brokers.keys().copied());
        let following = Following {
            primary: lookout::choose(self.store, settings, image).await?,
            keys: settings.keys(),
            ring: places::ring(image, &brokers),
        };
        let timeline = following.primary.timeline;
        if image.restore.standby.is_none() {
            starting_point::check_primary(settings, self.store, timeline).await?;
        }
        submit(restores, Request::Follow(Box::new(following)).into()).await?;
        tracing::info!(%timeline, "the cluster is a standby");
        Ok(())
    }

    fn standby<'a>(&self, image: &'a Image) -> Option<&'a Standby> {
        let standby = image.restore.standby.as_deref();
        standby.filter(|standby| standby.keys == self.settings.keys())
    }

    fn store_view(&self, standby: &Standby) -> StoreView {
        let looks = self.looks.lock();
        match looks.last.as_ref().filter(|of| of.0 == purpose(standby)) {
            _ if looks.is_slow() => StoreView::Away,
            Some((_, Ok(source))) => StoreView::Newest(source.clone()),
            Some((_, Err(_))) => StoreView::Away,
            None => StoreView::Awaited,
        }
    }

    fn store_problem(&self) -> Option<String> {
        let looks = self.looks.lock();
        if looks.is_slow() {
            let failure = self.store.last_failure().map(|of| of.to_string());
            let slow = || format!("the object store {} is slow", self.store.identity());
            return Some(failure.unwrap_or_else(slow));
        }
        let (_, seen) = looks.last.as_ref()?;
        let failure = seen.as_ref().err().map(Trouble::to_string);
        failure.or_else(|| looks.remark.clone())
    }
}

impl Looks {
    fn is_slow(&self) -> bool {
        (self.began).is_some_and(|began| began.elapsed() >= START_PATIENCE)
    }
}

impl Memory {
    fn is_stuck(&mut self, standby: &Standby, reports: &Reports) -> bool {
        let has_problem = standby.next.as_ref().is_some_and(|next| {
            let mut members = next.members().filter_map(|id| reports.get(&id));
            members.any(|of| of.work.get(&next.id).is_some_and(|of| of.problem.is_some()))
        });
        let since = self.troubled_since.unwrap_or_else(Instant::now);
        self.troubled_since = has_problem.then_some(since);
        has_problem && since.elapsed() >= START_PATIENCE
    }

    fn store_view(
        &mut self,
        store_view: StoreView,
        order: Option<Order>,
        is_stuck: bool,
    ) -> StoreView {
        self.goal.take_if(|goal| is_stuck || Some(goal.0) != order);
        match (store_view, order) {
            (StoreView::Newest(source), Some(order)) => {
                StoreView::Newest(self.goal.get_or_insert((order, source)).1.clone())
            }
            (store_view, _) => store_view,
        }
    }
}

fn purpose(standby: &Standby) -> Purpose {
    (standby.primary.lineage, standby.order)
}
