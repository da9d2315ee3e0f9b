//! Makes a former primary the standby of the cluster that has taken over from it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use archive::Store;
use machine::metadata::image::Image;
use machine::metadata::restore::handover::{self, Phase};
use machine::metadata::restore::places;
use machine::metadata::restore::standby::{Following, Primary, Request};
use model::archive::ManifestRef;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::super::director::submit;
use super::super::participants::disagreement;
use super::super::tiered::Tiered;
use super::super::trouble::Trouble;
use super::super::{Restores, Settings, contents, report};
use super::lookout;
use super::succession::{self, Life};
use crate::Backups;

const LOOK_INTERVAL: Duration = Duration::from_secs(2);
const STEP_INTERVAL: Duration = Duration::from_millis(200);
/// A cluster whose newest point is older may be left from a drill.
const ALIVE_MS: i64 = 60_000;
/// A cluster that may discard data tries this long for a final point.
const FINAL_PATIENCE: Duration = Duration::from_secs(30);

struct Failback<'a> {
    restores: &'a Restores,
    settings: &'a Settings,
    backups: &'a Backups,
    store: Store,
    /// Timelines of other clusters.
    dismissed: BTreeSet<Uuid>,
    /// Empty until the first look for the new primary.
    own_lives: Vec<Life>,
    /// The new primary, and the time at which this cluster began to hand over to it.
    found: Option<(Primary, Instant)>,
}

/// Works while this broker is the controller of a cluster whose settings ask for a failback.
pub(in crate::restore) async fn run(restores: &Restores, settings: &Settings, backups: &Backups) {
    let (metadata, reporter) = (&restores.0.metadata, &restores.0.reporter);
    let Ok(store) = settings.open_store() else {
        return;
    };
    let mut failback = Failback {
        restores,
        settings,
        backups,
        store,
        dismissed: BTreeSet::new(),
        own_lives: Vec::new(),
        found: None,
    };
    let mut images = metadata.watch();
    while images.wait_for(|of| is_asked(of, settings)).await.is_ok() {
        let outcome = match metadata.controller() == Some(restores.this()) {
            true => Box::pin(failback.step()).await,
            false => Ok(()),
        };
        let problem = outcome.err().map(|trouble| trouble.to_string());
        reporter.edit(|report| {
            if let Some(problem) = problem.as_ref().filter(|_| report.failback != problem) {
                tracing::warn!(%problem, "the cluster does not become a standby yet");
            }
            report.failback.clone_from(&problem);
        });
        let is_busy = failback.found.is_some() && problem.is_none();
        sleep(if is_busy {
            STEP_INTERVAL
        } else {
            LOOK_INTERVAL
        })
        .await;
    }
}

/// A former standby keeps the settings with which it followed. They ask for a failback only after its own handover.
pub(in crate::restore) fn is_asked(image: &Image, settings: &Settings) -> bool {
    let own = image.restore.taken_over.and(image.restore.cluster.as_ref());
    let has_old_keys = own.is_some_and(|attempt| attempt.store == settings.store());
    settings.follows && !image.is_restoring() && (!has_old_keys || image.is_handing_over())
}

/// A standby reads only the store of its primary, so it cannot follow a point that names slabs of another timeline.
fn check_within(
    mut manifests: impl Iterator<Item = ManifestRef>,
    timeline: Uuid,
) -> Result<(), Trouble> {
    match manifests.all(|of| of.is_within(timeline)) {
        true => Ok(()),
        false => Err(Trouble::Passing(
            "the new primary still copies tiered records from this cluster's timeline, so this cluster keeps its data until that one is self-contained; see `millrace backup status` there".to_owned(),
        )),
    }
}

async fn check_self_contained(store: &Store, id: Uuid) -> Result<(), Trouble> {
    let timeline = store.timeline(id);
    let Some(newest) = timeline.overview().await?.and_then(|of| of.window.newest) else {
        return Err(Trouble::Passing(
            "the new primary has no restorable point; see `millrace backup status` there"
                .to_owned(),
        ));
    };
    let catalog = Arc::new(timeline.catalog(newest.number).await?);
    let image = contents::image(store, &catalog).await?;
    let tiered = Tiered::of(&image, &catalog);
    check_within(tiered.all().map(|of| of.manifest), id)
}

impl Failback<'_> {
    async fn step(&mut self) -> Result<(), Trouble> {
        let (restores, settings) = (self.restores, self.settings);
        let image = restores.0.metadata.image();
        if !is_asked(&image, settings) {
            self.found = None;
            return Ok(());
        }
        let found = self.found.take().filter(|_| image.is_handing_over());
        let (primary, since) = match found {
            Some(found) => found,
            None => (self.successor(&image).await?, Instant::now()),
        };
        self.check_brokers(&image).await?;
        if let Some(lacking) = self.backups.lacking(&image).filter(|_| !settings.discards) {
            return Err(Trouble::Passing(format!(
                "{lacking}, so a failback would lose data; set millrace.restore.discard=true to accept that"
            )));
        }
        self.found = Some((primary.clone(), since));
        let phase = image.restore.handover.map(|handover| handover.phase);
        let is_final = matches!(phase, Some(Phase::Final(_)));
        let gives_up = !self.backups.is_enabled() || since.elapsed() >= FINAL_PATIENCE;
        let discards = settings.discards && gives_up;
        if !is_final && !discards {
            return self.hand_over(phase, gives_up).await;
        }
        if !settings.discards {
            // The new primary may begin another timeline, so the next step looks for it again.
            self.found = None;
            Box::pin(check_self_contained(&self.store, primary.timeline)).await?;
        }
        let following = Box::new(Following {
            primary,
            keys: settings.keys(),
            ring: places::ring(&image, &Vec::from_iter(image.brokers.keys().copied())),
        });
        let request = Request::FailBack {
            following,
            discards,
        };
        tracing::warn!(
            is_final,
            "the cluster drops its data, and becomes a standby"
        );
        submit(restores, request.into()).await
    }

    async fn hand_over(&self, phase: Option<Phase>, is_late: bool) -> Result<(), Trouble> {
        match phase {
            None | Some(Phase::Reopening) => submit(self.restores, handover::Request::Begin.into()).await,
            Some(_) if is_late => Err(Trouble::Passing(
                "the cluster has no final point, so a failback would lose data; see `millrace restore hand-over`, or set millrace.restore.discard=true".to_owned(),
            )),
            Some(_) => Ok(()),
        }
    }

    /// A broker that is away would come back with the logs of a cluster that has ended.
    async fn check_brokers(&self, image: &Image) -> Result<(), Trouble> {
        let (reports, keys) = (
            report::gather(&self.restores.0.mesh).await,
            self.settings.keys(),
        );
        let problem = image.brokers.keys().find_map(|id| match reports.get(id) {
            Some(report) if report.follows.as_ref() == Some(&keys) => None,
            Some(report) => Some(disagreement(*id, report.follows.as_deref(), &keys)),
            None => Some(format!(
                "broker {id} does not answer; start it, with an empty disk if its own is lost"
            )),
        });
        problem.map_or(Ok(()), |problem| Err(Trouble::Passing(problem)))
    }

    async fn successor(&mut self, own: &Image) -> Result<Primary, Trouble> {
        let (store, named) = (&self.store, self.settings.selector.timeline);
        let (now_ms, cluster_id) = (
            crate::clock::now_ms(&self.restores.0.metadata),
            &self.restores.0.config.cluster_id,
        );
        if self.own_lives.is_empty() {
            let (cluster_id, image) = (cluster_id.to_string(), own.clone());
            let lives = succession::lives(self.backups.store(), Life { cluster_id, image });
            self.own_lives = Box::pin(lives).await?;
        }
        self.dismissed
            .extend(own.archive.timeline.as_ref().map(|timeline| timeline.id));
        let mut ids = store.timelines().await?;
        ids.retain(|id| named.is_none_or(|named| named == *id) && !self.dismissed.contains(id));
        for id in ids {
            let overview = store.timeline(id).overview().await?;
            let Some(overview) =
                overview.filter(|overview| now_ms - overview.summary.point.time_ms <= ALIVE_MS)
            else {
                continue;
            };
            let Some(image) = lookout::newest_image(store, &overview).await? else {
                continue;
            };
            let primary = lookout::primary(store, named, (id, &image));
            let cluster_id = overview.summary.cluster_id;
            let lives =
                Box::pin(succession::lives(Some(store), Life { cluster_id, image })).await?;
            if succession::succeeds(&lives, &self.own_lives, named.is_some()) {
                return Ok(primary);
            }
            self.dismissed.insert(id);
        }
        Err(Trouble::Passing(format!(
            "no cluster that has taken over from this one backs up to {}, so this cluster keeps its data; promote the standby, or check its backup and millrace.restore.url",
            store.identity()
        )))
    }
}

#[cfg(test)]
mod tests {
    use machine::metadata::restore::Source;
    use machine::metadata::restore::cluster::{self, Attempt};
    use machine::metadata::restore::standby::{Order, Start, TakeOver};
    use model::archive::PointRef;

    use super::super::super::settings::tests::{URL, read};
    use super::succession::descends;
    use super::*;

    fn taken_over(from: &str, time_ms: i64, store: String) -> Image {
        let mut image = Image::default();
        let source = Source {
            timeline: Uuid::nil(),
            point: PointRef { number: 1, time_ms },
            cluster_id: from.to_owned(),
            behind: 0,
            first_behind: Vec::new(),
        };
        image.restore.cluster = Some(Arc::new(Attempt {
            id: Uuid::nil(),
            keys: String::new(),
            store,
            source,
            brokers: Vec::new(),
            parts: 0,
            bytes: 0,
            phase: cluster::Phase::Finished,
        }));
        let (start, at_ms) = (Start::Promote, time_ms);
        image.restore.taken_over = Some(TakeOver {
            order: Order { start, at_ms },
            is_lossless: true,
        });
        image
    }

    #[test]
    fn a_failback_waits_while_the_new_primary_names_slabs_of_another_timeline() {
        let (own, other) = (Uuid::from_u128(1), Uuid::from_u128(2));
        let head = super::super::super::tiered::tests::head(5, &[]);
        let mut manifest = head.manifest.unwrap();
        for (timeline, inherited, goes_on) in [(own, 0, true), (own, 1, false), (other, 0, false)] {
            (manifest.object.timeline, manifest.inherited) = (timeline, inherited);
            let checked = check_within(std::iter::once(manifest), own);
            assert_eq!(checked.is_ok(), goes_on, "{timeline} {inherited}");
        }
        assert!(check_within(std::iter::empty(), own).is_ok());
    }

    #[test]
    fn a_cluster_follows_only_one_that_took_over_from_its_present_life() {
        let of = |from, time_ms| taken_over(from, time_ms, String::new());
        let (first, promoted) = (Image::default(), of("b", 20));
        assert!(descends(&of("a", 10), (&first, "a"), false));
        assert!(!descends(&of("c", 10), (&first, "a"), false));
        assert!(!descends(&of("a", 10), (&promoted, "a"), false));
        assert!(descends(&of("a", 30), (&promoted, "a"), false));
        let mut drill = of("a", 10);
        drill.restore.taken_over = None;
        assert!(!descends(&drill, (&first, "a"), false));
        assert!(descends(&drill, (&first, "a"), true));
    }

    #[test]
    fn the_keys_of_a_plain_restore_and_those_of_a_former_standby_ask_for_nothing() {
        let plain = read(&[URL]).unwrap().unwrap();
        let follows = read(&[URL, ("follow", "true")]).unwrap().unwrap();
        assert!(!is_asked(&Image::default(), &plain));
        assert!(is_asked(&Image::default(), &follows));
        let mut promoted = taken_over("a", 10, follows.store());
        assert!(!is_asked(&promoted, &follows));
        let (phase, since) = (Phase::Closing, 1);
        promoted.restore.handover = Some(handover::Handover { phase, since });
        assert!(is_asked(&promoted, &follows) && !is_asked(&promoted, &plain));
    }
}
