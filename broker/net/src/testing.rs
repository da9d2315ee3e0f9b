//! A certificate authority for tests.
#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::sync::Arc;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair,
    SanType,
};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::Stream;
use super::stream::Buffered;
use super::tls::{ClientAuth, Settings, Source};

pub struct Authority(CertifiedIssuer<'static, KeyPair>);

/// Names of the host `localhost` and of its subdomains. `broker.localhost` keeps the wildcard below two labels.
const HOSTS: [&str; 2] = ["localhost", "*.broker.localhost"];

fn params(common_name: &str) -> CertificateParams {
    let mut params = CertificateParams::new(HOSTS.map(str::to_owned)).unwrap();
    params.distinguished_name = DistinguishedName::new();
    params
        .distinguished_name
        .push(DnType::CommonName, common_name);
    params
}

impl Authority {
    pub fn new(name: &str) -> Self {
        let mut params = params(name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    pub fn pem(&self) -> String {
        self.0.pem()
    }

    /// A key and its certificate, in one PEM text.
    pub fn issue(&self, common_name: &str, uri: Option<&str>) -> String {
        let mut params = params(common_name);
        let uri = uri.map(|uri| SanType::URI(uri.try_into().unwrap()));
        params.subject_alt_names.extend(uri);
        self.sign(&params)
    }

    pub fn issue_expired(&self) -> String {
        let mut params = params("expired");
        params.not_after = rcgen::date_time_ymd(2020, 1, 1);
        self.sign(&params)
    }

    fn sign(&self, params: &CertificateParams) -> String {
        let key = KeyPair::generate().unwrap();
        key.serialize_pem() + &params.signed_by(&key, &self.0).unwrap().pem()
    }

    /// A TLS client that trusts this authority, and shows `identity` from [`Self::issue`] if it is asked.
    pub async fn connect(
        &self,
        socket: TcpStream,
        host: &str,
        identity: Option<&str>,
    ) -> std::io::Result<Stream> {
        let mut roots = RootCertStore::empty();
        roots.add(self.0.der().clone()).unwrap();
        #[expect(
            deprecated,
            reason = "ring is the one provider: see docs/internals/cluster.md"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots);
        let config = match identity.map(str::as_bytes) {
            None => builder.with_no_client_auth(),
            Some(pem) => {
                let chain = vec![CertificateDer::from_pem_slice(pem).unwrap()];
                let key = PrivateKeyDer::from_pem_slice(pem).unwrap();
                builder.with_client_auth_cert(chain, key).unwrap()
            }
        };
        let name = ServerName::try_from(host.to_owned()).unwrap();
        let connecting =
            TlsConnector::from(Arc::new(config)).connect(name, Buffered::new(socket, &[])?);
        Stream::secured(Box::pin(connecting).await?.into())
    }
}

/// Settings that read `keystore.pem` and `truststore.pem` in `dir`.
pub fn settings(dir: &Path, client_auth: ClientAuth) -> Settings {
    Settings {
        chain: Source::File(dir.join("keystore.pem")),
        key: Source::File(dir.join("keystore.pem")),
        trust: Some(Source::File(dir.join("truststore.pem"))),
        client_auth,
        allows_tls_1_2: true,
        allows_tls_1_3: true,
        cipher_suites: Vec::new(),
        required_uri: None,
    }
}
