//! Certificate authorities, and the certificates that they issue.
//!
//! Keys are ECDSA P-256 in PKCS #8 PEM. Times are seconds since 1970. The caller passes the time and stores the files.

use std::net::IpAddr;
use std::time::Duration;

use api::secret::Secret;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PublicKeyData as _, SanType,
};
use sha2::{Digest as _, Sha256};

mod certificate;
#[cfg(test)]
mod tests;

pub use certificate::{Certificate, certificates_only};

/// A certificate is valid from this long before it was made, for clocks that are behind.
const BACKDATED_SECONDS: i64 = 3_600;
/// The last second of the year 9999, which is the latest time that X.509 can express.
const TIME_MAX: i64 = 253_402_300_799;
/// Leaves room for the suffix of a CA's name within X.509's 64 characters.
const CA_NAME_CHARS_MAX: usize = 55;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the text has no valid PEM certificate")]
    Certificate,
    #[error("the text has no unencrypted PKCS #8 private key (BEGIN PRIVATE KEY)")]
    Key,
    #[error("the private key does not belong to the certificate")]
    KeyMismatch,
    #[error("the certificate is not a CA certificate")]
    NotAuthority,
    #[error("the CA certificate has expired")]
    AuthorityExpired,
    #[error("'{0}' cannot be a name in a certificate: only ASCII is allowed")]
    Name(String),
    #[error("the certificate cannot be signed: {0}")]
    Signing(String),
}

impl From<rcgen::Error> for Error {
    fn from(error: rcgen::Error) -> Self {
        Self::Signing(error.to_string())
    }
}

/// A certificate with its private key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// PEM.
    pub certificate: String,
    /// PEM.
    pub key: Secret,
}

impl Identity {
    /// Reads the form of [`Self::keystore`].
    pub fn from_keystore(pem: &str) -> Self {
        let key = pem.split("-----BEGIN CERTIFICATE").next();
        Self {
            certificate: certificates_only(pem),
            key: Secret::new(key.unwrap_or_default()),
        }
    }

    /// Reads the first certificate, and checks that the key belongs to it.
    pub(crate) fn inspect(&self) -> Result<Certificate, Error> {
        let certificate = Certificate::parse(&self.certificate)?;
        if certificate.public_key != self.key_pair()?.subject_public_key_info() {
            return Err(Error::KeyMismatch);
        }
        Ok(certificate)
    }

    /// The key and then the certificate: the form of Kafka's PEM keystore.
    pub fn keystore(&self) -> Secret {
        let key = self.key.expose().trim_end();
        Secret::new(format!("{key}\n{}", self.certificate))
    }

    fn key_pair(&self) -> Result<KeyPair, Error> {
        KeyPair::from_pem(self.key.expose()).map_err(|_| Error::Key)
    }
}

/// The contents of a certificate that is to be issued.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Leaf {
    pub common_name: String,
    /// DNS names and IP addresses.
    pub hosts: Vec<String>,
    pub uris: Vec<String>,
    pub is_server: bool,
    pub is_client: bool,
}

impl Leaf {
    /// Whether the certificate has exactly these names and uses, in any order.
    pub(crate) fn is_described_by(&self, certificate: &Certificate) -> bool {
        self.normalized() == certificate.leaf.normalized()
    }

    fn normalized(&self) -> Self {
        let mut leaf = self.clone();
        for host in &mut leaf.hosts {
            if let Ok(address) = host.parse::<IpAddr>() {
                *host = address.to_string();
            }
        }
        for names in [&mut leaf.hosts, &mut leaf.uris] {
            names.sort();
            names.dedup();
        }
        leaf
    }

    fn alternative_names(&self) -> Result<Vec<SanType>, Error> {
        let ascii = |name: &String| name.parse().map_err(|_| Error::Name(name.clone()));
        let hosts = self.hosts.iter().map(|host| match host.parse() {
            Ok(address) => Ok(SanType::IpAddress(address)),
            Err(_) => ascii(host).map(SanType::DnsName),
        });
        let uris = self.uris.iter().map(|uri| ascii(uri).map(SanType::URI));
        hosts.chain(uris).collect()
    }
}

/// A CA with its private key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Authority {
    identity: Identity,
    certificate: Certificate,
}

impl Authority {
    /// A new root CA. Its name ends in a hash of its key, so that the CAs of a rotation have different names.
    pub fn generate(name: &str, now: i64, validity: Duration) -> Result<Self, Error> {
        let key = KeyPair::generate()?;
        let name: String = name.chars().take(CA_NAME_CHARS_MAX).collect();
        let name = format!("{name} {:.8}", sha256_hex(key.der_bytes()));
        let mut params = params(&name, now, end(now, validity));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        Self::load(Identity {
            certificate: params.self_signed(&key)?.pem(),
            key: Secret::new(key.serialize_pem()),
        })
    }

    /// Takes the first certificate of the PEM text as the CA.
    pub fn load(identity: Identity) -> Result<Self, Error> {
        let certificate = identity.inspect()?;
        if !certificate.is_authority {
            return Err(Error::NotAuthority);
        }
        Ok(Self {
            identity,
            certificate,
        })
    }

    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    pub fn certificate(&self) -> &Certificate {
        &self.certificate
    }

    /// A new key and its certificate, which ends no later than the CA's own.
    pub fn issue(&self, leaf: &Leaf, now: i64, validity: Duration) -> Result<Identity, Error> {
        if self.certificate.not_after <= now {
            return Err(Error::AuthorityExpired);
        }
        let not_after = end(now, validity).min(self.certificate.not_after);
        let mut params = params(&leaf.common_name, now, not_after);
        params.subject_alt_names = leaf.alternative_names()?;
        // OpenSSL's strict mode wants both key identifiers. rcgen writes the subject's only with basic constraints.
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        if leaf.is_server {
            params.insert_extended_key_usage(ExtendedKeyUsagePurpose::ServerAuth);
        }
        if leaf.is_client {
            params.insert_extended_key_usage(ExtendedKeyUsagePurpose::ClientAuth);
        }
        let issuer =
            Issuer::from_ca_cert_pem(&self.identity.certificate, self.identity.key_pair()?)?;
        let key = KeyPair::generate()?;
        Ok(Identity {
            certificate: params.signed_by(&key, &issuer)?.pem(),
            key: Secret::new(key.serialize_pem()),
        })
    }

    /// Whether `held` can stay in use: it is this CA's certificate for `leaf`, and is not due for renewal.
    ///
    /// A certificate that ends with the CA is kept, since a new one would end at the same time.
    pub fn is_current(&self, held: &Identity, leaf: &Leaf, now: i64) -> bool {
        held.inspect().is_ok_and(|held| {
            let can_be_extended = held.not_after < self.certificate.not_after;
            let keep_until = if can_be_extended {
                held.renew_at()
            } else {
                held.not_after
            };
            held.is_issued_by(&self.certificate)
                && leaf.is_described_by(&held)
                && (held.not_before..keep_until).contains(&now)
        })
    }
}

fn params(common_name: &str, now: i64, not_after: i64) -> CertificateParams {
    let at = |time: i64| {
        let seconds = time.clamp(0, TIME_MAX).unsigned_abs();
        rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds)
    };
    let mut params = CertificateParams::default();
    params.not_before = at(now.saturating_sub(BACKDATED_SECONDS));
    params.not_after = at(not_after);
    params.distinguished_name = DistinguishedName::new();
    params
        .distinguished_name
        .push(DnType::CommonName, common_name);
    params
}

fn end(now: i64, validity: Duration) -> i64 {
    now.saturating_add_unsigned(validity.as_secs())
}

pub(crate) fn sha256_hex(bytes: &[u8]) -> String {
    Sha256::digest(bytes)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect()
}
