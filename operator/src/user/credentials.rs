//! Decides when a user gets a new password or certificate. Time and randomness are arguments.

use api::secret::Secret;
use crds::user::User;
use serde::{Deserialize, Serialize};

use crate::pki::{self, Authority, Identity, Leaf};

#[cfg(test)]
mod tests;

const PASSWORD_BYTES_MAX: usize = 1_024;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Credentials {
    pub password: Option<Password>,
    pub identity: Option<Identity>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Password {
    pub(crate) text: Secret,
    pub history: History,
}

/// Stored beside the password. It tells nothing about the password itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct History {
    /// Seconds since 1970.
    pub(crate) changed_at: i64,
    /// The `revision` for which it was generated. `None` for a password from a Secret.
    pub(crate) revision: Option<i64>,
}

impl Credentials {
    pub fn password_text(&self) -> Option<&Secret> {
        self.password.as_ref().map(|password| &password.text)
    }
}

/// The password that `user` is to have. `given` is the value behind its `secretKeyRef`.
pub fn password(
    user: &User,
    held: Option<&Password>,
    given: Option<Secret>,
    now: i64,
    generate: impl FnOnce() -> Secret,
) -> Option<Password> {
    if !user.spec.authentication.has_password() {
        return None;
    }
    let spec = user.spec.password.clone().unwrap_or_default();
    let revision = given.is_none().then(|| spec.revision.unwrap_or_default());
    let is_young = |held: &Password| {
        let age = now.saturating_sub(held.history.changed_at);
        (spec.rotate_every).is_none_or(|every| age < every.as_millis() / 1_000)
    };
    let kept = held.filter(|held| match &given {
        Some(given) => held.text == *given,
        None => held.history.revision == revision && is_young(held),
    });
    let (text, changed_at) = match kept {
        Some(kept) => (kept.text.clone(), kept.history.changed_at),
        None => (given.unwrap_or_else(generate), now),
    };
    let history = History {
        changed_at,
        revision,
    };
    Some(Password { text, history })
}

/// The client certificate that `user` is to have.
pub fn identity(
    user: &User,
    held: Option<&Identity>,
    authority: &Authority,
    now: i64,
) -> Result<Identity, pki::Error> {
    let leaf = Leaf {
        common_name: user.broker_name().to_owned(),
        is_client: true,
        ..Leaf::default()
    };
    let validity = user.spec.certificate.clone().unwrap_or_default().validity;
    // A shorter validity takes effect at once. A minute allows for the clock of another operator.
    let latest_end = now.saturating_add(validity.as_millis() / 1_000 + 60);
    let is_short = |held: &Identity| held.inspect().is_ok_and(|c| c.not_after <= latest_end);
    match held {
        Some(held) if authority.is_current(held, &leaf, now) && is_short(held) => Ok(held.clone()),
        _ => authority.issue(&leaf, now, validity.into()),
    }
}

/// 122 random bits from the operating system, in characters that no format has to escape.
pub fn generate() -> Secret {
    Secret::new(uuid::Uuid::new_v4().simple().to_string())
}

/// A password as a Secret or a file holds it. The error completes a sentence about that value.
pub fn parse_password(bytes: &[u8]) -> Result<Secret, &'static str> {
    let text = str::from_utf8(bytes).map_err(|_| "is not UTF-8 text")?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    match text.trim_end_matches(['\r', '\n']) {
        "" => Err("is empty"),
        text if text.len() > PASSWORD_BYTES_MAX => Err("has more than 1024 bytes"),
        text if text.contains(char::is_control) => Err("has a control character or several lines"),
        text => Ok(Secret::new(text)),
    }
}
