//! The client's side of a fetch session (KIP-227): a request names only the partitions that have changed.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use kafka_wire::messages::fetch::{
    FetchPartition, FetchTopic, FetchableTopicResponse, ForgottenTopic, Request, Response,
};
use kafka_wire::{ApiKey, Str};
use model::Offset;
use uuid::Uuid;

use super::peer::{Key, Place};
use crate::client::Error;

/// The bytes of one response, and of one partition in it. A larger first batch comes whole.
const RESPONSE_BYTES: i32 = 8 << 20;
pub(super) const PARTITION_BYTES: i32 = 4 << 20;

#[derive(Debug, Default)]
pub(super) struct Session {
    id: i32,
    /// 0 makes the next request a full one.
    epoch: i32,
    by_id: bool,
    wanted: BTreeMap<Key, Wanted>,
    changed: BTreeSet<Key>,
    forgotten: BTreeMap<Key, Uuid>,
    names: HashMap<Uuid, Str>,
    /// A source without sessions reads in the order of the request, so each full request begins at another partition.
    turn: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Wanted {
    topic_id: Uuid,
    leader_epoch: i32,
    offset: Offset,
    bytes_max: i32,
}

impl Session {
    /// With `by_id` the source can name topics by their ids.
    pub(super) fn new(by_id: bool) -> Self {
        Self {
            by_id,
            ..Self::default()
        }
    }

    pub(super) fn is_by_id(&self) -> bool {
        self.by_id
    }

    pub(super) fn len(&self) -> usize {
        self.wanted.len()
    }

    pub(super) fn want(&mut self, place: &Place, offset: Offset, bytes_max: i32) {
        let wanted = Wanted {
            topic_id: place.topic_id,
            leader_epoch: place.leader_epoch,
            offset,
            bytes_max,
        };
        let before = self.wanted.insert(place.key.clone(), wanted);
        if before == Some(wanted) {
            return;
        }
        let earlier_id = self
            .forgotten
            .remove(&place.key)
            .or_else(|| before.map(|of| of.topic_id));
        if earlier_id.is_some_and(|id| id != place.topic_id)
            || (self.by_id && place.topic_id.is_nil())
        {
            self.by_id &= !place.topic_id.is_nil();
            self.epoch = 0;
        }
        self.names
            .entry(place.topic_id)
            .or_insert_with(|| place.key.topic.clone());
        self.changed.insert(place.key.clone());
    }

    pub(super) fn forget(&mut self, key: &Key) {
        if let Some(wanted) = self.wanted.remove(key) {
            self.changed.remove(key);
            self.forgotten.insert(key.clone(), wanted.topic_id);
        }
    }

    /// [`Self::answered`] must follow.
    pub(super) fn request(&mut self, max_wait_ms: i32) -> Request {
        let changed = std::mem::take(&mut self.changed);
        let mut forgotten = std::mem::take(&mut self.forgotten);
        let lines: Vec<(&Key, &Wanted)> = if self.epoch == 0 {
            forgotten.clear();
            self.turn = self.turn.wrapping_add(1);
            let mut all: Vec<_> = self.wanted.iter().collect();
            let turn = self.turn.checked_rem(all.len()).unwrap_or(0);
            all.rotate_left(turn);
            all
        } else {
            changed
                .iter()
                .filter_map(|key| self.wanted.get_key_value(key))
                .collect()
        };
        let largest = lines.iter().map(|(_, wanted)| wanted.bytes_max).max();
        let runs = lines.chunk_by(|a, b| (&a.0.topic, a.1.topic_id) == (&b.0.topic, b.1.topic_id));
        let forgotten = forgotten.iter().map(|(key, id)| {
            let (topic, topic_id) = self.named(key, *id);
            ForgottenTopic {
                topic,
                topic_id,
                partitions: vec![key.partition],
            }
        });
        Request {
            max_wait_ms,
            min_bytes: 1,
            max_bytes: largest.unwrap_or(0).max(RESPONSE_BYTES),
            session_id: self.id,
            session_epoch: self.epoch,
            topics: runs.filter_map(|run| self.topic(run)).collect(),
            forgotten_topics_data: forgotten.collect(),
            ..Request::default()
        }
    }

    fn topic(&self, run: &[(&Key, &Wanted)]) -> Option<FetchTopic> {
        let (key, wanted) = run.first()?;
        let (topic, topic_id) = self.named(key, wanted.topic_id);
        let partitions = run.iter().map(|(key, wanted)| FetchPartition {
            partition: key.partition,
            current_leader_epoch: wanted.leader_epoch,
            fetch_offset: wanted.offset.0,
            partition_max_bytes: wanted.bytes_max,
            ..FetchPartition::default()
        });
        Some(FetchTopic {
            topic,
            topic_id,
            partitions: partitions.collect(),
        })
    }

    fn named(&self, key: &Key, id: Uuid) -> (Str, Uuid) {
        match self.by_id {
            true => (Str::default(), id),
            false => (key.topic.clone(), Uuid::nil()),
        }
    }

    /// An error of an incremental request only ends the session, as after an eviction.
    pub(super) fn answered(&mut self, response: &Response) -> Result<(), Error> {
        let (code, was_full) = (response.error_code, self.epoch == 0);
        self.id = if code == 0 { response.session_id } else { 0 };
        self.epoch = match self.id {
            0 => 0,
            _ => self.epoch.checked_add(1).unwrap_or(1),
        };
        match code != 0 && was_full {
            true => Err(Error::Refused {
                api: ApiKey::Fetch,
                code,
            }),
            false => Ok(()),
        }
    }

    pub(super) fn name_of(&self, topic: &FetchableTopicResponse) -> Option<Str> {
        match self.by_id {
            true => self.names.get(&topic.topic_id).cloned(),
            false => Some(topic.topic.clone()),
        }
    }

    pub(super) fn wants(&self, key: &Key) -> bool {
        self.wanted.contains_key(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(partition: i32, id: u128) -> Place {
        Place {
            key: super::super::peer::key(&Str::from("orders"), partition),
            topic_id: Uuid::from_u128(id),
            leader: 1,
            leader_epoch: 0,
        }
    }

    /// The session epoch and the named partitions of the next request, which is answered so.
    fn exchange(session: &mut Session, session_id: i32, error_code: i16) -> (i32, Vec<i32>) {
        let request = session.request(0);
        let response = Response {
            session_id,
            error_code,
            ..Response::default()
        };
        session.answered(&response).unwrap();
        let lines = request.topics.iter().flat_map(|topic| &topic.partitions);
        (
            request.session_epoch,
            lines.map(|line| line.partition).collect(),
        )
    }

    fn of_three() -> Session {
        let mut session = Session::new(true);
        (0..3).for_each(|n| session.want(&place(n, 7), Offset(0), 1));
        session
    }

    #[test]
    fn only_changes_are_sent_until_the_source_loses_the_session() {
        let mut session = of_three();
        assert_eq!(exchange(&mut session, 9, 0).1.len(), 3);
        session.want(&place(0, 7), Offset(0), 1);
        session.want(&place(1, 7), Offset(5), 1);
        assert_eq!(exchange(&mut session, 9, 0), (1, vec![1]));
        assert_eq!(exchange(&mut session, 0, 70), (2, vec![]));
        let (epoch, named) = exchange(&mut session, 4, 0);
        assert_eq!((epoch, named.len()), (0, 3));
    }

    #[test]
    fn without_a_session_each_partition_is_first_in_turn() {
        let mut session = of_three();
        let firsts: BTreeSet<i32> = (0..3).map(|_| exchange(&mut session, 0, 0).1[0]).collect();
        assert_eq!(firsts.len(), 3);
    }

    #[test]
    fn a_partition_that_returns_is_not_forgotten_and_a_new_topic_id_begins_a_session() {
        let mut session = of_three();
        exchange(&mut session, 9, 0);
        (0..2).for_each(|n| session.forget(&place(n, 7).key));
        session.want(&place(0, 7), Offset(0), 1);
        let request = session.request(0);
        assert_eq!(request.forgotten_topics_data.len(), 1);
        assert_eq!(request.forgotten_topics_data[0].partitions, [1]);
        session.want(&place(0, 8), Offset(0), 1);
        assert_eq!(session.request(0).session_epoch, 0);
    }
}
