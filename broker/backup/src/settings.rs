//! The keys of the object store and of the backup.

use std::collections::BTreeMap;
use std::time::Duration;

use archive::Location;
use broker_config::Problem;
use glob::Pattern;

const ENABLE: &str = "millrace.backup.enable";
const INTERVAL: &str = "millrace.backup.interval.ms";
const WINDOW: &str = "millrace.backup.window.ms";
const EXCLUDE: &str = "millrace.backup.exclude";
const HOLD: &str = "millrace.backup.hold.ms";
const GRACE: &str = "millrace.backup.deletion.grace.ms";

const SECOND: u64 = 1_000;
const HOUR: u64 = 3_600 * SECOND;
const YEAR: u64 = 366 * 24 * HOUR;
/// Points are overdue after three intervals, but not before this.
const OVERDUE_MS_MIN: i64 = 60_000;
/// The store is verified once in so many intervals, or so many times in a grace period without a backup.
/// Either is 8 minutes at most by default, which leaves a round 2 minutes of the 10 within which a loss is noticed.
const VERIFICATION_INTERVALS: u32 = 48;
const VERIFICATIONS_IN_GRACE: u32 = 8;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Settings {
    pub(crate) store: Option<Location>,
    /// Set while the backup is on.
    pub(crate) schedule: Option<Schedule>,
    /// That of the schedule. Tiering needs it also while the backup is off.
    pub(crate) grace: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Schedule {
    pub(crate) interval: Duration,
    pub(crate) window: Duration,
    /// Topics whose records are left out.
    pub(crate) exclude: Vec<Pattern>,
    /// A broker's writers wait this long for the other brokers at most.
    pub(crate) hold: Duration,
    /// An object is deleted when it has been garbage for this long.
    pub(crate) grace: Duration,
}

impl Settings {
    /// The cluster's own store.
    pub fn store(&self) -> Option<&Location> {
        self.store.as_ref()
    }

    /// The time between two verifications of the store. It grows with the time between the other requests.
    pub(crate) fn verification_period(&self) -> Duration {
        let period = match &self.schedule {
            Some(schedule) => schedule.interval * VERIFICATION_INTERVALS,
            None => self.grace / VERIFICATIONS_IN_GRACE,
        };
        period.clamp(
            Duration::from_millis(SECOND),
            Duration::from_millis(24 * HOUR),
        )
    }

    /// # Errors
    /// A value is not valid, or the backup is on without a store.
    pub fn read(settings: &BTreeMap<String, String>) -> Result<Self, Problem> {
        let store = Location::read(settings, "millrace.object.store.")
            .map_err(|invalid| problem(&invalid.key, &invalid.value, &invalid.reason))?;
        let schedule = Schedule::read(settings)?;
        let enable = settings.get(ENABLE).map_or("false", |value| value.trim());
        let is_enabled = match enable.to_ascii_lowercase().as_str() {
            "true" => true,
            "false" | "" => false,
            _ => return Err(problem(ENABLE, enable, "give true or false")),
        };
        if is_enabled && store.is_none() {
            let reason = "a backup needs a store; set millrace.object.store.url";
            return Err(problem(ENABLE, enable, reason));
        }
        Ok(Self {
            store,
            grace: schedule.grace,
            schedule: is_enabled.then_some(schedule),
        })
    }
}

impl Schedule {
    pub(crate) fn read(settings: &BTreeMap<String, String>) -> Result<Self, Problem> {
        let millis = |key: &str, default: u64, (min, max): (u64, u64)| {
            let value: u64 = broker_config::Settings(settings).count(key, default)?;
            if !(min..=max).contains(&value) {
                let reason = format!("give a number of milliseconds from {min} to {max}");
                return Err(problem(key, &value.to_string(), &reason));
            }
            Ok(Duration::from_millis(value))
        };
        let patterns = settings.get(EXCLUDE).map_or("", String::as_str);
        let patterns = patterns.split(',').map(str::trim);
        let exclude = patterns.filter(|text| !text.is_empty()).map(|text| {
            let reason = "give topic names with the wildcards * and ?, separated by commas";
            Pattern::new(text).map_err(|_| problem(EXCLUDE, text, reason))
        });
        Ok(Self {
            interval: millis(INTERVAL, 10 * SECOND, (100, 24 * HOUR))?,
            window: millis(WINDOW, 168 * HOUR, (SECOND, 100 * YEAR))?,
            exclude: exclude.collect::<Result<_, _>>()?,
            hold: millis(HOLD, 25, (5, SECOND))?,
            grace: millis(GRACE, HOUR, (100, YEAR))?,
        })
    }

    pub(crate) fn excludes(&self, topic: &str) -> bool {
        self.exclude.iter().any(|pattern| pattern.matches(topic))
    }

    /// A longer time without a point is a gap in the window.
    pub(crate) fn overdue_ms(&self) -> i64 {
        OVERDUE_MS_MIN.max(3 * millis(self.interval))
    }
}

pub(crate) fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

fn problem(key: &str, value: &str, reason: &str) -> Problem {
    Problem::Value {
        key: key.to_owned(),
        value: value.to_owned(),
        reason: reason.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pairs: &[(&str, &str)]) -> Result<Settings, String> {
        let pairs = pairs.iter().map(|&(key, value)| (key.into(), value.into()));
        Settings::read(&pairs.collect()).map_err(|problem| problem.to_string())
    }

    #[test]
    fn a_backup_without_a_store_is_refused() {
        let refusal = read(&[(ENABLE, "true")]).unwrap_err();
        assert!(refusal.contains("millrace.object.store.url"), "{refusal}");
    }

    #[test]
    fn bad_values_are_refused_also_while_the_backup_is_off() {
        for (key, value) in [
            (ENABLE, "yes"),
            (INTERVAL, "99"),
            (HOLD, "1001"),
            (EXCLUDE, "a["),
        ] {
            assert!(read(&[(key, value)]).unwrap_err().contains(key), "{key}");
        }
    }

    #[test]
    fn the_store_is_verified_within_eight_minutes_by_default() {
        let url = ("millrace.object.store.url", "file:///store");
        for enable in ["true", "false"] {
            let settings = read(&[url, (ENABLE, enable)]).unwrap();
            assert!((400..=480).contains(&settings.verification_period().as_secs()));
        }
    }

    #[test]
    fn a_dot_in_an_exclusion_is_a_dot() {
        let settings = [(EXCLUDE.to_owned(), "logs.*, tmp".to_owned())].into();
        let schedule = Schedule::read(&settings).unwrap();
        let excluded = ["logs.a", "logsa", "tmp", "tmp2"].map(|name| schedule.excludes(name));
        assert_eq!(excluded, [true, false, true, false]);
    }
}
