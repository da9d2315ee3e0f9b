//! Makes mirrors writable without the source. The leaders abort the open transactions.

use std::time::Duration;

use api::admin::{LinkFinding, LinkReport, LinkSelection, LinkStatus};
use broker_link::Reason;
use broker_link::finding::{blocker, counted, listed, report, warning};
use machine::metadata::link::{Move, Phase};
use tokio::time::{Instant, sleep};

use super::member::{self, Member, names};
use super::protocol::Progress;
use super::{Control, readiness};

const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

fn failing_over(members: &[Member]) -> Vec<Member> {
    let failing = members
        .iter()
        .filter(|of| of.mirror.phase == Phase::FailingOver);
    failing.cloned().collect()
}

/// The records that each mirror may lack, by the last observation of the source.
fn last_lag(status: &LinkStatus, members: &[Member]) -> Vec<LinkFinding> {
    let is_chosen = |name: &str| members.binary_search_by(|of| (*of.name).cmp(name)).is_ok();
    let chosen = status.members.iter().filter(|of| is_chosen(&of.name));
    let lags = chosen.map(|of| {
        let message = match of.lag_seconds.or(status.lag_seconds) {
            Some(lag) => format!(
                "The lag of '{}' was {lag:.1} s. Records that the source took in that time may be missing, and {} are known to be.",
                of.name, of.remaining
            ),
            None => format!("No complete copy of '{}' is known. At least {} records of the source are missing.", of.name, of.remaining),
        };
        warning(Reason::LastLag, &of.name, message)
    });
    let offsets = status.offsets_age_seconds.map(|age| {
        warning(Reason::LastLag, "", format!("The groups' offsets were copied {age:.1} s ago. A group repeats what it has read since."))
    });
    lags.chain(offsets).collect()
}

fn aborted(member: &Member, progress: &Progress) -> Vec<LinkFinding> {
    let partitions = member
        .partitions()
        .filter_map(|partition| progress.get(&partition));
    let aborting = partitions.filter(|of| !of.aborted_producers.is_empty());
    let findings = aborting.map(|of| {
        let label = member.label(of.partition);
        let message = format!(
            "The open transactions in {label} of these producers are aborted: {}. The source may have committed them, and other partitions here may have their commit.",
            listed(&of.aborted_producers)
        );
        warning(Reason::AbortedTransaction, &label, message)
    });
    findings.collect()
}

impl Control {
    pub(super) async fn fail_over(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        let (chosen, mut findings) = member::chosen(&self.metadata.image(), link, selection);
        if findings.is_empty() && !chosen.iter().all(Member::is_promoted) {
            let unpromoted: Vec<_> = chosen
                .iter()
                .filter(|of| !of.is_promoted())
                .cloned()
                .collect();
            findings = last_lag(&self.status_here(link), &unpromoted);
            findings.extend(self.settle(link, &unpromoted).await);
        }
        self.end_import().await;
        let done = format!(
            "Failed over {}. Producers can write here now.",
            counted(chosen.len(), "topic")
        );
        let refused = "The fail-over is not complete. A topic that has begun it becomes writable when all its partitions are online.";
        report(names(&chosen), findings, &done, refused)
    }

    async fn settle(&self, link: &str, members: &[Member]) -> Vec<LinkFinding> {
        let deadline = Instant::now() + SETTLE_TIMEOUT;
        let mut findings = Vec::new();
        loop {
            let mut members = member::renewed(&self.metadata.image(), members);
            members.retain(|member| !member.is_promoted());
            if members.is_empty() {
                return findings;
            }
            // A leader may stop a mirror meanwhile, which refuses the command. The next round has the new epoch.
            let starting = members
                .iter()
                .filter(|of| of.mirror.phase != Phase::FailingOver);
            let started = self
                .move_mirrors(starting.map(|of| of.moved(Phase::FailingOver)).collect())
                .await;
            let failing = failing_over(&member::renewed(&self.metadata.image(), &members));
            let progress = self.progress(link, &failing).await;
            findings.extend(self.promote_settled(&failing, &progress).await);
            if Instant::now() >= deadline || !self.metadata.is_controller() {
                let left = failing_over(&member::renewed(&self.metadata.image(), &failing));
                findings.extend(readiness::settled(&left, &progress));
                let failure = started
                    .err()
                    .or_else(|| (!left.is_empty()).then(|| "it is still under way".to_owned()));
                findings.extend(failure.map(|why| {
                    blocker(
                        Reason::NotComplete,
                        "",
                        format!("The fail-over has not ended: {why}."),
                    )
                }));
                return findings;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Promotes each mirror whose partitions have all settled. Returns the transactions that those have aborted.
    pub(super) async fn promote_settled(
        &self,
        failing: &[Member],
        progress: &Progress,
    ) -> Vec<LinkFinding> {
        let is_settled =
            |of: &&Member| readiness::settled(std::slice::from_ref(*of), progress).is_empty();
        let settled: Vec<&Member> = failing.iter().filter(is_settled).collect();
        let moves = settled
            .iter()
            .map(|of| self.promoted(of, progress, true))
            .collect();
        match self.move_mirrors(moves).await {
            Ok(()) => settled
                .iter()
                .flat_map(|of| aborted(of, progress))
                .collect(),
            Err(_) => Vec::new(),
        }
    }

    /// Every partition of `member` has settled in `progress`.
    pub(super) fn promoted(
        &self,
        member: &Member,
        progress: &Progress,
        has_failed_over: bool,
    ) -> Move {
        let ends = member
            .partitions()
            .filter_map(|partition| Some(progress.get(&partition)?.log_end));
        member.moved(Phase::Promoted {
            ends: ends.collect(),
            at_ms: self.metadata.now_ms(),
            has_failed_over,
        })
    }
}
