//! A shard's life on this broker: started when the metadata name the broker, stopped and erased when they do no more.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use broker_peer::Mesh;
use broker_raft::{Damage, Group, GroupId, Members, Remains, is_damage};
use broker_runtime::clock::{sleep, timeout};
use futures::FutureExt as _;
use machine::metadata::image::Image;
use model::{BrokerId, ShardId};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{Carried, Shards};
use crate::links::Links;
use crate::quorum::keeper::{Keeper, Outlook};
use crate::quorum::membership::Membership;
use crate::quorum::reclaimer::Reclaimer;
use crate::quorum::{Shard, feeder, relief};
use crate::remote::{Remote, pusher};

/// Between two tries to erase a shard.
const ERASE_AGAIN: Duration = Duration::from_secs(1);
/// A stopped member with latent damage waits so long for intact copies, and then starts again.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

type Images = watch::Receiver<Arc<Image>>;

impl Shards {
    /// Carries the shards that the image gives this broker, now and later.
    pub(in crate::remote) async fn follow(self, mut images: Images, mesh: Mesh, remote: Remote) {
        let mut known = BTreeSet::new();
        // The first image has the registration of this process, so no earlier process has carried a later shard.
        let mut is_new = false;
        loop {
            let image = images.borrow_and_update().clone();
            for id in image.shards.keys().filter(|id| known.insert(**id)) {
                let carrier = Carrier {
                    id: *id,
                    shards: self.clone(),
                    images: images.clone(),
                    mesh: mesh.clone(),
                };
                self.0.links.spawn(carrier.run(is_new).map(drop));
                remote.greet(*id);
            }
            is_new = true;
            if images.changed().await.is_err() {
                return;
            }
        }
    }
}

struct Carrier {
    id: ShardId,
    shards: Shards,
    images: Images,
    mesh: Mesh,
}

impl Carrier {
    /// Runs until the broker goes down. `is_new` says that the shard was created while this process ran.
    async fn run(mut self, mut is_new: bool) -> Option<()> {
        let (id, this) = (self.id, self.mesh.this_broker());
        loop {
            while !self.tidy().await {
                sleep(ERASE_AGAIN).await;
            }
            let Some(members) = self.members() else {
                if self.shards.0.groups.remains(GroupId::shard(id)) == Remains::Nothing {
                    let named = self
                        .images
                        .wait_for(|image| members(image, id, this).is_some());
                    named.await.ok()?;
                }
                continue;
            };
            let left = CancellationToken::new();
            let is_first = std::mem::take(&mut is_new) && members.original;
            let is_damaged = match self.start(members, is_first, &left).await {
                Ok(group) => {
                    let is_damaged = self.carry(&group).await?;
                    let is_fatal = *group.damage().borrow() >= Damage::Fatal;
                    left.cancel();
                    self.stop(group).await;
                    is_damaged && (is_fatal || self.is_still_replaceable().await)
                }
                Err(error) if is_damage(&error) => {
                    tracing::error!(shard = %id, %error, "a file of the shard is damaged; check the disk");
                    true
                }
                // The groups say why, and stop the broker.
                Err(_) => return None,
            };
            if is_damaged {
                self.discard().await;
            }
        }
    }

    /// Returns true when this broker's copy must be replaced, and false when the broker has left the shard.
    async fn carry(&mut self, group: &Group) -> Option<bool> {
        let (groups, voters) = (self.shards.0.groups.clone(), self.voters());
        let id = GroupId::shard(self.id);
        let damaged = |least| {
            let mut damage = group.damage();
            async move { damage.wait_for(|damage| *damage >= least).await.is_ok() }
        };
        let replaceable = async {
            let is_damaged = damaged(Damage::Latent).await;
            if is_damaged {
                groups.await_other_copies(id, &voters).await;
            }
            is_damaged
        };
        let following = async {
            while let Some(members) = self.members() {
                group.configure(members);
                self.images.changed().await.ok()?;
            }
            Some(false)
        };
        tokio::select! {
            biased;
            left = following => left,
            true = replaceable => Some(true),
            true = damaged(Damage::Fatal) => Some(true),
        }
    }

    /// Another member with latent damage may have stopped at the same moment. Both must then serve again.
    async fn is_still_replaceable(&self) -> bool {
        let (groups, voters) = (&self.shards.0.groups, self.voters());
        let confirmed = groups.await_other_copies(GroupId::shard(self.id), &voters);
        timeout(CONFIRM_TIMEOUT, confirmed).await.is_ok()
    }

    fn voters(&self) -> impl Fn() -> Vec<BrokerId> + Send + Sync + use<> {
        let (images, id) = (self.images.clone(), self.id);
        move || {
            let image = images.borrow();
            image
                .shards
                .get(&id)
                .map(|shard| shard.members.clone())
                .unwrap_or_default()
        }
    }

    async fn discard(&self) {
        let (groups, voters) = (&self.shards.0.groups, self.voters());
        let id = GroupId::shard(self.id);
        while let Err(error) = groups.discard_damaged(id, &voters, Some(self.dir())).await {
            tracing::warn!(shard = %self.id, %error, "the damaged files of a shard are not removed; it is tried again");
            sleep(ERASE_AGAIN).await;
        }
    }

    fn members(&mut self) -> Option<Members> {
        members(
            &self.images.borrow_and_update(),
            self.id,
            self.mesh.this_broker(),
        )
    }

    fn dir(&self) -> PathBuf {
        self.shards.0.dir.join(self.id.to_string())
    }

    /// Starts the group, and what its leader does by itself until this broker has `left`.
    async fn start(
        &self,
        members: Members,
        is_first: bool,
        left: &CancellationToken,
    ) -> io::Result<Group> {
        let (shard, shards) = (self.id, &self.shards.0);
        let (links, outlook) = (&shards.links, Arc::new(Outlook::default()));
        let metrics = shards.metrics.clone();
        let machine = Shard::new(shard, links.clone(), metrics, outlook.clone(), self.dir());
        let reclaimer = Reclaimer::of(&machine, shards.reclaiming.clone());
        let (groups, id) = (&shards.groups, GroupId::shard(shard));
        let started = match is_first {
            true => groups.start_new_group(id, members, machine),
            false => groups.start_group(id, members, machine),
        };
        let group = started.await?;
        let keeper = Keeper {
            shard,
            outlook: outlook.clone(),
            group: group.clone(),
            links: links.clone(),
        };
        let membership = Membership {
            shard,
            group: group.clone(),
            links: links.clone(),
            mesh: self.mesh.clone(),
        };
        for task in [
            keeper.run(self.images.clone(), self.mesh.alive()).boxed(),
            feeder::run(
                outlook.clone(),
                group.clone(),
                links.clone(),
                shards.metrics.clone(),
            )
            .boxed(),
            relief::run(outlook.clone(), group.clone(), links.clone()).boxed(),
            reclaimer.run(group.clone()).boxed(),
            membership.run(self.images.clone()).boxed(),
            announce(shard, group.leader(), links.clone(), self.mesh.clone()).boxed(),
        ] {
            links.spawn(left.clone().run_until_cancelled_owned(task).map(drop));
        }
        let carried = Carried {
            group: group.clone(),
            outlook,
        };
        shards.here.write().insert(shard, carried);
        shards.started.send_replace(());
        Ok(group)
    }

    /// Ends when the machine is gone: a snapshot that is being written would bring back files.
    async fn stop(&self, group: Group) {
        let mut applied = group.applied();
        drop(group);
        self.shards.0.here.write().remove(&self.id);
        self.shards
            .0
            .groups
            .stop_group(GroupId::shard(self.id))
            .await;
        while applied.changed().await.is_ok() {}
    }

    /// Erases what is left of a shard that does not run here and is not to. False when that has to be tried again.
    async fn tidy(&mut self) -> bool {
        let is_carried = self.members().is_some();
        let (shards, group) = (&self.shards.0, GroupId::shard(self.id));
        match shards.groups.remains(group) {
            Remains::Nothing => return true,
            Remains::Whole if is_carried => return true,
            // The image may be late: the broker may have been added again, and be counted on for what it has.
            Remains::Whole => match shards.links.current_image().await {
                Some(image) if members(&image, self.id, shards.links.broker()).is_none() => {}
                answered => return answered.is_some(),
            },
            Remains::Part => {}
        }
        let erased = shards.groups.erase(group, self.dir()).await;
        match &erased {
            Ok(()) => tracing::info!(shard = %self.id, "shard has left this broker"),
            Err(error) => {
                tracing::warn!(shard = %self.id, %error, "files of a shard that has left are not removed; it is tried again");
            }
        }
        erased.is_ok()
    }
}

/// Has brokers that may not follow the shard resume their consumers whenever this one begins to lead: they would not
/// know, and what was committed between two leaders is pushed by neither.
async fn announce(
    shard: ShardId,
    mut leader: watch::Receiver<Option<BrokerId>>,
    links: Arc<Links>,
    mesh: Mesh,
) {
    while leader.changed().await.is_ok() {
        let leads = *leader.borrow_and_update() == Some(links.broker());
        let image = links.image();
        let Some(shard) = image.shards.get(&shard).filter(|_| leads) else {
            continue;
        };
        for (broker, answers) in mesh.alive().borrow().peers.clone() {
            if answers && !(shard.members.contains(&broker) && shard.target().contains(&broker)) {
                links.spawn(pusher::resync(broker, mesh.clone()));
            }
        }
    }
}

/// The members of a shard as its group is told of them; `None` where `this` broker does not carry it.
fn members(image: &Image, shard: ShardId, this: BrokerId) -> Option<Members> {
    let shard = image.shards.get(&shard)?;
    let directory = image.brokers.get(&this).map(|broker| broker.incarnation);
    shard.is_carried_by(this).then(|| Members {
        voters: shard.members.clone(),
        preferred: shard.preferred,
        original: directory.is_some() && shard.directory(this) == directory,
        joining: !shard.members.contains(&this),
    })
}
