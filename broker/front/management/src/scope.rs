//! Which virtual hosts a list is about: the one that its path names (`{vhost}`), or else all that the visitor may
//! enter. So `/queues` and `/queues/{vhost}` are one list.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use machine::metadata::image::{Image, Vhost};

use super::selector::Selector;
use super::{Api, Failure, Visitor};

pub(super) struct Scope {
    pub(super) visitor: Visitor,
    /// What was there when the request came.
    pub(super) image: Arc<Image>,
    /// The virtual host of the path.
    named: Option<String>,
}

impl Scope {
    /// By name.
    pub(super) fn vhosts(&self) -> impl Iterator<Item = (&Arc<str>, &Arc<Vhost>)> {
        let vhosts = self.image.vhosts.iter();
        vhosts.filter(move |(name, _)| match &self.named {
            // Who may not enter it has no scope.
            Some(named) => **named == ***name,
            None => self.visitor.enters(&self.image, name),
        })
    }

    /// As [`Self::vhosts`] where the path names none, with those that the visitor may only know of.
    pub(super) fn known_vhosts(&self) -> impl Iterator<Item = (&Arc<str>, &Arc<Vhost>)> {
        let vhosts = self.image.vhosts.iter();
        vhosts.filter(move |(name, _)| self.visitor.knows(&self.image, name))
    }

    /// Whether the path leaves something of that virtual host. It says nothing of who may see it.
    pub(super) fn leaves(&self, vhost: &str) -> bool {
        self.named.as_ref().is_none_or(|named| named == vhost)
    }
}

/// Refuses with 404 or 401 where the path names a virtual host that is not there, or not for the visitor.
impl FromRequestParts<Api> for Scope {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Failure> {
        let visitor = Visitor::from_request_parts(parts, api).await?;
        let path = Selector::from_request_parts(parts, api).await?;
        // RabbitMQ's route `/queues/detailed` lists all queues. A virtual host of that name comes first.
        let is_all = parts.uri.path().ends_with("/queues/detailed")
            && !api.image().vhosts.contains_key("detailed");
        let named = path.get("vhost").filter(|_| !is_all).map(str::to_owned);
        let image = match &named {
            Some(vhost) => api.enter(&visitor, vhost)?.0,
            None => api.image(),
        };
        Ok(Self {
            visitor,
            image,
            named,
        })
    }
}
