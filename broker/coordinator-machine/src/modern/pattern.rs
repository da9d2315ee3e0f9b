//! Subscriptions by regular expression.
//!
//! Matching needs the member's ACLs and can be slow, so the caller does it: the answer to a heartbeat asks for it, and
//! the result arrives as a command of its own.

use std::sync::Arc;

use super::group::Lookup;
use super::{Change, Entry, Fault, PatternTopics, Resolution};
use crate::{Error, MemberId};

/// Different patterns in one group.
pub(super) const PATTERNS_MAX: usize = 256;
/// Shortest time between two requests to resolve one pattern.
const LOOKUP_INTERVAL_MS: i64 = 1000;

impl Change<'_> {
    pub(super) fn check_pattern_count(&self, pattern: Option<&Arc<str>>) -> Result<(), Error> {
        let patterns = &self.group.index.patterns;
        let is_new = pattern.is_some_and(|pattern| !patterns.contains_key(pattern));
        if is_new && patterns.len() >= PATTERNS_MAX {
            return Err(Fault::InvalidRequest.because(format!(
                "The group already has {PATTERNS_MAX} different regular expressions."
            )));
        }
        Ok(())
    }

    /// The member's pattern, if the member is to resolve it now.
    ///
    /// One member resolves a pattern for as long as it uses it. Otherwise members with different ACLs would undo each
    /// other's results.
    pub(super) fn pattern_to_resolve(&mut self, id: &MemberId) -> Option<Arc<str>> {
        let group = &mut *self.group;
        let pattern = group.members.get(id)?.profile.pattern.as_ref()?;
        let resolution = group.resolutions.get(pattern);
        if resolution.is_some_and(|r| r.version == self.cluster.version()) {
            return None;
        }
        if let Some(last) = group.lookups.get(pattern) {
            let resolver = group.members.get(&last.member).filter(|m| !m.is_away());
            let uses_it = resolver.is_some_and(|m| m.profile.pattern.as_ref() == Some(pattern));
            let is_recent = (0..LOOKUP_INTERVAL_MS).contains(&(self.now_ms - last.at_ms));
            if is_recent || (uses_it && last.member != *id) {
                return None;
            }
        }
        let lookup = Lookup {
            member: id.clone(),
            at_ms: self.now_ms,
        };
        group.lookups.insert(pattern.clone(), lookup);
        Some(pattern.clone())
    }

    pub(super) fn resolve(&mut self, found: PatternTopics) {
        if !self.group.index.patterns.contains_key(&found.pattern) {
            return;
        }
        if let Some(known) = self.group.resolutions.get_mut(&found.pattern) {
            // A late result must not replace a newer one.
            if found.version < known.version && known.version <= self.cluster.version() {
                return;
            }
            if known.topics == found.topics {
                known.version = found.version;
                return;
            }
        }
        let resolution = Resolution {
            topics: found.topics,
            version: found.version,
            resolved_ms: self.now_ms,
        };
        let resolutions = &mut self.group.resolutions;
        resolutions.insert(found.pattern.clone(), resolution.clone());
        self.write(Entry::Pattern(found.pattern, Some(resolution)));
        self.update_epoch(true);
    }

    /// Forgets the pattern if its last member has given it up.
    pub(super) fn release_pattern(&mut self, pattern: Option<&Arc<str>>) {
        let Some(pattern) = pattern.filter(|p| !self.group.index.patterns.contains_key(*p)) else {
            return;
        };
        self.group.lookups.remove(pattern);
        if self.group.resolutions.remove(pattern).is_some() {
            self.write(Entry::Pattern(pattern.clone(), None));
        }
    }
}
