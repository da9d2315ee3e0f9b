//! Has each leader compare its partitions with the source. A comparison can outlast a call between brokers, so the
//! caller asks again under the same id.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{LinkReport, LinkSelection};
use broker_link::Reason;
use broker_link::finding::{blocker, counted, report, warning};
use futures::future::{BoxFuture, FutureExt as _, Shared};
use futures::stream::{self, StreamExt as _};
use model::TopicPartition;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::Control;
use super::member::{self, Member, names};
use super::protocol::Question;
use crate::copy::Verified;

const COMPARED_AT_ONCE: usize = 4;
/// Comparisons that one leader runs for all callers.
const RUNNING_MAX: usize = 16;
/// A leader answers after this time at the latest. It drops a comparison that nobody has asked for since.
const ANSWER_INTERVAL: Duration = Duration::from_secs(5);

type Comparison = Shared<BoxFuture<'static, Verified>>;

/// The comparisons on this broker, each with the time at which it is dropped.
#[derive(Default)]
pub(super) struct Verifications(Mutex<BTreeMap<Uuid, (Instant, Comparison)>>);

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
        findings.extend(mirrors.iter().filter_map(Member::problem));
        let mut asked: Vec<BoxFuture<'_, Verified>> = Vec::new();
        for member in &mirrors {
            for partition in member.partitions() {
                asked.push(Box::pin(self.compare(partition, member.label(partition))));
            }
        }
        let (partitions, mut batches) = (counted(asked.len(), "partition"), 0);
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
        report(
            names(&mirrors),
            findings,
            &done,
            "The sides differ, or could not be compared.",
        )
    }

    async fn compare(&self, partition: TopicPartition, label: String) -> Verified {
        let question = Question::Verify {
            id: Uuid::new_v4(),
            partition,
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
    ) -> Option<Verified> {
        let Some(comparison) = self.comparison(id, partition) else {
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
    fn comparison(&self, id: Uuid, partition: TopicPartition) -> Option<Comparison> {
        let mut running = self.verifications.0.lock();
        let comparison = match running.remove(&id) {
            Some((_, comparison)) => comparison,
            None if running.len() >= RUNNING_MAX => return None,
            None => {
                let copier = self.copier.clone();
                async move { copier.verify(partition).await }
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
