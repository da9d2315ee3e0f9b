//! `spec.tiering` of a Topic or a stream, and the configs and arguments that it stands for.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::argument::Argument;
use crate::duration::{Duration, at_least};
use crate::quantity::Bytes;

/// The switch, then the fields of [`Tiering`] in their order.
pub const CONFIGS: [&str; 3] = [
    "remote.storage.enable",
    "local.retention.ms",
    "local.retention.bytes",
];
/// In the order of [`CONFIGS`].
pub const ARGUMENTS: [&str; 3] = ["x-tiering", "x-tiering-local-ms", "x-tiering-local-bytes"];

/// Older records move to the cluster's object store. A broker deletes its copy past either limit, once the store has it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Tiering {
    /// Time for which records stay on the brokers (local.retention.ms). Absent: the cluster's default, or else the
    /// whole retention.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new(at_least("1s"))
        .message("tiering.localTime must be at least 1s and below 292 years, like 90s, 6h or 1h30m"))]
    pub local_time: Option<Duration>,
    /// Bytes of each partition that stay on the brokers (local.retention.bytes). Absent: the cluster's default, or else
    /// the whole retention.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new("quantity(string(self)).isGreaterThan(quantity('0'))")
        .message("tiering.localBytes must be above 0, like 1048576, 500M or 10Gi"))]
    pub local_bytes: Option<Bytes>,
}

impl Tiering {
    /// The values under `names`, which is [`CONFIGS`] or [`ARGUMENTS`].
    pub(crate) fn entries(
        &self,
        names: [&'static str; 3],
    ) -> impl Iterator<Item = (&'static str, Argument)> {
        let values = [
            Some(Argument::Boolean(true)),
            self.local_time.map(|time| time.as_millis().into()),
            self.local_bytes.as_ref().map(|bytes| bytes.get().into()),
        ];
        let entries = names.into_iter().zip(values);
        entries.filter_map(|(name, value)| Some((name, value?)))
    }
}
