//! One connection that pumps share. It carries no message before the source has shown its pinned id.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::source::Source;
use crate::client::{Connection, Dialer, Error, Peer, QueueDeclaration};
use crate::transfer::{self, SourceQueue};

/// A failed check is the answer for this long, so that all pumps of a line make one attempt.
const FAILURE_KEPT: Duration = Duration::from_secs(2);

pub(super) struct Line {
    source: Arc<Source>,
    pub(super) pinned: Arc<str>,
    pub(super) dialer: Dialer,
    checked: Mutex<Option<Checked>>,
}

struct Checked {
    /// Tells the connection from a later one.
    peer: Arc<Peer>,
    at: Instant,
    result: Result<(), Error>,
}

/// A queue at the other end of a line.
pub(super) struct Tap {
    pub(super) line: Arc<Line>,
    pub(super) queue: Arc<str>,
}

impl Line {
    pub(super) fn new(source: Arc<Source>, pinned: Arc<str>, vhost: &str) -> Self {
        Self {
            dialer: source.dialer(vhost),
            source,
            pinned,
            checked: Mutex::default(),
        }
    }

    async fn connection(&self) -> Result<Connection, Error> {
        let connection = self.dialer.connection().await?;
        let mut checked = self.checked.lock().await;
        let known = checked.as_ref().filter(|of| {
            Arc::ptr_eq(&of.peer, connection.peer())
                && (of.result.is_ok() || of.at.elapsed() < FAILURE_KEPT)
        });
        if let Some(known) = known {
            return known.result.clone().map(|()| connection);
        }
        let identity = self.source.identity().await;
        let result = identity.and_then(|identity| identity.check(&self.pinned));
        let result = result.map_err(|finding| Error::Unusable(finding.message));
        *checked = Some(Checked {
            peer: Arc::clone(connection.peer()),
            at: Instant::now(),
            result: result.clone(),
        });
        result.map(|()| connection)
    }
}

impl transfer::Source for Tap {
    fn open(&self) -> BoxFuture<'_, Result<SourceQueue, Error>> {
        Box::pin(async move {
            let connection = self.line.connection().await?;
            let queue = QueueDeclaration {
                name: self.queue.to_string(),
                arguments: None,
            };
            let declared = connection.ensure_queue(&queue).await?;
            Ok(SourceQueue {
                connection,
                name: queue.name,
                ready: declared.message_count.into(),
                companion: None,
            })
        })
    }
}
