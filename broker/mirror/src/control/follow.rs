//! The controller's polls of one link. Each part has its own loop, so a slow or failing part delays no other.

use std::sync::Arc;
use std::time::Duration;

use broker_link::finding;
use futures::future::BoxFuture;
use machine::metadata::link::{Phase, Request};
use tokio::time::{Instant, sleep};

use super::member::{Member, members, names};
use super::observed::Part;
use super::offsets::Pass;
use super::reconcile::Reconciler;
use super::topics::Catalog;
use super::{Control, Session, Watch, link_command, recovery, survey};
use crate::client::{Error, Source};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A link with more partitions is polled half as often.
const LARGE_PARTITIONS: usize = 1_000;
const OFFSETS_INTERVAL: Duration = Duration::from_secs(1);
/// The interval for configs, ACLs and schemas.
const DEFINITIONS_INTERVAL: Duration = Duration::from_secs(2);
const RECOVERED_INTERVAL: Duration = Duration::from_secs(5);
/// Every offset is sent again after this many passes. One may have expired or been deleted here.
const PASSES_PER_RESEND: u32 = 30;
/// A new controller overstates the lag by this much at most.
const PROGRESS_LOG_INTERVAL_MS: i64 = 30_000;

/// Rests for `interval`, or for `factor` times the work if that is longer.
async fn rest(began: Instant, interval: Duration, factor: u32) {
    sleep(
        interval
            .max(began.elapsed() * factor)
            .min(Duration::from_secs(60)),
    )
    .await;
}

impl Control {
    pub(super) fn follow(
        self: Arc<Self>,
        name: Arc<str>,
        session: Option<Session>,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let watch = self.watch(&name);
            watch
                .observed
                .lock()
                .begin(session.as_ref().map(|of| of.id));
            let mut loops: Vec<BoxFuture<'_, ()>> = vec![Box::pin(self.keep_up(&name, &watch))];
            if let Some(session) = &session {
                loops.push(Box::pin(self.poll_topics(session, &watch)));
                loops.push(Box::pin(self.poll_offsets(session, &watch)));
                loops.push(Box::pin(self.poll_configs_and_acls(session, &watch)));
                loops.push(Box::pin(self.poll_schemas(session, &watch)));
                loops.push(Box::pin(self.poll_recovered(session, &watch)));
            }
            futures::future::join_all(loops).await;
        })
    }

    /// The work that needs no source.
    async fn keep_up(&self, name: &str, watch: &Watch) {
        loop {
            if let Ok(_acting) = watch.action.try_lock() {
                self.end_abandoned_actions(name).await;
                Box::pin(self.finish_rereads(name)).await;
            }
            let link = self.link(name);
            if link.is_none() {
                self.note_progress(name, watch).await;
            }
            self.metrics.set(name, &self.status_here(name));
            let copied_ms = watch.observed.lock().copied_up_to_ms;
            if let Some((_, link)) = link
                && let Some(copied_up_to_ms) = copied_ms
                && (link.copied_up_to_ms)
                    .is_none_or(|logged| copied_up_to_ms - logged >= PROGRESS_LOG_INTERVAL_MS)
            {
                let request = Request::NoteProgress {
                    link: link.id,
                    copied_up_to_ms,
                };
                drop(self.submit(link_command(request)).await);
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// A former controller has left these mirrors between two phases. A failure is tried again at the next poll.
    async fn end_abandoned_actions(&self, name: &str) {
        let (now_ms, mut members) = (
            self.metadata.now_ms(),
            members(&self.metadata.image(), name),
        );
        let resumed = members.iter().filter(|member| match member.mirror.phase {
            Phase::Promoting { until_ms } => until_ms <= now_ms,
            Phase::Resyncing { .. } => true,
            _ => false,
        });
        let resumed = resumed
            .map(|member| member.moved(Phase::Following))
            .collect();
        drop(self.move_mirrors(resumed).await);
        members.retain(|member| member.mirror.phase == Phase::FailingOver);
        if !members.is_empty() {
            let progress = self.progress(name, &members).await;
            for finding in self.promote_settled(&members, &progress).await {
                tracing::warn!(
                    link = name,
                    subject = finding.subject,
                    "{}",
                    finding.message
                );
            }
        }
    }

    fn is_paused(&self, session: &Session) -> bool {
        let image = self.metadata.image();
        image
            .links
            .by_name
            .get(&*session.name)
            .is_none_or(|link| link.is_paused)
    }

    async fn poll_topics(&self, session: &Session, watch: &Watch) {
        let mut reconciler = Reconciler::default();
        loop {
            if !self.is_paused(session) {
                let failure = self.observe(session, watch, &mut reconciler).await.err();
                watch.observed.lock().note_contact(&session.name, failure);
            }
            self.note_progress(&session.name, watch).await;
            let is_large = watch.observed.lock().ends.len() > LARGE_PARTITIONS;
            sleep(POLL_INTERVAL * if is_large { 2 } else { 1 }).await;
        }
    }

    async fn observe(
        &self,
        session: &Session,
        watch: &Watch,
        reconciler: &mut Reconciler,
    ) -> Result<(), Error> {
        let at_ms = self.metadata.now_ms();
        let source = self.sources.of(&session.name).await?;
        let catalog = Arc::new(survey::catalog(&source).await?);
        if let Ok(_acting) = watch.action.try_lock() {
            let findings = self.reconcile(session, &source, &catalog, reconciler).await;
            watch.observed.lock().report(Part::Topics, findings);
        }
        let mut members = members(&self.metadata.image(), &session.name);
        members.retain(|member| catalog.origin(member).is_some());
        let spans = survey::spans(&source, &catalog, &names(&members)).await;
        watch
            .observed
            .lock()
            .observe(at_ms, catalog, &members, spans);
        Ok(())
    }

    async fn note_progress(&self, name: &str, watch: &Watch) {
        let image = self.metadata.image();
        let mut members = members(&image, name);
        members.retain(|member| !member.is_promoted());
        let progress = self.progress(name, &members).await;
        let logged_ms = image
            .links
            .by_name
            .get(name)
            .and_then(|link| link.copied_up_to_ms);
        (watch.observed.lock()).advance(&members, &progress, logged_ms, self.metadata.now_ms());
        let missed = watch.observed.lock().unlogged_misses(&members);
        for topic in missed {
            let command = link_command(Request::NoteMissedTombstones { topic });
            if self.submit(command).await.is_err() {
                break;
            }
        }
    }

    /// The source, its last catalog, and the mirrors that copy from it now. `None` unless the last poll reached the pinned cluster.
    async fn contact(
        &self,
        session: &Session,
        watch: &Watch,
    ) -> Option<(Source, Arc<Catalog>, Vec<Member>)> {
        let (_, link) = self
            .link(&session.name)
            .filter(|(_, link)| !link.is_paused && !link.is_finished)?;
        let catalog = watch.observed.lock().current_catalog()?;
        catalog
            .is_cluster(link.source_id.as_deref())
            .then_some(())?;
        let mut members = members(&self.metadata.image(), &session.name);
        if !members.is_empty() && members.iter().all(Member::is_promoted) {
            return None;
        }
        members.retain(|member| member.is_copying() && catalog.origin(member).is_some());
        Some((self.sources.of(&session.name).await.ok()?, catalog, members))
    }

    async fn poll_offsets(&self, session: &Session, watch: &Watch) {
        if session.spec.groups.include.is_empty() {
            return;
        }
        for pass in (0..PASSES_PER_RESEND).cycle() {
            sleep(OFFSETS_INTERVAL).await;
            let arrivals = self.arrival_findings(session.id).await;
            watch.observed.lock().report(Part::Arrivals, arrivals);
            let mut sent = watch.offsets.lock().await;
            let Some((source, catalog, members)) = self.contact(session, watch).await else {
                continue;
            };
            if pass == 0 {
                super::offsets::expire(&mut sent);
            }
            let (at_ms, ends) = (self.metadata.now_ms(), watch.observed.lock().ends.clone());
            let pass = Pass {
                session,
                source: &source,
                brokers: &catalog.brokers,
                members: &members,
                ends: &ends,
                is_final: false,
            };
            let findings = self.copy_offsets(pass, &mut sent).await;
            drop(sent);
            let is_complete = !finding::blocks(&findings);
            let mut observed = watch.observed.lock();
            observed.offsets_ms = is_complete.then_some(at_ms).or(observed.offsets_ms);
            observed.report(Part::Offsets, findings);
        }
    }

    async fn poll_configs_and_acls(&self, session: &Session, watch: &Watch) {
        loop {
            let began = Instant::now();
            let Some((source, _, members)) = self.contact(session, watch).await else {
                sleep(POLL_INTERVAL).await;
                continue;
            };
            let (findings, retention) = self.copy_configs(&source, &members).await;
            watch.observed.lock().report(Part::Configs, findings);
            watch.observed.lock().retention.extend(retention);
            if session.spec.acls {
                let _copying = watch.acls.lock().await;
                let findings = self.copy_acls(session, &source).await;
                watch.observed.lock().report(Part::Acls, findings);
            }
            rest(began, DEFINITIONS_INTERVAL, 5).await;
        }
    }

    async fn poll_recovered(&self, session: &Session, watch: &Watch) {
        loop {
            let (began, image) = (Instant::now(), self.metadata.image());
            let mut stopped = members(&image, &session.name);
            stopped.retain(|member| recovery::may_resume(&image, member));
            drop(image);
            if stopped.is_empty() || self.contact(session, watch).await.is_none() {
                watch.observed.lock().report(Part::Recovery, Vec::new());
                sleep(DEFINITIONS_INTERVAL).await;
                continue;
            }
            let findings = self.resume_recovered(watch, &stopped).await;
            watch.observed.lock().report(Part::Recovery, findings);
            rest(began, RECOVERED_INTERVAL, 5).await;
        }
    }

    async fn poll_schemas(&self, session: &Session, watch: &Watch) {
        // A changed spec may name another registry.
        *watch.registry_pace.lock() = Default::default();
        while session.spec.registry.is_some() {
            let began = Instant::now();
            if self.contact(session, watch).await.is_none() {
                sleep(POLL_INTERVAL).await;
                continue;
            }
            let findings = self.copy_schemas(session, watch).await;
            watch.observed.lock().report(Part::Schemas, findings);
            rest(began, DEFINITIONS_INTERVAL, 2).await;
        }
    }
}
