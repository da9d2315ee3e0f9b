//! The members of one group, and the rules about the owners of its partitions.

use std::cell::RefCell;
use std::collections::BTreeSet;

use futures::future::join_all;
use kafka_wire::{ErrorCode, Str};
use simulated_os::{random, time, trace};

use super::TOPIC;
use super::offsets::Offsets;
use super::owners::Owners;
use crate::check::{self, Excuse, ensure};
use crate::client::back_off;
use crate::client::kafka::Error;
use crate::client::kafka::group::member::{Member, Protocol, Subscription, is_fenced};
use crate::client::kafka::group::{Group, Identity};
use crate::world::World;

pub(super) const DOWNGRADED: Excuse = Excuse {
    name: "a removed member of a group with both protocols does not find its group",
    page: "internals/groups.md",
    words: "When the last such member leaves, the group is downgraded",
};

struct Members<'a> {
    world: &'a World,
    offsets: &'a Offsets,
    subscription: Subscription,
    protocols: &'static [Protocol],
    owners: RefCell<Owners>,
    /// The partitions without a commit since the faults have ended.
    uncommitted: RefCell<BTreeSet<i32>>,
}

/// Ends when each partition has an owner that can commit.
pub(super) async fn run(world: &World, offsets: &Offsets) {
    // A group without members and offsets may be removed, and would count its generations anew.
    let mut group = Group::new(&world.cluster, &offsets.group);
    let tool = Identity::tool();
    while offsets.commit(&mut group, &tool, 0).await.is_err() {
        back_off().await;
    }
    let partitions = offsets.partitions.len() as i32;
    let protocols = *random::pick::<&[Protocol]>(&[
        &[Protocol::Classic],
        &[Protocol::Consumer],
        &[Protocol::Classic, Protocol::Consumer],
    ]);
    let members = Members {
        world,
        offsets,
        subscription: Subscription::to(&world.cluster, TOPIC).await,
        protocols,
        owners: RefCell::new(Owners::new(protocols.len() > 1)),
        uncommitted: RefCell::new((0..partitions).collect()),
    };
    join_all((0..random::within(2..=4)).map(|seat| members.fill(seat))).await;
}

impl Members<'_> {
    /// Starts one member after the other.
    async fn fill(&self, seat: u64) {
        let instance = random::one_in(3).then(|| Str::from(format!("instance-{seat}")));
        let beats_max = *random::pick(&[8, 30, 100]);
        while !self.is_finished() {
            let group = Group::new(&self.world.cluster, &self.offsets.group);
            let (protocol, subscription) =
                (*random::pick(self.protocols), self.subscription.clone());
            let mut member = Member::new(group, protocol, subscription, instance.clone());
            let mut beats = random::within(1..=beats_max);
            while (beats > 0 || !self.world.is_loading()) && !self.is_finished() {
                beats = beats.saturating_sub(1);
                self.work(&mut member, protocol).await;
                time::sleep(random::millis(100..=1_000)).await;
            }
            match random::below(4) {
                _ if self.is_finished() => drop(member.leave().await),
                0 => drop(member.leave().await),
                1 => drop(member),
                _ => self.commit_late(member).await,
            }
            time::sleep(random::millis(0..=3_000)).await;
        }
    }

    fn is_finished(&self) -> bool {
        self.uncommitted.borrow().is_empty()
    }

    async fn work(&self, member: &mut Member, protocol: Protocol) {
        let before = (member.identity.epoch, member.owned.clone());
        let asked = time::now();
        if let Err(error) = member.beat().await {
            let name = &member.identity.member;
            trace::note("groups", format_args!("{name:?} gets {error:?}"));
            if error == Error::Code(ErrorCode::GroupIdNotFound)
                && before.0 > 0
                && self.protocols.len() > 1
            {
                return check::excuse(&DOWNGRADED);
            }
            return ensure!(
                is_passing(error),
                "a member gets no fatal error",
                "the {protocol:?} member {name:?} gets {error:?}"
            );
        }
        if before != (member.identity.epoch, member.owned.clone()) {
            check::count(format!("groups: assignment of a {protocol:?} member"));
            let (identity, owned) = (&member.identity, &member.owned);
            trace::note("groups", format_args!("{identity:?} owns {owned:?}"));
            self.owners.borrow_mut().learn(member, asked);
            let _ = self.offsets.read(&mut member.group).await;
        }
        self.commit(member).await;
    }

    /// As a consumer whose process was suspended.
    async fn commit_late(&self, mut member: Member) {
        time::sleep(random::millis(1_000..=12_000)).await;
        self.commit(&mut member).await;
    }

    async fn commit(&self, member: &mut Member) {
        let Some(&index) = member
            .owned
            .iter()
            .nth(random::index(member.owned.len().max(1)))
        else {
            return;
        };
        let (identity, is_loading) = (&member.identity, self.world.is_loading());
        let successor = self.owners.borrow().successor(member, index);
        let outcome = self
            .offsets
            .commit(&mut member.group, identity, index)
            .await;
        if let Some((epoch, successor)) = successor {
            ensure!(
                outcome.is_err(),
                "a fenced member cannot commit",
                "{identity:?} commits on {index}, which {successor} owns in {epoch}"
            );
            check::count("groups: refused commit of a former owner");
        } else if outcome.is_ok() && !is_loading {
            self.uncommitted.borrow_mut().remove(&index);
        }
    }
}

fn is_passing(error: Error) -> bool {
    let waits = [
        ErrorCode::RebalanceInProgress,
        ErrorCode::UnreleasedInstanceId,
    ];
    error.is_retriable() || is_fenced(error) || waits.map(Error::Code).contains(&error)
}
