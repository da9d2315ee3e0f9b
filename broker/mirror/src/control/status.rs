//! The status of a link, from the image and from the controller's observations.

use api::admin::{LinkMember, LinkState, LinkStatus, NAMES_MAX};
use broker_link::Reason;
use broker_link::finding::{blocker, counted, listed, named, printable};
use machine::metadata::link::{Link, Phase};

use super::Control;
use super::lag::Track;
use super::member::{Member, members};
use super::observed::{Observed, Part};
use crate::client::Error;

impl Observed {
    fn member(&self, member: &Member, link: Option<&Link>, now_ms: i64) -> LinkMember {
        let track = self
            .tracks
            .get(&member.id)
            .filter(|_| !member.is_promoted());
        let copied_ms = track.and_then(|of| of.copied_ms);
        let state = match (&member.mirror.phase, link) {
            (Phase::Promoted { .. }, _) => LinkState::Promoted,
            (Phase::Promoting { .. } | Phase::FailingOver, _) => LinkState::Promoting,
            (Phase::Stopped(_), _) | (_, None) => LinkState::Stopped,
            (_, Some(link)) => self.trouble(link).unwrap_or(match copied_ms {
                Some(_) => LinkState::Following,
                None => LinkState::Copying,
            }),
        };
        let orphan = (link.is_none() && member.is_copying())
            .then(|| blocker(Reason::LinkDeleted, &member.name, DELETED));
        LinkMember {
            name: member.name.to_string(),
            state,
            problem: member.problem().or(orphan),
            lag_seconds: copied_ms.map(|at_ms| age(at_ms, now_ms)),
            remaining: track.map_or(0, Track::remaining),
            copied: track.map_or(0, Track::copied),
        }
    }

    fn trouble(&self, link: &Link) -> Option<LinkState> {
        match &self.failure {
            _ if link.is_paused => Some(LinkState::Paused),
            Some(Error::NeedsCredentials) => Some(LinkState::NeedsCredentials),
            Some(_) => Some(LinkState::Unreachable),
            None => None,
        }
    }

    fn state(&self, link: Option<&Link>, members: &[LinkMember]) -> (LinkState, String) {
        let count = |state| {
            members
                .iter()
                .filter(|member| member.state == state)
                .count()
        };
        let topics = |state| counted(count(state), "topic");
        let is_finished = link.is_some_and(|link| link.is_finished);
        if is_finished || (!members.is_empty() && count(LinkState::Promoted) == members.len()) {
            return (
                LinkState::Promoted,
                "Every topic is promoted. Delete the link when the source is no longer used."
                    .to_owned(),
            );
        }
        if count(LinkState::Promoting) > 0 {
            return (
                LinkState::Promoting,
                format!(
                    "Writes wait for the promotion of {}.",
                    topics(LinkState::Promoting)
                ),
            );
        }
        let Some(link) = link else {
            return (LinkState::Stopped, DELETED.to_owned());
        };
        if let Some(state) = self.trouble(link) {
            let failure = self.failure.as_ref().filter(|_| !link.is_paused);
            let message = failure.map(|error| printable(&format!("Nothing is copied: {error}.")));
            return (
                state,
                message.unwrap_or_else(|| "The link is paused.".to_owned()),
            );
        }
        let stopped: Vec<_> = members
            .iter()
            .filter(|of| of.state == LinkState::Stopped)
            .map(|of| &of.name)
            .collect();
        match &self.catalog {
            _ if !stopped.is_empty() => (
                LinkState::Stopped,
                format!("Copying has stopped for {}.", listed(stopped)),
            ),
            None => (
                // An earlier controller has seen the source, so the first copy may be complete.
                link.source_id
                    .as_ref()
                    .map_or(LinkState::Copying, |_| LinkState::Unknown),
                "The source has not been observed yet.".to_owned(),
            ),
            Some((_, catalog)) if !catalog.is_cluster(link.source_id.as_deref()) => (
                LinkState::Stopped,
                printable(&catalog.other_cluster(link.source_id.as_deref())),
            ),
            Some(_) if count(LinkState::Copying) > 0 || self.lacks_mirrors() => (
                LinkState::Copying,
                "The first copy of some topics is not complete.".to_owned(),
            ),
            Some(_) => (
                LinkState::Following,
                format!("The link follows {}.", topics(LinkState::Following)),
            ),
        }
    }

    fn status(&self, link: Option<&Link>, mirrors: &[Member], now_ms: i64) -> LinkStatus {
        let members: Vec<_> = mirrors
            .iter()
            .map(|member| self.member(member, link, now_ms))
            .collect();
        let (state, message) = self.state(link, &members);
        let is_done = state == LinkState::Promoted;
        let mut findings = Vec::new();
        for (part, of_part) in &self.findings {
            let shown = of_part.iter().filter(|of| {
                !is_done || *part == Part::Ends || of.reason == Reason::NotMirrored.name()
            });
            findings.extend(shown.cloned());
        }
        let copied_ms = self
            .copied_up_to_ms
            .max(link.and_then(|link| link.copied_up_to_ms));
        let age = |at_ms: Option<i64>| at_ms.filter(|_| !is_done).map(|at_ms| age(at_ms, now_ms));
        let total =
            |count: fn(&LinkMember) -> u64| members.iter().map(count).fold(0, u64::saturating_add);
        LinkStatus {
            state,
            message,
            source_id: link.and_then(|link| link.source_id.as_deref().map(printable)),
            lag_seconds: age(copied_ms),
            remaining: total(|member| member.remaining),
            copied: total(|member| member.copied),
            offsets_age_seconds: age(self.offsets_ms),
            findings: named(findings, NAMES_MAX),
            members,
        }
    }
}

const DELETED: &str = "The link is deleted. Create it again, or make its mirrors writable with `millrace link fail-over`.";

fn age(at_ms: i64, now_ms: i64) -> f64 {
    now_ms.saturating_sub(at_ms).max(0) as f64 / 1_000.0
}

impl Control {
    pub(super) fn status_here(&self, name: &str) -> LinkStatus {
        let image = self.metadata.image();
        let link = image.links.by_name.get(name).map(|link| &**link);
        let link = link.filter(|link| link.definition.kind == machine::metadata::link::Kind::Kafka);
        let watch = self.watches.lock().get(name).cloned().unwrap_or_default();
        let observed = watch.observed.lock();
        observed.status(link, &members(&image, name), self.metadata.now_ms())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::Offset;

    use super::super::lag::Span;
    use super::super::topics::tests::catalog;
    use super::*;
    use crate::copy::PartitionProgress;

    fn observed(member: &Member, source_end: i64, here: i64) -> Observed {
        let (mut observed, members) = (Observed::default(), std::slice::from_ref(member));
        let spans = [(
            "a".to_owned(),
            Ok(vec![Span {
                start: 0,
                end: source_end,
            }]),
        )];
        observed.report(Part::Topics, Vec::new());
        observed.observe(
            1_000,
            Arc::new(catalog("old", &[("a", 7, 1)])),
            members,
            spans.into(),
        );
        let progress = PartitionProgress {
            high_watermark: Offset(here),
            ..Default::default()
        };
        observed.advance(
            members,
            &[(progress.partition, progress)].into(),
            None,
            1_000,
        );
        observed
    }

    #[test]
    fn the_lag_is_unknown_before_the_first_copy_and_grows_without_observations() {
        let member = [Member::example("a", 1, Phase::Following)];
        let behind = observed(&member[0], 10, 4).status(None, &member, 2_000);
        assert_eq!(
            (behind.lag_seconds, behind.copied, behind.remaining),
            (None, 4, 6)
        );
        let current = observed(&member[0], 10, 10);
        assert_eq!(current.status(None, &member, 1_500).lag_seconds, Some(0.5));
        assert_eq!(
            current.status(None, &member, 61_000).lag_seconds,
            Some(60.0)
        );
    }

    #[test]
    fn a_write_at_the_source_after_the_promotion_is_reported() {
        let phase = Phase::Promoted {
            ends: [Offset(10)].into(),
            at_ms: 0,
            has_failed_over: false,
        };
        let member = [Member::example("a", 1, phase)];
        let findings = |end| {
            observed(&member[0], end, 10)
                .status(None, &member, 0)
                .findings
                .first
        };
        assert!(findings(10).is_empty());
        assert!(findings(12)[0].message.contains("a-0 from offset 10 to 11"));
    }
}
