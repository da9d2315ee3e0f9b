//! Upgrades a cluster that has started on an older binary: one broker at a time, and then the feature level.

use std::rc::Rc;

use serde_json::json;
use simulated_os::{random, time, trace};

use crate::check;
use crate::client::{admin, back_off};
use crate::world::World;

pub(crate) async fn roll(world: Rc<World>) {
    let cluster = &world.cluster;
    if *cluster.brokers[0].binary.borrow() == world.binary {
        return;
    }
    for broker in &cluster.brokers {
        time::sleep(random::millis(0..=world.scenario.load_ms / 5)).await;
        cluster.await_dispensable(broker).await;
        trace::note(
            "upgrade",
            format_args!("{} gets the new binary", broker.host.name),
        );
        broker.binary.replace(world.binary.clone());
        broker.stop().await;
    }
    // A broker with older metadata still reports the level of the old binary as the highest.
    loop {
        let features = admin::get(cluster, "/v1/features").await;
        if features["supported"] != features["level"] {
            let raise = json!({"level": features["supported"]});
            admin::insist(cluster, "PUT", "/v1/features", &raise).await;
            return check::count("upgrade: level raised");
        }
        back_off().await;
    }
}
