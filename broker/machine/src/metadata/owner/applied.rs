//! The manifest that each owner last applied, as JSON text.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::Owned;

/// All manifests of one cluster: about 120,000 of the usual size.
const TOTAL_BYTES_MAX: usize = 32 << 20;

type Pairs = Vec<(Owned, Arc<str>)>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Pairs", into = "Pairs")]
pub struct Applied {
    manifests: OrdMap<Owned, Arc<str>>,
    bytes: usize,
}

impl Applied {
    pub fn get(&self, object: &Owned) -> Option<&Arc<str>> {
        self.manifests.get(object)
    }

    pub fn is_empty(&self) -> bool {
        self.manifests.is_empty()
    }

    /// Whether `manifest` fits in place of the object's present one.
    pub fn has_room(&self, object: &Owned, manifest: &str) -> bool {
        let freed = self.get(object).map_or(0, |old| old.len());
        self.bytes - freed + manifest.len() <= TOTAL_BYTES_MAX
    }

    /// A manifest that does not fit still removes the old one, which is out of date.
    pub(super) fn set(&mut self, object: Owned, manifest: Option<Arc<str>>) {
        self.bytes -= self.manifests.remove(&object).map_or(0, |old| old.len());
        if let Some(manifest) = manifest.filter(|text| self.has_room(&object, text)) {
            self.bytes += manifest.len();
            self.manifests.insert(object, manifest);
        }
    }
}

impl From<Pairs> for Applied {
    fn from(pairs: Pairs) -> Self {
        Self {
            bytes: pairs.iter().map(|(_, text)| text.len()).sum(),
            manifests: pairs.into_iter().collect(),
        }
    }
}

impl From<Applied> for Pairs {
    fn from(applied: Applied) -> Self {
        applied.manifests.into_iter().collect()
    }
}
