//! `millrace topic produce`. One request is under way at a time, so the lines keep their order in each partition.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal as _};

use anyhow::{Result, anyhow, bail};
use api::admin::{Produce, RecordPosition, SchemaChoice};
use api::client::{Admin, Error};
use serde::Serialize;
use serde_json::json;

use super::input::{Input, Layout};
use crate::output::{Format, Progress, Table, note, show};

#[derive(clap::Args)]
pub(super) struct Args {
    name: String,
    #[command(flatten)]
    layout: Layout,
    #[command(flatten)]
    schemas: Schemas,
}

#[derive(clap::Args)]
struct Schemas {
    /// Each body is JSON; encode it by the schema of this subject [default: the topic's millrace.schema.subject, or TOPIC-value]
    #[arg(long, value_name = "SUBJECT", num_args = 0..=1, require_equals = true, default_missing_value = "")]
    schema: Option<String>,
    /// The version of --schema [default: the newest]
    #[arg(long, value_name = "VERSION", requires = "schema")]
    schema_version: Option<i32>,
    /// The Protobuf message of --schema [default: the first]
    #[arg(long, value_name = "NAME", requires = "schema")]
    message: Option<String>,
    /// Each key is JSON; encode it by the newest schema of this subject [default: TOPIC-key]
    #[arg(long, value_name = "SUBJECT", num_args = 0..=1, require_equals = true, default_missing_value = "")]
    key_schema: Option<String>,
}

impl Schemas {
    /// A request without records.
    fn request(self) -> Produce {
        let choice = |subject: String| SchemaChoice {
            subject: Some(subject).filter(|subject| !subject.is_empty()),
            ..SchemaChoice::default()
        };
        Produce {
            records: Vec::new(),
            key_schema: self.key_schema.map(choice),
            body_schema: self.schema.map(|subject| SchemaChoice {
                version: self.schema_version,
                message: self.message,
                ..choice(subject)
            }),
        }
    }
}

/// The confirmed records, by partition.
#[derive(Default)]
struct Tally(BTreeMap<i32, Written>);

#[derive(Serialize)]
struct Written {
    partition: i32,
    records: u64,
    first_offset: i64,
    last_offset: i64,
}

pub(super) async fn run(
    admin: &Admin,
    format: Format,
    Args {
        name,
        layout,
        schemas,
    }: Args,
) -> Result<()> {
    let empty = schemas.request();
    // A wrong name, subject or login fails before the user types.
    match admin.produce(&name, &empty).await {
        Err(error) if error.is_not_found() && admin.topic(&name).await.is_err() => {
            bail!("{error}; create it with millrace topic put")
        }
        checked => checked?,
    };
    let mut tally = Tally::default();
    if let Err(error) = send(admin, &name, &empty, Input::new(layout), &mut tally).await {
        bail!("{error}; records written: {}", tally.records());
    }
    let value = json!({ "topic": name, "records": tally.records(), "partitions": Vec::from_iter(tally.0.values()) });
    show(format, &value, |_| tally.table())
}

async fn send(
    admin: &Admin,
    name: &str,
    empty: &Produce,
    mut input: Input,
    tally: &mut Tally,
) -> Result<()> {
    let (is_typed, mut progress) = (io::stdin().is_terminal(), Progress::new());
    if is_typed {
        note("Each line is one record. End with Ctrl-D.");
    }
    loop {
        let batch;
        (batch, input) = tokio::task::spawn_blocking(move || (input.batch(), input)).await?;
        if let (Some(first), Some(last)) = (batch.line_numbers.first(), batch.line_numbers.last()) {
            let request = Produce {
                records: batch.records,
                ..empty.clone()
            };
            let produced = admin.produce(name, &request).await.map_err(|error| match error {
                Error::Refused { .. } => anyhow!("line {first}: {error}"),
                _ => anyhow!("{error}; lines {first} to {last} are not confirmed, and may have been written"),
            })?;
            produced
                .records
                .iter()
                .for_each(|position| tally.add(*position));
            if let Some(failure) = produced.failure {
                let (line, error) = (
                    batch.line_numbers.get(failure.index).unwrap_or(first),
                    failure.error,
                );
                match produced.records.len().saturating_sub(failure.index) {
                    0 => bail!("line {line}: {error}"),
                    later => bail!(
                        "line {line}: {error}; other partitions took {later} of the later lines up to line {last}"
                    ),
                }
            }
            match produced.records.last().filter(|_| is_typed) {
                Some(RecordPosition { partition, offset }) => {
                    note(&format!("partition {partition}, offset {offset}"))
                }
                None => progress.update(&format!("records written: {}", tally.records())),
            }
        }
        if let Some(end) = batch.end {
            return end;
        }
    }
}

impl Tally {
    fn add(&mut self, RecordPosition { partition, offset }: RecordPosition) {
        let written = self.0.entry(partition).or_insert(Written {
            partition,
            records: 0,
            first_offset: offset,
            last_offset: offset,
        });
        written.records += 1;
        written.last_offset = offset;
    }

    fn records(&self) -> u64 {
        self.0.values().map(|written| written.records).sum()
    }

    fn table(&self) -> Table<4> {
        let mut table = Table::new(["PARTITION", "RECORDS", "FIRST OFFSET", "LAST OFFSET"]);
        for written in self.0.values() {
            table.row([
                written.partition.to_string(),
                written.records.to_string(),
                written.first_offset.to_string(),
                written.last_offset.to_string(),
            ]);
        }
        table
    }
}
