//! `GetTelemetrySubscriptions` and `PushTelemetry` (KIP-714), as in a Kafka broker without a receiver for client metrics.
//!
//! `ApiVersions` does not list the two, so ordinary clients do not send them. A client that sends them nevertheless is
//! asked for no metrics. Its pushes are checked and then dropped.

mod instances;

use kafka_wire::messages::{get_telemetry_subscriptions, push_telemetry};
use kafka_wire::{ApiKey, ErrorCode, Versions};
use tokio::time::Instant;
use uuid::Uuid;

use super::dispatch::{Answer, Call, Serve};
pub(crate) use instances::Instances;
use instances::{PUSH_INTERVAL, Push, subscription_id};

/// zstd, lz4, gzip and snappy, in Kafka's order of preference.
const COMPRESSION_TYPES: [i8; 4] = [4, 3, 1, 2];
const NO_COMPRESSION: i8 = 0;

/// Whether the API is served although `ApiVersions` does not list it.
pub(super) fn is_unlisted(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::GetTelemetrySubscriptions | ApiKey::PushTelemetry
    )
}

fn bytes_max(call: &Call) -> i32 {
    call.front.config.setting_or("telemetry.max.bytes", 1 << 20)
}

impl Serve for get_telemetry_subscriptions::Request {
    const OFFERED: Versions = Versions::new(0, 0);

    async fn serve(self, call: Call) -> Answer<get_telemetry_subscriptions::Response> {
        let id = match self.client_instance_id {
            id if id.is_nil() => Uuid::new_v4(),
            id => id,
        };
        let instances = &call.front.client_instances;
        let subscribed = instances.lock().subscribe(id, Instant::now());
        match subscribed {
            Ok(()) => get_telemetry_subscriptions::Response {
                client_instance_id: id,
                subscription_id: subscription_id(id),
                accepted_compression_types: COMPRESSION_TYPES.to_vec(),
                push_interval_ms: i32::try_from(PUSH_INTERVAL.as_millis()).unwrap_or(i32::MAX),
                telemetry_max_bytes: bytes_max(&call),
                delta_temporality: true,
                ..Default::default()
            },
            Err(code) => get_telemetry_subscriptions::Response {
                error_code: code.code(),
                ..Default::default()
            },
        }
        .into()
    }
}

impl Serve for push_telemetry::Request {
    const OFFERED: Versions = Versions::new(0, 0);

    async fn serve(self, call: Call) -> Answer<push_telemetry::Response> {
        let push = Push {
            subscription_id: self.subscription_id,
            is_last: self.terminating,
            is_known_compression: self.compression_type == NO_COMPRESSION
                || COMPRESSION_TYPES.contains(&self.compression_type),
            is_too_large: self.metrics.len() > usize::try_from(bytes_max(&call)).unwrap_or(0),
        };
        let instances = &call.front.client_instances;
        let pushed = instances
            .lock()
            .push(self.client_instance_id, push, Instant::now());
        push_telemetry::Response {
            error_code: pushed.err().unwrap_or(ErrorCode::None).code(),
            ..Default::default()
        }
        .into()
    }
}
