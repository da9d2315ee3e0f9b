//! Reads the facts of a PEM certificate.

use std::net::IpAddr;

use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::pem::Pem;

use super::{BACKDATED_SECONDS, Error, Leaf, sha256_hex};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Certificate {
    /// The distinguished name.
    pub(crate) subject: String,
    /// The distinguished name of the CA.
    pub(crate) issuer: String,
    /// Its names and uses.
    pub(crate) leaf: Leaf,
    pub(crate) not_before: i64,
    pub(crate) not_after: i64,
    /// SHA-256 of the DER form in lower-case hexadecimal, as brokers report it.
    pub(crate) fingerprint: String,
    pub(crate) is_authority: bool,
    pub(super) public_key: Vec<u8>,
    key_id: Option<Vec<u8>>,
    issuer_key_id: Option<Vec<u8>>,
}

impl Certificate {
    /// The first certificate of the text.
    pub fn parse(pem: &str) -> Result<Self, Error> {
        let all = Self::parse_all(pem)?;
        all.into_iter().next().ok_or(Error::Certificate)
    }

    /// Every certificate of a chain or bundle; at least one. Other PEM blocks are skipped.
    pub(crate) fn parse_all(pem: &str) -> Result<Vec<Self>, Error> {
        let mut all = Vec::new();
        for block in Pem::iter_from_buffer(pem.as_bytes()) {
            let block = block.map_err(|_| Error::Certificate)?;
            if block.label == "CERTIFICATE" {
                let parsed = block.parse_x509().map_err(|_| Error::Certificate)?;
                all.push(Self::read(&parsed, &block.contents));
            }
        }
        if all.is_empty() {
            return Err(Error::Certificate);
        }
        Ok(all)
    }

    /// Compares names and key identifiers. It does not verify the signature, so it must not decide on trust.
    pub(crate) fn is_issued_by(&self, authority: &Self) -> bool {
        let ids = self.issuer_key_id.as_ref().zip(authority.key_id.as_ref());
        self.issuer == authority.subject && ids.is_none_or(|(named, actual)| named == actual)
    }

    /// When two thirds of its life have passed. The backdated hour does not count.
    pub fn renew_at(&self) -> i64 {
        let issued = (self.not_before + BACKDATED_SECONDS).min(self.not_after);
        self.not_after - (self.not_after - issued) / 3
    }

    fn read(parsed: &X509Certificate<'_>, der: &[u8]) -> Self {
        let mut common_names = parsed.subject().iter_common_name();
        let common_name = common_names.next().and_then(|name| name.as_str().ok());
        let mut certificate = Self {
            subject: parsed.subject().to_string(),
            issuer: parsed.issuer().to_string(),
            not_before: parsed.validity().not_before.timestamp(),
            not_after: parsed.validity().not_after.timestamp(),
            fingerprint: sha256_hex(der),
            is_authority: parsed.is_ca(),
            public_key: parsed.public_key().raw.to_vec(),
            ..Self::default()
        };
        certificate.leaf.common_name = common_name.unwrap_or_default().to_owned();
        for extension in parsed.extensions() {
            certificate.take(extension.parsed_extension());
        }
        certificate
    }

    fn take(&mut self, extension: &ParsedExtension<'_>) {
        match extension {
            ParsedExtension::SubjectKeyIdentifier(id) => self.key_id = Some(id.0.to_vec()),
            ParsedExtension::AuthorityKeyIdentifier(issuer) => {
                self.issuer_key_id = issuer.key_identifier.as_ref().map(|id| id.0.to_vec());
            }
            ParsedExtension::ExtendedKeyUsage(usage) => {
                self.leaf.is_server = usage.server_auth;
                self.leaf.is_client = usage.client_auth;
            }
            ParsedExtension::SubjectAlternativeName(names) => {
                for name in &names.general_names {
                    match name {
                        GeneralName::DNSName(host) => self.leaf.hosts.push((*host).to_owned()),
                        GeneralName::IPAddress(bytes) => self.leaf.hosts.extend(address(bytes)),
                        GeneralName::URI(uri) => self.leaf.uris.push((*uri).to_owned()),
                        _ => {}
                    }
                }
            }
            _ => {}
        }
    }
}

/// The certificates of a PEM text, without a private key or any other text that it holds.
pub fn certificates_only(pem: &str) -> String {
    const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
    const END: &str = "-----END CERTIFICATE-----";
    let blocks = pem.split(BEGIN).skip(1);
    let bodies = blocks.filter_map(|block| Some(block.split_once(END)?.0));
    let bodies = bodies.filter(|body| !body.contains('-'));
    bodies.map(|body| format!("{BEGIN}{body}{END}\n")).collect()
}

fn address(bytes: &[u8]) -> Option<String> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    let any = v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
    any.ok().map(|address| address.to_string())
}
