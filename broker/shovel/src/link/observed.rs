//! The controller's knowledge of a link's queues, and their lag. Pure.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::LinkFinding;
use broker_link::Reason;
use model::BrokerId;

use super::finding::{Found, Vhosts, blocker, subject};
use super::protocol::{Orders, Pumping, Report};
use super::stream;
use super::survey::{Listed, Route};
use crate::question::QueueName;
use crate::transfer::State;

#[derive(Default)]
pub(super) struct Observed {
    /// The reason why the last look at the source has failed.
    pub(super) failure: Option<LinkFinding>,
    /// The source's virtual hosts that the spec selects. `None` before the first look.
    pub(super) vhosts: Option<Vhosts>,
    pub(super) queues: BTreeMap<QueueName, Tracked>,
    pub(super) found: Vec<Found>,
    /// The start of the last complete look.
    pub(super) at_ms: Option<i64>,
    /// A promotion has stopped the pumps of these virtual hosts.
    pub(super) held: Vhosts,
    pub(super) product: Option<String>,
    /// The cluster that the queues are of.
    source_id: Option<Arc<str>>,
}

/// A queue in one look at the source.
pub(super) struct Sighting {
    pub(super) listed: Listed,
    pub(super) route: Route,
    /// The offset after a stream's last message.
    pub(super) end: Option<i64>,
}

#[derive(Default)]
pub(super) struct Tracked {
    pub(super) listed: Listed,
    pub(super) route: Route,
    end: Option<i64>,
    /// The first offset of a stream that is not here yet.
    position: Option<i64>,
    pub(super) pump: Option<Pumping>,
    pub(super) copied: u64,
    /// The last counter of each broker.
    counters: BTreeMap<BrokerId, u64>,
    /// An observation's time, and the value of `copied` at which it is wholly here.
    mark: Option<(i64, u64)>,
    pub(super) copied_up_to_ms: Option<i64>,
}

impl Observed {
    /// True if the last look was at another cluster. Its queues are then forgotten.
    pub(super) fn take_source(&mut self, id: Arc<str>) -> bool {
        let is_other = self.source_id.as_ref().is_some_and(|before| *before != id);
        self.source_id = Some(id);
        if is_other {
            (self.queues, self.at_ms) = (BTreeMap::new(), None);
        }
        is_other
    }

    /// The time that the lag's metric counts from with `OnDemand`. A working pump's backlog only waits for consumers here.
    pub(super) fn served_up_to_ms(&self, first_up_to_ms: Option<i64>) -> Option<i64> {
        let queues = self.queues.values();
        let counted = queues.filter(|of| of.route != Route::Stays && !of.is_served());
        let times = counted.map(|of| of.copied_up_to_ms);
        times.fold(self.at_ms.or(first_up_to_ms), Option::min)
    }

    /// A queue that is new since the last look had no message then.
    pub(super) fn take_queues(&mut self, sightings: Vec<Sighting>, first_up_to_ms: Option<i64>) {
        let mut before = std::mem::take(&mut self.queues);
        for Sighting { listed, route, end } in sightings {
            let mut tracked = before.remove(&listed.key()).unwrap_or_else(|| Tracked {
                copied_up_to_ms: self.at_ms.or(first_up_to_ms),
                ..Tracked::default()
            });
            let key = listed.key();
            (tracked.listed, tracked.route, tracked.end) = (listed, route, end);
            self.queues.insert(key, tracked);
        }
    }

    /// Call it after taking reports that were requested after the look. A mark then never understates the lag.
    pub(super) fn end_look(&mut self, at_ms: i64) {
        self.at_ms = Some(at_ms);
        self.queues.values_mut().for_each(|of| of.mark(at_ms));
    }

    /// `None` leaves the brokers with the orders of an earlier controller.
    pub(super) fn orders(&self) -> Option<Orders> {
        self.vhosts.as_ref()?;
        let queues = self.queues.iter();
        let moving = queues.filter(|(name, of)| of.moves() && !self.held.contains(&name.0));
        let order = |(name, of): (&QueueName, &Tracked)| (name.clone(), of.route == Route::Stream);
        Some(moving.map(order).collect())
    }

    pub(super) fn take_reports(&mut self, answers: Vec<(BrokerId, Vec<Report>)>) {
        for tracked in self.queues.values_mut() {
            (tracked.pump, tracked.position) = (None, None);
        }
        for (broker, reports) in answers {
            for report in reports {
                if let Some(tracked) = self.queues.get_mut(&report.queue) {
                    tracked.take(broker, report);
                }
            }
        }
    }

    pub(super) fn within<'a>(
        &'a self,
        vhosts: &'a Vhosts,
    ) -> impl Iterator<Item = (&'a QueueName, &'a Tracked)> {
        let queues = self.queues.iter();
        queues.filter(|(name, _)| vhosts.contains(&name.0))
    }

    /// The findings of the last look, and the faults of the pumps.
    pub(super) fn findings(&self, vhosts: &Vhosts) -> Vec<LinkFinding> {
        let found = self.found.iter();
        let found = found.filter(|(vhost, _)| vhost.as_ref().is_none_or(|of| vhosts.contains(of)));
        let faults = self.within(vhosts).filter_map(|(_, of)| of.fault());
        found
            .map(|(_, finding)| finding.clone())
            .chain(faults)
            .collect()
    }
}

impl Tracked {
    pub(super) fn moves(&self) -> bool {
        matches!(self.route, Route::Queue | Route::Stream)
    }

    fn is_served(&self) -> bool {
        let pump = self.pump.as_ref();
        self.route == Route::Queue && pump.is_some_and(|of| of.state == State::Running)
    }

    /// Messages of the source that are not here. `None` if the source has no figure.
    pub(super) fn remaining(&self) -> Option<u64> {
        match (self.route, self.end, self.position) {
            (Route::Stays, ..) => Some(0),
            (Route::Stream, Some(end), Some(position)) => {
                Some(end.saturating_sub(position).try_into().unwrap_or(0))
            }
            (Route::Stream, Some(_), None) => Some(self.listed.messages.unwrap_or(0).max(1)),
            (Route::Stream, None, _) => self.listed.messages,
            _ => {
                let pending = self.pump.as_ref().map_or(0, |pump| pump.pending);
                self.listed.messages.map(|messages| messages.max(pending))
            }
        }
    }

    fn take(&mut self, broker: BrokerId, report: Report) {
        let before = self.counters.insert(broker, report.moved).unwrap_or(0);
        // A broker that has restarted counts from 0.
        self.copied += report.moved.checked_sub(before).unwrap_or(report.moved);
        self.position = self.position.max(report.position);
        self.pump = report.pump.or_else(|| self.pump.take());
    }

    fn mark(&mut self, at_ms: i64) {
        let at_ms = self.listed.counted_at_ms(at_ms);
        if let Some((marked_ms, _)) = self.mark.take_if(|(_, goal)| *goal <= self.copied) {
            self.copied_up_to_ms = Some(marked_ms);
        }
        match self
            .remaining()
            .map(|left| self.copied.saturating_add(left))
        {
            Some(goal) if goal == self.copied => {
                (self.mark, self.copied_up_to_ms) = (None, Some(at_ms))
            }
            // Other consumers of the source may have brought the goal closer.
            Some(goal) if self.mark.is_none_or(|(_, before)| goal <= before) => {
                self.mark = Some((at_ms, goal));
            }
            _ => {}
        }
    }

    pub(super) fn fault(&self) -> Option<LinkFinding> {
        let (reason, message) = match &self.pump.as_ref()?.state {
            State::Starting | State::Running => return None,
            State::Blocked => (
                Reason::Blocked,
                "this cluster is short of memory or disk, or confirms slowly".to_owned(),
            ),
            State::Refused(why) => (
                Reason::Refused,
                format!("{why}; the messages stay at the source"),
            ),
            State::Failed(why) if stream::is_halt(why) => (Reason::Stuck, why.clone()),
            State::Failed(why) | State::Paused(why) => (Reason::NotMoving, why.clone()),
            // The pump's reason ends with "then restart".
            State::Stuck(why) => (
                Reason::Stuck,
                format!("{why} the queue with `millrace link resync`"),
            ),
        };
        Some(blocker(reason, &subject(&self.listed.key()), message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Looks at a queue with `messages`, of which a broker has `moved` so many in all.
    fn look(observed: &mut Observed, at_ms: i64, messages: Option<u64>, moved: u64) -> Option<i64> {
        let listed = Listed {
            messages,
            ..Listed::default()
        };
        let queue = listed.key();
        let (route, end) = (Route::Queue, None);
        observed.take_queues(vec![Sighting { listed, route, end }], None);
        let report = Report {
            queue: queue.clone(),
            moved,
            position: None,
            pump: None,
        };
        observed.take_reports(vec![(BrokerId(1), vec![report])]);
        observed.end_look(at_ms);
        observed.queues[&queue].copied_up_to_ms
    }

    #[test]
    fn an_observation_counts_when_its_messages_are_here() {
        let observed = &mut Observed::default();
        assert_eq!(look(observed, 1, Some(10), 0), None);
        assert_eq!(look(observed, 2, Some(10), 9), None);
        assert_eq!(look(observed, 3, Some(10), 10), Some(1));
        assert_eq!(look(observed, 4, None, 10), Some(1));
        assert_eq!(look(observed, 5, Some(0), 3), Some(5));
        assert_eq!(observed.queues.values().next().unwrap().copied, 13);
    }

    #[test]
    fn a_backlog_is_overdue_only_while_its_pump_does_not_work() {
        let observed = &mut Observed::default();
        look(observed, 1, Some(0), 0);
        look(observed, 9, Some(10), 0);
        assert_eq!(observed.served_up_to_ms(None), Some(1));
        for (state, up_to_ms) in [(State::Running, 9), (State::Blocked, 1)] {
            observed.queues.values_mut().next().unwrap().pump = Some(Pumping {
                state,
                pending: 0,
                is_consuming: false,
            });
            assert_eq!(observed.served_up_to_ms(None), Some(up_to_ms));
        }
    }

    #[test]
    fn the_progress_at_one_cluster_does_not_count_for_another() {
        let observed = &mut Observed::default();
        assert!(!observed.take_source("first".into()));
        look(observed, 1, Some(0), 0);
        assert!(!observed.take_source("first".into()));
        assert_eq!(look(observed, 2, Some(10), 0), Some(1));
        assert!(observed.take_source("second".into()));
        assert_eq!(look(observed, 3, Some(10), 0), None);
    }
}
