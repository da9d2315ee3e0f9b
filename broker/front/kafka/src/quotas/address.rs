//! Addresses that limits are set for.

use std::net::IpAddr;
use std::time::Duration;

use kafka_wire::ErrorCode;
use tokio::time::Instant;

use crate::topics::Failure;

/// For the name of a host to be resolved.
pub(super) const RESOLVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The address that connections from there are counted under: a limit holds for it however it is spelled.
/// Of a host with several the first, as in Kafka.
pub(super) async fn resolve(host: &str, deadline: Instant) -> Result<IpAddr, Failure> {
    if let Ok(address) = host.parse::<IpAddr>() {
        return Ok(address.to_canonical());
    }
    let deadline = deadline.min(Instant::now() + RESOLVE_TIMEOUT);
    let found = tokio::time::timeout_at(deadline, tokio::net::lookup_host((host, 0))).await;
    found
        .ok()
        .and_then(Result::ok)
        .and_then(|mut addresses| addresses.next())
        .map(|address| address.ip().to_canonical())
        .ok_or_else(|| {
            let text = format!("{host} is not a valid IP or resolvable host.");
            Failure::new(ErrorCode::InvalidRequest, text)
        })
}
