//! The log output of the verbs.

use std::fmt;

use api::escape::Escaping;
use broker::telemetry::{levels, targets};
use tracing::{Event, Subscriber};
use tracing_log::NormalizeEvent;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, FormattedFields};
use tracing_subscriber::registry::LookupSpan;

/// Log lines on standard error: `RUST_LOG` chooses, else `default`.
pub(crate) fn install(default: &str) {
    let given = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(default));
    let directives = given.to_string();
    let builder = tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .with_ansi(false)
        .fmt_fields(EscapedFields)
        .event_format(Line)
        .with_env_filter(EnvFilter::new(targets::filter(&directives)))
        .with_filter_reloading();
    let reload = builder.reload_handle();
    builder.init();
    let set = move |directives: &str| {
        let filter = EnvFilter::try_new(targets::filter(directives));
        let filter = filter.map_err(|error| error.to_string())?;
        reload.reload(filter).map_err(|error| error.to_string())
    };
    levels::install(&directives, Box::new(set));
}

/// The default format of `tracing_subscriber`, with the logger's name in place of the module path.
struct Line;

impl<S> FormatEvent<S, EscapedFields> for Line
where
    S: Subscriber + for<'a> LookupSpan<'a>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, EscapedFields>,
        mut line: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        // An event of the `log` crate has its real target in a field.
        let normalized = event.normalized_metadata();
        let metadata = normalized.as_ref().unwrap_or_else(|| event.metadata());
        SystemTime.format_time(&mut line)?;
        write!(line, " {:>5} ", metadata.level().as_str())?;
        if let Some(scope) = context.event_scope() {
            for span in scope.from_root() {
                line.write_str(span.name())?;
                match span.extensions().get::<FormattedFields<EscapedFields>>() {
                    Some(fields) if !fields.is_empty() => write!(line, "{{{fields}}}:")?,
                    _ => line.write_char(':')?,
                }
            }
            line.write_char(' ')?;
        }
        let (logger, inside) = targets::logger(metadata.target());
        write!(line, "{logger}{inside}: ")?;
        context.format_fields(line.by_ref(), event)?;
        writeln!(line)
    }
}

/// Escapes the message and the fields of every event and span, so one event is one line whatever a client sent.
struct EscapedFields;

impl<'writer> FormatFields<'writer> for EscapedFields {
    fn format_fields<R: RecordFields>(&self, writer: Writer<'writer>, fields: R) -> fmt::Result {
        let mut escaping = Escaping(writer);
        DefaultFields::new().format_fields(Writer::new(&mut escaping), fields)
    }
}
