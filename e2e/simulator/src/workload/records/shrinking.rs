//! A last write that races with the removal of a follower. The removal begins a new epoch under the same leader.

use std::cell::RefCell;

use futures::future::join;
use simulated_os::{random, time};

use super::{History, await_followers};
use crate::check;
use crate::client::kafka::topic;
use crate::client::kafka::writer::Writer;
use crate::world::World;

/// It runs after the faults, because each new connection between the brokers would hide a stale watermark.
pub(super) async fn run(world: &World, history: &RefCell<History>) {
    let (cluster, partition) = (&world.cluster, history.borrow().partition.clone());
    let mut writer = Writer::new(cluster, &partition).await;
    for round in 0..*random::pick(&[0, 3, 6]) {
        let replicas = topic::replicas(cluster, &partition).await;
        let mut staying = replicas.clone();
        staying.remove(1 + random::index(replicas.len() - 1));
        let write = async {
            time::sleep(random::micros(0..=5_000)).await;
            let value = format!("beside the removal {round}");
            let offset = writer.write(b"", value.as_bytes(), &[]).await;
            history.borrow_mut().learn(offset, value.into());
        };
        join(write, topic::move_to(cluster, &partition, &staying)).await;
        await_followers(world, history).await;
        check::count("records: write beside the removal of a follower");
        while topic::replicas(cluster, &partition).await.len() < replicas.len() {
            topic::move_to(cluster, &partition, &replicas).await;
        }
    }
}
