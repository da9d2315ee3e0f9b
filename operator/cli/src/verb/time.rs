//! The value of a flag that takes an age or a time.

pub(super) fn ms(text: &str) -> Result<i64, String> {
    let time_ms = api::time::parse_ms(text, jiff::Timestamp::now().as_millisecond());
    time_ms.ok_or_else(|| format!("write {}", api::time::FORMS))
}

/// As [`ms`], for a flag that also takes `others`.
pub(super) fn ms_or(text: &str, others: &str) -> Result<i64, String> {
    ms(text).map_err(|_| format!("expected {others}, {}", api::time::FORMS))
}
