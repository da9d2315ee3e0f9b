//! An administrator who resets the offsets of one group, and repeats each request until it is answered.

use std::collections::BTreeMap;

use model::Offset;
use model::batch::Builder;
use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use crate::check::{self, ensure};
use crate::client::kafka::group::Group;
use crate::client::kafka::group::member::{Member, Protocol, Subscription};
use crate::client::kafka::{Client, Partition, topic};
use crate::client::{admin, back_off};
use crate::world::World;

const GROUP: &str = "rewound";
const TOPIC: &str = "rewound";
const END: i64 = 40;
/// A group remembers 100 request ids.
const RESETS_MAX: usize = 60;

/// By partition.
type Commits = BTreeMap<i32, i64>;

#[derive(Clone, Copy, Debug)]
enum Target {
    Earliest,
    Latest,
    Offset(i64),
    Shift(i64),
    Undo,
}

pub(super) struct Rewinds<'a> {
    world: &'a World,
    partitions: Vec<Partition>,
    /// A late request can add a member at any time, so each reset of such a group has a fence.
    has_members: bool,
    requests: Vec<Value>,
    commits: Commits,
    before_last: Commits,
}

pub(super) async fn run(world: &World) -> Rewinds<'_> {
    let partitions = topic::create(world, TOPIC, random::within(1..=2) as i32, &[]).await;
    for partition in &partitions {
        fill(world, partition).await;
    }
    let mut rewinds = Rewinds {
        world,
        partitions,
        has_members: random::one_in(2),
        requests: Vec::new(),
        commits: Commits::new(),
        before_last: Commits::new(),
    };
    rewinds.reset(Target::Latest).await;
    while world.is_loading() && rewinds.requests.len() < RESETS_MAX {
        time::sleep(random::millis(0..=3_000)).await;
        match random::below(5) {
            0 => rewinds.repeat().await,
            1 if rewinds.has_members => rewinds.fence().await,
            _ => rewinds.reset(rewinds.draw()).await,
        }
    }
    rewinds
}

impl Rewinds<'_> {
    pub(super) async fn check(&self) {
        let mut group = Group::new(&self.world.cluster, GROUP);
        loop {
            if let Ok(found) = group.committed(TOPIC).await {
                return ensure!(
                    found == self.commits,
                    "a group has the offsets of its last reset",
                    "{found:?} in place of {:?}",
                    self.commits
                );
            }
            back_off().await;
        }
    }

    fn draw(&self) -> Target {
        match random::below(8) {
            0 => Target::Earliest,
            1 => Target::Latest,
            2 => Target::Offset(random::within(0..=END as u64) as i64),
            3 if !self.before_last.is_empty() => Target::Undo,
            _ => Target::Shift(random::within(0..=20) as i64 - 12),
        }
    }

    async fn reset(&mut self, target: Target) {
        let request = json!({
            "request_id": format!("reset-{}", self.requests.len()),
            "to": target.to_json(),
            "topics": if matches!(target, Target::Undo) { &[] } else { &[TOPIC][..] },
            "fence": self.has_members,
        });
        let plan = self.send(&request).await;
        let moved = |partition: &Partition| (partition.index, self.after(target, partition.index));
        let after: Commits = self.partitions.iter().map(moved).collect();
        ensure!(
            (column(&plan, "from"), column(&plan, "to")) == (self.commits.clone(), after.clone())
                && plan["phase"] != "waiting",
            "a reset moves the offsets once",
            "{request} from {:?} gives {plan}",
            self.commits
        );
        check::count(match target {
            Target::Undo => "groups: undone reset",
            _ => "groups: reset",
        });
        self.before_last = std::mem::replace(&mut self.commits, after);
        self.requests.push(request);
    }

    fn after(&self, target: Target, index: i32) -> i64 {
        match target {
            Target::Earliest => 0,
            Target::Latest => END,
            Target::Offset(offset) => offset,
            Target::Shift(records) => (self.commits[&index] + records).clamp(0, END),
            Target::Undo => self.before_last[&index],
        }
    }

    async fn repeat(&self) {
        let request = random::pick(&self.requests);
        let plan = self.send(request).await;
        ensure!(
            plan["phase"] == "applied_before",
            "a reset moves the offsets once",
            "the repeated {request} gives {plan}"
        );
        check::count("groups: repeated reset");
    }

    async fn fence(&mut self) {
        let cluster = &self.world.cluster;
        let protocol = *random::pick(&[Protocol::Classic, Protocol::Consumer]);
        let subscription = Subscription::to(cluster, TOPIC).await;
        let mut member = Member::new(Group::new(cluster, GROUP), protocol, subscription, None);
        while member.owned.is_empty() && self.world.is_loading() {
            let _ = member.beat().await;
            back_off().await;
        }
        self.reset(self.draw()).await;
        if let Some(&index) = member.owned.first() {
            let (identity, partition) = (&member.identity, &self.partitions[index as usize]);
            let outcome = member.group.commit(identity, partition, END + 1).await;
            ensure!(
                outcome.is_err(),
                "a fenced member cannot commit",
                "{identity:?} commits on {partition} after a reset"
            );
            check::count("groups: member fenced by a reset");
        }
    }

    async fn send(&self, request: &Value) -> Value {
        let path = format!("/v1/groups/{GROUP}/reset");
        let plan = admin::insist(&self.world.cluster, "POST", &path, request).await;
        trace::note("groups", format_args!("{GROUP} has the plan {plan}"));
        plan
    }
}

impl Target {
    fn to_json(self) -> Value {
        match self {
            Self::Earliest => json!("earliest"),
            Self::Latest => json!("latest"),
            Self::Offset(offset) => json!({"offset": offset}),
            Self::Shift(records) => json!({"shift": records}),
            Self::Undo => json!("undo"),
        }
    }
}

async fn fill(world: &World, partition: &Partition) {
    let mut client = Client::new(&world.cluster, "producer");
    let producer = client.new_producer().await;
    let mut batch = Builder::new(Offset(0)).producer(producer.id, producer.epoch, 0);
    for _ in 0..END {
        batch.push(time::wall_ms(), None, Some(b"record"));
    }
    let batch = batch.build().expect("it has records");
    let stored = client.produce_until_answered(partition, batch).await;
    ensure!(
        stored == Ok(0),
        "a repeated batch is stored once",
        "{partition} answers with {stored:?}"
    );
}

fn column(plan: &Value, name: &str) -> Commits {
    let partitions = plan["partitions"].as_array().into_iter().flatten();
    partitions
        .filter_map(|entry| Some((entry["partition"].as_i64()? as i32, entry[name].as_i64()?)))
        .collect()
}
