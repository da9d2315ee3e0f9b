//! The faults of the object store.

use std::time::Duration;

use futures::future::join_all;
use serde_json::Value;
use simulated_os::time::{now, sleep, timeout};
use simulated_os::{net, random, trace};

use super::{Fault, Kind};
use crate::check;
use crate::client::admin;
use crate::cluster::Broker;
use crate::store::{self, Harm, Store, Trouble};
use crate::world::World;

pub(super) const KINDS: [Kind; 8] = [
    Kind::StoreOutage,
    Kind::StoreErrors,
    Kind::LostStoreAnswers,
    Kind::LatePuts,
    Kind::MissingObjects,
    Kind::DamagedObjects,
    Kind::LostObject,
    Kind::EmptiedStore,
];

/// A fault that has to wait for an object does not begin after `end`.
pub(super) async fn strike(world: &World, fault: &Fault, end: Duration) {
    let Some(store) = &world.store else { return };
    let broker = fault.await_event(&world.cluster).await;
    let (kind, lasts) = (fault.kind, Duration::from_millis(fault.lasts_ms));
    let struck = match kind {
        Kind::LostObject | Kind::EmptiedStore => {
            timeout(end.saturating_sub(now()), lose(store, kind)).await
        }
        _ => {
            let lasts_ms = fault.lasts_ms;
            trace::note("fault", format_args!("{kind} begins, for {lasts_ms} ms"));
            passing(world, store, (kind, broker), lasts).await;
            trace::note("fault", format_args!("{kind} has ended"));
            Some(kind)
        }
    };
    if let Some(kind) = struck {
        check::count(format!("fault: {kind}"));
    }
    if struck == Some(Kind::EmptiedStore) {
        // The manual tells an administrator to do this.
        sleep(lasts).await;
        admin::insist(&world.cluster, "POST", "/v1/backup/timeline", &Value::Null).await;
    }
}

/// Returns the kind that has struck. A store with the only copy of some records loses just one other object.
async fn lose(store: &Store, kind: Kind) -> Kind {
    if kind == Kind::EmptiedStore && store.lose_everything().await {
        return kind;
    }
    store.lose_object().await;
    Kind::LostObject
}

async fn passing(world: &World, store: &Store, (kind, broker): (Kind, &Broker), lasts: Duration) {
    match kind {
        Kind::StoreOutage => match random::below(3) {
            0 => store.suffer(Trouble::Refusal, lasts).await,
            1 => cut_off(broker, lasts).await,
            _ => {
                let brokers = world.cluster.brokers.iter();
                join_all(brokers.map(|broker| cut_off(broker, lasts))).await;
            }
        },
        Kind::StoreErrors => store.suffer(Trouble::ServerError, lasts).await,
        Kind::LostStoreAnswers => store.suffer(Trouble::LostAnswer, lasts).await,
        Kind::LatePuts => store.suffer(Trouble::LatePut, lasts).await,
        Kind::MissingObjects => store.borrow_objects(Harm::Missing, lasts).await,
        Kind::DamagedObjects => {
            let harm = Harm::FlippedBit(random::index(1 << 20));
            store.borrow_objects(harm, lasts).await;
        }
        _ => unreachable!("{kind} is no passing fault of the store"),
    }
}

async fn cut_off(broker: &Broker, lasts: Duration) {
    let name = &broker.host.name;
    trace::note("fault", format_args!("{name} cannot reach the store"));
    let _cut = net::cut((broker.host.address, store::ADDRESS));
    sleep(lasts).await;
}
