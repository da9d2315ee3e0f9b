//! Joins the brokers' parts of one object's history. Pure.
//!
//! The parts are aligned at their last points, so the brokers' wall clocks need not agree.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use api::admin::{History, HistoryOf, HistorySpan};

use crate::series::{self, LED_SHARE};
use crate::store::shape;

/// The partitions of a group that have a series in its history.
const PARTITIONS_MAX: usize = 8;
/// Shares are stored as `f32`.
const SHARE_ERROR_MAX: f64 = 1e-6;

type Line = Vec<Option<f64>>;
pub(crate) type Lines = BTreeMap<String, Line>;

pub(crate) fn empty(span: HistorySpan, now_ms: i64) -> History {
    let (len, step_ms) = shape(span);
    History {
        start_ms: now_ms - (len as i64 - 1) * step_ms,
        step_ms,
        ..History::default()
    }
}

pub(crate) fn join(
    of: &HistoryOf,
    span: HistorySpan,
    parts: &[Lines],
    unanswered: Vec<i32>,
    now_ms: i64,
) -> History {
    let (len, _) = shape(span);
    let line = |name: &str| -> Line {
        let joined = (0..len).map(|index| match of {
            HistoryOf::Cluster | HistoryOf::Exchange { .. } => sum(parts.iter(), name, index),
            HistoryOf::Topic(_) => sum_of_leaders(parts, name, index),
            HistoryOf::Queue { .. } | HistoryOf::Group(_) => {
                parts.iter().find_map(|part| point(part, name, index))
            }
        });
        // Three decimals hide the error of `f32`.
        joined
            .map(|value| Some((value? * 1_000.0).round() / 1_000.0))
            .collect()
    };
    let mut series = Lines::new();
    let sent = parts
        .iter()
        .flat_map(|part| part.keys().map(String::as_str));
    for name in sent
        .chain(series::names(of).iter().copied())
        .filter(|name| *name != LED_SHARE)
    {
        series.entry(name.to_owned()).or_insert_with(|| line(name));
    }
    History {
        series,
        unanswered,
        ..empty(span, now_ms)
    }
}

/// The lines with the highest peaks.
pub(crate) fn highest(
    lines: impl Iterator<Item = (String, Line)>,
) -> impl Iterator<Item = (String, Line)> {
    let mut kept: Vec<(f64, (String, Line))> = Vec::new();
    for line in lines {
        let peak = line.1.iter().flatten().copied().fold(-1.0, f64::max);
        kept.insert(
            kept.partition_point(|(other, _)| *other >= peak),
            (peak, line),
        );
        kept.truncate(PARTITIONS_MAX);
    }
    kept.into_iter().map(|(_, line)| line)
}

fn point(part: &Lines, name: &str, index: usize) -> Option<f64> {
    *part.get(name)?.get(index)?
}

/// Unknown if one term is unknown, or if there is none.
fn sum<'a>(parts: impl Iterator<Item = &'a Lines>, name: &str, index: usize) -> Option<f64> {
    let mut terms = parts.map(|part| point(part, name, index));
    Some(terms.next()?? + terms.sum::<Option<f64>>()?)
}

/// Unknown unless the brokers that answer led all partitions at that time.
fn sum_of_leaders(parts: &[Lines], name: &str, index: usize) -> Option<f64> {
    let leaders = || {
        parts
            .iter()
            .filter(|part| point(part, LED_SHARE, index).is_some())
    };
    let share = sum(leaders(), LED_SHARE, index)?;
    sum(leaders(), name, index).filter(|_| (share - 1.0).abs() < SHARE_ERROR_MAX)
}
