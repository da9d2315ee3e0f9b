//! Times as people type them, for the console and the command line alike.

/// The forms that [`parse_ms`] takes, for an error.
pub const FORMS: &str = "an age such as 15m, 2h or 7d, or a time such as 2026-07-31 12:00 (UTC)";

const UNITS: [(char, i64); 5] = [
    ('s', 1_000),
    ('m', 60_000),
    ('h', 3_600_000),
    ('d', 86_400_000),
    ('D', 86_400_000),
];

/// An age or a time, in milliseconds since 1970. A time without a zone is UTC.
#[must_use]
pub fn parse_ms(text: &str, now_ms: i64) -> Option<i64> {
    let text = text.trim().trim_end_matches(" UTC");
    let age_ms = UNITS.into_iter().find_map(|(unit, ms)| {
        Some(i64::from(text.strip_suffix(unit)?.trim().parse::<u32>().ok()?) * ms)
    });
    let in_utc = || jiff::tz::Offset::UTC.to_timestamp(text.parse().ok()?).ok();
    let time = || {
        Some(
            text.parse::<jiff::Timestamp>()
                .ok()
                .or_else(in_utc)?
                .as_millisecond(),
        )
    };
    Some(age_ms.map(|age_ms| now_ms - age_ms).or_else(time)?.max(0))
}
