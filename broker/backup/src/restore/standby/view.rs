//! A standby as the admin API shows it. Pure.

use api::admin::{ClusterRestore, RestorePhase};
use machine::metadata::image::Image;
use machine::metadata::restore::standby::{Standby, Start, Step, TakeOver};
use model::BrokerId;

use super::super::Settings;
use super::super::participants::disagreement;
use super::super::report::Reports;
use super::super::view::{point, time};

/// The age of the applied point.
pub(super) fn lag_seconds(standby: &Standby, now_ms: i64) -> Option<f64> {
    let applied = standby.applied.as_ref()?;
    Some(age_seconds(applied.source.point.time_ms, now_ms))
}

fn age_seconds(time_ms: i64, now_ms: i64) -> f64 {
    now_ms.saturating_sub(time_ms).max(0) as f64 / 1e3
}

pub(in crate::restore) fn standby(
    standby: &Standby,
    settings: Option<&Settings>,
    reports: &Reports,
    now_ms: i64,
) -> ClusterRestore {
    let (store, lag) = (&standby.primary.store, lag_seconds(standby, now_ms));
    let (bytes_done, bytes_total) = bytes(standby, reports);
    let (phase, mut message) = match standby.applied.as_ref().zip(lag) {
        Some((applied, lag)) => (RestorePhase::Following, following(store, applied, lag)),
        None => {
            let (done, total) = (bytes_done >> 20, bytes_total.div_ceil(1 << 20));
            let text =
                format!("the standby copies its first point from {store}: {done} of {total} MiB");
            (RestorePhase::Copying, text)
        }
    };
    message += match standby.start() {
        Some(Start::Promote) => "; it is being promoted",
        Some(Start::FailOver) => "; it is failing over",
        None => "",
    };
    let step = standby.applied.as_ref().or(standby.next.as_ref());
    let of_clock = || crate::clock::disagreement(step?.source.point.time_ms, now_ms);
    ClusterRestore {
        id: None,
        warning: None,
        needs_edit: false,
        phase,
        message,
        problem: problem(standby, settings, reports).or_else(of_clock),
        store: Some(store.clone()),
        point: step.map(|step| point(&step.source)),
        bytes_done,
        bytes_total,
        lag_seconds: lag,
    }
}

fn following(store: &str, applied: &Step, lag: f64) -> String {
    let at = time(applied.source.point.time_ms);
    let mut text = format!("the cluster is a standby of {store}, at {at}, {lag:.1} s behind");
    let source = &applied.source;
    text += &format!(
        "; it follows cluster '{}' in timeline {}",
        source.cluster_id, source.timeline
    );
    if applied.is_final {
        text += "; the primary has handed over, so `millrace restore promote` loses nothing";
    }
    if applied.source.behind > 0 {
        let behind = point(&applied.source).behind;
        text += &format!("; these are as of their last upload: {behind}");
    }
    text
}

/// The bytes that the brokers have, and those that they will have.
fn bytes(standby: &Standby, reports: &Reports) -> (u64, u64) {
    let of_brokers = reports.values().map(|report| {
        let held = report.held_steps.map_or(0, |held_steps| held_steps.bytes);
        let first = standby.next.as_ref().filter(|_| standby.applied.is_none());
        let work = first.and_then(|step| report.work.get(&step.id));
        work.map_or((held, held), |of| {
            (of.bytes.min(of.bytes_total), of.bytes_total)
        })
    });
    of_brokers.fold((0, 0), |sum, of| (sum.0 + of.0, sum.1 + of.1))
}

fn problem(standby: &Standby, settings: Option<&Settings>, reports: &Reports) -> Option<String> {
    let of_broker = |id: &BrokerId| {
        let Some(report) = reports.get(id) else {
            return Some(silence(standby, *id, settings));
        };
        if report.keys.as_ref() != Some(&standby.keys) {
            return Some(disagreement(*id, report.keys.as_deref(), &standby.keys));
        }
        let retried = || report.work.values().find_map(|work| work.problem.as_ref());
        let problem = report.fault.as_ref().or_else(retried);
        problem.map(|problem| format!("broker {id}: {problem}"))
    };
    let of_controller = reports.values().find_map(|report| report.problem.clone());
    let (answering, silent): (Vec<BrokerId>, Vec<BrokerId>) = standby
        .ring
        .iter()
        .partition(|id| reports.contains_key(*id));
    let problem = answering.iter().find_map(of_broker).or(of_controller);
    problem
        .or_else(|| silent.iter().find_map(of_broker))
        .or_else(|| {
            let id = standby.applied.as_ref()?.absent.first()?;
            Some(format!(
                "broker {id} lacks the applied point, and copies its replicas"
            ))
        })
}

fn silence(standby: &Standby, id: BrokerId, settings: Option<&Settings>) -> String {
    let text =
        format!("broker {id} does not answer; start it, with an empty disk if its own is lost");
    let is_absent = standby.newest().is_some_and(|of| of.absent.contains(&id));
    let is_needed = standby.was_primary && standby.applied.is_none();
    match settings.filter(|_| !is_absent && !is_needed) {
        Some(settings) => format!(
            "{text}; after {} s of millrace.restore.absence.ms the standby goes on without it",
            settings.patience.as_secs()
        ),
        None => text,
    }
}

/// Adds how a former standby has started.
pub(in crate::restore) fn note_take_over(shown: &mut ClusterRestore, image: &Image) {
    let both = image.restore.taken_over.zip(shown.point.as_ref());
    let Some((TakeOver { order, is_lossless }, point)) = both else {
        return;
    };
    if is_lossless {
        shown.lag_seconds = Some(0.0);
        shown.message = format!(
            "the cluster was promoted at the primary's final point, {}",
            time(point.time_ms)
        );
        if image.is_restore_held() {
            shown.message += "; it is held as the primary was, until `millrace restore finish`";
        }
    } else {
        let lag = age_seconds(point.time_ms, order.at_ms);
        shown.lag_seconds = Some(lag);
        shown.message += &format!(
            "; it failed over {lag:.1} s after that point, and lacks the primary's later writes"
        );
    }
}
