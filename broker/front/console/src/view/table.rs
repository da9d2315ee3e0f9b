//! A table, with at most one page of its rows.

use askama::Template;

use super::unit::count;
use super::{Line, Link, Span, line};
use crate::visit::Visit;

const LIST_ROWS: usize = 100;
/// For a table that shares its page with others.
const PART_ROWS: usize = 25;

#[derive(Template)]
#[template(path = "table.html")]
pub(crate) struct Table {
    pub(super) headings: Vec<Heading>,
    rows: Vec<Vec<Line>>,
    empty: Line,
    footer: Line,
}

pub(super) struct Heading {
    pub(super) title: &'static str,
    pub(super) is_number: bool,
    pub(super) link: Option<Link>,
    /// The value of `aria-sort`.
    pub(super) order: Option<&'static str>,
}

impl Table {
    /// A title that begins with `>` aligns its column to the right. A column without any content is not shown.
    pub(crate) fn new(titles: &[&'static str]) -> Self {
        let heading = |title: &&'static str| Heading {
            title: title.trim_start_matches('>'),
            is_number: title.starts_with('>'),
            link: None,
            order: None,
        };
        Self {
            headings: titles.iter().map(heading).collect(),
            rows: Vec::new(),
            empty: "None.".into(),
            footer: Line::default(),
        }
    }

    pub(crate) fn rows(mut self, rows: impl IntoIterator<Item = Vec<Line>>) -> Self {
        self.rows.extend(rows);
        self
    }

    pub(crate) fn empty(self, text: impl Into<Line>) -> Self {
        Self {
            empty: text.into(),
            ..self
        }
    }

    pub(crate) fn footer(self, footer: Line) -> Self {
        Self { footer, ..self }
    }

    /// Follows the footer of a page of rows.
    pub(crate) fn note(self, note: Line) -> Self {
        Self {
            footer: self.footer.and(note),
            ..self
        }
    }

    /// `cursor` is the parameter with the number of rows to skip. The main table of a page calls it `skip`.
    pub(crate) fn page<T>(
        self,
        visit: &Visit,
        cursor: &str,
        items: &[T],
        row: impl Fn(&T) -> Vec<Line>,
    ) -> Self {
        let size = if cursor == "skip" {
            LIST_ROWS
        } else {
            PART_ROWS
        };
        let last = items.len().saturating_sub(1) / size * size;
        let skip = visit.query.text(cursor).parse().unwrap_or(0).min(last);
        let table = self.rows(items.iter().skip(skip).take(size).map(row));
        if last == 0 {
            return table;
        }
        let end = items.len().min(skip + size);
        table.footer(line![
            Span::muted(format!(
                "{} to {} of {}",
                count(skip + 1),
                count(end),
                count(items.len())
            )),
            (skip > 0).then(|| Span::button(
                "Previous",
                visit.here().with(cursor, skip.saturating_sub(size))
            )),
            (end < items.len()).then(|| Span::button("Next", visit.here().with(cursor, end))),
        ])
    }

    fn columns(&self) -> Vec<(usize, &Heading)> {
        let is_used = |(at, _): &(usize, &Heading)| {
            self.rows
                .iter()
                .any(|row| row.get(*at).is_some_and(|cell| !cell.is_empty()))
        };
        self.headings.iter().enumerate().filter(is_used).collect()
    }
}
