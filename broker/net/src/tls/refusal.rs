//! The cause of a failed handshake, for the people who run the broker.

use std::io;

use rustls::{CertificateError, Error};

/// `None` for an error that TLS has not caused, such as that of a probe which only opens the port.
pub fn refusal(error: &io::Error) -> Option<String> {
    let error: &Error = error.get_ref()?.downcast_ref()?;
    let advice = match error {
        Error::NoCertificatesPresented => "give the client a certificate",
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "add the client's CA to the truststore"
        }
        Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        ) => "renew the client's certificate",
        Error::InvalidCertificate(_) => {
            "issue an X.509 v3 certificate for client authentication, which is no CA, from a CA with an RSA, P-256, P-384 or Ed25519 key"
        }
        Error::InvalidMessage(_) => "switch TLS on in the client",
        Error::AlertReceived(_) => "check that the client trusts the broker's certificate",
        _ => "check the client's TLS versions and cipher suites",
    };
    Some(format!("{error}; {advice}"))
}
