//! `share.auto.offset.reset`: the place where a group begins on a partition.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reset {
    Earliest,
    Latest,
    /// At the first record that is at most this many milliseconds old.
    ByDuration(i64),
}

impl Reset {
    /// `None` for text that Kafka refuses.
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "earliest" => Some(Self::Earliest),
            "latest" => Some(Self::Latest),
            _ => duration_ms(text.strip_prefix("by_duration:")?).map(Self::ByDuration),
        }
    }
}

/// Reads an ISO 8601 duration of the form `PnDTnHnMn.nS`.
fn duration_ms(text: &str) -> Option<i64> {
    let text = text.to_ascii_uppercase();
    let body = text
        .strip_prefix('P')
        .filter(|body| !body.is_empty() && !body.ends_with('T'))?;
    let (mut date, mut time) = body.split_once('T').unwrap_or((body, ""));
    let parts = [
        take(&mut date, 'D', 86_400_000)?,
        take(&mut time, 'H', 3_600_000)?,
        take(&mut time, 'M', 60_000)?,
        take(&mut time, 'S', 1_000)?,
    ];
    (date.is_empty() && time.is_empty()).then(|| parts.into_iter().fold(0, i64::saturating_add))
}

/// Takes the number before `unit` off the front of `text`, in milliseconds. A unit that is absent counts 0.
fn take(text: &mut &str, unit: char, unit_ms: i64) -> Option<i64> {
    let Some((number, rest)) = text.split_once(unit) else {
        return Some(0);
    };
    *text = rest;
    let (whole, fraction) = match number.split_once(['.', ',']) {
        Some(parts) if unit == 'S' => parts,
        _ => (number, ""),
    };
    let whole = whole.parse::<i64>().ok().filter(|whole| *whole >= 0)?;
    let fraction_ms: u16 = format!("{fraction:0<3}").get(..3)?.parse().ok()?;
    Some(
        whole
            .saturating_mul(unit_ms)
            .saturating_add(fraction_ms.into()),
    )
}
