//! A chart over time. `chart.js` draws it.

use api::admin::History;
use serde::Serialize;

use super::{Block, Card, Span};
use crate::visit::Visit;

#[derive(Serialize)]
pub(crate) struct Chart<'a> {
    #[serde(skip)]
    history: &'a History,
    /// `rate`, `seconds`, `bytes` or `count`.
    unit: &'static str,
    start_ms: i64,
    step_ms: i64,
    series: Vec<(String, Vec<Option<f64>>)>,
    /// Horizontal lines.
    marks: Vec<(&'static str, f64)>,
}

impl<'a> Chart<'a> {
    pub(crate) fn new(history: &'a History, unit: &'static str) -> Self {
        Self {
            history,
            unit,
            start_ms: history.start_ms,
            step_ms: history.step_ms,
            series: Vec::new(),
            marks: Vec::new(),
        }
    }

    pub(crate) fn series(mut self, name: &str, label: &str) -> Self {
        if let Some(points) = self
            .history
            .series
            .get(name)
            .filter(|points| points.iter().any(Option::is_some))
        {
            let rounded = points
                .iter()
                .map(|point| point.map(|value| (value * 100.0).round() / 100.0));
            self.series
                .push((api::escape::line(label), rounded.collect()));
        }
        self
    }

    pub(crate) fn mark(mut self, label: &'static str, value: Option<f64>) -> Self {
        self.marks.extend(value.map(|value| (label, value)));
        self
    }

    pub(crate) fn card(self, visit: &Visit, title: &str) -> Card {
        let is_day = visit.query.text("span") == "day";
        Card::new(title)
            .action(Span::choice("Hour", visit.here().with("span", ""), !is_day))
            .action(Span::choice(
                "Day",
                visit.here().with("span", "day"),
                is_day,
            ))
            .add(Block::Chart(
                serde_json::to_string(&self).unwrap_or_default(),
            ))
    }
}
