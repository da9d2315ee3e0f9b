//! Named backups: the request for a `Backup`, and the status that follows from the answer.

use api::admin::{NamedBackup, NamedBackupSpec, NamedBackupState};
use crds::backup::{Backup, BackupStatus};
use crds::condition::Summary;
use crds::duration::Duration;

use super::Refusal;
use crate::declared::Cause;
use crate::status::time;

#[must_use]
pub fn request(backup: &Backup) -> NamedBackupSpec {
    NamedBackupSpec {
        keep_ms: backup.spec.keep.map(Duration::as_millis),
    }
}

/// A named backup keeps the data of every namespace, and the names of a cluster are not divided between namespaces.
///
/// # Errors
/// The resource names a cluster of another namespace.
pub fn check_namespace(backup: &Backup) -> Result<(), Refusal> {
    let cluster = backup.spec.cluster_ref.namespace.as_ref();
    match cluster.zip(backup.metadata.namespace.as_ref()) {
        Some((cluster, own)) if cluster != own => Err(Refusal {
            field: "clusterRef.namespace",
            reason: "OtherNamespace",
            message: format!(
                "a Backup keeps the data of the whole cluster: create it in the namespace {cluster}"
            ),
        }),
        _ => Ok(()),
    }
}

/// Whether the name no longer stands for the recorded point. A new point under the name would pass for that one.
pub(crate) fn is_lost(recorded: &BackupStatus, known: Option<&NamedBackup>) -> bool {
    let is_other = |known: &NamedBackup| {
        (known.point).is_some_and(|point| time(point.time_ms) != recorded.point)
    };
    recorded.point.is_some() && known.is_none_or(is_other)
}

/// `timeline` is the cluster's present one. Without it, nothing shows that the point is still kept.
pub(crate) fn lost(recorded: &BackupStatus, timeline: Option<&str>) -> Summary {
    let point = words(recorded);
    let timelines = recorded.timeline.as_deref().zip(timeline);
    if timelines.is_some_and(|(then, now)| then != now) {
        return earlier(&point);
    }
    let message = format!(
        "the cluster no longer has {point} under this name; delete this resource, and create it again for a new point"
    );
    Cause::new("Forgotten", message).stalled()
}

fn earlier(point: &str) -> Summary {
    Summary::Ready {
        reason: "EarlierTimeline",
        message: format!(
            "{point} is in an earlier timeline, which the cluster neither deletes nor checks; `millrace backup verify` checks it"
        ),
    }
}

fn words(status: &BackupStatus) -> String {
    let point = status.point.as_ref().map(|time| time.0.to_string());
    format!("the point of {}", point.unwrap_or_default())
}

pub fn report(named: &NamedBackup) -> (BackupStatus, Summary) {
    let status = BackupStatus {
        point: named.point.and_then(|point| time(point.time_ms)),
        timeline: named.timeline.clone(),
        keep_until: named.keep_until_ms.and_then(time),
        ..BackupStatus::default()
    };
    let (point, until) = (words(&status), status.keep_until.as_ref());
    let until = until.map_or_else(|| "it is deleted".to_owned(), |time| time.0.to_string());
    let ready = |reason, message| Summary::Ready { reason, message };
    let summary = match named.state {
        NamedBackupState::Ready => ready("Taken", format!("{point} is kept until {until}")),
        NamedBackupState::Damaged => {
            let message = format!(
                "{point} needs a missing or damaged object, which `millrace backup verify` names; put it back, or create another Backup"
            );
            Cause::new("Damaged", message).stalled()
        }
        NamedBackupState::Expired => ready("Expired", format!("{point} is no longer kept")),
        NamedBackupState::EarlierTimeline => earlier(&point),
        NamedBackupState::Pending | NamedBackupState::Unknown => {
            let message = "the backup waits for the next whole point; the condition BackupHealthy of the cluster shows a delay";
            Cause::new("AwaitingPoint", message).reconciling()
        }
    };
    (status, summary)
}

#[cfg(test)]
mod tests {
    use api::admin::BackupPoint;

    use super::*;

    #[test]
    fn a_lost_name_is_ready_only_if_the_cluster_has_another_timeline() {
        let recorded = BackupStatus {
            timeline: Some("a".to_owned()),
            ..BackupStatus::default()
        };
        let is_ready = |timeline| matches!(lost(&recorded, timeline), Summary::Ready { .. });
        assert_eq!(
            [Some("b"), Some("a"), None].map(is_ready),
            [true, false, false]
        );
    }

    #[test]
    fn a_backup_is_ready_once_it_has_a_point_and_stays_so_when_that_expires() {
        let mut named = NamedBackup {
            name: "nightly".to_owned(),
            state: NamedBackupState::Pending,
            timeline: None,
            point: None,
            keep_ms: Some(60_000),
            keep_until_ms: None,
        };
        let told = |named: &NamedBackup| {
            let ready = report(named).1.findings().remove(0);
            (ready.holds, ready.reason)
        };
        assert_eq!(told(&named), (Some(false), "AwaitingPoint".to_owned()));
        named.point = Some(BackupPoint {
            number: 1,
            time_ms: 1_500,
        });
        (named.state, named.keep_until_ms) = (NamedBackupState::Ready, Some(61_500));
        assert_eq!(told(&named), (Some(true), "Taken".to_owned()));
        let (status, _) = report(&named);
        assert!(!is_lost(&status, Some(&named)) && is_lost(&status, None));
        assert!(!is_lost(&BackupStatus::default(), None));
        assert_eq!(
            (status.point, status.keep_until),
            (time(1_000), time(61_000))
        );
        named.state = NamedBackupState::Expired;
        assert_eq!(told(&named), (Some(true), "Expired".to_owned()));
    }
}
