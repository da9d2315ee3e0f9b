//! Features with their levels, as Kafka's clients and `kafka-features` know them (KIP-584).
//!
//! One is this project's own: [`machine::metadata::feature`]. The others tell clients what to expect,
//! and cannot be set: those of groups, share groups and transactions follow the project's own level.

use kafka_wire::Str;
use kafka_wire::messages::api_versions::{FinalizedFeatureKey, SupportedFeatureKey};
use machine::metadata::feature::{self, Levels};
use machine::metadata::image::Image;

mod update;

/// A feature as this build has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Feature {
    name: &'static str,
    supported: Levels,
}

const METADATA: &str = "metadata.version";
const ELIGIBLE: &str = "eligible.leader.replicas.version";

const GROUP: &str = "group.version";
const SHARE: &str = "share.version";
const TRANSACTION: &str = "transaction.version";

/// In the order of their names.
const FEATURES: &[Feature] = &[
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
    fn finalized(&self, image: &Image) -> i16 {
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

/// First version of `ApiVersions` whose clients accept a minimum level of 0. Java clients that send an older one
/// fail on such a feature, so Kafka leaves it out for them (KAFKA-17011, KAFKA-17492).
const LEVEL_ZERO_FROM: i16 = 4;

/// The features that this broker supports, for a reply to `ApiVersions` in `version`.
pub(super) fn supported(version: i16) -> Vec<SupportedFeatureKey> {
    let is_readable = |feature: &&Feature| version >= LEVEL_ZERO_FROM || feature.supported.min > 0;
    let told = FEATURES
        .iter()
        .filter(is_readable)
        .map(|feature| SupportedFeatureKey {
            name: Str::from_static(feature.name),
            min_version: feature.supported.min,
            max_version: feature.supported.max,
        });
    told.collect()
}

/// What the cluster does.
pub(super) fn finalized(image: &Image) -> Vec<FinalizedFeatureKey> {
    let told = FEATURES.iter().map(|feature| {
        let level = feature.finalized(image);
        FinalizedFeatureKey {
            name: Str::from_static(feature.name),
            max_version_level: level,
            min_version_level: level,
        }
    });
    told.filter(|feature| feature.max_version_level > 0)
        .collect()
}
