//! Tells the controller where the logs of offline partitions end.

use broker_metadata::LogEnds;
use broker_peer::{Encode, Json, Mesh};
use machine::metadata::longest::{DAMAGE_LEVEL, LogEnd};
use model::TopicPartition;

use super::Roster;

pub(super) fn serve(mesh: &Mesh, metadata: broker_metadata::Handle, roster: Roster) {
    mesh.serve_questions(move |LogEnds(partitions)| {
        let reports_damage = metadata.image().level >= DAMAGE_LEVEL;
        let ends = partitions
            .iter()
            .map(|(place, epoch)| log_end(&roster, *place, *epoch, reports_damage));
        std::future::ready(Some(Json::encode(&ends.collect::<Vec<_>>())))
    });
}

/// A replica that has not heard of that partition epoch may still write to its log.
pub(super) fn log_end(
    roster: &Roster,
    place: TopicPartition,
    partition_epoch: i32,
    reports_damage: bool,
) -> Option<LogEnd> {
    let Some(replica) = roster.get(place) else {
        return (reports_damage && roster.is_damaged(place)).then_some(LogEnd::DAMAGED);
    };
    let shared = &replica.0;
    let is_current = shared.snapshot.read().partition_epoch >= partition_epoch;
    is_current.then(|| LogEnd::new(shared.reader.end_offset(), &shared.reader.epochs()))
}
