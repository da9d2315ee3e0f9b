//! Sends this broker's writes to the coordinator of the retained messages.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use machine::metadata::feature::Level;
use tokio::sync::watch;
use tokio::time::timeout;

use super::coordinator::{Command, Full, Reply, Write};
use super::fencing::Token;
use super::{Retained, record};
use crate::message::Message;
use crate::remote::{self, Backoff, Question};

/// From this level on every coordinator knows [`super::fencing`].
const FENCING_LEVEL: Level = Level(11);

/// How long a subscriber waits for the writes that this broker has under way.
const WRITES_TIMEOUT: Duration = Duration::from_secs(2);

/// This broker's writes, by number.
#[derive(Default)]
pub(super) struct Writes {
    last: u64,
    under_way: BTreeSet<u64>,
}

struct UnderWay<'a>(&'a watch::Sender<Writes>, u64);

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        self.0
            .send_if_modified(|writes| writes.under_way.remove(&self.1));
    }
}

/// The outcome of a connection's previous retained write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LastWrite {
    /// There was none, or it was answered below level 11.
    #[default]
    None,
    /// Its token saves the next write two round trips.
    Answered(Token),
    /// It may still take effect.
    Unanswered,
}

pub(crate) struct Written {
    /// For each message. The ISR has those without a refusal.
    pub(crate) refusals: Vec<Option<Full>>,
    pub(crate) last: LastWrite,
}

impl Retained {
    /// Stores messages for `session`. An empty payload deletes the retained message of its topic.
    /// `confirm` must fail unless the caller still speaks for the session. The caller sets the deadline.
    pub(crate) async fn write<'a, E, C: Future<Output = Result<(), E>>>(
        &self,
        (scope, session): (&Arc<str>, &Arc<str>),
        mut last: LastWrite,
        messages: impl IntoIterator<Item = &'a Message>,
        confirm: impl Fn() -> C,
    ) -> Result<Written, E> {
        let write = |message: &Message| Write {
            topic: message.topic.clone(),
            value: record::value(message),
        };
        let writes: Vec<Write> = messages.into_iter().map(write).collect();
        let mut under_way = UnderWay(&self.writes, 0);
        self.writes.send_if_modified(|writes| {
            writes.last += 1;
            under_way.1 = writes.last;
            writes.under_way.insert(writes.last);
            false
        });
        let question = |command| question(scope, command);
        let mut backoff = Backoff::default();
        loop {
            let token = match last {
                LastWrite::Answered(token) => Some(token),
                // A new token also fences an unanswered attempt.
                _ if self.metadata.image().level >= FENCING_LEVEL => {
                    let token = self.take_token(scope, session).await;
                    confirm().await?;
                    Some(token)
                }
                LastWrite::Unanswered => confirm().await.map(|()| None)?,
                LastWrite::None => None,
            };
            let writes = writes.clone();
            let command = Command::Write { token, writes };
            let reply = remote::ask_once(&self.runtime, &self.mesh, scope, command, question).await;
            if let Some(Reply::Written(refusals)) = reply {
                let last = token.map_or(LastWrite::None, LastWrite::Answered);
                return Ok(Written { refusals, last });
            }
            last = LastWrite::Unanswered;
            backoff.pause().await;
        }
    }

    async fn take_token(&self, scope: &Arc<str>, session: &Arc<str>) -> Token {
        let question = |command| question(scope, command);
        loop {
            let session = session.clone();
            let command = Command::TakeToken { session };
            let reply = remote::ask(&self.runtime, &self.mesh, scope, command, question).await;
            if let Reply::Token(token) = reply {
                return token;
            }
        }
    }

    /// Waits for the writes that this broker has under way.
    pub(super) async fn await_writes(&self) {
        // A publish with QoS 0 has no acknowledgement, and its client still expects the next subscriber to find it.
        let mut writes = self.writes.subscribe();
        let last = writes.borrow().last;
        let written =
            writes.wait_for(|writes| writes.under_way.first().is_none_or(|first| *first > last));
        let _in_time = timeout(WRITES_TIMEOUT, written).await.is_ok();
    }
}

fn question(scope: &Arc<str>, command: Command) -> Question {
    let scope = scope.clone();
    match command {
        Command::Write {
            token: None,
            writes,
        } => Question::Retain { scope, writes },
        command => Question::Retained { scope, command },
    }
}
