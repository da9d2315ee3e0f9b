//! AMQP URIs as RabbitMQ reads them. No error quotes the URI, since it may have a password.

use std::net::Ipv6Addr;

use api::secret::Secret;
use percent_encoding::percent_decode_str;

const BYTES_MAX: usize = 4096;

/// Query parameters that name a file of the broker, or the password of one.
const FILE_PARAMETERS: [&str; 5] = ["cacertfile", "certfile", "keyfile", "dhfile", "password"];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Uri {
    pub is_tls: bool,
    /// `None` means this cluster. An IPv6 address has no brackets.
    pub host: Option<String>,
    pub port: u16,
    pub user: Option<String>,
    pub password: Option<Secret>,
    /// `None` without a path. The path `/` names the empty virtual host in the specification, and means the default here.
    pub vhost: Option<String>,
    pub heartbeat_s: Option<u16>,
    /// `auth_mechanism=external`: the client certificate is the login.
    pub is_external: bool,
    /// The text as it was given, without the password.
    pub without_password: String,
    /// The text without the user, the password and the query.
    pub public: String,
}

impl Uri {
    /// # Errors
    /// The fault, as the end of a sentence that begins with "not a valid URI:".
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.len() > BYTES_MAX || text.contains(char::is_control) {
            return Err(format!(
                "it has a control character or more than {BYTES_MAX} bytes"
            ));
        }
        let (scheme, rest) = text.split_once("://").unwrap_or_default();
        let is_tls = match scheme.to_ascii_lowercase().as_str() {
            "amqp" => false,
            "amqps" => true,
            _ => return Err("it must begin with amqp:// or amqps://".to_owned()),
        };
        let (authority, tail) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        if tail.contains('@') {
            return Err(
                "it has an @ after a / or a ?; percent-encode these three in names and passwords"
                    .to_owned(),
            );
        }
        let (login, address) = authority.rsplit_once('@').unwrap_or(("", authority));
        let (user, password) = match login.split_once(':') {
            Some((user, password)) => (user, Some(password)),
            None => (login, None),
        };
        let (path, query) = tail.split_once('?').unwrap_or((tail, ""));
        let (host, port) = host_and_port(address)?;
        let at = if user.is_empty() { "" } else { "@" };
        let mut uri = Self {
            is_tls,
            host,
            port: port.unwrap_or(if is_tls { 5671 } else { 5672 }),
            user: (!user.is_empty()).then(|| decoded(user)).transpose()?,
            password: password.map(decoded).transpose()?.map(Secret::new),
            vhost: vhost(path)?,
            without_password: format!("{scheme}://{user}{at}{address}{tail}"),
            public: format!("{scheme}://{address}{path}"),
            ..Self::default()
        };
        query
            .split('&')
            .try_for_each(|pair| uri.take_parameter(pair))?;
        Ok(uri)
    }

    /// Whether it names a user of another broker, and has no proof for it.
    pub fn lacks_password(&self) -> bool {
        self.host.is_some() && self.user.is_some() && self.password.is_none() && !self.is_external
    }

    /// Unknown parameters are ignored, as in RabbitMQ. `verify` is among them: the server's certificate is always verified.
    fn take_parameter(&mut self, pair: &str) -> Result<(), String> {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        match decoded(name)?.to_ascii_lowercase().as_str() {
            name if FILE_PARAMETERS.contains(&name) => {
                return Err(format!(
                    "its parameter '{name}' refers to a file, and brokers open no file that a URI names; remove it, and give a private CA as PEM text"
                ));
            }
            "heartbeat" => {
                let seconds = value.parse().map_err(|_| "its heartbeat is no number")?;
                self.heartbeat_s = Some(seconds);
            }
            "auth_mechanism" => match value.to_ascii_lowercase().as_str() {
                "external" => self.is_external = true,
                "plain" | "amqplain" => {}
                _ => return Err("its auth_mechanism is neither plain nor external".to_owned()),
            },
            _ => {}
        }
        Ok(())
    }
}

fn host_and_port(address: &str) -> Result<(Option<String>, Option<u16>), String> {
    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if !address.ends_with(']') => (host, Some(port)),
        _ => (address, None),
    };
    let port = port.map(|port| port.parse().ok().filter(|port| *port > 0));
    let port = port.map(|port| port.ok_or("its port is no number from 1 to 65535"));
    let port = port.transpose()?;
    let is_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    let host = match host.strip_prefix('[').and_then(|ip| ip.strip_suffix(']')) {
        Some(ip) if ip.parse::<Ipv6Addr>().is_ok() => ip,
        _ if host.is_empty() && port.is_some() => "localhost",
        _ if host.chars().all(is_name) => host,
        _ => return Err("its host is neither a name nor an IP address".to_owned()),
    };
    Ok(((!host.is_empty()).then(|| host.to_owned()), port))
}

fn vhost(path: &str) -> Result<Option<String>, String> {
    let name = path.strip_prefix('/').unwrap_or(path);
    if name.contains('/') {
        return Err("its path has a second /; write a / in a virtual host as %2F".to_owned());
    }
    let name = decoded(name)?;
    if name.len() > amqp_wire::ShortStr::LEN_MAX {
        return Err("its virtual host has more than 255 bytes".to_owned());
    }
    Ok((!name.is_empty()).then_some(name))
}

fn decoded(text: &str) -> Result<String, String> {
    match percent_decode_str(text).decode_utf8() {
        Ok(text) if !text.contains('\0') => Ok(text.into_owned()),
        _ => Err("it has a percent-encoded NUL, or bytes that are not UTF-8".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_is_in_neither_shown_form() {
        let uri = Uri::parse("amqps://a%40b:p@ss%2F@[::1]:99/v%2F?heartbeat=5").unwrap();
        assert_eq!(uri.user.as_deref(), Some("a@b"));
        assert_eq!(uri.password, Some(Secret::new("p@ss/")));
        assert_eq!((uri.host.as_deref(), uri.port), (Some("::1"), 99));
        assert_eq!(uri.vhost.as_deref(), Some("v/"));
        assert_eq!(
            uri.without_password,
            "amqps://a%40b@[::1]:99/v%2F?heartbeat=5"
        );
        assert_eq!(uri.public, "amqps://[::1]:99/v%2F");
        assert!(Uri::parse(&uri.without_password).unwrap().lacks_password());
    }

    #[test]
    fn a_uri_without_a_host_is_local() {
        for (text, vhost) in [
            ("amqp://", None),
            ("amqp:///", None),
            ("amqp:///%2f", Some("/")),
            ("amqp://user@/a", Some("a")),
        ] {
            let uri = Uri::parse(text).unwrap();
            assert_eq!((&uri.host, uri.vhost.as_deref()), (&None, vhost), "{text}");
            assert!(!uri.lacks_password());
        }
    }

    #[test]
    fn an_error_quotes_nothing_of_the_uri() {
        for text in [
            "http://u:hunter@h",
            "u:hunter@h",
            "amqp://u:hunter",
            "amqp://u:12/hunter@h",
            "amqp://u:12?hunter@h",
            "amqp://u:hunter@h:0",
            "amqp://u:hunter@h h",
            "amqp://u:hunter%00@h",
            "amqp://h/a/hunter",
            "amqps://h?cacertfile=/hunter",
            "amqps://h?%4Beyfile=/hunter",
            "amqps://h?password=hunter",
            "amqp://h?heartbeat=hunter",
        ] {
            let error = Uri::parse(text).unwrap_err();
            assert!(!error.contains("hunter"), "{text}: {error}");
        }
    }
}
