//! The audit log: logins, denials and changes, one JSON object a line. It never holds a password, a token or a message.
//!
//! A thread of its own writes it, so a slow disk delays no client. Events that do not fit the queue are dropped and
//! counted. Logins and denials may fill only half of the queue, so that a flood of them cannot hide a change.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender};

use prometheus_client::metrics::counter::Counter;
use serde_json::{Value, json};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime as _, SystemTime};

use super::Origin;

const QUEUE_MAX: usize = 8_192;
/// Characters of one text that a client has chosen.
const TEXT_MAX: usize = 256;
/// A file of this size is renamed to `NAME.1`, which replaces the one before.
const FILE_BYTES_MAX: u64 = 64 << 20;

#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    Login {
        mechanism: &'a str,
    },
    LoginFailed {
        mechanism: &'a str,
        reason: &'a str,
    },
    Denied {
        operation: &'a str,
        resource: &'a str,
    },
    /// The client was allowed to ask for it. `outcome` is `None` where it is not known.
    Change {
        operation: &'a str,
        resource: &'a str,
        outcome: Option<&'a str>,
    },
}

/// A change that a client has asked for. It is written when this is dropped, so a client that hangs up leaves its line too.
pub struct PendingChange {
    pub(crate) audit: Audit,
    pub(crate) origin: Origin,
    pub(crate) user: String,
    pub(crate) operation: String,
    pub(crate) resource: String,
    pub(crate) outcome: Option<String>,
}

impl PendingChange {
    pub fn finish(mut self, outcome: &str) {
        self.outcome = Some(outcome.to_owned());
    }

    /// Writes no line, because the request has changed nothing.
    pub fn discard(mut self) {
        self.audit = Audit::default();
    }
}

impl Drop for PendingChange {
    fn drop(&mut self) {
        let event = Event::Change {
            operation: &self.operation,
            resource: &self.resource,
            outcome: self.outcome.as_deref(),
        };
        self.audit.record(&self.origin, &self.user, event);
    }
}

/// The default writes nothing. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Audit(Option<Arc<Queue>>);

struct Queue {
    broker: i32,
    lines: SyncSender<String>,
    waiting: Arc<AtomicUsize>,
    dropped: Counter,
}

enum Sink {
    Stdout,
    File {
        path: PathBuf,
        file: File,
        bytes: u64,
    },
}

impl Audit {
    /// `target` is `stdout` or a path.
    pub(crate) fn open(target: &str, broker: i32, dropped: Counter) -> io::Result<Self> {
        let sink = if target == "stdout" {
            Sink::Stdout
        } else {
            Sink::file(Path::new(target))?
        };
        let (lines, queued) = mpsc::sync_channel(QUEUE_MAX);
        let waiting = Arc::<AtomicUsize>::default();
        let shared = (waiting.clone(), dropped.clone());
        let thread = std::thread::Builder::new().name("audit".into());
        thread.spawn(move || sink.write_all(&queued, &shared.0, &shared.1))?;
        Ok(Self(Some(Arc::new(Queue {
            broker,
            lines,
            waiting,
            dropped,
        }))))
    }

    pub(crate) fn is_on(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn record(&self, origin: &Origin, user: &str, event: Event<'_>) {
        let Some(queue) = &self.0 else {
            return;
        };
        let share = if matches!(event, Event::Change { .. }) {
            QUEUE_MAX
        } else {
            QUEUE_MAX / 2
        };
        let has_room = queue.waiting.fetch_add(1, Ordering::Relaxed) < share;
        if !has_room
            || queue
                .lines
                .try_send(line(queue.broker, origin, user, event))
                .is_err()
        {
            queue.waiting.fetch_sub(1, Ordering::Relaxed);
            queue.dropped.inc();
        }
    }
}

fn line(broker: i32, origin: &Origin, user: &str, event: Event<'_>) -> String {
    let text = |text: &str| -> String { text.chars().take(TEXT_MAX).collect() };
    let mut fields = match event {
        Event::Login { mechanism } => json!({"audit": "login", "mechanism": mechanism}),
        Event::LoginFailed { mechanism, reason } => {
            json!({"audit": "login_failed", "mechanism": mechanism, "reason": reason})
        }
        Event::Denied {
            operation,
            resource,
        } => json!({"audit": "denied", "operation": text(operation), "resource": text(resource)}),
        Event::Change {
            operation,
            resource,
            outcome,
        } => {
            json!({"audit": "change", "operation": text(operation), "resource": text(resource), "outcome": outcome})
        }
    };
    let mut time = String::new();
    // Writing to a string cannot fail.
    let _written = SystemTime.format_time(&mut Writer::new(&mut time));
    if let Value::Object(fields) = &mut fields {
        fields.insert("time".into(), time.into());
        fields.insert("broker".into(), broker.into());
        fields.insert("listener".into(), (*origin.listener.name).into());
        fields.insert("address".into(), origin.address.to_string().into());
        fields.insert("user".into(), text(user).into());
    }
    format!("{fields}\n")
}

impl Sink {
    fn file(path: &Path) -> io::Result<Self> {
        let file = OpenOptions::new()
            .append(true)
            .create(true)
            .mode(0o600)
            .open(path)?;
        Ok(Self::File {
            path: path.to_owned(),
            bytes: file.metadata()?.len(),
            file,
        })
    }

    fn write_all(mut self, queued: &Receiver<String>, waiting: &AtomicUsize, dropped: &Counter) {
        let mut has_failed = false;
        for line in queued {
            waiting.fetch_sub(1, Ordering::Relaxed);
            let written = self.write(&line);
            if let Err(error) = &written {
                dropped.inc();
                if !has_failed {
                    tracing::error!(%error, "cannot write the audit log; events are dropped");
                }
            }
            has_failed = written.is_err();
        }
    }

    fn write(&mut self, line: &str) -> io::Result<()> {
        if let Self::File { path, bytes, .. } = self
            && *bytes >= FILE_BYTES_MAX
        {
            // A log shipper may have moved the file already. A device or a pipe keeps its name.
            if path.is_file() {
                fs::rename(&*path, path.with_added_extension("1"))?;
            }
            *self = Self::file(&path.clone())?;
        }
        match self {
            Self::Stdout => io::stdout().write_all(line.as_bytes()),
            Self::File { file, bytes, .. } => {
                *bytes += line.len() as u64;
                file.write_all(line.as_bytes())
            }
        }
    }
}
