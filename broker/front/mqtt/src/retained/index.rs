//! The retained messages by topic, as one broker has read them. Pure.
//!
//! Topics are sorted, so a search looks only at those that begin like its filter. It goes on from the last topic that it
//! has seen, and so holds no list of matches.

use std::collections::BTreeMap;
use std::ops::Bound;

use bytes::Bytes;
use model::Offset;
use model::batch::Record;
use mqtt_wire::{Qos, topic};
use serde::{Deserialize, Serialize};

use super::record;

/// Larger values are always read from the topic.
const CACHED_VALUE_BYTES_MAX: usize = 16 << 10;

/// Topics that one call looks at, so that it holds the index only briefly.
const SCAN_MAX: usize = 2_048;

pub(super) struct Index {
    scopes: BTreeMap<Box<str>, BTreeMap<Box<str>, Entry>>,
    cached_bytes: usize,
    cached_bytes_max: usize,
}

struct Entry {
    offset: Offset,
    bytes: u32,
    payload_bytes: u32,
    qos: Qos,
    expires_at_ms: Option<i64>,
    value: Option<Bytes>,
}

/// A filter, and how far the search for it has come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Search {
    /// An empty one matches every topic.
    pub(crate) filter: Box<str>,
    /// The caller sets it to the topic of each message that it has dealt with.
    pub(crate) after: Option<String>,
}

#[derive(Debug)]
pub(crate) enum Next {
    Found(Found),
    /// Nothing so far. The caller yields, and asks again.
    Later,
    End,
}

#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) topic: String,
    pub(crate) qos: Qos,
    pub(crate) payload_bytes: u32,
    pub(crate) expires_at_ms: Option<i64>,
    pub(super) offset: Offset,
    pub(super) bytes: u32,
    pub(super) value: Option<Bytes>,
}

impl Index {
    pub(super) fn new(cached_bytes_max: usize) -> Self {
        Self {
            scopes: BTreeMap::new(),
            cached_bytes: 0,
            cached_bytes_max,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.scopes.values().map(BTreeMap::len).sum()
    }

    pub(super) fn clear(&mut self) {
        *self = Self::new(self.cached_bytes_max);
    }

    pub(super) fn apply(&mut self, record: &Record) {
        let Some((scope, topic)) = record.key.as_deref().and_then(record::split_key) else {
            return;
        };
        let topics = self.scopes.entry(scope.into()).or_default();
        let replaced = topics.remove(topic).and_then(|entry| entry.value);
        self.cached_bytes -= replaced.map_or(0, |value| value.len());
        if let Some(value) = &record.value
            && let Some(message) = record::message(String::new(), value.clone())
        {
            let is_cached = value.len() <= CACHED_VALUE_BYTES_MAX
                && self.cached_bytes + value.len() <= self.cached_bytes_max;
            self.cached_bytes += if is_cached { value.len() } else { 0 };
            let entry = Entry {
                offset: record.offset,
                bytes: u32::try_from(value.len()).unwrap_or(u32::MAX),
                payload_bytes: u32::try_from(message.payload.len()).unwrap_or(u32::MAX),
                qos: message.qos,
                expires_at_ms: message.expires_at_ms,
                // A slice would keep its whole batch in memory.
                value: is_cached.then(|| Bytes::copy_from_slice(value)),
            };
            topics.insert(topic.into(), entry);
        } else if topics.is_empty() {
            self.scopes.remove(scope);
        }
    }

    pub(super) fn next(&self, scope: &str, search: &mut Search, now_ms: i64) -> Next {
        let Some(topics) = self.scopes.get(scope) else {
            return Next::End;
        };
        let filter = &*search.filter;
        let literal = filter.split(['+', '#']).next().unwrap_or_default();
        // `a/#` matches `a` too.
        let prefix = if literal.len() + 1 == filter.len() && filter.ends_with('#') {
            literal.strip_suffix('/').unwrap_or(literal)
        } else {
            literal
        };
        let from = search
            .after
            .as_deref()
            .filter(|after| *after >= prefix)
            .map_or(Bound::Included(prefix), Bound::Excluded);
        let candidates = topics.range::<str, _>((from, Bound::Unbounded));
        let is_candidate = |topic: &str| {
            if literal == filter && !filter.is_empty() {
                topic == filter
            } else {
                topic.starts_with(prefix)
            }
        };
        for (seen, (topic, entry)) in candidates
            .take_while(|(topic, _)| is_candidate(topic))
            .enumerate()
        {
            if (filter.is_empty() || topic::matches(filter, topic))
                && entry.expires_at_ms.is_none_or(|at_ms| at_ms > now_ms)
            {
                let Entry {
                    offset, bytes, qos, ..
                } = *entry;
                return Next::Found(Found {
                    topic: topic.to_string(),
                    qos,
                    payload_bytes: entry.payload_bytes,
                    expires_at_ms: entry.expires_at_ms,
                    offset,
                    bytes,
                    value: entry.value.clone(),
                });
            }
            if seen == SCAN_MAX {
                search.after = Some(topic.to_string());
                return Next::Later;
            }
        }
        Next::End
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Message;

    fn retain(index: &mut Index, topic: &str, payload: &'static str, expires_at_ms: Option<i64>) {
        let value = record::value(&Message {
            payload: payload.into(),
            expires_at_ms,
            ..Message::default()
        });
        index.apply(&Record {
            offset: Offset(0),
            timestamp: 0,
            key: Some(record::key("/", topic).into()),
            value: (!value.is_empty()).then_some(value),
            headers: Vec::new(),
        });
    }

    fn found(index: &Index, filter: &str) -> Vec<String> {
        let (mut search, mut topics) = (
            Search {
                filter: filter.into(),
                after: None,
            },
            Vec::new(),
        );
        loop {
            match index.next("/", &mut search, 10) {
                Next::Found(found) => search.after = Some(topics.push_mut(found.topic).clone()),
                Next::Later => {}
                Next::End => return topics,
            }
        }
    }

    #[test]
    fn a_search_finds_what_its_filter_matches() {
        let mut index = Index::new(100);
        let topics = ["$SYS/a", "/a", "a", "a!", "a/", "a/b", "a/b/c", "ab"];
        for topic in topics {
            retain(&mut index, topic, "x", None);
        }
        for number in 0..2 * SCAN_MAX {
            retain(&mut index, &format!("a/0/{number}/{number}"), "x", Some(10));
        }
        for filter in ["#", "a/#", "a/+", "+/+", "a", "/#", "$SYS/#", "+/b/#", "b"] {
            let expected: Vec<_> = topics
                .into_iter()
                .filter(|topic| topic::matches(filter, topic))
                .collect();
            assert_eq!(found(&index, filter), expected, "{filter}");
        }
        assert_eq!(found(&index, ""), topics);
        assert!(index.cached_bytes <= 100);
    }

    #[test]
    fn an_empty_payload_leaves_nothing() {
        let mut index = Index::new(100);
        retain(&mut index, "a", "x", None);
        retain(&mut index, "a", "", None);
        assert_eq!((index.scopes.len(), index.cached_bytes), (0, 0));
    }
}
