//! What this broker knows of its place in the cluster.

#[cfg(test)]
mod tests;

use api::metric;
use broker_metadata as metadata;
use broker_runtime::clock::wall_ms;
use broker_runtime::telemetry::Telemetry;
use machine::metadata::image::Image;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

pub(super) fn register(telemetry: &Telemetry, metadata: &metadata::Handle) {
    let place = Place(metadata.clone());
    telemetry.register_named(|registry| registry.register_collector(Box::new(place)));
    metadata.background().register(telemetry);
}

struct Place(metadata::Handle);

impl std::fmt::Debug for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Place")
    }
}

impl Collector for Place {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let leads = self.0.active_controller() == Some(self.0.this_broker());
        let active = ConstGauge::new(i64::from(leads));
        let help = "1 on the broker that leads the metadata group";
        let descriptor =
            encoder.encode_descriptor(metric::CONTROLLER_ACTIVE, help, None, MetricType::Gauge)?;
        active.encode(descriptor)?;
        let image = self.0.image();
        // Another broker's image may be stale, and the controller's is not.
        if leads {
            let name = metric::QUORUMS_CRITICAL;
            let help = "Raft groups that miss a member, and lose their majority with one more";
            let shards = image
                .shards
                .values()
                .map(|shard| (&shard.members[..], &shard.behind[..]));
            let voters = self.0.voters();
            let critical = shards
                .chain([(&voters[..], &[][..])])
                .filter(|(members, behind)| {
                    let up = members
                        .iter()
                        .filter(|id| image.is_active(**id) && !behind.contains(id));
                    is_critical(up.count(), members.len())
                });
            let critical = ConstGauge::new(i64::try_from(critical.count()).unwrap_or(i64::MAX));
            critical.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        let name = metric::UNCLEAN_ELECTION_TIMESTAMP;
        let help = "Time of the latest unclean election, or 0";
        let at = ConstGauge::new(self.0.unclean_election_ms().unwrap_or(0) / 1_000);
        at.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        // The image of a broker that is cut off shows dead brokers as unfenced.
        if self.0.outage().is_none() {
            encode_brokers(&image, &mut encoder)?;
        }
        encode_permit(&image, wall_ms(), &mut encoder)
    }
}

fn encode_brokers(image: &Image, encoder: &mut DescriptorEncoder<'_>) -> std::fmt::Result {
    let help = "1 while the broker is registered and not fenced";
    let mut family =
        encoder.encode_descriptor(metric::BROKER_UNFENCED, help, None, MetricType::Gauge)?;
    for broker in image.brokers.values() {
        let labels = [("broker", broker.id.to_string())];
        let unfenced = ConstGauge::new(i64::from(!broker.fenced));
        unfenced.encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

fn encode_permit(
    image: &Image,
    now_ms: i64,
    encoder: &mut DescriptorEncoder<'_>,
) -> std::fmt::Result {
    let name = metric::BROKER_RESTART_PERMITTED;
    let help = "1 while somebody holds the restart permit for the broker";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    let permit = image.restart_permit.as_ref();
    let permitted = permit
        .filter(|p| p.expires_at_ms > now_ms)
        .map(|p| p.broker);
    for id in image.brokers.keys() {
        let labels = [("broker", id.to_string())];
        let held = ConstGauge::new(i64::from(permitted == Some(*id)));
        held.encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

/// A complete group of one or two members does not count: no repair would help it.
fn is_critical(up: usize, members: usize) -> bool {
    up < members && up == members / 2 + 1
}
