//! Requests about the owners of objects.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{Owner, OwnerSwap, Ownership};

impl Admin {
    pub async fn owners(&self) -> Result<Vec<Ownership>, Error> {
        self.get(&["v1", "owners"]).await
    }

    /// Returns the owner afterwards.
    pub async fn swap_owner(&self, swap: &OwnerSwap) -> Result<Option<Owner>, Error> {
        self.json(Method::POST, &["v1", "owners"], &[], swap).await
    }
}
