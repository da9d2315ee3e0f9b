//! Features with their levels, as Kafka's clients and `kafka-features` know them (KIP-584).
//!
//! One is this project's own: [`feature`]. The others tell clients what to expect,
//! and cannot be set: those of groups, share groups and transactions follow the project's own level.

use super::feature::{self, Levels};
use super::image::Image;

/// A feature as this build has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Feature {
    pub name: &'static str,
    pub supported: Levels,
}

pub const METADATA: &str = "metadata.version";
const ELIGIBLE: &str = "eligible.leader.replicas.version";

pub const GROUP: &str = "group.version";
pub const SHARE: &str = "share.version";
pub const TRANSACTION: &str = "transaction.version";

/// In the order of their names.
pub const FEATURES: &[Feature] = &[
    Feature::of(ELIGIBLE, 0, 1),
    Feature::of(GROUP, 0, 1),
    Feature::of("kraft.version", 0, 1),
    // 7 is what Kafka 4 can be set back to.
    Feature::of(METADATA, 7, 33),
    Feature::of(feature::NAME, Levels::BUILD.min, Levels::BUILD.max),
    Feature::of(SHARE, 0, 2),
    Feature::of(TRANSACTION, 0, 2),
];

impl Feature {
    const fn of(name: &'static str, min: i16, max: i16) -> Self {
        Self {
            name,
            supported: Levels { min, max },
        }
    }

    /// The level that holds in the cluster; 0 = the feature is off.
    pub fn finalized(&self, image: &Image) -> i16 {
        match self.name {
            feature::NAME => image.level.0,
            ELIGIBLE => i16::from(image.keeps_eligible()),
            GROUP if !image.has_consumer_groups() => 0,
            SHARE if !image.has_share_groups() => 0,
            TRANSACTION if !image.has_transactions() => 0,
            _ => self.supported.max,
        }
    }
}
