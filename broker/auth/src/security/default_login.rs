//! Finds a user that still has the default password of a container image.

use std::net::{IpAddr, Ipv4Addr};

use broker_config::Config;
use machine::metadata::image::Listener as Kind;
use machine::metadata::user::Users as Stored;

use super::Security;
use crate::users::{Users, is_password};

/// Those of RabbitMQ's image, and of Bitnami's images. A user gets one whenever the variables give only its name.
const DEFAULT_PASSWORDS: [&str; 2] = ["guest", "bitnami"];
/// Stands for any address but loopback.
const ELSEWHERE: IpAddr = IpAddr::V4(Ipv4Addr::BROADCAST);

impl Security {
    /// A user that can log in from other machines with a password that an image gives by default.
    pub fn user_with_default_password(&self) -> Option<String> {
        if !self.0.is_exposed {
            return None;
        }
        find(
            &self.image().users,
            &self.0.logins.last_read(),
            self.0.is_guest_remote,
        )
    }
}

/// A stored user hides the user of the file that has its name.
fn find(stored: &Stored, file: &Users, is_guest_remote: bool) -> Option<String> {
    let passwords = DEFAULT_PASSWORDS.map(str::as_bytes);
    for user in stored.values() {
        let fits = |password| is_password(&user.password_hash, &user.hashing_algorithm, password);
        if (is_guest_remote || file.may_come(&user.name, ELSEWHERE))
            && passwords.into_iter().any(fits)
        {
            return Some(user.name.to_string());
        }
    }
    let mut names = file.entries().into_iter().map(|(name, _)| name);
    names.find(|name| {
        let fits = |password| file.allow(name, password, ELSEWHERE);
        !stored.contains_key(name.as_str()) && passwords.into_iter().any(fits)
    })
}

pub(super) fn is_exposed(config: &Config) -> bool {
    let is_loopback =
        |host: &str| host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    let mut listeners = config.listeners.iter();
    listeners.any(|one| one.listener != Kind::Peer && !is_loopback(&one.host))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use machine::metadata::user::User;

    use super::*;
    use crate::users::{SHA256, hashed, users_file_line};

    /// `stored` and `file` each have one login `name:password`, or none.
    fn found(stored: &str, file: &str, is_guest_remote: bool) -> String {
        let mut users = Stored::new();
        if let Some((name, password)) = stored.split_once(':') {
            let user = User {
                name: name.into(),
                password_hash: hashed(password.as_bytes()).into(),
                hashing_algorithm: SHA256.into(),
                tags: Vec::new(),
                limits: Default::default(),
            };
            users.insert(name.into(), Arc::new(user));
        }
        let login = file.split_once(':');
        let line = login.map(|(name, password)| users_file_line(name, password.as_bytes()));
        let file = Users::parse(&line.unwrap_or_default()).unwrap();
        find(
            &users,
            &file.with_guest_from_loopback(true),
            is_guest_remote,
        )
        .unwrap_or_default()
    }

    #[test]
    fn a_default_password_counts_under_any_name_that_logs_in_from_elsewhere() {
        assert_eq!(found("admin:guest", "", false), "admin");
        assert_eq!(found("alice:bitnami", "", false), "alice");
        assert_eq!(found("admin:strong", "", true), "");
        assert_eq!(found("guest:guest", "", false), "");
        assert_eq!(found("guest:guest", "", true), "guest");
        assert_eq!(found("", "guest:guest", false), "guest");
        assert_eq!(found("guest:strong", "guest:guest", false), "");
    }
}
