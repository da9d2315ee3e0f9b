//! What a path names of the objects that it asks for: `/permissions/{vhost}/{user}` is the one with that `vhost` and
//! that `user`, `/users/{user}/permissions` are all with that `user`. So the names in such paths are those of fields.

use axum::extract::{FromRequestParts, RawPathParams};
use axum::http::request::Parts;
use machine::metadata::image::Image;
use serde_json::Value;

use super::{Api, Failure};

/// Fields by name, and the text that each must be.
#[derive(Clone, Debug, Default)]
pub(super) struct Selector(Vec<(String, String)>);

impl Selector {
    pub(super) fn get(&self, field: &str) -> Option<&str> {
        let found = self.0.iter().find(|(name, _)| name == field);
        found.map(|(_, value)| value.as_str())
    }

    /// # Errors
    /// 404 when the path names a virtual host that is not there.
    pub(super) fn check_vhost(&self, image: &Image) -> Result<(), Failure> {
        match self.get("vhost") {
            Some(vhost) if !image.vhosts.contains_key(vhost) => Err(Failure::not_found()),
            _ => Ok(()),
        }
    }

    /// Those of `objects` that the path means.
    pub(super) fn of(&self, mut objects: Vec<Value>) -> Vec<Value> {
        objects.retain(|object| self.selects(object));
        objects
    }

    /// The one that the path means.
    ///
    /// # Errors
    /// 404 when it is not among `objects`.
    pub(super) fn one_of(&self, objects: Vec<Value>) -> Result<Value, Failure> {
        let mut objects = objects.into_iter();
        let found = objects.find(|object| self.selects(object));
        found.ok_or_else(Failure::not_found)
    }

    fn selects(&self, object: &Value) -> bool {
        let mut fields = self.0.iter();
        fields.all(|(name, value)| object.get(name).and_then(Value::as_str) == Some(value.as_str()))
    }
}

impl FromRequestParts<Api> for Selector {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Failure> {
        let fields = RawPathParams::from_request_parts(parts, api).await;
        let fields = fields.map_err(|rejection| Failure::bad_request(rejection.body_text()))?;
        let fields = fields.iter();
        let owned = fields.map(|(name, value)| (name.to_owned(), value.to_owned()));
        Ok(Self(owned.collect()))
    }
}
