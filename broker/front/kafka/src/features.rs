//! The features in a reply to `ApiVersions` (KIP-584).

use kafka_wire::Str;
use kafka_wire::messages::api_versions::{FinalizedFeatureKey, SupportedFeatureKey};
use machine::metadata::image::Image;
use machine::metadata::kafka_feature::{FEATURES, Feature, GROUP, METADATA, SHARE, TRANSACTION};

mod update;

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
