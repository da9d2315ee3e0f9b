//! A further cluster beside the one that the faults hit.

use std::rc::Rc;

use simulated_os::random;

use crate::cluster::Cluster;
use crate::scenario::Settings;
use crate::world::World;

/// It has the scenario's bounds and `own`, but not the first cluster's store.
pub(super) fn start(world: &World, place: (&str, u8), own: Settings) -> Rc<Cluster> {
    let brokers: usize = *random::pick(&[1, 1, 3]);
    let mut settings = world.scenario.settings.clone();
    settings.retain(|key, _| {
        !key.starts_with("millrace.object.store.") && !key.starts_with("millrace.backup.")
    });
    settings.insert("default.replication.factor".into(), brokers.to_string());
    settings.insert("min.insync.replicas".into(), brokers.min(2).to_string());
    settings.extend(own);
    Cluster::start(place, brokers, &settings, &world.binary, &world.directory)
        .expect("the folders can be made")
}

pub(super) fn stop(cluster: &Cluster) {
    for broker in &cluster.brokers {
        std::mem::forget(broker.keep_down());
        broker.kill();
    }
}
