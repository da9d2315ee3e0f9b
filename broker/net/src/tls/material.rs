//! From PEM text to the configurations of rustls.

use std::fs::File;
use std::io::{self, Read as _};
use std::sync::Arc;

use rustls::crypto::{CryptoProvider, ring as provider};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, RootCertStore, ServerConfig, SupportedProtocolVersion};
use x509_parser::time::ASN1Time;

use super::verifier::AnyHost;
use super::{ClientAuth, Settings, Source, pem};
use crate::Certificate;

/// The size of a Kubernetes Secret.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// Why TLS material cannot be used, in one sentence.
#[derive(Debug, thiserror::Error)]
pub enum Unusable {
    #[error("cannot read {0}: {1}; give the broker a readable PEM file there")]
    Unreadable(Source, io::Error),
    #[error("{0} has no valid PEM certificate; convert a JKS or PKCS #12 store to PEM")]
    NoCertificate(Source),
    #[error("{0} has no PEM private key; give a PKCS #8, PKCS #1 or SEC1 key")]
    NoKey(Source),
    #[error(
        "the private key in {0} is encrypted; decrypt it with openssl pkey, and restrict who may read it"
    )]
    Encrypted(Source),
    #[error(
        "the key in {key} does not fit the certificate in {chain} ({cause}); give the certificate's own RSA, ECDSA or Ed25519 key"
    )]
    Mismatch {
        key: Source,
        chain: Source,
        cause: Box<rustls::Error>,
    },
    #[error(
        "the key in {0} is of an unsupported kind; use RSA with 2,048 to 4,096 bits, P-256, P-384 or Ed25519"
    )]
    UnsupportedKey(Source),
    #[error(
        "the certificate in {0} is of an unsupported kind ({1}); issue an X.509 v3 certificate, such as one with a subjectAltName"
    )]
    UnsupportedCertificate(Source, Box<rustls::Error>),
    #[error("the certificate in {0} expired on {1}; renew it")]
    Expired(Source, String),
    #[error("the certificate in {0} is not valid before {1}; check the clocks")]
    NotYetValid(Source, String),
    #[error(
        "the certificate in {0} lacks the URI {1} among its alternative names; issue it with that URI"
    )]
    NoUri(Source, String),
    #[error(
        "the other brokers would refuse the certificate in {0} ({1}); issue it for server and client authentication from a CA of the truststore"
    )]
    Untrusted(Source, rustls::Error),
    #[error("the TLS settings cannot be used: {0}")]
    Settings(String),
}

/// The text of each source.
#[derive(PartialEq, Eq)]
pub(super) struct Material {
    chain: Vec<u8>,
    key: Vec<u8>,
    trust: Vec<u8>,
}

pub(super) struct Loaded {
    pub(super) material: Material,
    pub(super) server: Arc<ServerConfig>,
    /// `None` without a truststore, as is `verifier`.
    pub(super) client: Option<Arc<ClientConfig>>,
    pub(super) verifier: Option<Arc<dyn ClientCertVerifier>>,
    pub(super) certificate: Certificate,
    pub(super) fingerprint: String,
    pub(super) trusted: Vec<String>,
}

impl Material {
    pub(super) fn read(settings: &Settings) -> Result<Self, Unusable> {
        Ok(Self {
            chain: read(&settings.chain)?,
            key: read(&settings.key)?,
            trust: settings
                .trust
                .as_ref()
                .map(read)
                .transpose()?
                .unwrap_or_default(),
        })
    }
}

fn read(source: &Source) -> Result<Vec<u8>, Unusable> {
    let path = match source {
        Source::Inline { text, .. } => return Ok(text.clone().into_bytes()),
        Source::File(path) => path,
    };
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes));
    read.map_err(|error| Unusable::Unreadable(source.clone(), error))?;
    Ok(bytes)
}

impl Loaded {
    pub(super) fn build(material: Material, settings: &Settings) -> Result<Self, Unusable> {
        #[expect(
            deprecated,
            reason = "ring is the one provider: see docs/internals/cluster.md"
        )]
        let provider = Arc::new(CryptoProvider {
            cipher_suites: settings.suites(),
            ..provider::default_provider()
        });
        let chain = certificates(&material.chain, &settings.chain)?;
        let leaf = chain
            .first()
            .and_then(|der| Some((Certificate::parse(der)?, fingerprint(der))));
        let (certificate, leaf) =
            leaf.ok_or_else(|| Unusable::NoCertificate(settings.chain.clone()))?;
        let key = private_key(&material.key, &settings.key)?;
        let key = provider.key_provider.load_private_key(key);
        let key = key.map_err(|_| Unusable::UnsupportedKey(settings.key.clone()))?;
        let own = CertifiedKey::new(chain.clone(), key);
        own.keys_match().map_err(|cause| match cause {
            rustls::Error::InconsistentKeys(_) => Unusable::Mismatch {
                key: settings.key.clone(),
                chain: settings.chain.clone(),
                cause: Box::new(cause),
            },
            _ => Unusable::UnsupportedCertificate(settings.chain.clone(), Box::new(cause)),
        })?;
        let algorithm = own.key.algorithm();
        if !provider
            .cipher_suites
            .iter()
            .any(|suite| suite.usable_for_signature_algorithm(algorithm))
        {
            return Err(Unusable::Settings(format!(
                "no suite of ssl.cipher.suites fits the {algorithm:?} key in {}; add one",
                settings.key
            )));
        }
        let own = Arc::new(SingleCertAndKey::from(own));

        let (mut client, mut verifier, mut trusted) = (None, None, Vec::new());
        if let Some(source) = &settings.trust {
            let authorities = certificates(&material.trust, source)?;
            trusted = authorities.iter().map(fingerprint).collect();
            let roots = root_store(authorities, source)?;
            let of_clients = client_verifier(&roots, &provider, settings.client_auth)?;
            let of_servers = AnyHost::new(roots, &provider);
            if let Some(uri) = &settings.required_uri {
                if !certificate.has_uri(uri) {
                    return Err(Unusable::NoUri(settings.chain.clone(), uri.clone()));
                }
                check_own_chain(&chain, &certificate, &*of_clients, &of_servers)
                    .map_err(|cause| Unusable::Untrusted(settings.chain.clone(), cause))?;
            }
            verifier = Some(of_clients);
            client = Some(client_config(of_servers, &provider, own.clone())?);
        }
        let asked = verifier
            .clone()
            .filter(|_| settings.client_auth != ClientAuth::None);
        if asked.is_none() && settings.client_auth != ClientAuth::None {
            return Err(invalid("client authentication needs a truststore"));
        }
        Ok(Self {
            material,
            server: server_config(asked, &provider, own)?,
            client,
            verifier,
            certificate,
            fingerprint: leaf,
            trusted,
        })
    }

    pub(super) fn check_validity(&self, settings: &Settings, now: i64) -> Result<(), Unusable> {
        let date =
            |at| ASN1Time::from_timestamp(at).map_or_else(|_| at.to_string(), |at| at.to_string());
        let (from, until) = (self.certificate.not_before, self.certificate.not_after);
        if now > until {
            return Err(Unusable::Expired(settings.chain.clone(), date(until)));
        }
        if now < from {
            return Err(Unusable::NotYetValid(settings.chain.clone(), date(from)));
        }
        Ok(())
    }
}

/// Brokers share one truststore, so a certificate that it refuses would cut this broker off. Expiry is reported separately.
fn check_own_chain(
    chain: &[CertificateDer<'static>],
    certificate: &Certificate,
    of_clients: &dyn ClientCertVerifier,
    of_servers: &AnyHost,
) -> Result<(), rustls::Error> {
    let Some((leaf, rest)) = chain.split_first() else {
        return Err(rustls::Error::NoCertificatesPresented);
    };
    let at = super::now()
        .min(certificate.not_after)
        .max(certificate.not_before);
    let at = std::time::Duration::from_secs(u64::try_from(at).unwrap_or_default());
    let at = rustls::pki_types::UnixTime::since_unix_epoch(at);
    of_clients.verify_client_cert(leaf, rest, at)?;
    of_servers.verify_chain(leaf, rest, at)
}

fn certificates(text: &[u8], source: &Source) -> Result<Vec<CertificateDer<'static>>, Unusable> {
    let text = pem::normalized(text);
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let read = read.ok().filter(|certificates| !certificates.is_empty());
    read.ok_or_else(|| Unusable::NoCertificate(source.clone()))
}

fn private_key(text: &[u8], source: &Source) -> Result<PrivateKeyDer<'static>, Unusable> {
    let text = pem::normalized(text);
    if pem::is_encrypted(&text) {
        return Err(Unusable::Encrypted(source.clone()));
    }
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| Unusable::NoKey(source.clone()))
}

fn root_store(
    authorities: Vec<CertificateDer<'static>>,
    source: &Source,
) -> Result<Arc<RootCertStore>, Unusable> {
    let mut roots = RootCertStore::empty();
    for authority in authorities {
        roots
            .add(authority)
            .map_err(|_| Unusable::NoCertificate(source.clone()))?;
    }
    Ok(Arc::new(roots))
}

fn client_verifier(
    roots: &Arc<RootCertStore>,
    provider: &Arc<CryptoProvider>,
    client_auth: ClientAuth,
) -> Result<Arc<dyn ClientCertVerifier>, Unusable> {
    let builder = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone());
    match client_auth {
        ClientAuth::Required => builder.build(),
        ClientAuth::Requested | ClientAuth::None => builder.allow_unauthenticated().build(),
    }
    .map_err(invalid)
}

fn versions(provider: &CryptoProvider) -> Vec<&'static SupportedProtocolVersion> {
    provider
        .cipher_suites
        .iter()
        .map(|suite| suite.version())
        .collect()
}

/// Sessions are never resumed: a resumed one would skip the truststore, and a cache would cost memory before login.
fn server_config(
    verifier: Option<Arc<dyn ClientCertVerifier>>,
    provider: &Arc<CryptoProvider>,
    own: Arc<SingleCertAndKey>,
) -> Result<Arc<ServerConfig>, Unusable> {
    let mut config = ServerConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&versions(provider))
        .map_err(invalid)?
        .with_client_cert_verifier(verifier.unwrap_or_else(WebPkiClientVerifier::no_client_auth))
        .with_cert_resolver(own);
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

fn client_config(
    verifier: AnyHost,
    provider: &Arc<CryptoProvider>,
    own: Arc<SingleCertAndKey>,
) -> Result<Arc<ClientConfig>, Unusable> {
    let mut config = ClientConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&versions(provider))
        .map_err(invalid)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_cert_resolver(own);
    config.resumption = rustls::client::Resumption::disabled();
    Ok(Arc::new(config))
}

fn invalid(cause: impl std::fmt::Display) -> Unusable {
    Unusable::Settings(cause.to_string())
}

fn fingerprint(certificate: &CertificateDer<'_>) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, certificate);
    digest
        .as_ref()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect()
}
