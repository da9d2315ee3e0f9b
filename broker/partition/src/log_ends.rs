//! Tells the controller where the logs of offline partitions end.

use broker_metadata::LogEnds;
use broker_peer::{Encode, Json, Mesh};
use machine::metadata::longest::LogEnd;

use super::{Handle, Roster};

pub(super) fn serve(mesh: &Mesh, roster: Roster) {
    mesh.serve_questions(move |LogEnds(partitions)| {
        let ends = partitions
            .iter()
            .map(|(place, epoch)| log_end(&roster.get(*place)?, *epoch));
        std::future::ready(Some(Json::encode(&ends.collect::<Vec<_>>())))
    });
}

/// A replica that has not heard of that partition epoch may still write to its log.
fn log_end(replica: &Handle, partition_epoch: i32) -> Option<LogEnd> {
    let shared = &replica.0;
    let is_current = shared.snapshot.read().partition_epoch >= partition_epoch;
    is_current.then(|| LogEnd::new(shared.reader.end_offset(), &shared.reader.epochs()))
}
