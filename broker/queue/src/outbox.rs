//! What a host has to say to sessions after one wake-up, gathered so that each session hears it at once.

use std::collections::BTreeMap;
use std::ops::Range;

use machine::queue::ConsumerKey;

use super::host;
use super::protocol::{Delivered, QueueId, Refusal, Reply, Response, SessionKey};

/// Responses of one wake-up, by session, neighbours merged.
#[derive(Default)]
pub(crate) struct Outbox {
    by_session: BTreeMap<SessionKey, Vec<Response>>,
    /// Deliveries on an allowance count here until their sessions count them.
    pub(crate) allowed: Vec<crate::deliveries::UnderWay>,
}

impl Outbox {
    pub(crate) fn confirm(&mut self, session: SessionKey, publish: u64) {
        self.confirm_all(session, publish..publish + 1);
    }

    pub(crate) fn confirm_all(&mut self, session: SessionKey, more: Range<u64>) {
        let responses = self.by_session.entry(session).or_default();
        match responses.last_mut() {
            Some(Response::Confirmed { publishes }) => publishes.extend(more),
            _ => responses.push(Response::Confirmed {
                publishes: more.collect(),
            }),
        }
    }

    pub(crate) fn refuse(&mut self, session: SessionKey, publish: u64) {
        self.refuse_all(session, publish..publish + 1);
    }

    pub(crate) fn refuse_all(&mut self, session: SessionKey, more: Range<u64>) {
        self.refuse_by(session, more, None);
    }

    pub(crate) fn refuse_by(
        &mut self,
        session: SessionKey,
        more: Range<u64>,
        by: Option<(QueueId, Refusal)>,
    ) {
        let responses = self.by_session.entry(session).or_default();
        match responses.last_mut() {
            Some(Response::Refused {
                publishes,
                by: last,
            }) if *last == by => publishes.extend(more),
            _ => responses.push(Response::Refused {
                publishes: more.collect(),
                by,
            }),
        }
    }

    #[inline]
    pub(crate) fn deliver(&mut self, key: ConsumerKey, delivered: Delivered) {
        let responses = self.by_session.entry(host::session_of(key)).or_default();
        match responses.last_mut() {
            Some(Response::Deliver {
                consumer,
                deliveries,
            }) if *consumer == key.number => deliveries.push(delivered),
            _ => responses.push(Response::Deliver {
                consumer: key.number,
                deliveries: vec![delivered],
            }),
        }
    }

    pub(crate) fn push(&mut self, session: SessionKey, response: Response) {
        self.by_session.entry(session).or_default().push(response);
    }

    pub(crate) fn call(&mut self, session: SessionKey, call: u64, reply: Reply) {
        self.push(session, Response::Called { call, reply });
    }

    pub(crate) fn has_only_deliveries(&self) -> bool {
        let mut responses = self.by_session.values().flatten();
        responses.all(|response| matches!(response, Response::Deliver { .. }))
    }

    /// In the order of the sessions' keys, so that members of a shard answer alike.
    pub(crate) fn drain(
        &mut self,
    ) -> impl ExactSizeIterator<Item = (SessionKey, Vec<Response>)> + use<> {
        std::mem::take(&mut self.by_session).into_iter()
    }
}
