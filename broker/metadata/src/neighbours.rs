//! Keeps the mesh reaching out to every broker of the cluster: voters where the configuration says,
//! the others where they registered. One that was unregistered while it runs still has to hear of it:
//! it is a neighbour until it is gone. Before the first broker has registered, the configured list of brokers counts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker_config::Voter;
use broker_peer::{Address, Mesh};
use machine::metadata::image::{Image, Listener};
use model::BrokerId;
use tokio::sync::watch;
use tokio::time::timeout;

/// Bounds the wait for a broker whose name does not resolve.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

/// The brokers that the configuration names.
pub(super) struct Configured {
    pub(super) voters: Vec<Voter>,
    pub(super) listed: Vec<Voter>,
}

/// Waits until the mesh has tried each unfenced broker of `image`. A replay of the log may just have added or moved one.
pub(super) async fn await_attempts(image: &Image, configured: &Configured, mesh: &Mesh) {
    let attempts = async {
        for (id, address) in addresses(image, configured) {
            let is_unfenced = image.brokers.get(&id).is_some_and(|broker| !broker.fenced);
            if is_unfenced && id != mesh.this_broker() {
                mesh.await_attempt(id, &address).await;
            }
        }
    };
    let _unresolved = timeout(ATTEMPT_TIMEOUT, attempts).await;
}

pub(super) async fn follow(
    mut image: watch::Receiver<Arc<Image>>,
    configured: Arc<Configured>,
    mesh: Mesh,
) {
    let mut known: BTreeMap<BrokerId, Address> = BTreeMap::new();
    let mut alive = mesh.alive();
    loop {
        let mut wanted = addresses(&image.borrow_and_update(), &configured);
        let unregistered: Vec<_> = {
            let alive = alive.borrow_and_update();
            let lingers = |id: &BrokerId| !wanted.contains_key(id) && alive.is_alive(*id);
            let known = known.iter().filter(|(id, _)| lingers(id));
            known.map(|(id, address)| (*id, address.clone())).collect()
        };
        let lingering = !unregistered.is_empty();
        wanted.extend(unregistered);
        if wanted != known {
            known.clone_from(&wanted);
            mesh.set_peers(wanted);
        }
        let changed = tokio::select! {
            changed = image.changed() => changed,
            changed = alive.changed(), if lingering => changed,
        };
        if changed.is_err() {
            return;
        }
    }
}

fn addresses(image: &Image, configured: &Configured) -> BTreeMap<BrokerId, Address> {
    let Configured { voters, listed } = configured;
    let registered = image.brokers.values().filter_map(|broker| {
        let peer = broker
            .endpoints
            .iter()
            .find(|endpoint| endpoint.listener == Listener::Peer)?;
        let address = Address {
            host: peer.host.clone(),
            port: peer.port,
        };
        Some((broker.id, address))
    });
    let listed = listed.iter().filter(|_| image.brokers.is_empty());
    let configured = listed.chain(voters).map(|voter| {
        let address = Address {
            host: voter.host.clone(),
            port: voter.port,
        };
        (voter.id, address)
    });
    registered.chain(configured).collect()
}
