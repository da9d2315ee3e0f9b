//! `raft_*`: the logs of quorum queues. RabbitMQ has one for each queue; here the queues of a shard share one, so
//! the label is `shard`.

use broker_queue::Progress;

use super::super::Api;
use super::exposition::{Exposition, Metric, counter, gauge};

/// What `/metrics/detailed` is asked for.
pub(super) const FAMILY: &str = "ra_metrics";

const TERM: &str = "Current Raft term number";
const LAST: &str = "Raft log last index";
const COMMITTED: &str = "Raft log commit index";
const APPLIED: &str = "Raft log last applied index";

/// Each under its name up to RabbitMQ 4.1 and under that from 4.2 on: there are dashboards for both.
const OF_SHARD: [Metric<Progress>; 8] = [
    counter("raft_term_total", TERM, |of| of.term),
    counter("raft_term", TERM, |of| of.term),
    gauge("raft_log_last_written_index", LAST, |of| of.last_index),
    gauge("raft_last_written_index", LAST, |of| of.last_index),
    gauge("raft_log_commit_index", COMMITTED, |of| of.committed_index),
    gauge("raft_commit_index", COMMITTED, |of| of.committed_index),
    gauge("raft_log_last_applied_index", APPLIED, |of| {
        of.applied_index
    }),
    gauge("raft_last_applied", APPLIED, |of| of.applied_index),
];

/// Over the shards that this broker carries.
pub(super) fn summed(api: &Api, to: &mut Exposition) {
    let shards = api.survey.queues_here().progress();
    for metric in &OF_SHARD {
        to.sum(metric, &shards);
    }
}

/// A sample for each shard that this broker carries.
pub(super) fn one_by_one(api: &Api, to: &mut Exposition) {
    let shards = api.survey.queues_here().progress();
    for metric in &OF_SHARD {
        to.family(metric.kind, metric.name, metric.help);
        for of in &shards {
            let shard = of.shard.0.to_string();
            to.sample(metric.name, &[("shard", &shard)], (metric.value)(of));
        }
    }
}
