//! How often somebody tried to log in to this broker, by protocol.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// Since the start or the last [`Self::forget`]. Cheap to clone: every clone counts into the same cells.
#[derive(Clone, Debug, Default)]
pub struct Attempts(Arc<Mutex<BTreeMap<&'static str, Outcomes>>>);

/// Logins by one protocol.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Outcomes {
    pub succeeded: u64,
    pub failed: u64,
}

impl Attempts {
    pub fn count(&self, protocol: &'static str, has_succeeded: bool) {
        let mut all = self.0.lock();
        let outcomes = all.entry(protocol).or_default();
        outcomes.succeeded += u64::from(has_succeeded);
        outcomes.failed += u64::from(!has_succeeded);
    }

    /// Without the protocols that nobody has tried.
    pub fn by_protocol(&self) -> BTreeMap<String, Outcomes> {
        let all = self.0.lock();
        let named = all.iter().map(|(name, of)| ((*name).to_owned(), *of));
        named.collect()
    }

    /// Begins at nothing again.
    pub fn forget(&self) {
        self.0.lock().clear();
    }
}
