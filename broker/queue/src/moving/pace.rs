//! Keeps the copies of one broker to `millrace.rebalance.bytes.per.second`.

use std::time::Duration;

use machine::metadata::image::ConfigResource;
use tokio::time::Instant;

use crate::links::Links;

const LIMIT: &str = "millrace.rebalance.bytes.per.second";

/// Bytes that were copied ahead of the limit. They are kept as bytes, so a new limit holds at once.
#[derive(Default)]
pub(super) struct Pace {
    ahead: f64,
    counted_at: Option<Instant>,
}

impl Pace {
    /// Counts `bytes` as copied. Returns how long the next copy has to wait.
    pub(super) fn add(&mut self, bytes: usize, per_second: u64, now: Instant) -> Duration {
        let per_second = per_second.max(1) as f64;
        let since = self.counted_at.replace(now).unwrap_or(now);
        let allowed = now.saturating_duration_since(since).as_secs_f64() * per_second;
        self.ahead = (self.ahead - allowed).max(0.0) + bytes as f64;
        Duration::try_from_secs_f64(self.ahead / per_second).unwrap_or(Duration::MAX)
    }
}

/// The limit of this broker now, in bytes per second.
pub(super) fn limit(links: &Links) -> u64 {
    let image = links.image();
    let layers = [
        ConfigResource::Broker(links.broker()),
        ConfigResource::BrokerDefault,
    ];
    let of = |layer| image.configs.get(layer)?.get(LIMIT)?.trim().parse().ok();
    let dynamic = layers.iter().find_map(of);
    dynamic.unwrap_or_else(|| links.config().move_bytes_per_second)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_wait_for_the_limit_of_the_moment_and_save_nothing_up() {
        let (mut pace, start) = (Pace::default(), Instant::now());
        // At that second: so many bytes, under that limit. Then the pause in seconds.
        let steps = [
            (0, 4_000, 1_000, 4),
            (1, 0, 1_000, 3),
            (1, 1_000, 1_000, 4),
            (1, 0, 4_000, 1),
            (100, 0, 1_000, 0),
            (200, 2_000, 1_000, 2),
            (200, 0, 0, 2_000),
        ];
        for (second, bytes, limit, pause) in steps {
            let now = start + Duration::from_secs(second);
            assert_eq!(pace.add(bytes, limit, now), Duration::from_secs(pause));
        }
    }
}
