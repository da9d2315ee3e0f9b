//! Prints records as they arrive. Only `--raw` into a pipe or a file writes a producer's bytes without escapes.

use std::io::{self, IsTerminal as _, Write as _};

use anyhow::{Result, ensure};
use api::admin::{Message, Payload};
use api::escape;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::template::{Part, Template};
use crate::output::{self, Format, known};

const HEAD: [&str; 5] = ["PARTITION", "OFFSET", "TIME", "KEY", "BODY"];
/// A longer cell shifts only its own row.
const WIDTH_MAX: usize = 40;

#[derive(clap::Args)]
pub(super) struct Style {
    /// Print each record by a template such as '%k\t%v\n': %p partition, %o offset, %d time, %T time in ms, %k key, %h headers, %v body, %V its size
    #[arg(long = "format", value_name = "TEMPLATE", value_parser = Template::parse)]
    template: Option<Template>,
    /// Print the bodies undecoded, one a line unless --format says otherwise. A pipe or a file gets the exact bytes
    #[arg(long)]
    raw: bool,
}

pub(super) struct Printer {
    format: Format,
    style: Style,
    is_exact: bool,
    /// Of all columns but the last. The first records set them.
    widths: Option<[usize; 4]>,
    has_noted_problem: bool,
}

impl Printer {
    pub(super) fn new(format: Format, mut style: Style) -> Result<Self> {
        ensure!(
            format == Format::Table || style.template.is_none(),
            "--format and -o both choose the output; give one of them"
        );
        if style.raw {
            style
                .template
                .get_or_insert_with(|| Template(vec![Part::Body, Part::Literal('\n')]));
        }
        Ok(Self {
            format,
            is_exact: style.raw && !io::stdout().is_terminal(),
            style,
            widths: None,
            has_noted_problem: false,
        })
    }

    pub(super) fn decodes(&self) -> bool {
        !self.style.raw
    }

    /// Returns false once standard output is closed.
    pub(super) fn print(&mut self, messages: &[Message]) -> Result<bool> {
        if self.format != Format::Table {
            messages
                .iter()
                .try_for_each(|message| output::item(self.format, message))?;
            return Ok(!output::reader_is_gone());
        }
        self.note_problem(messages);
        let mut out = Vec::new();
        match &self.style.template {
            None => self.rows(messages, &mut out)?,
            Some(Template(parts)) => {
                for message in messages {
                    parts
                        .iter()
                        .try_for_each(|part| self.part(*part, message, &mut out))?;
                }
            }
        }
        match io::stdout()
            .write_all(&out)
            .and_then(|()| io::stdout().flush())
        {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
            written => Ok(written.map(|()| true)?),
        }
    }

    fn note_problem(&mut self, messages: &[Message]) {
        let first = messages
            .iter()
            .find_map(|message| Some((message, message.decoded.as_ref()?.problem.as_ref()?)));
        if let Some((
            Message {
                partition, offset, ..
            },
            problem,
        )) = first.filter(|_| !self.has_noted_problem)
        {
            output::note(&format!(
                "partition {partition}, offset {offset} is not decoded: {problem}; -o json has the reason for each record"
            ));
            self.has_noted_problem = true;
        }
    }

    fn rows(&mut self, messages: &[Message], out: &mut Vec<u8>) -> Result<()> {
        let row = |message: &Message| {
            let body = decoded(message).unwrap_or_else(|| "(tombstone)".to_owned());
            let decoded_key = message.decoded_key.as_ref().map(|key| key.text.clone());
            let key = known(decoded_key.or_else(|| message.key.as_ref().map(output::payload)));
            [
                message.partition.to_string(),
                message.offset.to_string(),
                time(message),
                escape::line(&key),
                body,
            ]
        };
        let mut rows: Vec<_> = messages.iter().map(row).collect();
        let widths = *self.widths.get_or_insert_with(|| {
            rows.insert(0, HEAD.map(str::to_owned));
            // A follower may start without records, so the time has its width in any case.
            let least = [0, 0, "2026-01-31T12:00:00.000Z".len(), 0];
            std::array::from_fn(|column| {
                rows.iter()
                    .map(|row| row[column].chars().count().min(WIDTH_MAX))
                    .fold(least[column], usize::max)
            })
        });
        for [cells @ .., body] in rows {
            for (cell, width) in cells.iter().zip(widths) {
                write!(out, "{cell:width$}  ")?;
            }
            writeln!(out, "{body}")?;
        }
        Ok(())
    }

    fn part(&self, part: Part, message: &Message, out: &mut Vec<u8>) -> Result<()> {
        match part {
            Part::Literal(literal) => write!(out, "{literal}")?,
            Part::Partition => write!(out, "{}", message.partition)?,
            Part::Offset => write!(out, "{}", message.offset)?,
            Part::Time => out.extend(time(message).bytes()),
            Part::TimeMs => out.extend(known(message.time_ms).bytes()),
            Part::Key => match &message.decoded_key {
                Some(key) => out.extend(escape::line(&key.text).bytes()),
                None => self.payload(message.key.as_ref(), out)?,
            },
            Part::BodyBytes => write!(out, "{}", message.bytes)?,
            Part::Body => match decoded(message) {
                Some(text) => out.extend(text.bytes()),
                None => self.payload(message.body.as_ref(), out)?,
            },
            Part::Headers => {
                for (index, (name, value)) in message.headers.iter().enumerate() {
                    let separator = if index == 0 { "" } else { "," };
                    self.payload(Some(&Payload::Text(format!("{separator}{name}="))), out)?;
                    self.payload(value.as_ref(), out)?;
                }
            }
        }
        Ok(())
    }

    fn payload(&self, payload: Option<&Payload>, out: &mut Vec<u8>) -> Result<()> {
        match payload {
            None => {}
            Some(payload) if !self.is_exact => {
                out.extend(escape::line(&output::payload(payload)).bytes())
            }
            Some(Payload::Text(text)) => out.extend(text.bytes()),
            Some(Payload::Base64(encoded)) => STANDARD.decode_vec(encoded, out)?,
        }
        Ok(())
    }
}

fn decoded(message: &Message) -> Option<String> {
    let decoded = message.decoded.as_ref()?;
    Some(match decoded.format.as_str() {
        "hex" => escape::line(&format!("hex:{}", decoded.text)),
        _ => escape::line(&decoded.text),
    })
}

fn time(message: &Message) -> String {
    match message.time_ms.map(jiff::Timestamp::from_millisecond) {
        Some(Ok(time)) => format!("{time:.3}"),
        _ => known(message.time_ms),
    }
}
