//! Decides from two brokers' statements whether they may talk. Both sides come to matching verdicts.

#[cfg(test)]
mod tests;

use machine::metadata::restarted::Kept;
use model::BrokerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::history::{Course, History, Seen};
use crate::plan::Order;

/// One broker's account of itself, for one peer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Statement {
    pub(crate) history: History,
    /// The last life of the history is this process.
    pub(crate) is_registered: bool,
    /// It holds a lease.
    pub(crate) is_serving: bool,
    /// The directory has no past that a recovery could have left out.
    pub(crate) is_new: bool,
    /// How much of its last life's data it has. `None` once this life has registered, which tells the metadata.
    #[serde(default)]
    pub(crate) kept: Option<Kept>,
    /// See [`crate::record::Record::origin`].
    #[serde(default)]
    pub(crate) origin: Option<Uuid>,
    /// Its configuration names it among the voters.
    #[serde(default)]
    pub(crate) is_voter: bool,
    /// The latest forced recovery.
    pub(crate) order: Option<Order>,
    /// Its knowledge of that peer.
    pub(crate) seen: Seen,
}

/// Why a broker must stop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Stop {
    #[error(
        "this data directory is older than broker {0} has seen it: it is a restored snapshot, a clone or a replaced disk, or the end of its write-ahead log is damaged. If a newer copy of the directory exists, start the broker on that copy. Otherwise start it again: it keeps its files, and rejoins as a broker that has lost data"
    )]
    WentBack(BrokerId),
    #[error(
        "the cluster has gone on without this data directory, by the forced recovery '{0}'. Save the messages that you need with `millrace dump`, then start the broker with an empty directory"
    )]
    Fenced(String),
    #[error(
        "broker {0} has served from an older copy of its data directory, so this directory may hold acknowledged data that the running cluster lacks. To keep the running cluster, save the messages with `millrace dump`, then start this broker with an empty directory. To go on from this directory, stop the other brokers, start this one, and see `millrace cluster recover --dry-run`"
    )]
    HoldsForgotten(BrokerId),
    #[error(
        "this broker has served from an older copy of its data directory, and broker {0} serves the original history. Save the messages that you need with `millrace dump`, then start the broker with an empty directory"
    )]
    SecondHistory(BrokerId),
    #[error(
        "this data directory is from an earlier cluster: the voters have lost their disks, and broker {0} serves new metadata. Save the messages that you need with `millrace dump`, then start the broker with an empty directory"
    )]
    EarlierCluster(BrokerId),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The broker takes over the peer's order if that is newer.
    Admit,
    /// With the reason, for the log.
    Refuse(&'static str),
    Stop(Stop),
}

impl Statement {
    fn is_left_out_by(&self, order: &Order) -> bool {
        let incarnation = self.history.incarnation;
        let is_lost = order.lost.iter().any(|(_, lost)| *lost == incarnation);
        is_lost
            || (order.is_newer_than(self.order.as_ref())
                && !self.is_new
                && !order.keeps(incarnation))
    }
}

const OTHER_ORIGIN: &str = "its metadata are those of another cluster with the same id";
const UNCONFIRMED_RECOVERY: &str = "it reports a forced recovery that no broker at a known address has confirmed; if it is a clone, stop it; otherwise add its address to millrace.cluster.brokers";

/// As [`judge`], for a peer that has dialed this broker. It may be a clone of the cluster that was recovered elsewhere.
/// So a broker with data takes a recovery only from the peers at its known addresses. An empty broker admits the caller,
/// because it would otherwise begin a second cluster if its configuration does not name the survivor.
pub(crate) fn judge_caller(own: &Statement, peer: BrokerId, theirs: &Statement) -> Verdict {
    let order = theirs.order.as_ref();
    let is_empty = own.is_new && !own.history.is_cut;
    if !is_empty && order.is_some_and(|order| order.is_newer_than(own.order.as_ref())) {
        return Verdict::Refuse(UNCONFIRMED_RECOVERY);
    }
    match judge(own, peer, theirs) {
        Verdict::Stop(Stop::EarlierCluster(_)) => Verdict::Refuse(OTHER_ORIGIN),
        verdict => verdict,
    }
}

pub(crate) fn judge(own: &Statement, peer: BrokerId, theirs: &Statement) -> Verdict {
    if let Some(order) = theirs
        .order
        .as_ref()
        .filter(|order| own.is_left_out_by(order))
    {
        return Verdict::Stop(Stop::Fenced(order.name.clone()));
    }
    if own
        .order
        .as_ref()
        .is_some_and(|order| theirs.is_left_out_by(order))
    {
        return Verdict::Refuse("a forced recovery has fenced its data directory");
    }
    let orders = own.order.as_ref().zip(theirs.order.as_ref());
    if orders.is_some_and(|(ours, theirs)| ours.number == theirs.number && ours.id != theirs.id) {
        return Verdict::Refuse(
            "it belongs to another forced recovery; keep one side, and start the other's brokers with empty directories",
        );
    }
    // A forced recovery may begin the metadata anew, so origins count only under the same order.
    let order_id = |statement: &Statement| statement.order.as_ref().map(|order| order.id);
    let origins = own.origin.zip(theirs.origin);
    if order_id(own) == order_id(theirs) && origins.is_some_and(|(ours, theirs)| ours != theirs) {
        // A broker without a vote can get a lease from the voters of either cluster.
        let is_in_charge = |statement: &Statement| statement.is_voter && statement.is_serving;
        return match is_in_charge(theirs) && !is_in_charge(own) {
            true => Verdict::Stop(Stop::EarlierCluster(peer)),
            false => Verdict::Refuse(OTHER_ORIGIN),
        };
    }
    match (
        theirs.seen.course(&own.history),
        own.seen.course(&theirs.history),
    ) {
        (Course::Continues, Course::Continues) => Verdict::Admit,
        (Course::WentBack, _) => Verdict::Stop(Stop::WentBack(peer)),
        (_, Course::WentBack) => Verdict::Refuse("its data directory went back in time"),
        (Course::Forked, _) if theirs.is_serving => Verdict::Stop(Stop::SecondHistory(peer)),
        (_, Course::Forked) if !own.is_serving => Verdict::Stop(Stop::HoldsForgotten(peer)),
        (_, Course::Forked) => {
            Verdict::Refuse("it has served from an older copy of its data directory")
        }
        (Course::Forked, _) => Verdict::Refuse(
            "it may hold data that this cluster lacks, because this broker has served from an older copy of its data directory; see its log",
        ),
    }
}
