//! Decides which brokers take part in the restore of a cluster. No IO.

use std::collections::BTreeMap;
use std::time::Duration;

use machine::metadata::restore::cluster::Attempt;
use model::BrokerId;
use tokio::time::Instant;

use super::Settings;
use super::report::Reports;

/// The registered brokers that do not answer, each with the time from which it has not.
#[derive(Default)]
pub(super) struct Silence(BTreeMap<BrokerId, Instant>);

impl Silence {
    /// Returns the brokers that have not answered for `patience`.
    pub(super) fn observe(
        &mut self,
        silent: Vec<BrokerId>,
        now: Instant,
        patience: Duration,
    ) -> Vec<BrokerId> {
        self.0.retain(|id, _| silent.contains(id));
        let is_lost = |id: &BrokerId| now - *self.0.entry(*id).or_insert(now) >= patience;
        silent.into_iter().filter(is_lost).collect()
    }
}

pub(super) fn silent(
    registered: impl IntoIterator<Item = BrokerId>,
    reports: &Reports,
) -> Vec<BrokerId> {
    let registered = registered.into_iter();
    registered.filter(|id| !reports.contains_key(id)).collect()
}

/// The brokers that get the data, or why the restore waits. It does not wait for the `lost` ones.
pub(super) fn select_brokers(
    settings: &Settings,
    reports: &Reports,
    lost: &[BrokerId],
) -> Result<Vec<BrokerId>, String> {
    let keys = settings.keys();
    if let Some((id, report)) = reports
        .iter()
        .find(|(_, of)| of.keys.as_ref() != Some(&keys))
    {
        return Err(disagreement(*id, report.keys.as_deref(), &keys));
    }
    let present: Vec<BrokerId> = reports.keys().copied().collect();
    let is_missing = |id: &&BrokerId| !present.contains(id) && !lost.contains(id);
    if let Some(id) = settings.named.iter().find(is_missing) {
        return Err(absence(*id));
    }
    match present.is_empty() || present.len() + lost.len() < settings.brokers_min {
        true => Err(format!(
            "{} of {} brokers have started; start the others, or lower millrace.restore.brokers",
            present.len() + lost.len(),
            settings.brokers_min
        )),
        false => Ok(present),
    }
}

/// Whether another attempt would do better: one of its brokers is lost, or one fails while a further broker has come.
pub(super) fn is_outdated(attempt: &Attempt, reports: &Reports, lost: &[BrokerId]) -> bool {
    let mut work = reports.values().filter_map(|of| of.work.get(&attempt.id));
    let has_newcomer = reports.keys().any(|id| !attempt.brokers.contains(id));
    attempt.brokers.iter().any(|id| lost.contains(id))
        || (has_newcomer && work.any(|of| of.has_failed))
}

pub(super) fn absence(id: BrokerId) -> String {
    format!("broker {id} has not registered or does not answer; start it")
}

/// The message about a registered broker that does not answer.
pub(super) fn loss(id: BrokerId, settings: Option<&Settings>) -> String {
    let after = settings.map(|of| format!("{} s of ", of.patience.as_secs()));
    format!(
        "broker {id} does not answer; start it, with an empty disk if its own is lost; after {}millrace.restore.absence.ms the restore goes on without it, if most voters run",
        after.unwrap_or_default()
    )
}

pub(super) fn disagreement(id: BrokerId, theirs: Option<&str>, keys: &str) -> String {
    let theirs = theirs.unwrap_or("nothing");
    format!(
        "broker {id} is set to restore ({theirs}) and not ({keys}); give all brokers the same millrace.restore keys, and restart them"
    )
}

#[cfg(test)]
mod tests {
    use super::super::report::Report;
    use super::super::settings::tests::{URL, read};
    use super::*;

    #[test]
    fn a_restore_begins_when_enough_brokers_wait_with_the_same_keys() {
        let mut settings = read(&[URL, ("brokers", "3")]).unwrap().unwrap();
        settings.named = [BrokerId(0)].into();
        let (same, other) = (Some(settings.keys()), Some("other".to_owned()));
        let call = |brokers: &[(i32, &Option<String>)], lost: &[BrokerId]| {
            let reports = brokers.iter().map(|(id, keys)| {
                let report = Report {
                    keys: (*keys).clone(),
                    ..Report::default()
                };
                (BrokerId(*id), report)
            });
            select_brokers(&settings, &reports.collect(), lost).map(|brokers| brokers.len())
        };
        let four = [(0, &same), (1, &same), (2, &same), (3, &same)];
        assert_eq!(call(&four, &[]), Ok(4));
        assert_eq!(call(&[(1, &same), (2, &same)], &[BrokerId(0)]), Ok(2));
        for (brokers, cause) in [
            (&[(0, &same), (1, &same)][..], "2 of 3"),
            (&[(1, &same), (2, &same), (3, &same)], "broker 0 has not"),
            (&[(0, &same), (1, &same), (2, &other)], "broker 2 is set"),
            (&[(0, &same), (1, &None), (2, &same)], "broker 1 is set"),
        ] {
            assert!(call(brokers, &[]).unwrap_err().contains(cause), "{cause}");
        }
    }

    #[test]
    fn a_broker_is_lost_only_after_a_silence_without_a_break() {
        let (mut silence, start, id) = (Silence::default(), Instant::now(), BrokerId(1));
        let mut lost_at = |second, silent: &[BrokerId]| {
            let now = start + Duration::from_secs(second);
            silence.observe(silent.to_vec(), now, Duration::from_secs(10))
        };
        for (second, silent) in [(0, &[id][..]), (9, &[]), (11, &[id]), (20, &[id])] {
            assert_eq!(lost_at(second, silent), []);
        }
        assert_eq!(lost_at(21, &[id]), [id]);
    }
}
