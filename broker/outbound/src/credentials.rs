//! Encrypts and decrypts credentials.
//!
//! The context is authenticated with the text. A link's context has its name and its addresses, so stored credentials
//! cannot be sent to another address.

use api::admin::{LinkCredentials, LinkSpec};
use futures::future::BoxFuture;
use machine::metadata::link::{Link, Sealed};

use super::{Error, Outbound};

impl Outbound {
    /// Returns when a majority of the voters has the key on disk.
    pub fn seal<'a>(
        &'a self,
        context: &'a str,
        plain: &'a [u8],
    ) -> BoxFuture<'a, Result<Sealed, Error>> {
        Box::pin(async move { self.0.keys.spread().await?.seal(context, plain) })
    }

    /// Fails with [`Error::NoKey`] also for another context, and for a damaged text.
    pub fn open<'a>(
        &'a self,
        context: &'a str,
        sealed: &'a Sealed,
    ) -> BoxFuture<'a, Result<Vec<u8>, Error>> {
        Box::pin(async move {
            let key = self.0.keys.find(sealed.key).await?;
            key.open(context, &sealed.text).ok_or(Error::NoKey)
        })
    }

    /// `None` for no credentials.
    pub async fn seal_link(
        &self,
        name: &str,
        spec: &LinkSpec,
        credentials: &LinkCredentials,
    ) -> Result<Option<Sealed>, Error> {
        if credentials.is_empty() {
            return Ok(None);
        }
        // A map of strings: this cannot fail.
        let plain = serde_json::to_vec(credentials).unwrap_or_default();
        self.seal(&context(name, spec), &plain).await.map(Some)
    }

    /// Empty for a link without credentials.
    pub async fn link_credentials(
        &self,
        name: &str,
        link: &Link,
    ) -> Result<LinkCredentials, Error> {
        let Some(sealed) = &link.definition.credentials else {
            return Ok(LinkCredentials::new());
        };
        let spec = link_spec(link).ok_or_else(|| {
            Error::Invalid("this broker cannot read the link's spec; upgrade it".to_owned())
        })?;
        let plain = self.open(&context(name, &spec), sealed).await?;
        serde_json::from_slice(&plain).map_err(|_| Error::NoKey)
    }

    /// As [`link_spec`].
    pub fn link_spec(link: &Link) -> Option<LinkSpec> {
        link_spec(link)
    }
}

/// `None` for a spec that a later release has written.
pub fn link_spec(link: &Link) -> Option<LinkSpec> {
    serde_json::from_str(&link.definition.spec).ok()
}

/// The addresses of a spec that get its credentials, sorted.
pub fn link_addresses(spec: &LinkSpec) -> Vec<&str> {
    let kafka = spec.kafka.iter();
    let kafka = kafka.flat_map(|of| of.bootstrap.iter().chain(&of.registry));
    let rabbit = spec.rabbitmq.iter();
    let rabbit = rabbit.flat_map(|of| [&of.url, &of.management]);
    let mut addresses: Vec<&str> = kafka.chain(rabbit).map(String::as_str).collect();
    addresses.sort_unstable();
    addresses
}

/// Stored credentials depend on this text, so it must never change.
fn context(name: &str, spec: &LinkSpec) -> String {
    serde_json::json!(["link", name, link_addresses(spec)]).to_string()
}
