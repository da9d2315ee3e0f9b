//! The actions on the controller: verify, promote, fail over and resync.

use std::sync::Arc;

use api::admin::{LinkFinding, LinkReport, LinkSelection};
use broker_link::{Action, Reason};
use broker_runtime::clock::wall_ms;
use machine::metadata::link::{Phase, Request};

use super::finding::{self, Vhosts, blocker, counted, counted_vhosts, subject, warning};
use super::follow::Watch;
use super::look::deleted;
use super::merge::Merge;
use super::observed::Observed;
use super::survey::Route;
use super::verdict::{not_caught_up, unsettled};
use super::{Linked, Links};

type Acted = Result<LinkReport, LinkFinding>;

pub(super) fn log(link: &str, action: Action, report: &LinkReport) {
    tracing::info!(link, ?action, is_ok = report.is_ok, "{}", report.message);
}

impl Links {
    /// Runs `action` on the link of that name, and then closes its connections to the source.
    pub(super) async fn act<F: Future<Output = Acted>>(
        &self,
        link: &str,
        action: impl FnOnce(Linked, Arc<Watch>) -> F,
    ) -> LinkReport {
        let refused =
            |finding| finding::report(&Vhosts::new(), vec![finding], "", "nothing is done");
        let Some(of) = self.by_name(link) else {
            return refused(deleted());
        };
        let watch = self.watch(of.link.id);
        let acted = Box::pin(action(of, Arc::clone(&watch))).await;
        if let Some((_, source)) = &*watch.source.lock() {
            source.hang_up();
        }
        LinkReport {
            source: watch.observed.lock().product.clone(),
            ..acted.unwrap_or_else(refused)
        }
    }

    /// The chosen virtual hosts, and those of them that are not promoted.
    fn choose(
        &self,
        id: u64,
        watch: &Watch,
        selection: &LinkSelection,
    ) -> Result<(Vhosts, Vhosts), LinkFinding> {
        let of = self.by_id(id).ok_or_else(deleted)?;
        let all = chosen(self.members(&of, &watch.observed.lock()), selection)?;
        let open = all
            .iter()
            .filter(|vhost| !of.is_promoted(vhost))
            .cloned()
            .collect();
        Ok((all, open))
    }

    /// A queue cannot be read without consuming it, so this compares definitions and counts what the source still has.
    pub(super) async fn verify(
        &self,
        of: &Linked,
        watch: &Watch,
        selection: &LinkSelection,
    ) -> Acted {
        let id = of.link.id;
        self.look(id, watch, true).await?;
        let (vhosts, _) = self.choose(id, watch, selection)?;
        let source = self.source(of, watch).await?;
        let (census, mut findings) = self
            .count_beside_pumps((id, watch), &source, &vhosts)
            .await?;
        findings
            .iter_mut()
            .for_each(|finding| finding.is_blocking = false);
        let observed = watch.observed.lock();
        findings.extend(observed.findings(&vhosts));
        for (name, queue) in observed.within(&vhosts) {
            let left = match census.get(name) {
                Some(count) => {
                    findings.extend(unsettled(name, queue, count.ready));
                    count.ready
                }
                None if queue.listed.is_stream() => queue.remaining().unwrap_or(0),
                None => 0,
            };
            findings.extend((left > 0).then(|| not_caught_up(name, left)));
        }
        let done = format!(
            "the source has no message left in {}",
            counted_vhosts(&vhosts)
        );
        Ok(finding::report(
            &vhosts,
            findings,
            &done,
            "the two sides differ",
        ))
    }

    pub(super) async fn promote(&self, id: u64, watch: &Watch, selection: &LinkSelection) -> Acted {
        let _alone = watch.promotion.lock().await;
        let is_done = matches!(self.choose(id, watch, selection), Ok((_, open)) if open.is_empty());
        if !is_done {
            self.look(id, watch, false).await?;
        }
        let (all, open) = self.choose(id, watch, selection)?;
        if open.is_empty() {
            let done = format!("{} promoted", counted_vhosts(&all));
            return Ok(finding::report(&all, Vec::new(), &done, ""));
        }
        Ok(self.promote_vhosts(id, watch, &open).await)
    }

    /// It asks the source nothing, and waits for no promotion.
    pub(super) async fn fail_over(
        &self,
        of: &Linked,
        watch: &Watch,
        selection: &LinkSelection,
    ) -> Acted {
        let id = of.link.id;
        let (all, open) = self.choose(id, watch, selection)?;
        let mut findings = left_at_source(&watch.observed.lock(), &open);
        let members = self.status_here(of).members.into_iter();
        for member in members.filter(|member| open.contains(member.name.as_str())) {
            let message = match member.lag_seconds {
                Some(seconds) => {
                    format!("the source's messages of the last {seconds:.0} seconds may be missing")
                }
                None => "the source was never seen empty, so any of its messages may be missing"
                    .to_owned(),
            };
            findings.push(warning(Reason::LastLag, &member.name, message));
        }
        let failed_over = Phase::Promoted {
            ends: Arc::default(),
            at_ms: wall_ms(),
            has_failed_over: true,
        };
        self.move_vhosts(id, &open, &failed_over).await?;
        self.parts.metadata.await_others().await;
        self.exchange(id, watch, false).await;
        let done = format!(
            "{} failed over; the source keeps the messages that have not moved",
            counted_vhosts(&all)
        );
        Ok(finding::report(&all, findings, &done, ""))
    }

    /// Pins the cluster that the address leads to, and restarts stuck queues. It discards nothing.
    pub(super) async fn resync(&self, of: &Linked, watch: &Watch) -> Acted {
        let (link, source_id) = (
            of.link.id,
            self.source(of, watch).await?.identity().await?.id,
        );
        let is_other = of
            .link
            .source_id
            .as_ref()
            .is_some_and(|pinned| *pinned != source_id);
        let mut done = "nothing has stopped, so there is nothing to do".to_owned();
        if is_other {
            done = format!("the link follows the cluster '{source_id}' from now on");
            let mut merge = watch.merge.lock().await;
            self.submit(Request::RepinSource { link, source_id })
                .await?;
            // The definitions of the first cluster must not pass for the new one's.
            *merge = Merge::default();
            let mut observed = watch.observed.lock();
            (observed.queues, observed.at_ms) = Default::default();
        }
        let stuck = {
            let observed = watch.observed.lock();
            let faults = observed.queues.values().filter_map(|queue| queue.fault());
            faults
                .filter(|fault| fault.reason == Reason::Stuck.name())
                .count() as u64
        };
        if stuck > 0 {
            done = format!("the link tries {} again", counted(stuck, "queue"));
        }
        self.exchange(link, watch, true).await;
        self.look(link, watch, true).await?;
        let vhosts = self.members(of, &watch.observed.lock());
        Ok(finding::report(&vhosts, Vec::new(), &done, ""))
    }
}

fn left_at_source(observed: &Observed, vhosts: &Vhosts) -> Vec<LinkFinding> {
    let queues = observed.within(vhosts).filter_map(|(name, queue)| {
        let left = match queue.route {
            Route::Stays => queue.listed.messages,
            _ => queue.remaining(),
        };
        let left = counted(left.filter(|left| *left > 0)?, "message");
        let message = format!("the source's queue still had {left} at the last poll");
        Some(warning(Reason::LeftAtSource, &subject(name), message))
    });
    queues.collect()
}

/// The members of `known` that an action covers.
fn chosen(known: Vhosts, selection: &LinkSelection) -> Result<Vhosts, LinkFinding> {
    let unmatched = selection.names.iter().find(|pattern| {
        let pattern = std::slice::from_ref(*pattern);
        !known
            .iter()
            .any(|vhost| api::admin::matches_any(pattern, vhost))
    });
    let message = "the link has no such virtual host; `millrace link show` lists them";
    match unmatched
        .map(String::as_str)
        .or_else(|| known.is_empty().then_some("*"))
    {
        Some(pattern) => Err(blocker(Reason::NoMatch, pattern, message)),
        None => Ok(known
            .into_iter()
            .filter(|vhost| selection.selects(vhost))
            .collect()),
    }
}
