//! A virtual host as the internal topics name it: `REVISION:NAME`, with the revision of the metadata at which it was created.
//!
//! A virtual host that is deleted and created again is another scope, and so inherits no session and no retained message.

use broker_metadata::{Freshness, Handle};
use broker_vhost::topology::Client;
use tokio::time::Instant;

pub(crate) fn of(client: &Client) -> String {
    named(&client.vhost, client.vhost().created_at)
}

pub(crate) fn named(vhost: &str, created_at: u64) -> String {
    format!("{created_at}:{vhost}")
}

/// The name of its virtual host, if that is in this broker's image.
pub(crate) fn vhost<'a>(metadata: &Handle, scope: &'a str) -> Option<&'a str> {
    let (created_at, name) = scope.split_once(':')?;
    (metadata.image().vhosts.get(name)?.created_at == created_at.parse::<u64>().ok()?)
        .then_some(name)
}

/// A coordinator's image may be behind, and lack a virtual host that is new.
pub(crate) fn may_exist(metadata: &Handle, scope: &str) -> bool {
    let is_known = || vhost(metadata, scope).is_some();
    is_known() || metadata.freshness(Instant::now()) != Freshness::Current || is_known()
}
