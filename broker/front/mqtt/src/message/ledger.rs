//! The headers of a ledger, as user properties. A ledger writes them into the stored properties, and leaves the original unchanged.

use amqp_wire::Properties;
use bytes::{Bytes, BytesMut};
use mqtt_wire::Forwarded;

use super::conversion::text;

const PREFIX: &[u8] = b"millrace-";
const HEADERS: [&str; 4] = [
    "millrace-intent",
    "millrace-outcome",
    "millrace-reason",
    "millrace-refused-at",
];

/// The properties `of_original`, with the ledger's headers from `stored` in place of any that the publisher has set.
/// `None` if they need no change.
pub(super) fn with_headers(of_original: &[u8], stored: &Bytes) -> Option<Bytes> {
    if !stored.windows(PREFIX.len()).any(|part| part == PREFIX) {
        return None;
    }
    let headers = Properties::parse(stored.clone()).ok()?.headers?;
    let of_ledger = HEADERS.map(|name| Some((name, text(headers.get(name)?)?)));
    let mut forwarded = Forwarded::parse(of_original).ok()?;
    for (name, value) in of_ledger.iter().flatten() {
        forwarded.user.retain(|(known, _)| known != name);
        forwarded.user.push((name, value));
    }
    let mut encoded = BytesMut::new();
    forwarded.write(&mut encoded);
    Some(encoded.freeze())
}
