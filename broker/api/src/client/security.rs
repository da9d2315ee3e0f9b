//! Requests about users, listeners and certificates.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{Advertised, Put, Security, User, UserSpec};

impl Admin {
    pub async fn security(&self) -> Result<Security, Error> {
        self.get(&["v1", "security"]).await
    }

    pub async fn listeners(&self) -> Result<Vec<Advertised>, Error> {
        self.get(&["v1", "listeners"]).await
    }

    pub async fn users(&self) -> Result<Vec<User>, Error> {
        self.get(&["v1", "users"]).await
    }

    pub async fn user(&self, name: &str) -> Result<User, Error> {
        self.get(&["v1", "users", name]).await
    }

    pub async fn put_user(&self, name: &str, spec: &UserSpec) -> Result<Put<User>, Error> {
        self.json(Method::PUT, &["v1", "users", name], &[], spec)
            .await
    }

    pub async fn delete_user(&self, name: &str) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "users", name], &[], &())
            .await
    }
}
