//! The budget and its use, as metrics.

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::{MetricType, counter::ConstCounter, gauge::ConstGauge};

use super::{Background, Kind};
use crate::telemetry::Telemetry;

#[derive(Debug)]
struct Figures(Background);

impl Background {
    pub fn register(&self, telemetry: &Telemetry) {
        telemetry.register("background", |registry| {
            registry.register_collector(Box::new(Figures(self.clone())));
        });
    }
}

impl Collector for Figures {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let help = "Bytes that background work other than consumers may take each second, or 0 without a limit";
        let name = "limit_bytes_per_second";
        let gauge = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        ConstGauge::new(self.0.limit().unwrap_or(0) as f64).encode(gauge)?;

        let help = "Bytes that background work has read or written";
        let mut bytes = encoder.encode_descriptor("bytes", help, None, MetricType::Counter)?;
        for kind in Kind::ALL {
            ConstCounter::new(self.0.usage(kind).bytes)
                .encode(bytes.encode_family(&[("kind", kind.label())])?)?;
        }

        let help = "Time for which background work has paused for live traffic";
        let name = "paused_seconds";
        let mut paused = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        for kind in Kind::ALL {
            ConstCounter::new(self.0.usage(kind).paused.as_secs_f64())
                .encode(paused.encode_family(&[("kind", kind.label())])?)?;
        }
        Ok(())
    }
}
