//! The batches that wait for a shard's link.
//!
//! A disk alarm stops a connection at its next publish, but each connection may have megabytes in flight by then. Together
//! they would fill the write-ahead log, and consumers need that log to free space. So their publishes are held here until the
//! alarm ends, each session's in order. All other requests overtake them, also those of the same session: it may be the only
//! consumer. A held publish is unconfirmed, so a client cannot expect a get or a purge to find it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use tokio::sync::{mpsc, watch};

use super::gathered::Sent;
use crate::links::{Batch, Links};
use crate::pressure::Shortage;
use crate::protocol::Op;

pub(super) struct Intake {
    links: Arc<Links>,
    shortage: watch::Receiver<Option<Shortage>>,
    waiting: mpsc::UnboundedReceiver<Sent>,
    /// Were held, and come before `waiting`.
    released: VecDeque<Sent>,
    /// Their permits stay open, so each session's bound on bytes in flight holds.
    held: VecDeque<Sent>,
    /// The numbers of the sessions in `held`.
    held_sessions: BTreeSet<u64>,
}

impl Intake {
    pub(super) fn new(links: Arc<Links>, waiting: mpsc::UnboundedReceiver<Sent>) -> Self {
        Self {
            shortage: links.pressure().anywhere(),
            links,
            waiting,
            released: VecDeque::new(),
            held: VecDeque::new(),
            held_sessions: BTreeSet::new(),
        }
    }

    /// Held batches do not count.
    pub(super) fn is_empty(&self) -> bool {
        self.released.is_empty() && self.waiting.is_empty()
    }

    /// `None` when the broker stops. Cancel-safe.
    pub(super) async fn recv(&mut self) -> Option<Sent> {
        loop {
            if let Some(sent) = self.next_released() {
                return Some(sent);
            }
            let sent = tokio::select! {
                biased;
                Ok(()) = self.shortage.changed(), if !self.held.is_empty() => continue,
                sent = self.waiting.recv() => sent?,
            };
            if let Some(sent) = self.admit(sent) {
                return Some(sent);
            }
        }
    }

    pub(super) fn try_recv(&mut self) -> Option<Sent> {
        self.next_released().or_else(|| {
            loop {
                let sent = self.waiting.try_recv().ok()?;
                if let Some(sent) = self.admit(sent) {
                    return Some(sent);
                }
            }
        })
    }

    fn next_released(&mut self) -> Option<Sent> {
        if !self.held.is_empty() && !self.links.pressure().lacks_disk() {
            self.held.append(&mut self.released);
            self.released = std::mem::take(&mut self.held);
            self.held_sessions.clear();
        }
        loop {
            let sent = self.released.pop_front()?;
            if let Some(sent) = self.admit(sent) {
                return Some(sent);
            }
        }
    }

    /// Holds the publishes of the batch if they must wait, and returns the rest.
    fn admit(&mut self, mut sent: Sent) -> Option<Sent> {
        let (session, bytes) = (sent.batch.session.number, sent.batch.permit.bytes());
        let is_held = self.held_sessions.contains(&session) || self.must_wait(session, bytes);
        if bytes == 0 || !is_held {
            return Some(sent);
        }
        let requests = &mut sent.batch.requests;
        let publishes = requests.extract_if(.., |request| matches!(request.op, Op::Publish { .. }));
        let batch = Batch {
            session: sent.batch.session,
            requests: publishes.collect(),
            permit: sent.batch.permit.split(bytes),
        };
        self.held_sessions.insert(session);
        self.held.push_back(Sent { at: sent.at, batch });
        (!sent.batch.requests.is_empty()).then_some(sent)
    }

    fn must_wait(&self, session: u64, published_bytes: usize) -> bool {
        let pressure = self.links.pressure();
        let moves_messages = || {
            let session = self.links.session(session);
            session.is_some_and(|session| session.moves_messages())
        };
        published_bytes > 0
            && pressure.lacks_disk()
            && !moves_messages()
            && !pressure.admits(published_bytes)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use futures::FutureExt;
    use model::BrokerId;
    use tokio::time::Instant;

    use super::*;
    use crate::inflight::Inflight;
    use crate::protocol::{Request, SessionKey};
    use crate::{Config, session};

    const LARGE: usize = 1 << 20;
    const PURGE: Op = Op::Purge { call: 1 };

    fn publish() -> Op {
        Op::Publish {
            first: 1,
            messages: (&crate::testing::message("body")).into(),
            copies: None,
        }
    }

    struct Link {
        links: Arc<Links>,
        to: mpsc::UnboundedSender<Sent>,
        intake: Intake,
    }

    impl Link {
        fn new() -> Self {
            let links = Arc::new(Links::new(BrokerId(0), Config::default(), None));
            let (to, waiting) = mpsc::unbounded_channel();
            let intake = Intake::new(links.clone(), waiting);
            Self { links, to, intake }
        }

        /// Each batch is a session's number and its published bytes. A batch without bytes has a purge.
        fn send(&self, batches: &[(u64, usize)]) {
            for &(number, bytes) in batches {
                let op = if bytes == 0 { PURGE } else { publish() };
                self.send_ops(number, bytes, vec![op]);
            }
        }

        fn send_ops(&self, number: u64, bytes: usize, ops: Vec<Op>) {
            let inflight = Arc::new(Inflight::new(1, self.links.budget().clone()));
            let broker = BrokerId(0);
            let batch = Batch {
                session: SessionKey { broker, number },
                requests: ops.into_iter().map(|op| Request { queue: 1, op }).collect(),
                permit: inflight.take(bytes),
            };
            let at = Instant::now();
            assert!(self.to.send(Sent { at, batch }).is_ok());
        }

        fn next_ops(&mut self) -> Vec<Op> {
            let requests = self.intake.try_recv().unwrap().batch.requests;
            requests.into_iter().map(|request| request.op).collect()
        }

        fn passed(&mut self, count_max: usize) -> Vec<(u64, usize)> {
            let passed = std::iter::from_fn(|| self.intake.try_recv()).take(count_max);
            passed
                .map(|Sent { batch, .. }| (batch.session.number, batch.permit.bytes()))
                .collect()
        }

        fn alarm(&self, shortage: Option<Shortage>) {
            self.links.pressure().set_other(BrokerId(1), shortage);
        }
    }

    #[tokio::test]
    async fn other_requests_overtake_held_publishes_which_keep_their_order() {
        let mut link = Link::new();
        link.alarm(Some(Shortage::Memory));
        link.send(&[(1, LARGE), (1, LARGE)]);
        assert_eq!(link.passed(9).len(), 2, "these publishes free memory");

        link.alarm(Some(Shortage::Both));
        link.send(&[
            (1, LARGE),
            (1, 1),
            (2, 0),
            (1, 0),
            (3, LARGE),
            (1, 2),
            (2, 0),
        ]);
        assert_eq!(link.passed(9), [(1, LARGE), (2, 0), (1, 0), (2, 0)]);

        link.alarm(None);
        assert_eq!(link.passed(1), [(1, 1)]);
        link.alarm(Some(Shortage::Disk));
        link.send(&[(1, 3)]);
        assert_eq!(link.passed(9), [(3, LARGE)]);

        let mut next = Box::pin(link.intake.recv());
        assert!((&mut next).now_or_never().is_none());
        link.links.pressure().set_other(BrokerId(1), None);
        assert_eq!(next.await.unwrap().batch.permit.bytes(), 2);
        assert_eq!(link.passed(9), [(1, 3)]);
    }

    #[tokio::test]
    async fn only_the_publishes_of_a_mixed_batch_are_held() {
        let mut link = Link::new();
        link.alarm(Some(Shortage::Disk));
        link.send(&[(2, LARGE)]);
        assert_eq!(link.passed(9).len(), 1);

        let leave = || Op::Leave { consumer: 1 };
        link.send_ops(1, 9, vec![leave(), publish(), PURGE, publish()]);
        assert_eq!(link.next_ops(), [leave(), PURGE]);
        assert_eq!(link.passed(9), []);
        link.alarm(None);
        assert_eq!(link.next_ops(), [publish(), publish()]);
    }

    #[tokio::test]
    async fn a_session_that_moves_messages_is_never_held() {
        let mut link = Link::new();
        let (session, _events) = session::open(link.links.clone());
        session.mark_as_moving_messages();
        let number = link.links.sessions().pop().unwrap().key().number;
        link.alarm(Some(Shortage::Disk));
        link.send(&[(number, LARGE); 3]);
        assert_eq!(link.passed(9).len(), 3);
    }
}
