//! What a request asks of a list: an order, some columns, a page.

use std::cmp::Ordering;
use std::fmt::Display;

use axum::Json;
use axum::http::StatusCode;
use machine::policy::Pattern;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::Failure;

/// Items on a page, where the request does not say, and at most; both are RabbitMQ's.
const PAGE_SIZE: usize = 100;
const PAGE_SIZE_MAX: usize = 500;

/// The parameters of a list, as text: what cannot be read is answered with RabbitMQ's words.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Listing {
    /// Without it the whole list is wanted, and `name` means nothing.
    page: Option<String>,
    page_size: Option<String>,
    /// Part of a name, or with `use_regex` a pattern; whatever its case.
    name: Option<String>,
    use_regex: Option<String>,
    sort: Option<String>,
    sort_reverse: Option<String>,
    columns: Option<String>,
}

struct Page {
    number: usize,
    size: usize,
}

impl Listing {
    /// The list as it was asked for.
    pub(super) fn of(
        &self,
        items: impl IntoIterator<Item = Value>,
    ) -> Result<Json<Value>, Failure> {
        let items = items.into_iter().collect();
        match self.page()? {
            Some(page) => self.on(&page, items),
            None => Ok(Json(Value::Array(self.cut(self.sorted(items))))),
        }
    }

    fn on(&self, page: &Page, items: Vec<Value>) -> Result<Json<Value>, Failure> {
        let total = items.len();
        let items = self.sorted(self.named(items)?);
        let filtered = items.len();
        let pages = filtered.div_ceil(page.size);
        if page.number > pages.max(1) {
            let reason = format!(
                "Page out of range, page: {} page size: {}, len: {filtered}",
                page.number, page.size
            );
            return Err(bad_page("page_out_of_range", reason));
        }
        let before = (page.number - 1) * page.size;
        let on_page = self.cut(items.into_iter().skip(before).take(page.size));
        Ok(Json(json!({
            "total_count": total,
            "filtered_count": filtered,
            "item_count": on_page.len(),
            "page": page.number,
            "page_size": page.size,
            "page_count": pages,
            "items": on_page,
        })))
    }

    fn cut(&self, items: impl IntoIterator<Item = Value>) -> Vec<Value> {
        let items = items.into_iter();
        items.map(|item| self.columns_of(item)).collect()
    }

    /// One object with the columns that were asked for.
    pub(super) fn columns_of(&self, item: Value) -> Value {
        let Some(columns) = self
            .columns
            .as_deref()
            .filter(|columns| !columns.is_empty())
        else {
            return item;
        };
        let mut picked = Value::Object(Map::new());
        for column in columns.split(',') {
            if let Some(value) = at(&item, column) {
                put(&mut picked, column, value.clone());
            }
        }
        picked
    }

    fn page(&self) -> Result<Option<Page>, Failure> {
        let Some(page) = &self.page else {
            return Ok(None);
        };
        let size = self.page_size.as_deref();
        let size = size.map_or(Ok(PAGE_SIZE), str::parse);
        let (Ok(number), Ok(size)) = (page.parse(), size) else {
            return Err(invalid());
        };
        if number == 0 || size == 0 || size > PAGE_SIZE_MAX {
            let reason =
                format!("Invalid pagination parameters: page number {number}, page size {size}");
            return Err(bad_page("invalid_pagination_parameters", reason));
        }
        Ok(Some(Page { number, size }))
    }

    fn named(&self, items: Vec<Value>) -> Result<Vec<Value>, Failure> {
        let Some(wanted) = self.name.as_deref().filter(|name| !name.is_empty()) else {
            return Ok(items);
        };
        let name = |item: &Value| at(item, "name").and_then(Value::as_str).map(str::to_owned);
        let mut items = items;
        if self.use_regex.as_deref() == Some("true") {
            items = matching(wanted, items)?;
        } else {
            let wanted = wanted.to_lowercase();
            items.retain(|item| name(item).is_some_and(|n| n.to_lowercase().contains(&wanted)));
        }
        Ok(items)
    }

    fn sorted(&self, mut items: Vec<Value>) -> Vec<Value> {
        if let Some(column) = self.sort.as_deref().filter(|column| !column.is_empty()) {
            items.sort_by(|a, b| Key::of(at(a, column)).compare(&Key::of(at(b, column))));
        }
        if self.sort_reverse.as_deref() == Some("true") {
            items.reverse();
        }
        items
    }
}

/// The items whose names match `wanted`, in any case. A match that reaches the bound on steps fails the request: a
/// list that silently lacks a queue would mislead an autoscaler.
fn matching(wanted: &str, items: Vec<Value>) -> Result<Vec<Value>, Failure> {
    let refused = |why: &dyn Display| {
        Failure::bad_request(format!("name is not a usable regular expression: {why}"))
    };
    // These options must come first.
    let options = ["(*UTF8)(*UCP)", "(*UTF8)", "(*UTF)(*UCP)", "(*UTF)"];
    let options = options
        .into_iter()
        .find(|options| wanted.starts_with(options));
    let (options, rest) = wanted.split_at(options.map_or(0, str::len));
    let pattern = Pattern::new(&format!("{options}(?i){rest}")).map_err(|why| refused(&why))?;
    let mut matching = Vec::new();
    for item in items {
        if let Some(name) = at(&item, "name").and_then(Value::as_str)
            && pattern.matches(name).map_err(|why| refused(&why))?
        {
            matching.push(item);
        }
    }
    Ok(matching)
}

fn bad_page(error: &'static str, reason: String) -> Failure {
    Failure::new(StatusCode::BAD_REQUEST, error, reason)
}

fn invalid() -> Failure {
    Failure::bad_request("Pagination parameters are invalid")
}

/// `a.b` is `b` of `a`, but where a name has a dot itself.
fn at<'a>(item: &'a Value, column: &str) -> Option<&'a Value> {
    if let Some(value) = item.get(column) {
        return Some(value);
    }
    let (first, rest) = column.split_once('.')?;
    at(item.get(first)?, rest)
}

fn put(to: &mut Value, column: &str, value: Value) {
    let Value::Object(map) = to else {
        return;
    };
    match column.split_once('.') {
        None => {
            map.insert(column.to_owned(), value);
        }
        Some((first, rest)) => {
            let inner = map.entry(first).or_insert_with(|| json!({}));
            put(inner, rest, value);
        }
    }
}

/// What items are sorted by, in Erlang's order of types, since it is RabbitMQ's. One column may hold several: the
/// policy of a queue is text or `null`.
#[derive(PartialEq, PartialOrd)]
enum Key<'a> {
    Number(f64),
    Atom(&'static str),
    Object,
    List,
    Text(&'a str),
}

impl<'a> Key<'a> {
    fn of(value: Option<&'a Value>) -> Self {
        match value {
            // Where a number is left out, it is mostly that.
            None => Self::Number(0.0),
            Some(Value::Number(number)) => Self::Number(number.as_f64().unwrap_or(0.0)),
            Some(Value::Bool(false)) => Self::Atom("false"),
            Some(Value::Null) => Self::Atom("null"),
            Some(Value::Bool(true)) => Self::Atom("true"),
            Some(Value::Object(_)) => Self::Object,
            Some(Value::Array(_)) => Self::List,
            Some(Value::String(text)) => Self::Text(text),
        }
    }

    /// JSON has no number that is none, so this is an order of all keys: sorting panics over anything less.
    fn compare(&self, other: &Self) -> Ordering {
        self.partial_cmp(other).unwrap_or(Ordering::Equal)
    }
}

#[cfg(test)]
mod tests;
