//! The checked cut-over.
//!
//! ```text
//! checks that need no pause -> Promoting -> forwarded writes drain -> the source stands still for 5 s -> seal -> Promoted
//!                                  `---------------- a check fails, or time is up ----------------> Following
//! ```

use std::time::Duration;

use api::admin::{LinkFinding, LinkReport, LinkSelection};
use broker_link::Reason;
use broker_link::finding::{blocker, counted, report};
use machine::metadata::link::Phase;
use tokio::time::{Instant, timeout_at};

use super::member::{self, Member, names};
use super::promotion::{Checked, Promotion, passed, unavailable};
use super::{Control, Watch, survey};

/// The longest pause of writes.
const PAUSE_MAX: Duration = Duration::from_secs(9);
/// Waits end this long before the pause does, so that the report names their cause.
const PAUSE_MARGIN: Duration = Duration::from_millis(500);
/// After this time the next controller resumes the mirrors.
const ABANDONED_AFTER_MS: i64 = 10_000;

fn not_logged(why: String) -> Vec<LinkFinding> {
    vec![blocker(
        Reason::NotLogged,
        "",
        format!("The mirrors' phase could not be changed: {why}. Repeat the promotion."),
    )]
}

/// `count` leaves out the topics that were promoted before.
fn promoted(count: usize) -> String {
    match count {
        0 => "No topic was left to promote. Producers write here.".to_owned(),
        _ => format!(
            "Promoted {}. Producers write here now.",
            counted(count, "topic")
        ),
    }
}

impl Control {
    pub(super) async fn promote(
        &self,
        link: &str,
        watch: &Watch,
        selection: &LinkSelection,
    ) -> LinkReport {
        let (chosen, mut findings) = member::chosen(&self.metadata.image(), link, selection);
        let unpromoted = chosen.iter().filter(|of| !of.is_promoted()).count();
        if findings.is_empty() && unpromoted > 0 {
            let outcome = self.try_promotion(link, watch, &chosen).await;
            findings = outcome.unwrap_or_else(|findings| findings);
            drop(self.resume(&chosen).await);
            // A command that was not answered in time may have been carried out.
            if member::renewed(&self.metadata.image(), &chosen)
                .iter()
                .all(Member::is_promoted)
            {
                findings.retain(|finding| !finding.is_blocking);
            }
        }
        self.end_import().await;
        report(
            names(&chosen),
            findings,
            &promoted(unpromoted),
            "Nothing was promoted, and the mirrors go on following.",
        )
    }

    async fn resume(&self, members: &[Member]) -> Result<(), String> {
        let members = member::renewed(&self.metadata.image(), members);
        let paused = members
            .iter()
            .filter(|of| matches!(of.mirror.phase, Phase::Promoting { .. }));
        self.move_mirrors(paused.map(|of| of.moved(Phase::Following)).collect())
            .await
    }

    /// Returns the warnings.
    async fn try_promotion(
        &self,
        link: &str,
        watch: &Watch,
        chosen: &[Member],
    ) -> Checked<Vec<LinkFinding>> {
        // A former controller may have left them paused.
        self.resume(chosen).await.map_err(not_logged)?;
        let Some((session, stored)) = self.link(link) else {
            return Err(vec![blocker(
                Reason::LinkDeleted,
                "",
                "The link is deleted. Create it again, or run `millrace link fail-over`.",
            )]);
        };
        if stored.is_paused {
            return Err(vec![blocker(
                Reason::Paused,
                "",
                "The link is paused. Run `millrace link resume` first.",
            )]);
        }
        let mut members = member::renewed(&self.metadata.image(), chosen);
        members.retain(|member| !member.is_promoted());
        let busy = |of: &Member| {
            blocker(
                Reason::NotFollowing,
                &of.name,
                "A fail-over or a resync of the mirror is under way.",
            )
        };
        let stopped = members.iter().filter(|member| !member.is_copying());
        passed(
            stopped
                .map(|of| of.problem().unwrap_or_else(|| busy(of)))
                .collect(),
        )?;
        let source = self.sources.of(link).await.map_err(unavailable)?;
        let catalog = survey::catalog(&source).await.map_err(unavailable)?;
        let mut promotion = Promotion {
            control: self,
            watch,
            session,
            source,
            catalog,
            members,
        };
        let (mut warnings, repeats_schemas) = promotion.prepare().await?;

        let until_ms = self.metadata.now_ms() + ABANDONED_AFTER_MS;
        let pausing = promotion
            .members
            .iter()
            .map(|of| of.moved(Phase::Promoting { until_ms }));
        self.move_mirrors(pausing.collect())
            .await
            .map_err(not_logged)?;
        // Writes go on until the command is carried out.
        let deadline = Instant::now() + PAUSE_MAX;
        promotion.members = member::renewed(&self.metadata.image(), &promotion.members);
        let checking = Box::pin(promotion.check_paused(deadline - PAUSE_MARGIN, repeats_schemas));
        let late = |_| {
            vec![blocker(
                Reason::Timeout,
                "",
                format!(
                    "The checks did not end within {PAUSE_MAX:?}. Repeat the promotion, or promote fewer topics at once."
                ),
            )]
        };
        let (progress, more) = timeout_at(deadline, checking).await.map_err(late)??;
        warnings.extend(more);
        let moves = promotion
            .members
            .iter()
            .map(|of| self.promoted(of, &progress, false));
        self.move_mirrors(moves.collect())
            .await
            .map_err(not_logged)?;
        Ok(warnings)
    }
}
