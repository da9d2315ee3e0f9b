//! Chooses the one broker that runs a transfer. Every broker computes the same choice from the image.

use machine::metadata::image::Image;
use machine::metadata::link::LEVEL;
use model::BrokerId;
use sha2::{Digest as _, Sha256};

/// The reason why the whole cluster runs no transfer. It would take messages away from the cluster that it was copied from.
pub fn disabled_reason(image: &Image) -> Option<&'static str> {
    if image.is_restore_held() || image.is_restoring() {
        return Some("the cluster's restore is held; run `millrace restore finish`");
    }
    if image.is_handing_over() {
        return Some("the cluster has handed over to its standby");
    }
    (image.level < LEVEL).then_some("millrace.version is below 10")
}

/// The brokers that may run transfers.
pub fn runners(image: &Image) -> Vec<BrokerId> {
    if disabled_reason(image).is_some() {
        return Vec::new();
    }
    let brokers = image.brokers.values();
    let serving = brokers.filter(|broker| !broker.fenced && !broker.in_controlled_shutdown);
    serving.map(|broker| broker.id).collect()
}

/// Rendezvous hashing: a broker that comes or goes moves only its own share. Brokers of different releases must agree on it.
pub fn runner_of(name: &str, runners: &[BrokerId]) -> Option<BrokerId> {
    let score =
        |broker: &BrokerId| -> [u8; 32] { Sha256::digest(format!("{broker} {name}")).into() };
    runners.iter().copied().max_by_key(score)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broker_that_leaves_moves_only_its_own_transfers() {
        let all = [1, 2, 3].map(BrokerId);
        let mut moved = 0;
        for name in (0..300).map(|number| number.to_string()) {
            let (before, after) = (runner_of(&name, &all), runner_of(&name, &all[..2]));
            assert_eq!(before != after, before == Some(all[2]));
            moved += usize::from(before != after);
        }
        assert!((60..140).contains(&moved), "{moved}");
    }
}
