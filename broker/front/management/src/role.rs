//! What a user may do here beyond looking after what is in its own virtual hosts: its tags say.
//!
//! A path that is not for everybody names the role among what it takes from a request, before the body: nobody
//! without it has anything read, and none is forgotten.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;

use super::{Api, Failure, Visitor};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Administrator,
    Monitor,
    PolicyMaker,
    /// Anybody who may use the API.
    Management,
}

/// A visitor who is an administrator.
pub(super) struct Administrator(pub(super) Visitor);

/// A visitor who may see the brokers, and everybody's connections.
pub(super) struct Monitor;

/// A visitor who may set policies and parameters.
pub(super) struct PolicyMaker(pub(super) Visitor);

impl Visitor {
    /// # Errors
    /// 401 for somebody without that role.
    pub(super) fn must_be(&self, role: Role) -> Result<(), Failure> {
        if self.is(role) {
            return Ok(());
        }
        Err(Failure::not_authorised(match role {
            Role::Administrator => "Not administrator user",
            Role::Monitor => "Not monitor user",
            Role::PolicyMaker => "User not authorised to access object",
            Role::Management => "Not management user",
        }))
    }

    pub(super) fn is(&self, role: Role) -> bool {
        let has = |tag: &str| self.login.tags.iter().any(|of| **of == *tag);
        match role {
            Role::Administrator => has("administrator"),
            Role::Monitor => has("administrator") || has("monitoring"),
            Role::PolicyMaker => has("administrator") || has("policymaker"),
            Role::Management => {
                has("management") || self.is(Role::Monitor) || self.is(Role::PolicyMaker)
            }
        }
    }

    async fn with(role: Role, parts: &mut Parts, api: &Api) -> Result<Self, Failure> {
        let visitor = Self::from_request_parts(parts, api).await?;
        visitor.must_be(role)?;
        Ok(visitor)
    }
}

impl FromRequestParts<Api> for Administrator {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Failure> {
        let visitor = Visitor::with(Role::Administrator, parts, api).await;
        visitor.map(Self)
    }
}

impl FromRequestParts<Api> for Monitor {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Failure> {
        let visitor = Visitor::with(Role::Monitor, parts, api).await;
        visitor.map(|_| Self)
    }
}

impl FromRequestParts<Api> for PolicyMaker {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Failure> {
        Visitor::with(Role::PolicyMaker, parts, api).await.map(Self)
    }
}
