//! Has each leader compare its partitions with the source. A comparison can outlast a call between brokers, so the
//! caller asks again under the same id.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{LinkFinding, LinkReport, LinkSelection};
use broker_link::Reason;
use broker_link::finding::{blocker, blocks, counted, listed, report, warning};
use futures::future::{BoxFuture, FutureExt as _, Shared};
use futures::stream::{self, StreamExt as _};
use model::TopicPartition;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::member::{self, Member, names};
use super::protocol::Question;
use super::{Control, recovery};
use crate::copy::{Extent, Verified};

pub(super) const COMPARED_AT_ONCE: usize = 4;
/// Comparisons that one leader runs for all callers.
const RUNNING_MAX: usize = 16;
/// A leader answers after this time at the latest. It drops a comparison that nobody has asked for since.
const ANSWER_INTERVAL: Duration = Duration::from_secs(5);

type Comparison = Shared<BoxFuture<'static, Verified>>;

/// The comparisons on this broker, each with the time at which it is dropped.
#[derive(Default)]
pub(super) struct Verifications(Mutex<BTreeMap<Uuid, (Instant, Comparison)>>);

/// The report's message if it has a blocking finding. `findings` lack the stops of the mirrors in `stopped`.
fn failure_summary(findings: &[LinkFinding], stopped: &[&str]) -> String {
    let differences = [Reason::Missing, Reason::Extra, Reason::Changed].map(Reason::name);
    if findings
        .iter()
        .any(|finding| differences.contains(&finding.reason.as_str()))
    {
        "The sides differ.".to_owned()
    } else if blocks(findings) {
        "Not everything could be compared. No compared record differs.".to_owned()
    } else {
        format!(
            "No compared record differs, but copying has stopped for {}.",
            listed(stopped)
        )
    }
}

impl Control {
    pub(crate) async fn verify(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        let (chosen, mut findings) = member::chosen(&self.metadata.image(), link, selection);
        let (promoted, mirrors): (Vec<_>, Vec<_>) =
            chosen.into_iter().partition(Member::is_promoted);
        let skipped = |of: &Member| {
            warning(
                Reason::Promoted,
                &of.name,
                "The topic is promoted, so it is not compared.",
            )
        };
        findings.extend(promoted.iter().map(skipped));
        let mut asked: Vec<BoxFuture<'_, Verified>> = Vec::new();
        let mut stops = Vec::new();
        for member in &mirrors {
            let may_resume = recovery::may_resume(&self.metadata.image(), member);
            // The comparison of the end tells whether such a stop lasts.
            stops.extend(member.problem().map(|stop| LinkFinding {
                is_blocking: !may_resume,
                ..stop
            }));
            let extents = [Extent::Whole]
                .into_iter()
                .chain(may_resume.then_some(Extent::End));
            for extent in extents {
                for partition in member.partitions() {
                    asked.push(Box::pin(self.compare(
                        partition,
                        member.label(partition),
                        extent,
                    )));
                }
            }
        }
        let count: usize = mirrors.iter().map(|member| member.partition_count).sum();
        let (partitions, mut batches) = (counted(count, "partition"), 0);
        let mut answers = stream::iter(asked).buffer_unordered(COMPARED_AT_ONCE);
        while let Some(verified) = answers.next().await {
            batches += verified.batches;
            findings.extend(verified.findings);
        }
        let done = if mirrors.is_empty() {
            "There is no mirror to compare.".to_owned()
        } else {
            format!("Both sides are equal in {partitions}. Batches compared: {batches}.")
        };
        let stopped: Vec<&str> = stops.iter().map(|stop| stop.subject.as_str()).collect();
        let failure = failure_summary(&findings, &stopped);
        findings.extend(stops);
        report(names(&mirrors), findings, &done, &failure)
    }

    pub(super) async fn compare(
        &self,
        partition: TopicPartition,
        label: String,
        extent: Extent,
    ) -> Verified {
        let id = Uuid::new_v4();
        let question = match extent {
            Extent::Whole => Question::Verify { id, partition },
            Extent::End => Question::VerifyEnd { id, partition },
        };
        let leader = || {
            let image = self.metadata.image();
            let partitions = &image.topics.get(&partition.topic)?.partitions;
            partitions
                .get(usize::try_from(partition.partition).ok()?)?
                .leader
        };
        while let Some(leader) = leader()
            && let Some(answer) = self
                .ask::<Option<Verified>>(leader, &question, ANSWER_INTERVAL * 2)
                .await
        {
            if let Some(verified) = answer {
                return verified;
            }
        }
        let message = format!(
            "The leader of {label} here has not answered. Repeat the command when the partition is online."
        );
        Verified {
            batches: 0,
            findings: vec![blocker(Reason::NoLeader, &label, message)],
        }
    }

    /// `None` while the comparison has not ended.
    pub(super) async fn verify_here(
        self: Arc<Self>,
        id: Uuid,
        partition: TopicPartition,
        extent: Extent,
    ) -> Option<Verified> {
        let Some(comparison) = self.comparison(id, partition, extent) else {
            sleep(ANSWER_INTERVAL).await;
            return None;
        };
        let control = Arc::downgrade(&self);
        tokio::spawn(async move {
            sleep(ANSWER_INTERVAL * 3).await;
            if let Some(control) = control.upgrade() {
                control
                    .verifications
                    .0
                    .lock()
                    .retain(|_, (until, _)| *until > Instant::now());
            }
        });
        let verified = timeout(ANSWER_INTERVAL, comparison).await.ok()?;
        self.verifications.0.lock().remove(&id);
        Some(verified)
    }

    /// `None` while too many others run.
    fn comparison(
        &self,
        id: Uuid,
        partition: TopicPartition,
        extent: Extent,
    ) -> Option<Comparison> {
        let mut running = self.verifications.0.lock();
        let comparison = match running.remove(&id) {
            Some((_, comparison)) => comparison,
            None if running.len() >= RUNNING_MAX => return None,
            None => {
                let copier = self.copier.clone();
                async move { copier.verify(partition, extent).await }
                    .boxed()
                    .shared()
            }
        };
        running.insert(
            id,
            (Instant::now() + ANSWER_INTERVAL * 2, comparison.clone()),
        );
        Some(comparison)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_tells_a_difference_from_a_failure_and_from_a_stop() {
        for (finding, expected) in [
            (blocker(Reason::Extra, "", ""), "The sides differ."),
            (
                blocker(Reason::NoLeader, "", ""),
                "Not everything could be compared.",
            ),
            (
                warning(Reason::LaterStart, "", ""),
                "No compared record differs, but copying has stopped for a.",
            ),
        ] {
            let summary = failure_summary(&[finding], &["a"]);
            assert!(summary.starts_with(expected), "{summary}");
        }
    }
}
