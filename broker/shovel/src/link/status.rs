//! The status of a link, from the image and the controller's observations.

use std::sync::Arc;

use api::admin::{LinkFinding, LinkMember, LinkMessages, LinkState, LinkStatus, NAMES_MAX};
use broker_link::Reason;
use broker_runtime::clock::wall_ms;
use machine::metadata::link::Phase;

use super::finding::{self, Vhosts, counted, subject, warning};
use super::observed::{Observed, Tracked};
use super::survey::Route;
use super::{Linked, Links, selects};

/// The link has the first of these states that one of its members has.
const STATES: [LinkState; 7] = [
    LinkState::Paused,
    LinkState::NeedsCredentials,
    LinkState::Unreachable,
    LinkState::Stopped,
    LinkState::Promoting,
    LinkState::Copying,
    LinkState::Following,
];

impl Links {
    pub(super) fn status_here(&self, of: &Linked) -> LinkStatus {
        let watch = self
            .watches
            .lock()
            .get(&of.link.id)
            .cloned()
            .unwrap_or_default();
        let observed = watch.observed.lock();
        status(of, &observed, &self.members(of, &observed))
    }

    /// Before the first look, the virtual hosts here stand in for those of the source, if the link has ever seen it.
    pub(super) fn members(&self, of: &Linked, observed: &Observed) -> Vhosts {
        let mut members = observed.vhosts.clone().unwrap_or_else(|| {
            let image = self.parts.metadata.image();
            let local = image.vhosts.keys().filter(|_| of.link.source_id.is_some());
            local.cloned().collect()
        });
        members.retain(|vhost| selects(&of.spec, vhost));
        members.extend(of.link.vhosts.keys().cloned());
        members
    }
}

fn status(of: &Linked, observed: &Observed, vhosts: &Vhosts) -> LinkStatus {
    let members: Vec<LinkMember> = vhosts
        .iter()
        .map(|vhost| member(of, observed, vhost))
        .collect();
    let open = || members.iter().filter(|of| of.state != LinkState::Promoted);
    let state = match STATES
        .into_iter()
        .find(|state| open().any(|of| of.state == *state))
    {
        Some(state) => state,
        None if members.is_empty() => outer_state(of, observed).unwrap_or_default(),
        None => LinkState::Promoted,
    };
    let lags: Option<Vec<f64>> = open().map(|of| of.lag_seconds).collect();
    let remaining = members
        .iter()
        .map(|of| of.remaining)
        .fold(0, u64::saturating_add);
    let mut findings = late_messages(of, observed);
    if state != LinkState::Promoted {
        let followed = vhosts.iter().filter(|vhost| of.follows(vhost)).cloned();
        findings.extend(observed.findings(&followed.collect()));
        findings.extend(observed.failure.clone());
    }
    let problem = open()
        .find_map(|of| of.problem.as_ref())
        .or(observed.failure.as_ref());
    let is_empty = observed.vhosts.is_some() && members.is_empty();
    let message =
        match problem.filter(|_| !matches!(state, LinkState::Paused | LinkState::Promoted)) {
            Some(problem) => problem.message.clone(),
            None if is_empty => "no virtual host of the source matches rabbitmq.vhosts".to_owned(),
            None if state == LinkState::Copying && observed.at_ms.is_none() => {
                "the link has not seen its source yet".to_owned()
            }
            None => message(state, remaining),
        };
    // An earlier controller has seen the source, so the first copy may be complete.
    let is_unknown =
        state == LinkState::Copying && observed.at_ms.is_none() && of.link.source_id.is_some();
    LinkStatus {
        state: if is_unknown {
            LinkState::Unknown
        } else {
            state
        },
        message: finding::sentence(&message),
        source_id: of.link.source_id.as_deref().map(str::to_owned),
        lag_seconds: lags.into_iter().flatten().reduce(f64::max),
        remaining,
        copied: members.iter().map(|of| of.copied).sum(),
        offsets_age_seconds: None,
        findings: finding::named(findings, NAMES_MAX),
        members,
    }
}

fn message(state: LinkState, remaining: u64) -> String {
    let remaining = counted(remaining, "message");
    match state {
        LinkState::Promoted => "every virtual host is promoted; delete the link".to_owned(),
        LinkState::Paused => "the link is paused".to_owned(),
        LinkState::Promoting => format!("a promotion drains the source, which has {remaining}"),
        _ => format!("the link follows its source, which has {remaining}"),
    }
}

/// The state that holds for every member that is not promoted.
fn outer_state(of: &Linked, observed: &Observed) -> Option<LinkState> {
    if of.link.is_paused {
        return Some(LinkState::Paused);
    }
    Some(match &observed.failure.as_ref()?.reason {
        reason if *reason == Reason::NeedsCredentials.name() => LinkState::NeedsCredentials,
        reason if *reason == Reason::OtherCluster.name() => LinkState::Stopped,
        _ => LinkState::Unreachable,
    })
}

fn member(of: &Linked, observed: &Observed, vhost: &Arc<str>) -> LinkMember {
    let queues = observed.queues.range((Arc::clone(vhost), "".into())..);
    let queues = queues.take_while(|(name, _)| name.0 == *vhost);
    let queues: Vec<&Tracked> = queues.map(|(_, queue)| queue).collect();
    let mut member = LinkMember {
        name: vhost.to_string(),
        state: LinkState::Promoted,
        copied: queues.iter().map(|queue| queue.copied).sum(),
        ..LinkMember::default()
    };
    if of.is_promoted(vhost) {
        return member;
    }
    let counted = queues.iter().filter(|queue| queue.route != Route::Stays);
    let times = counted.map(|queue| queue.copied_up_to_ms);
    let up_to_ms = times.fold(observed.at_ms.or(of.link.copied_up_to_ms), Option::min);
    member.lag_seconds = up_to_ms.map(|ms| (wall_ms() - ms).max(0) as f64 / 1000.0);
    let remaining = queues.iter().filter_map(|queue| queue.remaining());
    member.remaining = remaining.fold(0, u64::saturating_add);
    // Messages that nobody here asks for stay at the source on purpose.
    let is_on_demand = of.spec.messages == LinkMessages::OnDemand;
    let is_following = observed.at_ms.is_some() && (is_on_demand || up_to_ms.is_some());
    (member.state, member.problem) = match (outer_state(of, observed), standstill(&queues)) {
        (Some(LinkState::Paused), _) => (LinkState::Paused, None),
        (Some(state), _) => (state, observed.failure.clone()),
        (None, Some((state, fault))) => (state, Some(fault)),
        _ if of.is_promoting(vhost) => (LinkState::Promoting, None),
        _ if is_following => (LinkState::Following, None),
        _ => (LinkState::Copying, None),
    };
    member
}

/// One stuck queue stops its virtual host. It is unreachable if all its pumps fail.
fn standstill(queues: &[&Tracked]) -> Option<(LinkState, LinkFinding)> {
    let faults = || queues.iter().filter_map(|queue| queue.fault());
    if let Some(stuck) = faults().find(|fault| fault.reason == Reason::Stuck.name()) {
        return Some((LinkState::Stopped, stuck));
    }
    let pumps = queues.iter().filter(|queue| queue.pump.is_some()).count();
    let failures = faults()
        .filter(|fault| fault.reason == Reason::NotMoving.name())
        .count();
    let first = faults().next().filter(|_| failures == pumps)?;
    Some((LinkState::Unreachable, first))
}

/// Messages in promoted virtual hosts. A stream keeps its messages, so it tells nothing.
fn late_messages(of: &Linked, observed: &Observed) -> Vec<LinkFinding> {
    let late_messages = observed.queues.iter().filter_map(|(name, queue)| {
        let Phase::Promoted { has_failed_over, .. } = of.link.vhosts.get(&name.0)? else {
            return None;
        };
        let count = queue.listed.messages.filter(|count| *count > 0 && !queue.listed.is_stream())?;
        let reason = if *has_failed_over { Reason::LeftAtSource } else { Reason::StrayWrites };
        let message = format!(
            "the source has {}, and the link moves nothing any more; to fetch them, create the link again",
            counted(count, "message")
        );
        Some(warning(reason, &subject(name), message))
    });
    late_messages.collect()
}
