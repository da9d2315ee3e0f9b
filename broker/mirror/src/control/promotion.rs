//! Observes both sides for one promotion, before and during the pause of writes.

use std::time::Duration;

use api::admin::{LinkFinding, matches_any};
use broker_link::Reason;
use broker_link::finding::{self, blocker};
use tokio::time::{Instant, sleep, sleep_until};

use super::groups::{self, Commits};
use super::member::{Member, names};
use super::observed::ends_failed;
use super::offsets::{Ends, Pass};
use super::protocol::Progress;
use super::readiness::{self, SourceEnds};
use super::topics::Catalog;
use super::{Control, Session, Watch, survey};
use crate::client::{Error, Source};

/// The source's ends must stand still for this long.
const STILL_FOR: Duration = Duration::from_secs(5);
/// The source may still be replicating a forwarded write with `acks=1`, so its ends may move for this long.
const REPLICATION_GRACE: Duration = Duration::from_secs(1);
/// The last copy of offsets begins this long after the pause, and runs beside the wait for the source.
const LAST_COPY_AFTER: Duration = Duration::from_secs(3);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(4);
const SOURCE_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Writes wait meanwhile, so the interval starts short and doubles.
const PROGRESS_POLL_MIN: Duration = Duration::from_millis(2);
const PROGRESS_POLL_MAX: Duration = Duration::from_millis(50);

/// The error has at least one blocking finding.
pub(super) type Checked<T> = Result<T, Vec<LinkFinding>>;

pub(super) fn passed(findings: Vec<LinkFinding>) -> Checked<Vec<LinkFinding>> {
    match finding::blocks(&findings) {
        true => Err(findings),
        false => Ok(findings),
    }
}

pub(super) fn unavailable(error: Error) -> Vec<LinkFinding> {
    let message = format!(
        "The source cannot be checked: {error}. If it is lost, run `millrace link fail-over`."
    );
    vec![blocker(Reason::SourceUnavailable, "", message)]
}

fn watermarks(progress: &Progress) -> Ends {
    progress
        .iter()
        .map(|(partition, of)| (*partition, of.high_watermark.0))
        .collect()
}

pub(super) struct Promotion<'a> {
    pub(super) control: &'a Control,
    pub(super) watch: &'a Watch,
    pub(super) session: Session,
    pub(super) source: Source,
    pub(super) catalog: Catalog,
    pub(super) members: Vec<Member>,
}

impl Promotion<'_> {
    /// Checks all that it can while writes go on, so that a promotion which cannot succeed pauses nothing.
    /// Returns the warnings, and whether the schemas can be compared once more within the pause.
    pub(super) async fn prepare(&self) -> Checked<(Vec<LinkFinding>, bool)> {
        passed(readiness::same_topics(&self.members, &self.catalog))?;
        let ends = self.ends().await?;
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        let has_ends = |progress: &Progress| readiness::caught_up(&self.members, progress, &ends);
        let mut findings = match self.await_progress(false, deadline, &has_ends).await {
            Ok(progress) => readiness::no_open_transaction(&self.members, &progress),
            Err(findings) => findings,
        };
        findings.extend(self.members.iter().filter_map(Member::missed_tombstones));
        findings.extend(self.readers().await);
        findings.extend(
            self.control
                .copy_configs(&self.source, &self.members)
                .await
                .0,
        );
        if self.session.spec.acls {
            let _copying = self.watch.acls.lock().await;
            findings.extend(self.control.copy_acls(&self.session, &self.source).await);
        }
        let began = Instant::now();
        findings.extend(self.control.copy_schemas(&self.session, self.watch).await);
        let is_quick = began.elapsed() < LAST_COPY_AFTER;
        if !is_quick {
            let message = "The registry is too slow to be compared while writes wait. A schema that was registered during the promotion is missing here.";
            findings.push(finding::warning(Reason::SchemasComparedEarly, "", message));
        }
        Ok((passed(findings)?, is_quick))
    }

    /// Returns the sealed partitions and the warnings.
    pub(super) async fn check_paused(
        &self,
        deadline: Instant,
        repeats_schemas: bool,
    ) -> Checked<(Progress, Vec<LinkFinding>)> {
        let members = &self.members;
        self.await_progress(false, deadline, &|progress| {
            readiness::writes_paused(members, progress)
        })
        .await?;
        let copy_at = Instant::now() + LAST_COPY_AFTER;
        let offsets = async {
            sleep_until(copy_at).await;
            let ends = watermarks(&self.control.progress(&self.session.name, members).await);
            let findings = self.copy_offsets(&ends).await;
            Ok::<_, Vec<LinkFinding>>((ends, findings))
        };
        let schemas = async {
            sleep_until(copy_at).await;
            match repeats_schemas {
                true => passed(self.control.copy_schemas(&self.session, self.watch).await),
                false => Ok(Vec::new()),
            }
        };
        let (ends, (capped_at, mut warnings), schemas) = tokio::try_join!(
            Box::pin(self.await_standstill()),
            Box::pin(offsets),
            Box::pin(schemas)
        )?;
        self.await_progress(false, deadline, &|progress| {
            readiness::caught_up(members, progress, &ends)
        })
        .await?;
        let progress = self
            .await_progress(true, deadline, &|progress| {
                readiness::settled(members, progress)
            })
            .await?;
        passed(readiness::equal_ends(members, &progress, &ends))?;
        let last = watermarks(&progress);
        let has_grown = last
            .iter()
            .any(|(partition, end)| capped_at.get(partition) != Some(end));
        if has_grown || finding::blocks(&warnings) {
            warnings = self.copy_offsets(&last).await;
        }
        let (readers, catalog) = tokio::join!(
            Box::pin(self.readers()),
            Box::pin(survey::catalog(&self.source))
        );
        warnings.extend(readers);
        warnings.extend(schemas);
        let catalog = catalog.map_err(unavailable)?;
        warnings.extend(readiness::same_topics(members, &catalog));
        warnings.extend(readiness::stood_still(&ends, &self.ends().await?));
        Ok((progress, passed(warnings)?))
    }

    async fn await_standstill(&self) -> Checked<SourceEnds> {
        let began = Instant::now();
        let (mut ends, mut since) = (self.ends().await?, Instant::now());
        loop {
            sleep(SOURCE_POLL_INTERVAL.min(STILL_FOR.saturating_sub(since.elapsed()))).await;
            let has_lasted = since.elapsed() >= STILL_FOR;
            let now = self.ends().await?;
            if now == ends && has_lasted {
                return Ok(ends);
            }
            if now != ends {
                if began.elapsed() > REPLICATION_GRACE {
                    return Err(readiness::stood_still(&ends, &now));
                }
                (ends, since) = (now, Instant::now());
            }
        }
    }

    /// Asks the leaders until `check` finds nothing.
    async fn await_progress(
        &self,
        seals: bool,
        deadline: Instant,
        check: &(dyn Fn(&Progress) -> Vec<LinkFinding> + Sync),
    ) -> Checked<Progress> {
        let mut interval = PROGRESS_POLL_MIN;
        loop {
            let progress = match seals {
                true => self.control.seal(&self.members).await,
                false => {
                    self.control
                        .progress(&self.session.name, &self.members)
                        .await
                }
            };
            let findings = check(&progress);
            if findings.is_empty() {
                return Ok(progress);
            }
            if Instant::now() >= deadline {
                return Err(findings);
            }
            sleep(interval).await;
            interval = (interval * 2).min(PROGRESS_POLL_MAX);
        }
    }

    async fn ends(&self) -> Checked<SourceEnds> {
        let (mut ends, mut failures) = (SourceEnds::new(), Vec::new());
        for (topic, spans) in
            survey::spans(&self.source, &self.catalog, &names(&self.members)).await
        {
            match spans {
                Ok(spans) => drop(ends.insert(topic, spans.iter().map(|span| span.end).collect())),
                Err(error) => failures.push((topic, error)),
            }
        }
        passed(ends_failed(failures)).map(|_| ends)
    }

    async fn copy_offsets(&self, ends: &Ends) -> Vec<LinkFinding> {
        let pass = Pass {
            session: &self.session,
            source: &self.source,
            brokers: &self.catalog.brokers,
            members: &self.members,
            ends,
            is_final: true,
        };
        let _copying = self.watch.offsets.lock().await;
        self.control
            .copy_offsets(pass, &mut Default::default())
            .await
    }

    /// The groups whose members at the source read these topics.
    async fn readers(&self) -> Vec<LinkFinding> {
        let excluded = &self.session.spec.groups.exclude;
        if excluded.iter().any(|pattern| pattern == "*") {
            return Vec::new();
        }
        let unknown = |error: Error| {
            let message = format!(
                "The source's groups cannot be checked for members: {error}. To promote without this check, exclude the groups `*` in the link."
            );
            vec![blocker(Reason::GroupsUnknown, "", message)]
        };
        let (mut listed, failure) = groups::list(&self.source, &self.catalog.brokers).await;
        listed.retain(|group| !matches_any(excluded, &group.id));
        let mut active = match (failure, groups::active(&self.source, &listed).await) {
            (Some(error), _) | (_, Err(error)) => return unknown(error),
            (None, Ok(active)) => active,
        };
        let mut findings = Vec::new();
        for group in &listed {
            let Some(topics) = active.remove(&group.id) else {
                continue;
            };
            let commits = match topics.is_empty() {
                true => groups::commits(&self.source, group.coordinator, &group.id, false).await,
                false => Ok(Commits::new()),
            };
            findings.extend(readiness::no_reader(
                &group.id,
                &topics,
                &commits.unwrap_or_default(),
                &self.members,
            ));
        }
        findings
    }
}
