//! A group's rules for records that fail, and for records with the same key.

use std::hash::Hasher;

use siphasher::sip::SipHasher13;

const TIERS_MAX: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Handling {
    pub tiers: Tiers,
    pub is_ordered: bool,
    pub park: Option<Park>,
    /// Records of one partition that are read from the log and not finished.
    pub held_max: usize,
    /// A key stays parked when the log loses its records. Needs level 10.
    pub has_placeholders: bool,
    /// The next leader knows the keys whose failed record retention has reached. Needs level 11.
    pub stores_backlogs: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tiers {
    delays_ms: [i64; TIERS_MAX],
    count: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Park {
    pub keys_max: usize,
    /// Otherwise no further record is read at a limit.
    pub dead_letters_at_limit: bool,
}

/// The hash of a record's key. Two keys with one hash are ordered, and parked, together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key(pub(super) u64);

impl Handling {
    /// For the held records of a group that has no policy.
    pub(super) const NONE: Self = Self {
        tiers: Tiers {
            delays_ms: [0; TIERS_MAX],
            count: 0,
        },
        is_ordered: false,
        park: None,
        held_max: 10_000,
        has_placeholders: false,
        stores_backlogs: false,
    };
}

impl Tiers {
    pub fn new(delays_ms: &[i64]) -> Self {
        let mut tiers = Self {
            count: delays_ms.len().min(TIERS_MAX),
            ..Self::default()
        };
        tiers.delays_ms[..tiers.count].copy_from_slice(&delays_ms[..tiers.count]);
        tiers
    }

    pub(super) fn delays_ms(&self) -> &[i64] {
        &self.delays_ms[..self.count]
    }
}

/// The wait after this many failures. The last tier repeats.
pub(crate) fn backoff_ms(delays_ms: &[i64], failures: i16) -> i64 {
    let tier = usize::try_from(failures - 1).unwrap_or(0);
    delays_ms
        .get(tier)
        .or_else(|| delays_ms.last())
        .copied()
        .unwrap_or(0)
}

impl Key {
    /// A record that waits for no other.
    pub const NONE: Self = Self(0);

    /// The hash is stored, so it must not change.
    pub fn of(key: Option<&[u8]>) -> Self {
        key.map_or(Self::NONE, |key| {
            let mut hasher = SipHasher13::new();
            hasher.write(key);
            Self(hasher.finish().max(1))
        })
    }
}
