//! Finds a user that still has the default password of a container image.

use std::net::IpAddr;

use broker_config::Config;
use machine::metadata::image::Listener as Kind;

use super::Security;
use crate::users::is_password;

/// Those of RabbitMQ's image, and of Bitnami's images.
const DEFAULTS: [(&str, &str); 2] = [("guest", "guest"), ("user", "bitnami")];

impl Security {
    /// A stored user that can log in from other machines with a password that an image gives by default.
    pub fn user_with_default_password(&self) -> Option<&'static str> {
        let image = self.image();
        let is_open = |(name, password): &(&str, &str)| {
            let user = image.users.get(*name);
            (*name != "guest" || self.0.is_guest_remote)
                && user.is_some_and(|user| {
                    is_password(
                        &user.password_hash,
                        &user.hashing_algorithm,
                        password.as_bytes(),
                    )
                })
        };
        let found = DEFAULTS.into_iter().find(is_open);
        found.filter(|_| self.0.is_exposed).map(|(name, _)| name)
    }
}

pub(super) fn is_exposed(config: &Config) -> bool {
    let is_loopback =
        |host: &str| host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    let mut listeners = config.listeners.iter();
    listeners.any(|one| one.listener != Kind::Peer && !is_loopback(&one.host))
}
