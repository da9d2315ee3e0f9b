//! Reacts when another broker stops answering, and when it answers again.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use broker_peer::{Alive, Loss};
use broker_runtime::clock::sleep;
use model::BrokerId;
use tokio::sync::watch;

use super::{Remote, broker_link, pusher};
use crate::classic::{Input, Suspicion};
use crate::links::Host;

impl Remote {
    /// A peer that is back may have missed what was sent, and so may we.
    /// `before` has the peers that answered at the start, so that their first loss counts too.
    pub(super) async fn watch_peers(
        self,
        mut alive: watch::Receiver<Alive>,
        mut before: BTreeMap<BrokerId, bool>,
    ) {
        let mut losses_before = self.last_losses(&before);
        while alive.changed().await.is_ok() {
            let peers = alive.borrow_and_update().peers.clone();
            let losses = self.last_losses(&peers);
            for (broker, answers) in &peers {
                let answered = before.get(broker).copied().unwrap_or(false);
                let loss = losses.get(broker);
                // The watch keeps only the latest state. A changed loss reveals a reconnect between two reads.
                let is_lost = (answered && !*answers) || loss != losses_before.get(broker);
                if is_lost {
                    self.lost(*broker, loss.copied());
                }
                if *answers && (is_lost || !answered) {
                    // It may have attached consumers over its own connection, and restarted since.
                    self.suspect_consumers(*broker, loss.copied());
                    self.resume_from(*broker);
                    let mesh = self.0.mesh.clone();
                    self.0.links.spawn(pusher::resync(*broker, mesh));
                }
            }
            for (broker, answered) in before {
                if answered && !peers.contains_key(&broker) {
                    // Not a peer any more.
                    self.lost(broker, None);
                }
            }
            (before, losses_before) = (peers, losses);
        }
    }

    fn last_losses(&self, peers: &BTreeMap<BrokerId, bool>) -> BTreeMap<BrokerId, Loss> {
        let loss_of = |broker: &BrokerId| Some((*broker, self.0.mesh.last_loss(*broker)?));
        peers.keys().filter_map(loss_of).collect()
    }

    /// A peer does not answer any more.
    fn lost(&self, broker: BrokerId, loss: Option<Loss>) {
        self.0.links.pressure().set_other(broker, None);
        if let Some(loss) = loss {
            self.suspect_consumers(broker, Some(loss));
            if loss.is_closed_by_peer {
                self.watch_for_end(broker, loss);
            }
        } else {
            self.tell_drivers(|| Input::Gone(broker));
        }
        self.0.links.routes().lose(broker);
        broker_link::lost(&self.0.links, broker);
        for (host, link) in self.0.to_hosts.lock().iter() {
            if let Host::Shard(shard) = host
                && self
                    .shard_leader(*shard)
                    .is_none_or(|leader| leader == broker)
            {
                // It may have led. Who does not carry the shard hears by nobody else of who does next, and what
                // was on its way to consumers here would be theirs for ever.
                link.resume.notify_one();
            }
        }
        if let Some(doubts) = self.doubts(broker) {
            doubts.raise(&self.0.links);
        }
    }

    /// Gives a broker the grace period to resume its consumers of the classic queues here. `loss` is its latest.
    fn suspect_consumers(&self, broker: BrokerId, loss: Option<Loss>) {
        let number = self.0.next_suspicion.fetch_add(1, Ordering::Relaxed);
        let suspicion = Suspicion { broker, number };
        self.tell_drivers(|| Input::Suspect(suspicion));
        let remote = self.clone();
        self.0.links.spawn(async move {
            sleep(remote.0.links.config().consumer_grace).await;
            if remote.is_silent_since(broker, loss) {
                remote.drop_consumers(broker).await;
            } else {
                remote.tell_drivers(|| Input::GraceOver(suspicion));
            }
        });
    }

    /// A connection is also closed by a reset between two living brokers. A refusal of the next one shows that the
    /// process has ended, and its consumers need no grace period.
    fn watch_for_end(&self, broker: BrokerId, loss: Loss) {
        let (remote, refused) = (self.clone(), self.0.mesh.refused_after(broker, loss));
        self.0.links.spawn(async move {
            tokio::select! {
                biased;
                () = refused => remote.drop_consumers(broker).await,
                () = sleep(remote.0.links.config().consumer_grace) => {}
            }
        });
    }

    /// Also drops consumers that attached over the peer's own connection since the loss.
    async fn drop_consumers(&self, broker: BrokerId) {
        self.tell_drivers(|| Input::Gone(broker));
        // If the peer has returned just now, it must attach its consumers again.
        pusher::resync(broker, self.0.mesh.clone()).await;
    }

    fn is_silent_since(&self, broker: BrokerId, loss: Option<Loss>) -> bool {
        let mesh = &self.0.mesh;
        let answers = mesh.alive().borrow().is_alive(broker);
        !answers && mesh.last_loss(broker) == loss
    }

    fn tell_drivers(&self, input: impl Fn() -> Input) {
        for driver in self.0.links.drivers() {
            // A driver that has ended has no consumers.
            drop(driver.send(input()));
        }
    }
}
