//! Requests about the owners of objects.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{AppliedManifest, Owner, OwnerSwap, Ownership};

impl Admin {
    pub async fn owners(&self) -> Result<Vec<Ownership>, Error> {
        self.get(&["v1", "owners"]).await
    }

    /// False if the object has another owner, or if the brokers have no room for the manifest.
    pub async fn put_applied(&self, applied: &AppliedManifest) -> Result<bool, Error> {
        let path = ["v1", "applied"];
        self.json(Method::PUT, &path, &[], applied).await
    }

    /// Returns the owner afterwards.
    pub async fn swap_owner(&self, swap: &OwnerSwap) -> Result<Option<Owner>, Error> {
        self.json(Method::POST, &["v1", "owners"], &[], swap).await
    }
}
