//! The controller's observations of one link. It does no IO.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::LinkFinding;
use broker_link::Reason;
use broker_link::finding::{blocker, listed, warning};
use machine::metadata::link::Phase;
use model::{Offset, TopicId};

use super::lag::{Retention, Span, Track};
use super::member::Member;
use super::offsets::Ends;
use super::protocol::Progress;
use super::survey::{self, Spans};
use super::topics::Catalog;
use crate::client::Error;

/// Findings that are kept for one part.
const FINDINGS_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Topics,
    Ends,
    Copy,
    Configs,
    Offsets,
    Arrivals,
    Acls,
    Schemas,
    Recovery,
}

#[derive(Default)]
pub(super) struct Observed {
    link: Option<u64>,
    /// The cause of the last poll's failure.
    pub(super) failure: Option<Error>,
    pub(super) catalog: Option<(i64, Arc<Catalog>)>,
    pub(super) tracks: BTreeMap<TopicId, Track>,
    pub(super) retention: BTreeMap<TopicId, Retention>,
    pub(super) ends: Ends,
    pub(super) copied_up_to_ms: Option<i64>,
    pub(super) offsets_ms: Option<i64>,
    pub(super) findings: BTreeMap<Part, Vec<LinkFinding>>,
}

impl Observed {
    /// A changed spec keeps the lag, and a link that was created again keeps nothing.
    pub(super) fn begin(&mut self, link: Option<u64>) {
        if link.is_some() && link != self.link {
            *self = Self::default();
        }
        (self.link, self.catalog, self.failure) = (link, None, None);
        self.findings.clear();
    }

    pub(super) fn current_catalog(&self) -> Option<Arc<Catalog>> {
        let (_, catalog) = self.catalog.as_ref().filter(|_| self.failure.is_none())?;
        Some(catalog.clone())
    }

    pub(super) fn note_contact(&mut self, link: &str, failure: Option<Error>) {
        match (&self.failure, &failure) {
            (None, Some(error)) => {
                tracing::warn!(link, %error, "the source of a link is unreachable")
            }
            (Some(_), None) => tracing::info!(link, "the source of a link answers again"),
            _ => {}
        }
        self.failure = failure;
    }

    pub(super) fn report(&mut self, part: Part, mut findings: Vec<LinkFinding>) {
        findings.truncate(FINDINGS_MAX);
        self.findings.insert(part, findings);
    }

    /// The source has the topics of `members`.
    pub(super) fn observe(
        &mut self,
        at_ms: i64,
        catalog: Arc<Catalog>,
        members: &[Member],
        mut spans: Spans,
    ) {
        self.catalog = Some((at_ms, catalog));
        let (mut findings, mut failures) = (Vec::new(), Vec::new());
        for member in members {
            match (spans.remove(&*member.name), &member.mirror.phase) {
                (Some(Ok(spans)), Phase::Promoted { ends, .. }) => {
                    findings.extend(stray_writes(member, &spans, ends))
                }
                (Some(Ok(spans)), _) => self
                    .tracks
                    .entry(member.id)
                    .or_default()
                    .observe(at_ms, spans),
                (Some(Err(error)), _) if member.is_copying() => {
                    failures.push((member.name.to_string(), error))
                }
                _ => {}
            }
        }
        findings.extend(ends_failed(failures));
        self.report(Part::Ends, findings);
    }

    /// `members` are the mirrors that are not promoted.
    pub(super) fn advance(
        &mut self,
        members: &[Member],
        progress: &Progress,
        logged_ms: Option<i64>,
        now_ms: i64,
    ) {
        let (mut before, mut retentions) = (
            std::mem::take(&mut self.tracks),
            std::mem::take(&mut self.retention),
        );
        let mut findings = Vec::new();
        self.ends = progress
            .iter()
            .map(|(partition, of)| (*partition, of.high_watermark.0))
            .collect();
        for member in members {
            let mut track = before.remove(&member.id).unwrap_or_default();
            let retention = retentions.remove(&member.id).unwrap_or_default();
            if !member.is_copying() {
                track.forget_waiting();
            }
            let led = || {
                member
                    .partitions()
                    .map(|partition| progress.get(&partition))
            };
            let span = |start: Offset, end: Offset| Span {
                start: start.0,
                end: end.0,
            };
            track.advance(
                led()
                    .map(|of| of.map(|of| span(of.log_start, of.high_watermark)))
                    .collect(),
            );
            if member.is_copying() {
                findings.extend(track.risks(&member.name, retention, logged_ms, now_ms));
                findings.extend(led().flatten().flat_map(|of| of.notes.iter().cloned()));
            }
            if !member.is_copying() || !track.has_missed_tombstones() {
                findings.extend(member.missed_tombstones());
            }
            self.tracks.insert(member.id, track);
            self.retention.insert(member.id, retention);
        }
        self.report(Part::Copy, findings);
        let times = self.tracks.values().map(|track| track.copied_ms);
        let copied_ms = times
            .min()
            .unwrap_or_else(|| self.catalog.as_ref().map(|(at_ms, _)| *at_ms));
        if !self.lacks_mirrors() {
            self.copied_up_to_ms = self.copied_up_to_ms.max(copied_ms);
        }
    }

    /// The mirrors that have missed tombstones, unless the image says so already.
    pub(super) fn unlogged_misses(&self, members: &[Member]) -> Vec<TopicId> {
        let unlogged = members.iter().filter(|of| {
            let track = self.tracks.get(&of.id);
            !of.mirror.has_missed_tombstones && track.is_some_and(Track::has_missed_tombstones)
        });
        unlogged.map(|of| of.id).collect()
    }

    /// Whether a selected topic has no mirror yet.
    pub(super) fn lacks_mirrors(&self) -> bool {
        let findings = self.findings.get(&Part::Topics);
        findings.is_none_or(|all| all.iter().any(|of| of.reason == Reason::NotCreated.name()))
    }
}

fn stray_writes(member: &Member, source: &[Span], ends: &[Offset]) -> Option<LinkFinding> {
    let promoted = ends.iter().map(|end| end.0).chain(std::iter::repeat(0));
    let grown = (0..)
        .zip(source.iter().zip(promoted))
        .filter(|(_, (span, end))| span.end > *end);
    let ranges: Vec<_> = grown
        .map(|(index, (span, end)): (i32, _)| {
            format!(
                "{}-{index} from offset {end} to {}",
                member.name,
                span.end - 1
            )
        })
        .collect();
    (!ranges.is_empty()).then(|| {
        let message = format!("The source has records that came after the promotion and are not here: {}. Move their producers, and write the records again.", listed(ranges));
        warning(Reason::StrayWrites, &member.name, message)
    })
}

/// One blocking finding for each error, with its topics.
pub(super) fn ends_failed(failures: Vec<(String, Error)>) -> Vec<LinkFinding> {
    let mut by_cause: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for (topic, error) in failures {
        let reason = if survey::is_denied(&error) {
            Reason::MissingRight
        } else {
            Reason::SourceUnavailable
        };
        by_cause
            .entry((reason, error.to_string()))
            .or_default()
            .push(topic);
    }
    let finding = |((reason, cause), topics): ((Reason, String), Vec<String>)| {
        blocker(
            reason,
            "",
            format!("The ends of {} are unknown: {cause}.", listed(topics)),
        )
    };
    by_cause.into_iter().map(finding).collect()
}
