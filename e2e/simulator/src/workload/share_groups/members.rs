//! The members of the group, and their verdicts.

use std::time::Duration;

use futures::future::join_all;
use simulated_os::{random, time, trace};

use super::Scene;
use crate::check::{self, Excuse};
use crate::client::back_off;
use crate::client::kafka::group::member::Subscription;
use crate::client::kafka::share::{Delivery, ShareMember, Verdict};
use crate::client::kafka::{Client, Error};

pub(super) const FORMER_LEADER: Excuse = Excuse {
    name: "a former leader has delivered a record that its successor had just finished or released",
    page: "ordering.md",
    words: "Until it notices its successor, a leader that was paused or cut off can still deliver a finished record",
};

/// Each asks any broker.
const LOOKUPS: usize = 12;
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
/// Each member releases the records at the multiples of this offset, so that they reach the delivery limit.
const POISON_STRIDE: i64 = 11;

struct Worker<'a> {
    scene: &'a Scene,
    member: ShareMember,
    fails_one_in: u64,
}

/// It never ends.
pub(super) async fn run(scene: &Scene) {
    let subscription = Subscription::to(&scene.world.cluster, scene.shape.name).await;
    let fails_one_in = *random::pick(&[3, 10]);
    join_all((0..random::within(1..=3)).map(|_| async {
        loop {
            let member =
                ShareMember::new(&scene.world.cluster, scene.shape.name, subscription.clone());
            let worker = Worker {
                scene,
                member,
                fails_one_in,
            };
            worker.live().await;
            back_off().await;
            while scene.are_members_away.get() {
                back_off().await;
            }
        }
    }))
    .await;
}

impl Worker<'_> {
    async fn live(mut self) {
        let mut next_beat = time::now();
        while !(self.scene.are_members_away.get() || self.errs(40)) {
            if time::now() >= next_beat || self.member.assigned.is_empty() {
                let _ = self.member.beat().await;
                next_beat = time::now() + HEARTBEAT_INTERVAL;
            }
            if !self.member.assigned.is_empty() {
                self.poll(*random::pick(&self.member.assigned)).await;
            }
            back_off().await;
        }
        if random::one_in(2) {
            let _ = self.member.leave().await;
        }
    }

    /// The verdicts go with the next fetch, or in a request of their own.
    async fn poll(&mut self, index: i32) {
        // Outdated metadata can name any broker.
        let place = match self.errs(8) {
            true => (self.scene.world.cluster.any_broker().id, index),
            false => (self.member.leader(index).await, index),
        };
        let mut deliveries = self.fetch(place, &[]).await;
        while !deliveries.is_empty() {
            time::sleep(random::millis(0..=100)).await;
            if self.errs(15) {
                time::sleep(Duration::from_millis(self.scene.shape.lock_ms + 300)).await;
                check::count("share-groups: lock that ran out");
            }
            if self.errs(20) {
                return;
            }
            let judged: Vec<_> = deliveries
                .into_iter()
                .map(|delivery| self.judge(index, delivery))
                .collect();
            if random::one_in(3) {
                let sent = time::now();
                let outcome = self.member.acknowledge(place, &verdicts(&judged)).await;
                return self.learn(place, &judged, sent, outcome);
            }
            deliveries = self.fetch(place, &judged).await;
        }
    }

    async fn fetch(&mut self, place: (i32, i32), judged: &[(Delivery, Verdict)]) -> Vec<Delivery> {
        let sent = time::now();
        let (outcome, deliveries) = self.member.fetch(place, &verdicts(judged)).await;
        if !judged.is_empty() {
            self.learn(place, judged, sent, outcome);
        }
        let answered = &self.scene.answered_fetches;
        answered.set(answered.get() + u64::from(deliveries.is_ok()));
        let deliveries = deliveries.unwrap_or_default();
        if !deliveries.is_empty() {
            let counts = Vec::from_iter(
                deliveries
                    .iter()
                    .map(|delivery| (delivery.offset, delivery.count)),
            );
            self.note(place, format_args!("delivers {counts:?}"));
        }
        self.check(place, &deliveries, sent).await;
        deliveries
    }

    async fn check(&self, place: (i32, i32), deliveries: &[Delivery], sent: Duration) {
        let ledger = &self.scene.ledgers[place.1 as usize];
        let first_breach = |asked| {
            deliveries
                .iter()
                .find_map(|delivery| ledger.borrow().check(delivery, asked).err())
        };
        let breach = first_breach(sent);
        let is_recent =
            breach.is_some() && first_breach(self.scene.staleness.horizon(place.0)).is_none();
        deliveries
            .iter()
            .for_each(|delivery| ledger.borrow_mut().deliver(delivery));
        match breach {
            None => {}
            Some(_) if is_recent && self.has_successor(place).await => {
                check::excuse(&FORMER_LEADER)
            }
            Some((rule, detail)) => check::fail(rule, detail),
        }
    }

    async fn has_successor(&self, (broker, index): (i32, i32)) -> bool {
        let lookups = (0..LOOKUPS).map(|_| async {
            let mut client = Client::new(&self.scene.world.cluster, "reader");
            let leader = client.leader(&self.scene.partitions[index as usize]);
            time::timeout(Duration::from_secs(1), leader).await
        });
        let leaders = join_all(lookups).await.into_iter().flatten();
        (leaders.max_by_key(|leader| leader.epoch)).is_none_or(|newest| newest.broker != broker)
    }

    fn judge(&self, index: i32, delivery: Delivery) -> (Delivery, Verdict) {
        let is_poison = (delivery.offset + 1) % POISON_STRIDE == 0 && self.errs(1);
        let verdict = match delivery.record {
            None => Verdict::Gap,
            Some(_) if is_poison || self.errs(self.fails_one_in) => Verdict::Release,
            Some(_) if self.errs(2 * self.fails_one_in) => Verdict::Reject,
            Some(_) => Verdict::Accept,
        };
        let mut ledger = self.scene.ledgers[index as usize].borrow_mut();
        ledger.decide(delivery.offset, verdict);
        (delivery, verdict)
    }

    fn learn(
        &self,
        place: (i32, i32),
        judged: &[(Delivery, Verdict)],
        sent: Duration,
        outcome: Result<(), Error>,
    ) {
        let verdicts = verdicts(judged);
        self.note(place, format_args!("answers {verdicts:?} with {outcome:?}"));
        let mut ledger = self.scene.ledgers[place.1 as usize].borrow_mut();
        for (delivery, verdict) in judged.iter().filter(|_| outcome.is_ok()) {
            ledger.confirm(delivery, *verdict, sent);
        }
    }

    /// After the load, the members accept everything.
    fn errs(&self, one_in: u64) -> bool {
        self.scene.world.is_loading() && random::one_in(one_in)
    }

    fn note(&self, (broker, index): (i32, i32), what: std::fmt::Arguments<'_>) {
        let (topic, member) = (self.scene.shape.name, &self.member.id);
        trace::note(
            "share-groups",
            format_args!("{topic}-{index} on broker {broker} {what} for {member}"),
        );
    }
}

fn verdicts(judged: &[(Delivery, Verdict)]) -> Vec<(i64, Verdict)> {
    let pair = |(delivery, verdict): &(Delivery, Verdict)| (delivery.offset, *verdict);
    judged.iter().map(pair).collect()
}
