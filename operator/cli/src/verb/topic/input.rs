//! Lines of standard input as records.

use std::io::{BufRead as _, BufReader, Read as _, Stdin};

use anyhow::{Context as _, Result, anyhow, ensure};
use api::admin::{NewRecord, Payload, Produce};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::builder::NonEmptyStringValueParser;
use serde::Deserialize;

use crate::verb::key_value;

const BUFFER_BYTES: usize = 256 << 10;
const LINE_BYTES_MAX: usize = Produce::BYTES_MAX / 2;

#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("keyed"))]
pub(super) struct Layout {
    /// The key of every record
    #[arg(short, long, group = "keyed")]
    key: Option<String>,
    /// Split each line into key and body at the first SEPARATOR; \t is a tab
    #[arg(long, value_name = "SEPARATOR", group = "keyed", value_parser = NonEmptyStringValueParser::new())]
    key_separator: Option<String>,
    /// A header of every record; may be repeated
    #[arg(short = 'H', long = "header", value_name = "KEY=VALUE", value_parser = key_value)]
    headers: Vec<(String, String)>,
    /// The partition of every record [default: by the key, as Kafka's Java client chooses]
    #[arg(short, long)]
    partition: Option<i32>,
    /// Write an empty body as a tombstone
    #[arg(long, requires = "keyed")]
    tombstones: bool,
    /// Each line is a whole record, as `topic consume -o json` prints it
    #[arg(long, conflicts_with_all = ["keyed", "tombstones"])]
    json: bool,
    /// With --json, ignore the partitions that the lines name
    #[arg(long, requires = "json")]
    repartition: bool,
}

pub(super) struct Input {
    layout: Layout,
    reader: BufReader<Stdin>,
    line_number: u64,
}

#[derive(Default)]
pub(super) struct Batch {
    pub(super) records: Vec<NewRecord>,
    /// One for each record.
    pub(super) line_numbers: Vec<u64>,
    /// Set in the last batch. An error is about the line after the records.
    pub(super) end: Option<Result<()>>,
}

#[derive(Deserialize)]
struct JsonRecord {
    partition: Option<i32>,
    key: Option<JsonPayload>,
    #[serde(default)]
    headers: Vec<(String, Option<JsonPayload>)>,
    /// Required, so that a misspelt name writes no tombstone.
    #[serde(deserialize_with = "Option::deserialize")]
    body: Option<JsonPayload>,
    #[serde(default)]
    cut: bool,
}

#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "expected a string, or an object with the member text or base64"
)]
enum JsonPayload {
    Plain(String),
    Tagged(Payload),
}

impl Input {
    pub(super) fn new(mut layout: Layout) -> Self {
        layout.key_separator = layout
            .key_separator
            .map(|separator| separator.replace("\\t", "\t"));
        Self {
            layout,
            reader: BufReader::with_capacity(BUFFER_BYTES, std::io::stdin()),
            line_number: 0,
        }
    }

    /// Waits for one line, and adds the lines that have arrived with it.
    pub(super) fn batch(&mut self) -> Batch {
        let headers = self
            .layout
            .headers
            .iter()
            .map(|(name, value)| name.len() + value.len());
        let repeated_bytes =
            headers.sum::<usize>() + self.layout.key.as_ref().map_or(0, String::len);
        let records_max = (BUFFER_BYTES / repeated_bytes.max(1))
            .min(Produce::RECORDS_MAX)
            .min(Produce::HEADERS_MAX / self.layout.headers.len().max(1));
        let mut batch = Batch::default();
        loop {
            if let Err(error) = self.read_line(&mut batch) {
                batch.end = Some(Err(anyhow!("line {}: {error:#}", self.line_number)));
            }
            if batch.end.is_some()
                || batch.records.len() >= records_max
                || !self.reader.buffer().contains(&b'\n')
            {
                return batch;
            }
        }
    }

    fn read_line(&mut self, batch: &mut Batch) -> Result<()> {
        self.line_number += 1;
        let mut line = Vec::new();
        let mut bounded = (&mut self.reader).take(LINE_BYTES_MAX as u64 + 1);
        if bounded
            .read_until(b'\n', &mut line)
            .context("cannot read standard input")?
            == 0
        {
            batch.end = Some(Ok(()));
            return Ok(());
        }
        ensure!(
            line.len() <= LINE_BYTES_MAX,
            "it has more than {LINE_BYTES_MAX} bytes; write it with a Kafka client"
        );
        if line.pop_if(|last| *last == b'\n').is_some() {
            line.pop_if(|last| *last == b'\r');
        }
        if !(self.layout.json && line.trim_ascii().is_empty()) {
            batch.records.push(self.layout.record(&line)?);
            batch.line_numbers.push(self.line_number);
        }
        Ok(())
    }
}

impl Layout {
    fn record(&self, line: &[u8]) -> Result<NewRecord> {
        let mut record = if self.json {
            of_json(line)?
        } else {
            self.of_text(line)?
        };
        if self.repartition || self.partition.is_some() {
            record.partition = self.partition;
        }
        let headers = self.headers.iter().cloned();
        record
            .headers
            .extend(headers.map(|(name, value)| (name, Some(Payload::Text(value)))));
        Ok(record)
    }

    fn of_text(&self, line: &[u8]) -> Result<NewRecord> {
        let (key, body) = match &self.key_separator {
            None => (self.key.as_ref().map(String::as_bytes), line),
            Some(separator) => {
                let at = line
                    .windows(separator.len())
                    .position(|window| window == separator.as_bytes());
                let at = at.with_context(|| format!("it lacks the key separator '{separator}'"))?;
                (Some(&line[..at]), &line[at + separator.len()..])
            }
        };
        let is_tombstone = self.tombstones && body.is_empty();
        Ok(NewRecord {
            key: key.map(payload),
            body: (!is_tombstone).then(|| payload(body)),
            ..NewRecord::default()
        })
    }
}

fn of_json(line: &[u8]) -> Result<NewRecord> {
    let record: JsonRecord = serde_json::from_slice(line).map_err(|error| {
        let why = error
            .to_string()
            .replace(" at line 1 column ", " at column ");
        anyhow!(r#"{why:.200}; --json takes records such as {{"key":"k","body":"text"}}"#)
    })?;
    ensure!(
        !record.cut,
        "the record was cut when it was read; read it whole with topic consume"
    );
    Ok(NewRecord {
        partition: record.partition,
        key: record.key.map(Payload::from),
        headers: record
            .headers
            .into_iter()
            .map(|(name, value)| (name, value.map(Payload::from)))
            .collect(),
        body: record.body.map(Payload::from),
    })
}

/// JSON takes six bytes for a control character, so a text with one travels in base64.
fn payload(bytes: &[u8]) -> Payload {
    match str::from_utf8(bytes) {
        Ok(text) if !bytes.iter().any(u8::is_ascii_control) => Payload::Text(text.to_owned()),
        _ => Payload::Base64(STANDARD.encode(bytes)),
    }
}

impl From<JsonPayload> for Payload {
    fn from(payload: JsonPayload) -> Self {
        match payload {
            JsonPayload::Plain(text) => Self::Text(text),
            JsonPayload::Tagged(payload) => payload,
        }
    }
}
