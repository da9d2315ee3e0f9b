//! What must hold of a queue or an exchange for a `DELETE` to take it away, as the query says.

use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct Preconditions {
    if_unused: Option<String>,
    if_empty: Option<String>,
}

impl Preconditions {
    pub(super) fn if_unused(&self) -> bool {
        self.if_unused.as_deref() == Some("true")
    }

    pub(super) fn if_empty(&self) -> bool {
        self.if_empty.as_deref() == Some("true")
    }
}
