//! Where the listeners for clients are bound, and the host by which clients know them. Pure.
//!
//! The admin API and the traffic between brokers always stay on loopback.

use std::net::IpAddr;

const LOCALHOST: &str = "localhost";

#[derive(Clone, Debug, Default)]
pub struct Reach {
    /// Absent: both loopback addresses.
    pub bound: Option<IpAddr>,
    /// From [`parse_host`]. Absent: the bound address, or `localhost` for all addresses.
    pub advertised: Option<String>,
}

impl Reach {
    /// Whether other machines may connect.
    pub(super) fn is_exposed(&self) -> bool {
        self.bound.is_some_and(|ip| !ip.is_loopback())
    }

    /// As a certificate has it.
    pub(super) fn name(&self) -> String {
        let single = self.bound.filter(|ip| !ip.is_unspecified());
        (self.advertised.clone())
            .or_else(|| single.map(|ip| ip.to_string()))
            .unwrap_or_else(|| LOCALHOST.to_owned())
    }

    /// As an address with a port has it.
    pub(super) fn host(&self) -> String {
        bracketed(self.name())
    }

    pub(super) fn bound_host(&self) -> String {
        (self.bound).map_or_else(|| LOCALHOST.to_owned(), |ip| bracketed(ip.to_string()))
    }
}

/// # Errors
/// The text is no host that a client could connect to.
pub fn parse_host(text: &str) -> Result<String, &'static str> {
    let is_label = |label: &str| {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        (1..=63).contains(&label.len()) && label.chars().all(is_allowed)
    };
    match text.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) if ip.is_unspecified() => {
            Err("no client can connect to that; give it to --bind, and name this machine here")
        }
        Ok(ip) => Ok(ip.to_string()),
        Err(_) if text.len() <= 253 && text.split('.').all(is_label) => {
            Ok(text.to_ascii_lowercase())
        }
        Err(_) => Err("give a host name or an IP address, without a scheme or a port"),
    }
}

fn bracketed(host: String) -> String {
    match host.contains(':') {
        true => format!("[{host}]"),
        false => host,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_the_advertised_host_or_else_one_that_is_bound() {
        for (bound, advertised, host, is_exposed) in [
            ("", "", "localhost", false),
            ("0.0.0.0", "", "localhost", true),
            ("0.0.0.0", "Lab.example", "lab.example", true),
            ("fd00::1", "", "[fd00::1]", true),
            ("127.0.0.2", "[::1]", "[::1]", false),
        ] {
            let reach = Reach {
                bound: bound.parse().ok(),
                advertised: parse_host(advertised).ok(),
            };
            assert_eq!((&*reach.host(), reach.is_exposed()), (host, is_exposed));
        }
        for text in ["0.0.0.0", "lab:9092", "a,b", "a\nb=c", "http://lab"] {
            assert!(parse_host(text).is_err(), "{text}");
        }
    }
}
