//! `millrace.links.allow`: the addresses to which links and shovels may connect.
//!
//! An entry is a host name, `*.suffix`, an IP address or a network, with an optional port. An IPv6 entry with a port is in
//! brackets, as in `[fd00::/8]:9092`.
//!
//! The owner of a name chooses its addresses. So neither a name nor a wide network allows the broker's own machine or a
//! cloud's metadata service. Only an entry inside one of the guarded networks does.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

#[cfg(test)]
mod tests;

pub const KEY: &str = "millrace.links.allow";

const GUARDED: [Network; 7] = [
    Network::v4([127, 0, 0, 0], 8),
    Network::v4([169, 254, 0, 0], 16),
    // The metadata service of Alibaba Cloud.
    Network::v4([100, 100, 100, 200], 32),
    // Loopback, and the deprecated IPv4-compatible addresses.
    Network::v6([0, 0, 0, 0, 0, 0, 0, 0], 96),
    Network::v6([0xfe80, 0, 0, 0, 0, 0, 0, 0], 10),
    // The metadata services of AWS and of Google Cloud.
    Network::v6([0xfd00, 0xec2, 0, 0, 0, 0, 0, 0], 32),
    Network::v6([0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254], 128),
];
/// A NAT64 gateway passes these on to the IPv4 address in their last 32 bits.
const NAT64: Network = Network::v6([0x64, 0xff9b, 0, 0, 0, 0, 0, 0], 96);
/// The prefix length of the IPv4-mapped addresses.
const MAPPED_BITS: u32 = 96;

/// The default allows nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AllowList(Vec<Entry>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Entry {
    hosts: Hosts,
    port: Option<u16>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Hosts {
    Name(String),
    /// With its leading dot.
    Suffix(String),
    Network(Network),
}

/// An IPv4 network is held in its mapped form, so both forms of an address get the same verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Network {
    address: Ipv6Addr,
    bits: u32,
}

impl AllowList {
    /// # Errors
    /// The first invalid entry, with the valid forms.
    pub fn parse(value: &str) -> Result<Self, String> {
        let entries = super::rule::items(value).map(|text| {
            Entry::parse(text).ok_or_else(|| {
                format!(
                    "'{text}' is not a host name, *.suffix, an IP address or a network, with an optional port; write entries such as kafka.example.com:9093, *.example.com, 10.0.0.0/8 or [fd00::/8]:5671"
                )
            })
        });
        entries.collect::<Result<_, _>>().map(Self)
    }

    /// Whether `host`, a name or an IP address, can have an allowed address. If not, DNS need not be asked.
    pub fn may_allow(&self, host: &str, port: u16) -> bool {
        if let Ok(address) = host.parse() {
            return self.allows(host, address, port);
        }
        let host = normal(host);
        self.at(port)
            .any(|hosts| matches!(hosts, Hosts::Network(_)) || hosts.has_name(&host))
    }

    /// Whether a broker may connect to `address`, which `host` has resolved to.
    pub fn allows(&self, host: &str, address: IpAddr, port: u16) -> bool {
        let address = address.to_canonical();
        if address.is_unspecified() || address.is_multicast() || address == Ipv4Addr::BROADCAST {
            return false;
        }
        let (host, single) = (normal(host), Network::single(address));
        let guard = GUARDED
            .iter()
            .find(|guarded| guarded.covers(single.behind_nat64()));
        self.at(port).any(|hosts| match (hosts, guard) {
            (Hosts::Network(network), None) => network.covers(single),
            (Hosts::Network(network), Some(guard)) => {
                network.covers(single) && guard.covers(*network)
            }
            (named, None) => named.has_name(&host),
            (named, Some(_)) => {
                host == "localhost" && address.is_loopback() && named.has_name(&host)
            }
        })
    }

    fn at(&self, port: u16) -> impl Iterator<Item = &Hosts> {
        let entries = self.0.iter();
        let entries = entries.filter(move |entry| entry.port.is_none_or(|own| own == port));
        entries.map(|entry| &entry.hosts)
    }
}

/// Checks `value` if `key` is [`KEY`].
pub(super) fn check(key: &str, value: &str) -> Result<(), String> {
    match key {
        KEY => AllowList::parse(value).map(drop),
        _ => Ok(()),
    }
}

fn normal(host: &str) -> String {
    host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase()
}

// === impl Entry ===

impl Entry {
    fn parse(text: &str) -> Option<Self> {
        let (hosts, port) = match text.strip_prefix('[') {
            Some(rest) => match rest.split_once(']')? {
                (hosts, "") => (hosts, None),
                (hosts, port) => (hosts, Some(port.strip_prefix(':')?)),
            },
            None => match text.split_once(':') {
                Some((hosts, port)) if !port.contains(':') => (hosts, Some(port)),
                _ => (text, None),
            },
        };
        let port = match port {
            Some(port) => Some(port.parse::<u16>().ok().filter(|port| *port > 0)?),
            None => None,
        };
        let hosts = Hosts::parse(hosts)?;
        Some(Self { hosts, port })
    }
}

// === impl Hosts ===

impl Hosts {
    fn parse(text: &str) -> Option<Self> {
        if let Some(network) = Network::parse(text) {
            return Some(Self::Network(network));
        }
        let text = normal(text);
        let suffix = text.strip_prefix("*.");
        let name = suffix.unwrap_or(&text);
        let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
        let is_label = |label: &str| !label.is_empty() && label.bytes().all(is_legal);
        // A name that ends in a number is a misspelt IP address.
        let last = name.rsplit('.').next()?;
        if !name.split('.').all(is_label) || last.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        Some(match suffix {
            Some(_) => Self::Suffix(format!(".{name}")),
            None => Self::Name(name.to_owned()),
        })
    }

    fn has_name(&self, host: &str) -> bool {
        match self {
            Self::Name(name) => name == host,
            Self::Suffix(suffix) => host.len() > suffix.len() && host.ends_with(suffix.as_str()),
            Self::Network(_) => false,
        }
    }
}

// === impl Network ===

impl Network {
    const fn v4([a, b, c, d]: [u8; 4], bits: u32) -> Self {
        Self {
            address: Ipv4Addr::new(a, b, c, d).to_ipv6_mapped(),
            bits: MAPPED_BITS + bits,
        }
    }

    const fn v6([a, b, c, d, e, f, g, h]: [u16; 8], bits: u32) -> Self {
        Self {
            address: Ipv6Addr::new(a, b, c, d, e, f, g, h),
            bits,
        }
    }

    fn single(address: IpAddr) -> Self {
        match address {
            IpAddr::V4(address) => Self::v4(address.octets(), Ipv4Addr::BITS),
            IpAddr::V6(address) => Self::v6(address.segments(), Ipv6Addr::BITS),
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let Some((address, bits)) = text.split_once('/') else {
            return text.parse().ok().map(Self::single);
        };
        let bits = u32::from(bits.parse::<u8>().ok()?);
        let network = match address.parse::<IpAddr>().ok()? {
            IpAddr::V4(address) => Self::v4(address.octets(), bits),
            IpAddr::V6(address) => Self::v6(address.segments(), bits),
        };
        (network.bits <= Ipv6Addr::BITS).then_some(network)
    }

    fn is_v4(self) -> bool {
        self.bits >= MAPPED_BITS && self.address.to_ipv4_mapped().is_some()
    }

    /// An IPv6 network such as `::/0` covers no IPv4 address.
    fn covers(self, inner: Self) -> bool {
        let differing = self.address.to_bits() ^ inner.address.to_bits();
        self.is_v4() == inner.is_v4()
            && self.bits <= inner.bits
            && differing.leading_zeros() >= self.bits
    }

    fn behind_nat64(self) -> Self {
        let [.., a, b, c, d] = self.address.octets();
        match NAT64.covers(self) {
            true => Self::v4([a, b, c, d], self.bits - MAPPED_BITS),
            false => self,
        }
    }
}
