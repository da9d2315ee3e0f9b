//! The beginning and the end of a restored cluster's hold: `spec.finishRestore`, and an event for each.

use api::admin;
use crds::broker_cluster::{RestorePhase, RestoreStatus};
use kube::ResourceExt;

use super::pass::Pass;
use super::view::View;
use crate::desk::Note;
use crate::error::{Doing, Error};

/// Runs after the restore is observed.
pub(super) async fn step(pass: &mut Pass<'_>, view: &View) -> Result<(), Error> {
    let stored = pass.object.status.as_ref();
    let before = stored.and_then(|status| status.restore.as_ref());
    if let Some(note) = event(before, pass.status.restore.as_ref()) {
        pass.took(note).await;
    }
    let order = pass.object.spec.finish_restore.as_deref();
    if pass.is_paused() || !(view.restore.as_ref()).is_some_and(|seen| is_due(order, seen)) {
        return Ok(());
    }
    let namespace = pass.object.namespace().unwrap_or_default();
    let brokers = pass.desk.directory.admin(&namespace, &view.name)?;
    let answer = Box::pin(brokers.finish_restore()).await;
    answer.doing("finish the restore")?;
    pass.more = true;
    Ok(())
}

/// The order names its restore. Otherwise one that stays in the manifest would let the data of the next restore expire unseen.
fn is_due(order: Option<&str>, seen: &admin::ClusterRestore) -> bool {
    seen.phase == admin::RestorePhase::Held && order.is_some() && order == seen.id.as_deref()
}

fn event(before: Option<&RestoreStatus>, now: Option<&RestoreStatus>) -> Option<Note> {
    use RestorePhase::{Copying, Finished, Following, Held, Preparing};
    let (now, before) = (now?, before.map(|status| status.phase));
    let point = now.point.as_ref()?.0;
    let (reason, message) = match (before, now.phase) {
        (Some(Following), Held | Finished) => ("TookOver", "the standby serves the data"),
        (None | Some(Preparing | Copying), Held | Finished) => {
            ("Restored", "the cluster serves the data")
        }
        (Some(Held), Finished) => ("RestoreFinished", "retention and TTLs apply to the data"),
        _ => return None,
    };
    Some(Note::normal(reason, format!("{message} of {point}")))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn only_the_id_of_the_held_restore_finishes_it() {
        for (order, id, phase, expected) in [
            (Some("a"), Some("a"), "held", true),
            (Some("a"), Some("b"), "held", false),
            (None, None, "held", false),
            (Some("a"), Some("a"), "copying", false),
        ] {
            let seen = json!({ "id": id, "phase": phase, "message": "", "bytes_done": 0, "bytes_total": 0 });
            let seen = from_value(seen).unwrap();
            assert_eq!(is_due(order, &seen), expected, "{order:?} {id:?} {phase}");
        }
    }

    #[test]
    fn each_change_of_the_hold_is_one_event() {
        let status = |phase| {
            let status = json!({ "phase": phase, "percent": 100, "point": "2027-01-05T09:30:00Z" });
            from_value::<RestoreStatus>(status).unwrap()
        };
        for (before, now, expected) in [
            (None, "Held", Some("Restored")),
            (Some("Copying"), "Held", Some("Restored")),
            (Some("Held"), "Held", None),
            (Some("Held"), "Finished", Some("RestoreFinished")),
            (Some("Copying"), "Following", None),
            (Some("Following"), "Finished", Some("TookOver")),
        ] {
            let note = event(before.map(status).as_ref(), Some(&status(now)));
            assert_eq!(note.map(|note| note.reason), expected, "{before:?} {now}");
        }
    }
}
