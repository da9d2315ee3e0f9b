//! Checks a password against the users of the metadata and of the users file.

use std::net::IpAddr;
use std::sync::Arc;

use machine::metadata::image::Image;

use super::users::{Users, is_password};

/// Tag of users who may do everything in the management API.
const ADMINISTRATOR: &str = "administrator";

/// A user whose password was right.
#[derive(Clone, Debug)]
pub struct Login {
    pub name: String,
    pub tags: Vec<Arc<str>>,
    /// Without a permission it may do everything.
    trusted: bool,
}

impl Login {
    /// Somebody who may do everything.
    pub fn trusted(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            tags: vec![ADMINISTRATOR.into()],
            trusted: true,
        }
    }

    /// Whether the user may do everything in a virtual host in which it has no permission.
    pub fn is_trusted(&self) -> bool {
        self.trusted
    }

    /// May it use that virtual host at all?
    pub fn enters(&self, image: &Image, vhost: &str) -> bool {
        let vhost = image.vhosts.get(vhost);
        vhost.is_some_and(|vhost| self.trusted || vhost.permissions.contains_key(&*self.name))
    }
}

/// `None` when the login is refused. A user of the metadata hides the user of the file that has its name.
pub fn identify(
    users: &Users,
    image: &Image,
    user: &str,
    password: &[u8],
    from: IpAddr,
) -> Option<Login> {
    if let Some(known) = image.users.get(user) {
        let is_right = is_password(&known.password_hash, &known.hashing_algorithm, password);
        return (is_right && users.may_come(user, from)).then(|| Login {
            name: user.to_owned(),
            tags: known.tags.clone(),
            trusted: false,
        });
    }
    let allowed = users.allow(user, password, from);
    allowed.then(|| Login::trusted(user))
}
