//! Lets a mirror follow again after a forced recovery, if it has no records of its own.
//!
//! The recovery stops every mirror, because it may have lost a promotion. Records that were written after that promotion
//! lie at the end of a partition. So a mirror has none if each partition ends with a batch of the source.

use api::admin::LinkFinding;
use futures::future::{BoxFuture, ready};
use futures::stream::{self, StreamExt as _};
use machine::metadata::feature::Level;
use machine::metadata::image::Image;
use machine::metadata::link::Phase;

use super::member::Member;
use super::verify::COMPARED_AT_ONCE;
use super::{Control, Watch};
use crate::copy::{Extent, Verified};

/// A leader of an earlier level cannot compare the end of a mirror.
pub(super) const LEVEL: Level = Level(11);

/// Whether the mirror follows again if its end is the source's.
pub(super) fn may_resume(image: &Image, member: &Member) -> bool {
    image.level >= LEVEL
        && matches!(&member.mirror.phase, Phase::Stopped(stop) if stop.is_after_cut())
}

impl Control {
    /// Returns the reason of each mirror that stays stopped.
    pub(super) async fn resume_recovered(
        &self,
        watch: &Watch,
        members: &[Member],
    ) -> Vec<LinkFinding> {
        let mut findings = Vec::new();
        for member in members {
            if let Some(finding) = self.first_unequal_end(member).await {
                findings.push(finding);
                continue;
            }
            // The move names the phase epoch, so it is refused after an action on the mirror.
            let _acting = watch.action.lock().await;
            let (link, topic) = (&member.mirror.link, &member.name);
            match self.continue_copy(member).await {
                Ok(()) => {
                    tracing::info!(%link, %topic, "a mirror follows again after a forced recovery")
                }
                Err(why) => {
                    tracing::debug!(%link, %topic, why, "a mirror does not follow again yet")
                }
            }
        }
        findings
    }

    async fn first_unequal_end(&self, member: &Member) -> Option<LinkFinding> {
        let mut asked: Vec<BoxFuture<'_, Verified>> = Vec::new();
        for partition in member.partitions() {
            asked.push(Box::pin(self.compare(
                partition,
                member.label(partition),
                Extent::End,
            )));
        }
        let answers = stream::iter(asked).buffered(COMPARED_AT_ONCE);
        let mut findings = answers.filter_map(|mut verified| ready(verified.findings.pop()));
        findings.next().await
    }
}
