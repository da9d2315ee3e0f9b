//! Times of the week, such as `Sat,Sun 02:00-06:00`. They are in UTC, because the image has no time zones.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;
use std::sync::LazyLock;

use k8s_openapi::jiff::Timestamp;
use regex::Regex;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
const DAY_MINUTES: i64 = 24 * 60;
/// 1 January 1970 was a Thursday.
const EPOCH_DAY: i64 = 3;

static PATTERN: LazyLock<String> = LazyLock::new(|| {
    let (day, time) = (DAYS.join("|"), "([01][0-9]|2[0-3]):[0-5][0-9]");
    let days = format!("({day})(-({day}))?");
    format!("^({days}(,{days}){{0,6}} )?{time}-{time}$")
});

/// Opens on the named days, or on every day. An end that is not after the start is on the next day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Window {
    text: String,
    /// From Monday on.
    days: [bool; 7],
    start_minute: i64,
    minutes: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "'{0}' is not a window: write it like '02:00-06:00', 'Sat,Sun 02:00-06:00' or 'Mon-Fri 22:00-04:00'"
)]
pub struct Invalid(String);

impl Window {
    #[must_use]
    pub fn is_open(&self, now: Timestamp) -> bool {
        let since_start = now.as_second().div_euclid(60) - self.start_minute;
        let day = (since_start.div_euclid(DAY_MINUTES) + EPOCH_DAY).rem_euclid(7);
        usize::try_from(day).is_ok_and(|day| self.days[day])
            && since_start.rem_euclid(DAY_MINUTES) < self.minutes
    }

    /// `text` matches [`PATTERN`].
    fn read(text: &str) -> Option<Self> {
        let (days, times) = text.split_once(' ').unwrap_or(("Mon-Sun", text));
        let (start, end) = times.split_once('-')?;
        let (start, end) = (minute(start)?, minute(end)?);
        let mut window = Self {
            text: text.to_owned(),
            days: [false; 7],
            start_minute: start,
            minutes: (end - start - 1).rem_euclid(DAY_MINUTES) + 1,
        };
        let index = |name| DAYS.iter().position(|day| *day == name);
        for range in days.split(',') {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let (first, last) = (index(first)?, index(last)?);
            for step in 0..=(last + 7 - first) % 7 {
                window.days[(first + step) % 7] = true;
            }
        }
        Some(window)
    }
}

fn minute(time: &str) -> Option<i64> {
    let (hour, minute) = time.split_once(':')?;
    Some(hour.parse::<i64>().ok()? * 60 + minute.parse::<i64>().ok()?)
}

impl FromStr for Window {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        static SYNTAX: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(&PATTERN).ok());
        let matching = SYNTAX.as_ref().filter(|syntax| syntax.is_match(text));
        (matching.and_then(|_| Self::read(text))).ok_or_else(|| Invalid(text.to_owned()))
    }
}

impl TryFrom<String> for Window {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        text.parse()
    }
}

impl From<Window> for String {
    fn from(window: Window) -> Self {
        window.text
    }
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl JsonSchema for Window {
    fn schema_name() -> Cow<'static, str> {
        "Window".into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": PATTERN.as_str(), "maxLength": 80 })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_is_open_from_its_start_until_before_its_end() {
        // 2 January 2027 is a Saturday.
        for (window, time, open) in [
            ("02:00-06:00", "05T02:00:00", true),
            ("02:00-06:00", "05T01:59:59", false),
            ("02:00-06:00", "05T05:59:59", true),
            ("02:00-06:00", "05T06:00:00", false),
            ("Sat,Sun 02:00-06:00", "02T03:00:00", true),
            ("Sat,Sun 02:00-06:00", "03T03:00:00", true),
            ("Sat,Sun 02:00-06:00", "04T03:00:00", false),
            ("Mon-Fri 22:00-04:00", "02T03:00:00", true),
            ("Mon-Fri 22:00-04:00", "02T23:00:00", false),
            ("Mon-Fri 22:00-04:00", "04T03:00:00", false),
            ("Mon-Fri 22:00-04:00", "04T22:00:00", true),
            ("Sun 23:00-01:00", "04T00:30:00", true),
            ("Sat-Mon,Wed 10:00-11:00", "04T10:00:00", true),
            ("Sat-Mon,Wed 10:00-11:00", "05T10:00:00", false),
            ("Sat-Mon,Wed 10:00-11:00", "06T10:00:00", true),
            ("Sat 00:00-00:00", "02T23:59:59", true),
            ("Sat 00:00-00:00", "03T00:00:00", false),
        ] {
            let now = format!("2027-01-{time}Z").parse().unwrap();
            let parsed: Window = window.parse().unwrap();
            assert_eq!(parsed.is_open(now), open, "{window} at {time}");
        }
    }

    #[test]
    fn other_notations_are_refused_with_examples() {
        for text in [
            "",
            "Sat",
            "2:00-6:00",
            "22:00-24:00",
            "Saturday 02:00-06:00",
            "02:00-06:00 CET",
            "0 2 * * 6",
        ] {
            let error = text.parse::<Window>().unwrap_err().to_string();
            assert!(error.contains("write it like"), "{error}");
        }
    }
}
