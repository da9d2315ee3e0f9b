//! Decides which of the source's definitions are imported. Pure.
//!
//! An object is replaced only if it is unchanged here since both sides last agreed. The controller keeps that in memory. So
//! a change at the source while no controller watches is a difference, and the local object stays.
//!
//! A permission is imported only for a user that is known to be the source's. An equal name does not show that.

use std::collections::BTreeMap;

use api::admin::LinkFinding;
use broker_link::Reason;
use serde_json::{Map, Value};

use super::finding::{Found, blocker, warning};
use super::objects::{Key, Object, Objects, text};

/// A refused object is offered again after this time.
const RETRY_MS: i64 = 30_000;

type Content = Map<String, Value>;

#[derive(Default)]
pub(super) struct Merge(BTreeMap<Key, Known>);

/// Both sides of an object after its last import, or when they were last equal.
struct Known {
    source: Content,
    local: Option<Content>,
    /// Set if the import has refused it.
    retry_at_ms: Option<i64>,
    /// The reasons why it, or a part of it, was left out.
    reasons: Vec<String>,
    was_deleted_here: bool,
    /// The link has written it here.
    is_imported: bool,
}

enum Step {
    Keep,
    Import,
    Differs,
}

impl Merge {
    /// The objects to import. `now_ms` may be `i64::MAX`, to offer every refused object again.
    pub(super) fn plan(&mut self, source: &Objects, local: &Objects, now_ms: i64) -> Vec<Key> {
        self.0.retain(|key, _| source.contains_key(key));
        let mut keys = Vec::new();
        for (key, object) in source {
            let here = local.get(key).map(|of| &of.content);
            if here == Some(&object.content) {
                self.agree(key, object);
            } else if matches!(self.step(key, object, here, now_ms), Step::Import)
                && key
                    .grantee()
                    .is_none_or(|user| self.is_same_user(&user, source, local))
            {
                keys.push(key.clone());
            }
        }
        keys
    }

    /// A hash has a random salt, so an equal one was copied. A user without a password must have come by this link.
    fn is_same_user(&self, user: &Key, source: &Objects, local: &Objects) -> bool {
        let (Some(there), Some(here)) = (source.get(user), local.get(user)) else {
            return false;
        };
        let hash = text(&there.whole, "password_hash");
        let is_own = |of: &Known| of.is_imported && of.local.as_ref() == Some(&here.content);
        hash == text(&here.whole, "password_hash")
            && (!hash.is_empty() || self.0.get(user).is_some_and(is_own))
    }

    fn agree(&mut self, key: &Key, object: &Object) {
        let content = &object.content;
        let is_noted = |of: &Known| of.source == *content && of.local.as_ref() == Some(content);
        if !self.0.get(key).is_some_and(is_noted) {
            let known = Known {
                source: content.clone(),
                local: Some(content.clone()),
                retry_at_ms: None,
                reasons: Vec::new(),
                was_deleted_here: false,
                is_imported: false,
            };
            self.0.insert(key.clone(), known);
        }
    }

    fn step(&self, key: &Key, object: &Object, here: Option<&Content>, now_ms: i64) -> Step {
        let untouched = self.0.get(key).filter(|known| known.local.as_ref() == here);
        match untouched {
            _ if here == Some(&object.content) => Step::Keep,
            Some(known) if known.source == object.content => match known.retry_at_ms {
                Some(at_ms) if at_ms <= now_ms => Step::Import,
                _ => Step::Keep,
            },
            _ if here.is_none() => Step::Import,
            // A queue or an exchange cannot be changed without deleting it.
            Some(_) if !key.is_topology() => Step::Import,
            _ => Step::Differs,
        }
    }

    /// Notes an import of `keys`. `local` has the objects after it, and `skipped` its report.
    pub(super) fn note(
        &mut self,
        keys: Vec<Key>,
        (source, local): (&Objects, &Objects),
        skipped: &[Value],
        now_ms: i64,
    ) {
        let mut reports: BTreeMap<_, Vec<&Value>> = BTreeMap::new();
        for entry in skipped {
            let named = (text(entry, "kind"), text(entry, "name"));
            reports.entry(named).or_default().push(entry);
        }
        for key in keys {
            let Some(object) = source.get(&key) else {
                continue;
            };
            let here = local.get(&key).map(|of| of.content.clone());
            let is_whole = here.as_ref() == Some(&object.content);
            let is_own = |entry: &&Value| {
                let vhost = entry.get("vhost").and_then(Value::as_str);
                // The report names a binding only by its source.
                vhost.is_none_or(|vhost| key.vhost.as_deref() == Some(vhost))
                    && (!is_whole || entry.get("key").is_some())
            };
            let entries = reports.get(&(key.kind.list, key.name())).into_iter();
            let entries: Vec<&Value> = entries.flatten().copied().filter(is_own).take(8).collect();
            let is_refused = entries.iter().any(|entry| entry.get("key").is_none());
            let before = self.0.get(&key);
            let known = Known {
                was_deleted_here: before
                    .is_some_and(|of| of.source == object.content && of.local.is_some())
                    && !is_refused,
                is_imported: !is_refused,
                source: object.content.clone(),
                local: here,
                retry_at_ms: is_refused.then(|| now_ms.saturating_add(RETRY_MS)),
                reasons: entries
                    .into_iter()
                    .map(|entry| reason(&key, entry))
                    .collect(),
            };
            self.0.insert(key, known);
        }
    }

    /// No finding quotes a value, which may be a password's hash.
    pub(super) fn findings(&self, source: &Objects, local: &Objects) -> Vec<Found> {
        let mut found = Vec::new();
        for (key, object) in source {
            let here = local.get(key).map(|of| &of.content);
            let findings = match self.step(key, object, here, i64::MIN) {
                Step::Keep => self
                    .0
                    .get(key)
                    .map(|of| of.findings(key))
                    .unwrap_or_default(),
                Step::Import => match key.grantee() {
                    // The finding about the user covers it.
                    Some(user) if !local.contains_key(&user) => Vec::new(),
                    Some(user) if !self.is_same_user(&user, source, local) => {
                        vec![other_user(key)]
                    }
                    _ => vec![absent(
                        key,
                        Reason::NotImported,
                        "it is not imported yet; resume the link",
                    )],
                },
                Step::Differs => vec![differs(key, &object.content, here)],
            };
            found.extend(findings.into_iter().map(|of| (key.vhost.clone(), of)));
        }
        found
    }
}

impl Known {
    fn findings(&self, key: &Key) -> Vec<LinkFinding> {
        let left_out = |why: &String| match self.retry_at_ms {
            Some(_) => {
                let message =
                    format!("{why}; create a replacement here, or delete it at the source");
                absent(key, Reason::LeftOut, &message)
            }
            None => warning(Reason::LeftOut, &key.subject(), why),
        };
        let mut findings: Vec<LinkFinding> = self.reasons.iter().map(left_out).collect();
        if self.was_deleted_here {
            let message =
                "it was deleted here, and is imported again; delete it at the source first";
            findings.push(warning(Reason::ImportedAgain, &key.subject(), message));
        }
        findings
    }
}

/// Without a queue, an exchange or a binding, messages would be lost after the move.
fn absent(key: &Key, reason: Reason, message: &str) -> LinkFinding {
    match key.is_topology() {
        true => blocker(reason, &key.subject(), message),
        false => warning(reason, &key.subject(), message),
    }
}

fn other_user(key: &Key) -> LinkFinding {
    let message = "the user of this name here is not known to be the source's, so the permission is not imported; grant it here if they are the same";
    warning(Reason::OtherUser, &key.subject(), message)
}

fn differs(key: &Key, source: &Content, here: Option<&Content>) -> LinkFinding {
    let is_other =
        |(field, value): &(&String, &Value)| here.and_then(|of| of.get(*field)) != Some(*value);
    let fields: Vec<&str> = source
        .iter()
        .filter(is_other)
        .map(|(field, _)| field.as_str())
        .collect();
    let message = format!(
        "it differs from the source's in {}, and stays as it is; to get the source's, delete it here",
        fields.join(", ")
    );
    warning(Reason::Differs, &key.subject(), message)
}

fn reason(key: &Key, entry: &Value) -> String {
    match (entry.get("reason"), text(entry, "key")) {
        (Some(Value::String(why)), "") => why.clone(),
        (Some(Value::String(why)), part) => format!("{part}: {why}"),
        (Some(other), _) if key.kind.list != "users" => other.to_string(),
        _ => "it is not valid".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::objects;
    use super::*;

    fn user(hash: &str) -> Objects {
        objects::of(json!({"users": [{"name": "app", "password_hash": hash}]}))
    }

    fn reasons(merge: &Merge, source: &Objects, local: &Objects) -> Vec<String> {
        let found = merge.findings(source, local).into_iter();
        found.map(|(_, finding)| finding.reason).collect()
    }

    #[test]
    fn a_change_at_the_source_follows_until_the_object_is_changed_here() {
        let mut merge = Merge::default();
        assert!(merge.plan(&user("a"), &user("a"), 0).is_empty());
        let keys = merge.plan(&user("b"), &user("a"), 0);
        assert_eq!(keys.len(), 1);
        merge.note(keys, (&user("b"), &user("b")), &[], 0);
        assert!(reasons(&merge, &user("b"), &user("b")).is_empty());
        assert!(merge.plan(&user("c"), &user("own"), 0).is_empty());
        assert_eq!(reasons(&merge, &user("c"), &user("own")), ["Differs"]);
    }

    #[test]
    fn an_object_that_was_here_before_is_never_replaced() {
        let mut merge = Merge::default();
        for hash in ["a", "b"] {
            assert!(merge.plan(&user(hash), &user("own"), i64::MAX).is_empty());
        }
    }

    fn permitted(hash: &str) -> Objects {
        let permission = json!({"user": "app", "vhost": "/", "read": ".*"});
        let mut all = user(hash);
        all.extend(objects::of(
            json!({"permissions": [permission], "topic_permissions": [permission]}),
        ));
        all
    }

    #[test]
    fn a_local_user_gets_no_permission_of_its_namesake() {
        for (there, here) in [("a", "own"), ("", "")] {
            let (mut merge, source) = (Merge::default(), permitted(there));
            assert!(merge.plan(&source, &user(here), i64::MAX).is_empty());
            let found = reasons(&merge, &source, &user(here));
            assert_eq!(found[..2], ["OtherUser", "OtherUser"]);
        }
    }

    #[test]
    fn permissions_follow_their_user() {
        for hash in ["a", ""] {
            let (mut merge, source) = (Merge::default(), permitted(hash));
            let keys = merge.plan(&source, &Objects::new(), 0);
            assert_eq!(keys.len(), 1);
            merge.note(keys, (&source, &user(hash)), &[], 0);
            assert_eq!(merge.plan(&source, &user(hash), 0).len(), 2);
        }
    }

    #[test]
    fn a_refused_exchange_blocks_and_is_offered_again_later() {
        let source =
            objects::of(json!({"exchanges": [{"vhost": "/", "name": "x", "type": "odd"}]}));
        let (mut merge, none) = (Merge::default(), Objects::new());
        let keys = merge.plan(&source, &none, 0);
        let skipped =
            json!({"kind": "exchanges", "vhost": "/", "name": "x", "reason": "unknown type"});
        merge.note(keys, (&source, &none), &[skipped], 0);
        let found = merge.findings(&source, &none);
        assert!(matches!(&found[..], [(_, of)] if of.is_blocking && of.reason == "LeftOut"));
        assert!(merge.plan(&source, &none, RETRY_MS - 1).is_empty());
        assert_eq!(merge.plan(&source, &none, RETRY_MS).len(), 1);
    }

    #[test]
    fn an_object_that_is_deleted_here_comes_back_with_a_finding() {
        let mut merge = Merge::default();
        merge.plan(&user("a"), &user("a"), 0);
        let keys = merge.plan(&user("a"), &Objects::new(), 0);
        merge.note(keys, (&user("a"), &user("a")), &[], 0);
        merge.plan(&user("a"), &user("a"), 0);
        assert_eq!(reasons(&merge, &user("a"), &user("a")), ["ImportedAgain"]);
    }
}
