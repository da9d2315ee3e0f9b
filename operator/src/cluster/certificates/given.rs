//! Checks the certificates and CAs in the Secrets that a spec names, before a broker gets them. Pure.

use std::net::IpAddr;

use api::http::{self, Tls, Trust};
use api::secret::Secret;

use super::file::Files;
use super::health::date;
use crate::pki::Certificate;

/// The limit for one key. The brokers' Secret holds up to twenty such texts, and may have 1 MiB.
const BYTES_MAX: usize = 32 * 1024;

/// A certificate that brokers can use.
pub(super) struct Given {
    pub(super) keystore: String,
    /// Empty if the Secret names no CA.
    pub(super) ca: String,
}

/// # Errors
/// The end of a sentence that starts with the Secret's name.
pub(super) fn server(files: &Files, now: i64) -> Result<Given, String> {
    let (chain, key) = (text(files, "tls.crt")?, text(files, "tls.key")?);
    let certificate = Certificate::parse(chain);
    let certificate = certificate.map_err(|_| "has no PEM certificate in tls.crt")?;
    let keystore = format!("{}\n{}\n", key.trim_end(), chain.trim_end());
    let tls = Tls {
        trust: Trust::None,
        identity: Some(Secret::new(keystore.clone())),
    };
    http::client_config(&tls).map_err(|_| "has no unencrypted tls.key that belongs to tls.crt")?;
    if certificate.not_after <= now {
        let end = date(certificate.not_after);
        return Err(format!("has a certificate that expired at {end}"));
    }
    if now < certificate.not_before {
        let start = date(certificate.not_before);
        return Err(format!(
            "has a certificate that is not valid before {start}"
        ));
    }
    let ca = match files.get("ca.crt").filter(|ca| !ca.trim().is_empty()) {
        Some(_) => authorities(files)?,
        None => String::new(),
    };
    Ok(Given { keystore, ca })
}

/// # Errors
/// As [`server`].
pub(super) fn authorities(files: &Files) -> Result<String, String> {
    let pem = text(files, "ca.crt")?;
    // This text is copied to Secrets that every client reads.
    if pem.contains("PRIVATE KEY") {
        return Err("has a private key in ca.crt".to_owned());
    }
    let tls = Tls {
        trust: Trust::Pem(pem.to_owned()),
        identity: None,
    };
    http::client_config(&tls).map_err(|_| "has no valid PEM certificate in ca.crt")?;
    Ok(format!("{}\n", pem.trim_end()))
}

/// Whether a client accepts `certificate` for `host`.
pub(super) fn covers(certificate: &Certificate, host: &str) -> bool {
    let address = host.parse::<IpAddr>().ok();
    let wildcard = host.split_once('.').map(|(_, rest)| format!("*.{rest}"));
    certificate.leaf.hosts.iter().any(|name| match address {
        Some(address) => name.parse() == Ok(address),
        None => {
            (wildcard.as_deref().into_iter().chain([host])).any(|h| name.eq_ignore_ascii_case(h))
        }
    })
}

fn text<'a>(files: &'a Files, key: &str) -> Result<&'a str, String> {
    match files.get(key) {
        None => Err(format!("has no key {key}")),
        Some(text) if text.len() > BYTES_MAX => {
            Err(format!("has more than {BYTES_MAX} bytes in {key}"))
        }
        Some(text) => Ok(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_of_a_secret_has_at_most_32_kib() {
        let size = |bytes| {
            let files = Files::from([("ca.crt".to_owned(), "x".repeat(bytes))]);
            text(&files, "ca.crt").map(str::len)
        };
        assert_eq!(size(32 << 10), Ok(32 << 10));
        assert!(size((32 << 10) + 1).is_err_and(|why| why.contains("32768 bytes in ca.crt")));
    }
}
