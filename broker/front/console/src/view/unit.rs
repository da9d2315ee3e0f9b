//! Numbers with their units.

use std::fmt::Display;

use serde::Serialize;

/// An unknown figure is a dash, never 0.
pub(crate) fn known<T>(value: Option<T>, unit: impl Fn(T) -> String) -> String {
    value.map_or_else(|| "–".to_owned(), unit)
}

pub(crate) fn count(number: impl Display) -> String {
    let mut text = number.to_string();
    let first = usize::from(text.starts_with(['-', '+']));
    for at in (first + 1..text.len().saturating_sub(2)).rev().step_by(3) {
        text.insert(at, ',');
    }
    text
}

/// `1 queue`, `2 queues`.
pub(crate) fn counted(number: impl Display, noun: &str) -> String {
    let number = count(number);
    format!("{number} {noun}{}", if number == "1" { "" } else { "s" })
}

pub(crate) fn rate(per_second: f64) -> String {
    match per_second {
        ..=0.0 => "0/s".to_owned(),
        ..0.05 => "<0.1/s".to_owned(),
        ..9.95 => format!("{per_second:.1}/s"),
        _ => format!("{}/s", count(per_second.round())),
    }
}

pub(crate) fn bytes(bytes: u64) -> String {
    let mut units = [("TiB", 40), ("GiB", 30), ("MiB", 20), ("KiB", 10)].into_iter();
    match units.find(|(_, shift)| bytes >> shift > 0) {
        Some((unit, shift)) => format!("{:.1} {unit}", bytes as f64 / (1_u64 << shift) as f64),
        None => format!("{bytes} B"),
    }
}

pub(crate) fn seconds(seconds: f64) -> String {
    let whole = seconds.round() as u64;
    let two = |large: u64, unit: &str, small: u64, part: &str| match small {
        0 => format!("{} {unit}", count(large)),
        _ => format!("{} {unit} {small} {part}", count(large)),
    };
    match whole {
        0 if seconds >= 0.05 => format!("{seconds:.1} s"),
        0..60 => format!("{whole} s"),
        60..3_600 => two(whole / 60, "min", whole % 60, "s"),
        3_600..86_400 => two(whole / 3_600, "h", whole % 3_600 / 60, "min"),
        _ => two(whole / 86_400, "d", whole % 86_400 / 3_600, "h"),
    }
}

pub(crate) fn age(then_ms: i64, now_ms: i64) -> String {
    seconds(now_ms.saturating_sub(then_ms) as f64 / 1_000.0)
}

pub(crate) fn time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map_or_else(
        |_| ms.to_string(),
        |time| time.strftime("%Y-%m-%d %H:%M:%S UTC").to_string(),
    )
}

pub(crate) fn joined<T: Display>(items: impl IntoIterator<Item = T>) -> String {
    items
        .into_iter()
        .map(|item| item.to_string())
        .collect::<Vec<_>>()
        .join(", ")
}

/// The name that an enum has in the APIs.
pub(crate) fn word(value: &impl Serialize) -> String {
    crate::input::plain(&serde_json::to_value(value).unwrap_or_default())
}
