//! The fields of an X.509 certificate that identify its holder.
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

use std::fmt::Write as _;

use x509_parser::asn1_rs::{Any, Tag, ToDer as _};
use x509_parser::prelude::{
    AttributeTypeAndValue, FromDer as _, GeneralName, X509Certificate, X509Name,
};

/// Attribute types that RFC 2253 writes by keyword. Java writes every other type as an OID with a hexadecimal value.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.25", "DC"),
    ("0.9.2342.19200300.100.1.1", "UID"),
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// The distinguished name as Java's `X500Principal.getName` writes it, so that Kafka's ACLs and mapping rules fit.
    pub subject: String,
    /// Subject alternative names of type URI.
    pub uris: Vec<String>,
    /// Seconds since 1970.
    pub not_before: i64,
    pub not_after: i64,
}

impl Certificate {
    /// Checks no signature. `None` if `der` is not a certificate.
    pub fn parse(der: &[u8]) -> Option<Self> {
        let (_, parsed) = X509Certificate::from_der(der).ok()?;
        let alternatives = parsed.subject_alternative_name().ok()?;
        let names = alternatives.iter().flat_map(|all| &all.value.general_names);
        let uris = names.filter_map(|name| match name {
            GeneralName::URI(uri) => Some((*uri).to_owned()),
            _ => None,
        });
        Some(Self {
            subject: distinguished_name(parsed.subject())?,
            uris: uris.collect(),
            not_before: parsed.validity().not_before.timestamp(),
            not_after: parsed.validity().not_after.timestamp(),
        })
    }

    pub fn has_uri(&self, uri: &str) -> bool {
        self.uris.iter().any(|own| own == uri)
    }
}

fn distinguished_name(name: &X509Name<'_>) -> Option<String> {
    let mut parts = Vec::new();
    for relative in name.iter() {
        let attributes: Option<Vec<String>> = relative.iter().map(attribute).collect();
        parts.push(attributes?.join("+"));
    }
    parts.reverse();
    Some(parts.join(","))
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let oid = attribute.attr_type().to_id_string();
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == oid);
    let keyword = keyword.map(|(_, keyword)| *keyword);
    if let (Some(keyword), Some(text)) = (keyword, text(attribute.attr_value())) {
        return Some(format!("{keyword}={}", escaped(&text)));
    }
    let mut written = format!("{}=#", keyword.unwrap_or(&oid));
    for byte in attribute.attr_value().to_der_vec().ok()? {
        write!(written, "{byte:02x}").ok()?;
    }
    Some(written)
}

/// `None` for a value that is not a valid string. A lossy reading would give two names the same principal.
fn text(value: &Any<'_>) -> Option<String> {
    match value.tag() {
        Tag::Utf8String | Tag::PrintableString | Tag::Ia5String => {
            String::from_utf8(value.data.to_vec()).ok()
        }
        Tag::T61String => Some(value.data.iter().copied().map(char::from).collect()),
        Tag::BmpString => {
            let (pairs, []) = value.data.as_chunks::<2>() else {
                return None;
            };
            let units: Vec<u16> = pairs.iter().copied().map(u16::from_be_bytes).collect();
            String::from_utf16(&units).ok()
        }
        _ => None,
    }
}

fn escaped(text: &str) -> String {
    let is_blank = |c: char| c == ' ' || c == '\r';
    let start = text.len() - text.trim_start_matches(is_blank).len();
    let end = text.trim_end_matches(is_blank).len();
    let mut written = String::with_capacity(text.len());
    for (at, character) in text.char_indices() {
        if character == '\0' {
            written.push_str("\\00");
            continue;
        }
        if ",=+<>#;\"\\".contains(character) || !(start..end).contains(&at) {
            written.push('\\');
        }
        written.push(character);
    }
    written
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair};

    use super::*;

    fn subject(attributes: &[(DnType, &str)]) -> String {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        for (kind, value) in attributes {
            params.distinguished_name.push(kind.clone(), *value);
        }
        let signed = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
        Certificate::parse(signed.der()).unwrap().subject
    }

    #[test]
    fn the_last_attribute_is_written_first() {
        let name = [
            (DnType::OrganizationName, "Shop"),
            (DnType::CommonName, "app"),
        ];
        assert_eq!(subject(&name), "CN=app,O=Shop");
    }

    #[test]
    fn a_value_cannot_pose_as_several_attributes() {
        let name = [(DnType::CommonName, " admin,O=Shop\0 ")];
        assert_eq!(subject(&name), r"CN=\ admin\,O\=Shop\00\ ");
    }

    #[test]
    fn a_type_without_a_keyword_is_written_in_hexadecimal() {
        let email = DnType::CustomDnType(vec![1, 2, 840, 113_549, 1, 9, 1]);
        assert_eq!(
            subject(&[(email, "a@b")]),
            "1.2.840.113549.1.9.1=#0c03614062"
        );
    }
}
