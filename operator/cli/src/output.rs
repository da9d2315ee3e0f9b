//! The output of verbs: tables for people, JSON or YAML for programs, errors as one sentence. All of it passes
//! through [`escape`].

use std::cell::RefCell;
use std::fmt;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Result;
use api::admin::ErrorCode;
use api::{client, escape};
use clap::ValueEnum;
use serde::Serialize;
use serde_json::Value;

use crate::access::{LOGIN_ADVICE, ROLE_ADVICE, tls_advice};

mod consent;
mod progress;
#[cfg(test)]
mod tests;
mod yaml;

pub(crate) use consent::{Consent, Loss};
pub(crate) use progress::Progress;

static READER_IS_GONE: AtomicBool = AtomicBool::new(false);

thread_local! {
    static CAPTURED: RefCell<Option<Captured>> = const { RefCell::new(None) };
}

/// The captured output of a verb, with its escapes.
#[derive(Default, PartialEq)]
pub(crate) struct Captured {
    pub(crate) output: String,
    pub(crate) notes: String,
}

/// Holds back what `verb` prints on this thread.
pub(crate) fn capture<T>(verb: impl FnOnce() -> T) -> (T, Captured) {
    CAPTURED.set(Some(Captured::default()));
    (verb(), CAPTURED.take().unwrap_or_default())
}

/// `-o`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    #[default]
    Table,
    Json,
    Yaml,
}

/// A table with a head; columns are as wide as their widest cell.
pub(crate) struct Table<const N: usize> {
    rows: Vec<[String; N]>,
}

impl<const N: usize> Table<N> {
    pub(crate) fn new(head: [&str; N]) -> Self {
        Self {
            rows: vec![head.map(str::to_owned)],
        }
    }

    pub(crate) fn row(&mut self, cells: [String; N]) {
        self.rows.push(cells.map(|cell| escape::line(&cell)));
    }

    fn text(&self) -> String {
        let mut widths = [0; N];
        for row in &self.rows {
            for (width, cell) in widths.iter_mut().zip(row) {
                *width = cell.chars().count().max(*width);
            }
        }
        // The last column needs no padding, and may hold whole bodies.
        widths[N - 1] = 0;
        let mut text = String::new();
        for row in &self.rows {
            let mut line = String::new();
            for (width, cell) in widths.iter().zip(row) {
                // A width in `format!` panics above 65,535.
                line.push_str(cell);
                line.push_str(&" ".repeat(width.saturating_sub(cell.chars().count()) + 2));
            }
            text.push_str(line.trim_end());
            text.push('\n');
        }
        text
    }
}

/// Prints `value` as JSON or YAML, or the table that `table` makes of it.
pub(crate) fn show<T: Serialize, const N: usize>(
    format: Format,
    value: &T,
    table: impl FnOnce(&T) -> Table<N>,
) -> Result<()> {
    match format {
        Format::Table => print(&table(value).text()),
        _ => data(format, value),
    }
}

/// Prints a further table after an empty line, unless it has no rows.
pub(crate) fn section<const N: usize>(table: &Table<N>) -> Result<()> {
    if table.rows.len() == 1 {
        return Ok(());
    }
    print(&format!("\n{}", table.text()))
}

/// Prints `value` as YAML if that is asked for, and otherwise as JSON.
pub(crate) fn data<T: Serialize>(format: Format, value: &T) -> Result<()> {
    match format {
        Format::Yaml => print(&yaml::document(&serde_json::to_value(value)?)),
        _ => print(&(serde_json::to_string_pretty(value)? + "\n")),
    }
}

/// Prints one element of a stream: a YAML document, or a line of JSON.
pub(crate) fn item<T: Serialize>(format: Format, value: &T) -> Result<()> {
    match format {
        Format::Yaml => data(format, value),
        _ => print(&(serde_json::to_string(value)? + "\n")),
    }
}

/// Prints the outcome of a change: `sentence` for people, and `value` for programs.
pub(crate) fn done<T: Serialize>(format: Format, value: &T, sentence: &str) -> Result<()> {
    match format {
        Format::Table => print(&(escape::line(sentence) + "\n")),
        _ => data(format, value),
    }
}

/// Prints to standard output. Line feeds and tabs stay, so a caller escapes a client's text with [`escape::line`].
pub(crate) fn print(text: &str) -> Result<()> {
    print_verbatim(&escape::lines(text))
}

/// Prints one line to standard error, beside the output of a verb.
pub(crate) fn note(text: &str) {
    let line = escape::line(text) + "\n";
    CAPTURED.with_borrow_mut(|captured| match captured {
        Some(captured) => captured.notes.push_str(&line),
        None => eprint!("{line}"),
    });
}

/// Only for the content of a file, made of the user's own words. A reader that has gone (`| head`) is no failure.
pub(crate) fn print_verbatim(text: &str) -> Result<()> {
    let written = CAPTURED.with_borrow_mut(|captured| match captured {
        Some(captured) => {
            captured.output.push_str(text);
            Ok(())
        }
        None => io::stdout().write_all(text.as_bytes()),
    });
    match written {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
            READER_IS_GONE.store(true, Ordering::Relaxed)
        }
        written => written?,
    }
    Ok(())
}

/// A write has found standard output closed, so a verb that follows something can end.
pub(crate) fn reader_is_gone() -> bool {
    READER_IS_GONE.load(Ordering::Relaxed)
}

/// An error of several lines. Any other error is kept on one line, since it may quote a client.
#[derive(Debug)]
pub(crate) struct Lines(pub(crate) Vec<String>);

impl fmt::Display for Lines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines: Vec<String> = self.0.iter().map(|line| escape::line(line)).collect();
        f.write_str(&lines.join("\n"))
    }
}

impl std::error::Error for Lines {}

/// An error and its causes on one line. Problems of manifests and of the broker's configuration keep their lines.
pub(crate) fn sentence(error: &anyhow::Error) -> String {
    let manifest = |e: &operator_local::manifest::Error| {
        matches!(e, operator_local::manifest::Error::Invalid(_))
    };
    let direct = error.downcast_ref().is_some_and(manifest);
    let in_local = matches!(
        error.downcast_ref(),
        Some(operator_local::Error::Manifests(e)) if manifest(e)
    );
    if direct || in_local {
        return escape::lines(&error.to_string());
    }
    if error.is::<Lines>() || error.is::<broker::config::Invalid>() {
        return escape::lines(&with_causes(error));
    }
    escape::line(&with_causes(error))
}

fn with_causes(error: &anyhow::Error) -> String {
    if let Some(client::Error::Unreachable { tried, source }) = error.downcast_ref() {
        if let Some(advice) = tls_advice(source) {
            return format!("millrace: no broker answers at {tried}: {advice}");
        }
        return format!(
            "millrace: no broker answers at {tried}; give an admin address with --admin or MILLRACE_ADMIN"
        );
    }
    let mut text = format!("millrace: {error}");
    for cause in error.chain().skip(1) {
        let cause = cause.to_string();
        if !text.contains(&cause) {
            text.push_str(": ");
            text.push_str(&cause);
        }
    }
    match error.downcast_ref().and_then(client::Error::code) {
        Some(ErrorCode::Unauthenticated) => format!("{text}; {LOGIN_ADVICE}"),
        Some(ErrorCode::Forbidden) => format!("{text}; {ROLE_ADVICE}"),
        _ => error.downcast_ref().and_then(too_new).unwrap_or(text),
    }
}

/// The error for a route, a field or a value that a broker has refused because it does not know it.
fn too_new(refusal: &client::Error) -> Option<String> {
    let lacking = match refusal.unknown_part()? {
        client::Unknown::Name(name) => format!("'{name}'"),
        client::Unknown::Route => "this function".to_owned(),
    };
    Some(format!(
        "millrace: the brokers are older than this command and do not know {lacking}; upgrade them"
    ))
}

/// Numbers as `1, 2, 3`; nothing as `-`.
pub(crate) fn list(numbers: &[i32]) -> String {
    if numbers.is_empty() {
        return "-".to_owned();
    }
    let words: Vec<String> = numbers.iter().map(ToString::to_string).collect();
    words.join(",")
}

/// Text as it is, and other bytes as `base64:...`.
pub(crate) fn payload(payload: &api::admin::Payload) -> String {
    match payload {
        api::admin::Payload::Text(text) => text.clone(),
        api::admin::Payload::Base64(encoded) => format!("base64:{encoded}"),
    }
}

/// The start of a long text, for a cell.
pub(crate) fn brief(text: &str) -> String {
    match text.char_indices().nth(60) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// The time since `time_ms`, in its largest unit.
pub(crate) fn age(time_ms: i64) -> String {
    duration(
        jiff::Timestamp::now()
            .as_millisecond()
            .saturating_sub(time_ms)
            / 1_000,
    )
}

pub(crate) fn duration(seconds: i64) -> String {
    let units = [(86_400, 'd'), (3_600, 'h'), (60, 'm')];
    let (length, unit) = units
        .into_iter()
        .find(|(length, _)| seconds >= 2 * length)
        .unwrap_or((1, 's'));
    format!("{}{unit}", seconds.max(0) / length)
}

/// What is not known is `-`.
pub(crate) fn known<T: ToString>(value: Option<T>) -> String {
    value.map_or_else(|| "-".to_owned(), |v| v.to_string())
}

/// Such as `1 message`, `3 messages` or `an unknown number of messages`.
pub(crate) fn counted(number: impl Into<Option<u64>>, noun: &str) -> String {
    match number.into() {
        Some(1) => format!("1 {noun}"),
        Some(number) => format!("{number} {noun}s"),
        None => format!("an unknown number of {noun}s"),
    }
}

/// A JSON value for a table: text without quotes, a list as `a,b`, an object as `key=value`, and nothing as `-`.
pub(crate) fn cell(value: &Value) -> String {
    let plain = |value: &Value| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned)
    };
    let parts: Vec<String> = match value {
        Value::Null => Vec::new(),
        Value::Array(items) => items.iter().map(plain).collect(),
        Value::Object(entries) => entries
            .iter()
            .map(|(key, value)| format!("{key}={}", plain(value)))
            .collect(),
        scalar => vec![plain(scalar)],
    };
    known(Some(parts.join(",")).filter(|text| !text.is_empty()))
}
