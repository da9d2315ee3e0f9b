//! The admin API's requests about jobs: plan, start, show and cancel.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::admin::{RestoreJob, RestoreKind, RestoreSpec};
use archive::{At, Selector, Store, Summary};
use machine::metadata::command::Refusal;
use machine::metadata::image::Image;
use machine::metadata::owner::{Kind, Owned, Owner};
use machine::metadata::restore::job::{self, Job, Order, State, Step};
use machine::metadata::restore::plan::plan;
use model::TopicId;
use model::archive::LogKey;
use uuid::Uuid;

use super::report::{self, Reports};
use super::tiered::Tiered;
use super::trouble::{Refused, Trouble};
use super::{Restores, contents, offsets, search, view};
use crate::controller::is_excluded;

/// Shorter than the timeout of the admin client.
const PLAN_TIMEOUT: Duration = Duration::from_secs(20);

impl Restores {
    /// The jobs, oldest first.
    pub async fn jobs(&self) -> Vec<RestoreJob> {
        let image = self.0.metadata.image();
        let jobs = &image.restore.jobs;
        let reports = self
            .reports(jobs.values().any(|job| job.is_running()))
            .await;
        let controller = self.0.metadata.controller();
        let shown = jobs
            .iter()
            .map(|(id, job)| view::job(id, job, &reports, controller));
        let mut shown: Vec<RestoreJob> = shown.collect();
        shown.sort_by_key(|job| job.started_ms);
        shown
    }

    /// # Errors
    /// No job has the id.
    pub async fn job(&self, id: &str) -> Result<RestoreJob, Refused> {
        let job = self.find(id)?;
        let reports = self.reports(job.is_running()).await;
        Ok(view::job(id, &job, &reports, self.0.metadata.controller()))
    }

    /// Starts a job, unless the id has one. The flag says whether anything has changed.
    ///
    /// # Errors
    /// The point or the object cannot be found, or the new name is taken.
    pub async fn start_job(
        &self,
        id: &str,
        spec: RestoreSpec,
        is_dry_run: bool,
    ) -> Result<(RestoreJob, bool), Refused> {
        let order = order(spec)?;
        match self.find(id) {
            Ok(known) if known.order == order => return Ok((self.job(id).await?, false)),
            Ok(_) => return Err(job::id_is_taken(id).into()),
            Err(_) => self.0.metadata.image().admits(&Step::Cancel.of(id))?,
        }
        if self.0.metadata.image().is_handing_over() {
            let text = "the cluster has handed over; run the restore on its successor";
            return Err(Refused::Invalid(text.to_owned()));
        }
        let store = self.0.store.get().ok_or_else(|| {
            Refused::Invalid(
                "the cluster has no object store; set millrace.object.store.url".into(),
            )
        })?;
        let (this, from, asked) = (self.clone(), store.clone(), order.clone());
        let make = Box::pin(async move { this.plan(&from, asked).await });
        let planned = self.0.plans.get(&order, make, (PLAN_TIMEOUT, is_dry_run));
        let job = planned.await.ok_or_else(|| {
            let cause = store.last_failure().map(|failure| failure.to_string());
            let cause = cause.unwrap_or_else(|| "the store is slow".into());
            Refused::Unavailable(format!(
                "{cause}; the broker goes on reading the point, so repeat the request"
            ))
        })??;
        if is_dry_run {
            job::check(&self.0.metadata.image(), id, &job)?;
            return Ok((view::planned(id, &job), false));
        }
        self.submit(Step::Start(Box::new(job)).of(id)).await?;
        Ok((self.job(id).await?, true))
    }

    /// # Errors
    /// No job has the id, or the metadata quorum is not available.
    pub async fn cancel_job(&self, id: &str) -> Result<RestoreJob, Refused> {
        if self.find(id)?.is_running() {
            self.submit(Step::Cancel.of(id)).await?;
        }
        self.job(id).await
    }

    fn find(&self, id: &str) -> Result<Arc<Job>, Refused> {
        let job = self.0.metadata.image().restore.jobs.get(id).cloned();
        job.ok_or_else(|| Refused::NotFound(format!("no restore '{id}'")))
    }

    async fn reports(&self, are_needed: bool) -> Reports {
        match are_needed {
            true => report::gather(&self.0.mesh).await,
            false => Reports::new(),
        }
    }

    async fn plan(&self, store: &Store, order: Order) -> Result<Job, Refused> {
        let _one = self.0.planning.lock().await;
        let refused = |trouble: Trouble| match (store.last_failure(), &trouble) {
            (Some(_), Trouble::Passing(_)) => Refused::Unavailable(trouble.to_string()),
            _ => Refused::Invalid(trouble.to_string()),
        };
        let selector = selector(&self.0.metadata.image(), &order)?;
        let catalog = match store.select(&selector).await {
            Ok(catalog) => Arc::new(catalog),
            Err(error) => {
                return Err(with_other_timeline(refused(error.into()), store, &selector).await);
            }
        };
        let parent = contents::image(store, &catalog).await.map_err(refused)?;
        let stream_topic =
            broker_queue::stream::own_topic_name(&order.object.vhost, &order.new_name);
        let new_topic = (TopicId(Uuid::new_v4()), stream_topic.as_str());
        let mut planned = match plan(&parent, &self.0.metadata.image(), &order, new_topic) {
            Err(Refusal::NotFound(_)) => {
                let last = search::last_point_with(store, catalog.summary.timeline, &order.object);
                return Err(missing(&order, catalog.summary.point.time_ms, last.await));
            }
            planned => planned?,
        };
        let logs = BTreeSet::from_iter(planned.logs);
        check_uploaded(&logs, &catalog.behind, &catalog.heads)?;
        let tiered = match &planned.state {
            State::LayingOut(topic) if topic.is_tiered => Tiered::of(&parent, &catalog),
            _ => Tiered::default(),
        };
        let local_bytes = tiered.local_bytes(&catalog, logs.iter().copied());
        let bytes = local_bytes.saturating_add(tiered.stored_bytes(logs.iter().copied()));
        if let State::LayingOut(topic) = &planned.state
            && bytes == 0
        {
            self.check_included(&parent, topic.from)?;
        }
        if let (State::LayingOut(topic), Some(original)) = (&planned.state, &mut planned.original) {
            match offsets::read(store, (&catalog, &parent), topic).await {
                Ok(offsets) => original.groups = offsets::count_groups(&offsets),
                // The records are worth restoring without them.
                Err(Trouble::Damage(damage)) => {
                    planned
                        .left_out
                        .push(format!("the offsets of groups ({damage})"));
                }
                Err(trouble) => return Err(refused(trouble)),
            }
        }
        Ok(Job {
            source: contents::source(&catalog, |log| logs.contains(&log)),
            owner: parent.owners.get(&order.object).map(|of| Owner::clone(of)),
            bytes,
            left_out: planned.left_out,
            state: planned.state,
            started_ms: 0,
            ended_ms: None,
            original: planned.original,
            guard: None,
            order,
        })
    }

    fn check_included(&self, parent: &Image, topic: TopicId) -> Result<(), Refused> {
        let schedule = (self.0.backups.get()).and_then(|of| of.settings.schedule.as_ref());
        match parent.topics.get(&topic).zip(schedule) {
            Some((topic, schedule)) if is_excluded(topic, schedule) => {
                Err(Refused::Invalid(format!(
                    "the point has no records of topic '{}', because millrace.backup.exclude leaves it out; give a time from before its exclusion, or create an empty topic",
                    topic.name
                )))
            }
            _ => Ok(()),
        }
    }
}

async fn with_other_timeline(refused: Refused, store: &Store, selector: &Selector) -> Refused {
    let (Refused::Invalid(text), At::Time(time_ms)) = (&refused, &selector.at) else {
        return refused;
    };
    let other = search::timeline_at(store, selector.timeline, *time_ms).await;
    let Some(Summary {
        timeline,
        cluster_id,
        ..
    }) = other.map(|of| of.summary)
    else {
        return refused;
    };
    Refused::Invalid(format!(
        "{text}; timeline {timeline} of cluster '{cluster_id}' has that time, so name it to restore from there"
    ))
}

/// A log that is behind and has no head would come back empty.
fn check_uploaded<H>(
    logs: &BTreeSet<LogKey>,
    behind: &[(LogKey, String)],
    heads: &BTreeMap<LogKey, H>,
) -> Result<(), Refused> {
    let mut behind = behind.iter();
    match behind.find(|(log, _)| logs.contains(log) && !heads.contains_key(log)) {
        Some((_, name)) => Err(Refused::Invalid(format!(
            "the point has no upload of {name}; give the time of a whole point, see `millrace backup list --points`"
        ))),
        None => Ok(()),
    }
}

fn order(spec: RestoreSpec) -> Result<Order, Refused> {
    let invalid = |text: &str| Refused::Invalid(text.to_owned());
    if spec.time_ms.is_some() && spec.backup.is_some() {
        return Err(invalid("give a time or a backup, not both"));
    }
    let (kind, vhost) = match (spec.kind, spec.vhost) {
        (RestoreKind::Queue, vhost) => (Kind::Queue, vhost.unwrap_or_else(|| "/".to_owned())),
        (RestoreKind::Topic, None) => (Kind::Topic, String::new()),
        (RestoreKind::Topic, Some(_)) => return Err(invalid("a topic has no virtual host")),
    };
    let timeline = spec.timeline.map(|id| id.parse()).transpose();
    let name = spec.name;
    Ok(Order {
        object: Owned { kind, vhost, name },
        new_name: spec.new_name,
        time_ms: spec.time_ms,
        backup: spec.backup,
        timeline: timeline.map_err(|_| invalid("a timeline is an id of `millrace backup list`"))?,
    })
}

/// The metadata know the named backups of earlier timelines too.
fn selector(image: &Image, order: &Order) -> Result<Selector, Refused> {
    let own = image.archive.timeline.as_ref().map(|timeline| timeline.id);
    let timeline = order.timeline.or(own);
    let Some(name) = &order.backup else {
        let at = order.time_ms.map_or(At::Newest, At::Time);
        return Ok(Selector { timeline, at });
    };
    let known = image.archive.backups.get(name.as_str());
    let timeline = match known
        .filter(|_| order.timeline.is_none())
        .map(|of| of.taken)
    {
        Some(Some((timeline, _))) => Some(timeline),
        Some(None) => {
            let text = format!("the backup '{name}' has no point yet");
            return Err(Refused::Unavailable(text));
        }
        None => timeline,
    };
    let at = At::Backup(name.clone());
    Ok(Selector { timeline, at })
}

fn missing(order: &Order, time_ms: i64, found: search::Found) -> Refused {
    let Owned { kind, vhost, name } = &order.object;
    let object = match kind {
        Kind::Queue => format!("queue '{name}' in vhost '{vhost}'"),
        _ => format!("topic '{name}'"),
    };
    let advice = match found.point {
        Some(last) => format!(
            "give the time {}, which is the last point that was found to have it",
            view::time(last.time_ms)
        ),
        None => "check the name, or give a time at which it existed".to_owned(),
    };
    let caveat = match found.has_skipped {
        true => {
            "; the store was slow or has failed, so the search has left out points that may have it"
        }
        false => "",
    };
    Refused::NotFound(format!(
        "the point of {} has no {object}; {advice}{caveat}",
        view::time(time_ms)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_that_is_behind_is_restored_only_from_an_earlier_upload() {
        let [never, earlier, empty] = [1, 2, 3].map(LogKey::Classic);
        let behind = [(never, "never".to_owned()), (earlier, "earlier".to_owned())];
        let heads = BTreeMap::from([(earlier, 0)]);
        let check = |logs: [LogKey; 2]| check_uploaded(&logs.into(), &behind, &heads);
        assert_eq!(check([earlier, empty]), Ok(()));
        let refused = check([earlier, never]).unwrap_err();
        assert!(refused.to_string().contains("no upload of never"));
    }
}
