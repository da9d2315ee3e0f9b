//! A long list that the broker filters, sorts and cuts. Only the rows of one page are built.

use super::unit::known;
use super::{Card, Field, Form, Line, Table};
use crate::visit::Visit;

type Figure<'a, T> = Box<dyn Fn(&T) -> Option<f64> + 'a>;

pub(crate) struct List<'a, T> {
    visit: &'a Visit,
    items: Vec<T>,
    columns: Vec<(&'static str, Column<'a, T>)>,
    filter: Form,
}

enum Column<'a, T> {
    Text(Box<dyn Fn(&T) -> Line + 'a>),
    Figure(Figure<'a, T>, fn(f64) -> String),
}

impl<'a, T> List<'a, T> {
    /// Keeps the items whose name contains the parameter `q`, in any case.
    pub(crate) fn new(visit: &'a Visit, mut items: Vec<T>, name: impl Fn(&T) -> &str) -> Self {
        let wanted = visit.query.text("q").trim().to_lowercase();
        if !wanted.is_empty() {
            items.retain(|item| name(item).to_lowercase().contains(&wanted));
        }
        let filter = Form::filter(visit, "Filter").field(Field::text("q", "Name contains"));
        Self {
            visit,
            items,
            columns: Vec::new(),
            filter,
        }
    }

    pub(crate) fn filter(self, field: impl Into<Option<Field>>) -> Self {
        Self {
            filter: self.filter.field(field),
            ..self
        }
    }

    pub(crate) fn text<L: Into<Line>>(
        mut self,
        title: &'static str,
        cell: impl Fn(&T) -> L + 'a,
    ) -> Self {
        self.columns
            .push((title, Column::Text(Box::new(move |item| cell(item).into()))));
        self
    }

    /// A column that sorts the list.
    pub(crate) fn figure(
        mut self,
        title: &'static str,
        unit: fn(f64) -> String,
        figure: impl Fn(&T) -> Option<f64> + 'a,
    ) -> Self {
        self.columns
            .push((title, Column::Figure(Box::new(figure), unit)));
        self
    }

    pub(crate) fn card(self, empty: impl Into<Line>) -> Card {
        let Self {
            visit,
            mut items,
            columns,
            filter,
        } = self;
        let (sort, is_ascending) = (visit.query.text("sort"), visit.query.has("ascending"));
        let unsorted = visit.here().without(&["sort", "ascending", "skip"]);
        let mut table = Table::new(&columns.iter().map(|(title, _)| *title).collect::<Vec<_>>());
        for (heading, (title, column)) in table.headings.iter_mut().zip(&columns) {
            let Column::Figure(figure, _) = column else {
                heading.link = (*title == "Name").then(|| unsorted.clone());
                continue;
            };
            let reverses = if sort == *title && !is_ascending {
                "1"
            } else {
                ""
            };
            (heading.is_number, heading.link) = (
                true,
                Some(
                    unsorted
                        .clone()
                        .with("sort", title)
                        .with("ascending", reverses),
                ),
            );
            if sort == *title {
                heading.order = Some(if is_ascending {
                    "ascending"
                } else {
                    "descending"
                });
                let scale = if is_ascending { 1_000.0 } else { -1_000.0 };
                items.sort_by_cached_key(|item| {
                    figure(item).map_or(i64::MAX, |value| (value * scale) as i64)
                });
            }
        }
        let table = table.page(visit, "skip", &items, |item| {
            let cell = |(_, column): &(_, Column<'a, T>)| match column {
                Column::Text(cell) => cell(item),
                Column::Figure(figure, unit) => known(figure(item), unit).into(),
            };
            columns.iter().map(cell).collect()
        });
        let empty = if visit.query.has("q") {
            "No name contains this text.".into()
        } else {
            empty.into()
        };
        Card::plain().add(filter).add(table.empty(empty))
    }
}
