//! The zone rules of a topic, and the topic configs that they stand for.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

pub const REQUIRED_ZONES: &str = "millrace.placement.required.zones";
pub const AVOIDED_ZONES: &str = "millrace.placement.avoided.zones";
pub const LEADER_ZONES: &str = "millrace.placement.leader.zones";

/// The value of a node label. It has no comma, which separates zones in a config.
const ZONE: &str = r"^[a-zA-Z0-9]([a-zA-Z0-9._-]*[a-zA-Z0-9])?$";

/// The zones of replicas and leaders. A zone is a value of the cluster's node label spec.rack.key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[x_kube(
    validation = Rule::new("!has(self.avoidedZones) || !has(self.requiredZones) || self.requiredZones.all(z, !(z in self.avoidedZones))")
        .message("a zone cannot be both required and avoided: remove it from one list"),
    validation = Rule::new("!has(self.avoidedZones) || !has(self.leaderZones) || self.leaderZones.all(z, !(z in self.avoidedZones))")
        .message("an avoided zone has no replica that could lead: remove it from one list")
)]
#[serde(rename_all = "camelCase")]
pub struct Placement {
    /// Each partition has a replica in each of these zones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 15), inner(length(max = 63), regex(pattern = ZONE)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub required_zones: Vec<String>,
    /// No replica is placed in these zones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 15), inner(length(max = 63), regex(pattern = ZONE)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub avoided_zones: Vec<String>,
    /// The preferred leader of each partition is in one of these zones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 15), inner(length(max = 63), regex(pattern = ZONE)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub leader_zones: Vec<String>,
}

impl Placement {
    pub(super) fn configs(&self) -> impl Iterator<Item = (String, String)> {
        [
            (REQUIRED_ZONES, &self.required_zones),
            (AVOIDED_ZONES, &self.avoided_zones),
            (LEADER_ZONES, &self.leader_zones),
        ]
        .into_iter()
        .filter(|(_, zones)| !zones.is_empty())
        .map(|(key, zones)| (key.to_owned(), zones.join(",")))
    }
}
