//! Counts the messages of a dump, writes their lines, and reports damage on standard error.

use std::fs::File;
use std::io::{self, BufWriter, Stdout, Write as _};
use std::mem::take;
use std::ops::Range;

use api::escape;
use broker::dump::{Dumped, Kind, Object, Output, Record, Sink, Uncommitted};
use serde::Serialize;

use super::folder::Folder;
use super::line::{MessageLine, RecordLine};
use crate::output::{counted, list, note};

pub(super) enum Destination {
    /// The messages are only counted.
    Nowhere,
    StandardOutput,
    Folder(Folder),
}

/// A queue, or one partition of a topic or a stream.
#[derive(Serialize)]
pub(super) struct Row {
    pub(super) kind: &'static str,
    pub(super) vhost: Option<String>,
    pub(super) name: String,
    pub(super) partition: Option<i32>,
    pub(super) start_offset: Option<i64>,
    pub(super) end_offset: Option<i64>,
    pub(super) messages: u64,
    pub(super) file: Option<String>,
}

pub(super) struct Writer {
    pub(super) destination: Destination,
    pub(super) rows: Vec<Row>,
    pub(super) damages: u64,
    pub(super) has_found: bool,
    takes_uncommitted: bool,
    stdout: BufWriter<Stdout>,
    object: Option<Object>,
    /// Of that object, from its first message on.
    file: Option<(BufWriter<File>, String)>,
    /// Since the last row.
    messages: u64,
    undecided: u64,
}

impl Writer {
    pub(super) fn new(takes_uncommitted: bool) -> Self {
        Self {
            destination: Destination::Nowhere,
            rows: Vec::new(),
            damages: 0,
            has_found: false,
            takes_uncommitted,
            stdout: BufWriter::new(io::stdout()),
            object: None,
            file: None,
            messages: 0,
            undecided: 0,
        }
    }

    fn write<T: Serialize>(&mut self, line: impl FnOnce() -> T) -> io::Result<()> {
        self.messages += 1;
        // The escapes are those of JSON, so a terminal is safe and no byte is lost.
        let text = || serde_json::to_string(&line()).map(|text| escape::line(&text));
        match (&self.destination, &self.object) {
            (Destination::StandardOutput, _) => writeln!(self.stdout, "{}", text()?),
            (Destination::Folder(folder), Some(object)) => {
                let (file, name) = match &mut self.file {
                    Some(open) => open,
                    none => {
                        let (file, name) = folder
                            .file_for(object)
                            .map_err(|error| failed(&object.name, &error))?;
                        none.insert((BufWriter::new(file), name))
                    }
                };
                writeln!(file, "{}", text()?).map_err(|error| failed(name, &error))
            }
            _ => Ok(()),
        }
    }

    fn add_row(&mut self, partition: Option<(i32, Range<i64>)>) {
        let Some(object) = &self.object else { return };
        let (partition, offsets) = partition.unzip();
        let messages = take(&mut self.messages);
        self.rows.push(Row {
            kind: word(object.kind),
            vhost: object.vhost.clone(),
            name: object.name.clone(),
            partition,
            start_offset: offsets.as_ref().map(|offsets| offsets.start),
            end_offset: offsets.map(|offsets| offsets.end),
            messages,
            file: self
                .file
                .as_ref()
                .filter(|_| messages > 0)
                .map(|(_, name)| name.clone()),
        });
    }

    /// Puts the present object before a finding.
    fn about(&self, what: &str) -> String {
        let Some(Object {
            kind, vhost, name, ..
        }) = &self.object
        else {
            return what.to_owned();
        };
        match (vhost, kind) {
            (Some(vhost), _) => format!("queue '{name}' of vhost '{vhost}': {what}"),
            (None, Kind::Topic | Kind::Internal) => format!("topic '{name}': {what}"),
            (None, _) => format!("queue '{name}': {what}"),
        }
    }
}

impl Sink for Writer {
    fn message(&mut self, message: Dumped) -> io::Result<()> {
        self.write(|| MessageLine::of(&message))
    }

    fn damage(&mut self, what: String) {
        self.damages += 1;
        note(&format!("damage: {}", self.about(&what)));
    }

    fn note(&mut self, what: String) {
        note(&self.about(&what));
    }
}

impl Output for Writer {
    fn begin(&mut self, mut object: Object) {
        let elsewhere = take(&mut object.partitions_elsewhere);
        (self.object, self.has_found) = (Some(object), true);
        if !elsewhere.is_empty() && !matches!(self.destination, Destination::Nowhere) {
            self.note(format!(
                "these partitions are only on other brokers: {}",
                list(&elsewhere)
            ));
        }
    }

    fn record(
        &mut self,
        partition: i32,
        record: Record,
        state: Option<Uncommitted>,
    ) -> io::Result<()> {
        if state.is_none() || self.takes_uncommitted {
            return self.write(|| RecordLine::of(partition, &record, state));
        }
        self.undecided += u64::from(state == Some(Uncommitted::Undecided));
        Ok(())
    }

    fn end_partition(&mut self, partition: i32, offsets: Range<i64>) {
        self.add_row(Some((partition, offsets)));
    }

    fn end(&mut self) -> io::Result<()> {
        let is_queue =
            |object: &Object| matches!(object.kind, Kind::Classic | Kind::Quorum | Kind::Bodies);
        if self.object.as_ref().is_some_and(is_queue) {
            self.add_row(None);
        }
        if self.undecided > 0 {
            let records = counted(take(&mut self.undecided), "record");
            self.note(format!(
                "left out {records} of undecided transactions; --uncommitted includes them"
            ));
        }
        self.object = None;
        if let Some((mut file, name)) = self.file.take() {
            // The user may give up the broker's disk next.
            let synced = file.flush().and_then(|()| file.get_ref().sync_all());
            synced.map_err(|error| failed(&name, &error))?;
        }
        self.stdout.flush()
    }
}

fn word(kind: Kind) -> &'static str {
    match kind {
        Kind::Topic => "topic",
        Kind::Internal => "internal",
        Kind::Classic => "classic",
        Kind::Quorum => "quorum",
        Kind::Stream => "stream",
        Kind::Bodies => "bodies",
    }
}

fn failed(name: &str, error: &io::Error) -> io::Error {
    io::Error::other(format!(
        "cannot write {name} in the folder of --out: {error}"
    ))
}
