//! The sessions as the admin API shows them. An expired session is left out, although the table still remembers it.

use std::ops::Bound;

use api::admin::{MqttSession, MqttSessionSummary, MqttSubscription};
use serde::de::IgnoredAny;

use super::records::decode;
use super::{Session, Table};
use crate::config::FOR_EVER;
use crate::sessions::state::split;
use crate::subscriptions::Subscription;

impl Table {
    /// `prefix` and `after` are keys.
    pub(super) fn list(
        &self,
        prefix: &str,
        after: Option<&str>,
        limit: usize,
        now_ms: i64,
    ) -> Vec<MqttSessionSummary> {
        let from = after
            .filter(|after| *after >= prefix)
            .map_or(Bound::Included(prefix), Bound::Excluded);
        self.sessions
            .range::<str, _>((from, Bound::Unbounded))
            .take_while(|(key, _)| key.starts_with(prefix))
            .filter(|(_, session)| !self.has_expired(session, now_ms))
            .take(limit)
            .map(|(key, session)| summary(key, session))
            .collect()
    }

    pub(super) fn describe(&self, key: &str, now_ms: i64) -> Option<MqttSession> {
        let session = self
            .sessions
            .get(key)
            .filter(|session| !self.has_expired(session, now_ms))?;
        let subscriptions: Vec<Subscription> = decode(&session.subscriptions).unwrap_or_default();
        let described = |stored: Subscription| MqttSubscription {
            filter: match stored.group {
                Some(group) => format!("$share/{group}/{}", stored.filter),
                None => stored.filter.into(),
            },
            qos: stored.qos,
            // Without a connection the messages wait, and the next connection decides.
            is_suspended: stored.is_suspended && session.head.owner.is_some(),
        };
        Some(MqttSession {
            summary: summary(key, session),
            has_will: !session.will.is_empty(),
            subscriptions: subscriptions.into_iter().map(described).collect(),
        })
    }
}

fn summary(key: &str, session: &Session) -> MqttSessionSummary {
    let head = &session.head;
    let stored = decode::<Vec<IgnoredAny>>(&session.subscriptions).map(|all| all.len() as u64);
    MqttSessionSummary {
        client_id: split(key).1.to_owned(),
        user: head.user.as_deref().map(str::to_owned),
        broker: head.owner.map(|owner| owner.registration.broker.0),
        expiry_s: (head.expiry_s != FOR_EVER).then_some(head.expiry_s),
        expires_at_ms: head.ends_at_ms,
        subscription_count: stored.or_else(|| (head.expiry_s > 0).then_some(0)),
        messages: None,
    }
}
