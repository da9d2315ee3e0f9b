//! Sends a user's rights and password to the brokers.

use api::admin::{self, Grants, Outcome, Put, UserSpec};
use api::client::{self, Admin};
use api::secret::Secret;
use crds::user::User;

use super::credentials::Credentials;
use crate::plan;

/// One user, as it is to be in the brokers.
pub struct Change<'a> {
    pub user: &'a User,
    pub observed: Option<&'a admin::User>,
    pub grants: &'a Grants,
    /// The password that clients have been given.
    pub published: Option<&'a Secret>,
    pub password: Option<&'a Secret>,
}

impl Change<'_> {
    /// The caller publishes the new password only after this has succeeded.
    pub async fn send(&self, brokers: &Admin) -> Result<Put<admin::User>, client::Error> {
        let had = self.observed.map(|user| plan::user::vhosts(&user.grants));
        for vhost in plan::user::vhosts(self.grants).difference(&had.unwrap_or_default()) {
            brokers.put_vhost(vhost).await?;
        }
        let name = self.user.broker_name();
        let (restore, set) = self.requests();
        let restored = match restore {
            Some(restore) => brokers.put_user(name, &restore).await?.outcome,
            None => Outcome::Unchanged,
        };
        let mut put = brokers.put_user(name, &set).await?;
        if put.outcome == Outcome::Unchanged {
            put.outcome = restored;
        }
        Ok(put)
    }

    /// Brokers keep two passwords. If an earlier rotation stopped before it had published its password, another new
    /// one would push out the one that clients use. So a rotation first makes the published password the current one.
    ///
    /// A password that was set directly in the brokers gets no overlap.
    fn requests(&self) -> (Option<UserSpec>, UserSpec) {
        let overlap = self.user.spec.password.clone().unwrap_or_default().overlap;
        let is_rotation = self.password.is_some() && self.password != self.published;
        let overlap_ms = if is_rotation && self.observed.is_some() {
            overlap.as_millis().unsigned_abs()
        } else {
            0
        };
        let request = |password: Option<&Secret>| UserSpec {
            password: password.cloned(),
            overlap_ms,
            grants: self.grants.clone(),
        };
        let restores = overlap_ms > 0 && self.published.is_some();
        let restore = restores.then(|| request(self.published));
        (restore, request(self.password))
    }
}

/// How the user in the brokers differs from `grants` and the `next` credentials. Brokers do not show passwords, so
/// theirs is taken to be the `held` one.
pub fn differences(
    observed: &admin::User,
    grants: &Grants,
    held: &Credentials,
    next: &Credentials,
) -> Vec<String> {
    let password = match (observed.has_password, next.password_text()) {
        (true, None) => Some("password: present -> absent"),
        (false, Some(_)) => Some("password: absent -> present"),
        (true, next) if next != held.password_text() => Some("password: old -> new"),
        _ => None,
    };
    let mut all = plan::user::changes(&observed.grants, grants);
    all.extend(password.map(str::to_owned));
    all
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::user::testing::user;

    #[test]
    fn only_a_rotation_has_an_overlap_and_it_keeps_the_published_password() {
        let grants = Grants::default();
        let observed = admin::User {
            name: "app".into(),
            has_password: true,
            previous_password_until_ms: None,
            grants: grants.clone(),
        };
        let (old, new) = (Some("old"), Some("new"));
        for (overlap, exists, published, password, expected) in [
            ("1s", true, old, new, vec![(old, 1000), (new, 1000)]),
            ("1s", true, None, new, vec![(new, 1000)]),
            ("0s", true, old, new, vec![(new, 0)]),
            ("1s", false, old, new, vec![(new, 0)]),
            ("1s", true, old, old, vec![(old, 0)]),
            ("1s", true, old, None, vec![(None, 0)]),
        ] {
            let (published, password) = (published.map(Secret::new), password.map(Secret::new));
            let change = Change {
                user: &user(json!({ "password": { "overlap": overlap } })),
                observed: exists.then_some(&observed),
                grants: &grants,
                published: published.as_ref(),
                password: password.as_ref(),
            };
            let (restore, set) = change.requests();
            let sent: Vec<_> = (restore.iter().chain([&set]))
                .map(|spec| (spec.password.as_ref().map(Secret::expose), spec.overlap_ms))
                .collect();
            assert_eq!(sent, expected);
        }
    }
}
