//! Who is granted permissions, and in which virtual host.

use machine::access;
use machine::policy::Source;
use serde::Deserialize;
use serde_json::json;

use super::body::Body;
use super::{Api, Failure, user};

/// As paths name it.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct Grantee {
    pub(super) vhost: String,
    pub(super) user: String,
}

impl Grantee {
    /// # Errors
    /// 400 when there is no such virtual host, or nobody of that name could log in.
    pub(super) async fn check(&self, api: &Api) -> Result<(), Failure> {
        let is_vhost = api.image().vhosts.contains_key(&*self.vhost);
        if is_vhost && user::find(api, &self.user).await.is_some() {
            return Ok(());
        }
        Err(Failure::bad_request("vhost_or_user_not_found"))
    }

    /// A pattern of the body, which may name the user and the virtual host.
    ///
    /// # Errors
    /// 400 when it is none for them.
    pub(super) fn pattern(&self, body: &Body, name: &str) -> Result<Source, Failure> {
        let pattern = body.text(name)?;
        machine::policy::Pattern::new(&access::expand(pattern, &self.user, &self.vhost))
            .map_err(|why| Failure::bad_request(json!(["invalid_regexp", pattern, why])))?;
        Ok(pattern.into())
    }
}
