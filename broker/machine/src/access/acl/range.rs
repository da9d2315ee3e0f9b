//! The host of an ACL as a CIDR range.

use std::net::IpAddr;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    network: IpAddr,
    /// Low bits that may differ.
    free_bits: u32,
}

impl Range {
    /// Reads `ADDRESS/LENGTH`.
    pub fn parse(text: &str) -> Option<Self> {
        let (network, length) = text.split_once('/')?;
        let network: IpAddr = network.parse().ok()?;
        let bits: u32 = if network.is_ipv4() { 32 } else { 128 };
        Some(Self {
            network,
            free_bits: bits.checked_sub(length.parse().ok()?)?,
        })
    }

    pub fn contains(self, address: IpAddr) -> bool {
        let differing = match (self.network, address.to_canonical()) {
            (IpAddr::V4(network), IpAddr::V4(address)) => {
                u128::from(network.to_bits() ^ address.to_bits())
            }
            (IpAddr::V6(network), IpAddr::V6(address)) => network.to_bits() ^ address.to_bits(),
            _ => return false,
        };
        differing.unbounded_shr(self.free_bits) == 0
    }
}
