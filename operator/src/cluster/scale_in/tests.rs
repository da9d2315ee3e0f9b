use std::collections::BTreeSet;

use super::plan::{Broker, next, record};
use super::*;

/// Kubernetes and the brokers. It panics when a step would destroy data.
#[derive(Clone)]
struct Model {
    wanted: i32,
    deployed: i32,
    recorded: Vec<LeavingBroker>,
    brokers: BTreeMap<i32, Broker>,
    steps: Vec<Next>,
}

fn running(id: i32, partitions: usize) -> Broker {
    Broker {
        holdings: Holdings {
            broker: id,
            registered: true,
            partitions,
            ..Holdings::default()
        },
        pod: Presence::There,
        claim: Presence::There,
    }
}

impl Model {
    fn new(deployed: i32, wanted: i32) -> Self {
        Self {
            wanted,
            deployed,
            recorded: Vec::new(),
            brokers: (0..deployed).map(|id| (id, running(id, 2))).collect(),
            steps: Vec::new(),
        }
    }

    fn broker(&mut self, id: i32) -> &mut Broker {
        self.brokers.get_mut(&id).unwrap()
    }

    /// One reconcile. With `crashes`, the step is taken and the status is not written.
    fn reconcile(&mut self, crashes: bool) {
        let mut world = World {
            wanted: self.wanted,
            deployed: self.deployed,
            recorded: self.recorded.clone(),
            brokers: self.brokers.clone(),
        };
        let ids = world.ids();
        world.brokers.retain(|id, _| ids.contains(id));
        if ids.is_empty() {
            self.deployed = self.wanted;
            return;
        }
        let step = next(&world);
        let mut recorded = self.recorded.clone();
        record(&mut recorded, &step, &world);
        world.recorded.clone_from(&recorded);
        if !crashes {
            self.recorded = recorded;
        }
        let mut replicas = world.replicas();
        match &step {
            Next::Resize(to) => replicas = *to,
            Next::Cordon(ids) => {
                for id in ids {
                    self.broker(*id).holdings.cordoned = true;
                }
            }
            Next::Uncordon(id) => self.broker(*id).holdings.cordoned = false,
            Next::Unregister(id) => {
                let broker = self.broker(*id);
                assert_eq!(broker.pod, Presence::Gone);
                (broker.holdings.registered, broker.holdings.cordoned) = (false, false);
            }
            Next::DeleteClaim(id) => {
                let broker = self.broker(*id);
                assert!(broker.holdings.is_empty() && !broker.holdings.registered);
                broker.claim = Presence::Terminating;
            }
            Next::ForceDeletePod(id) => self.broker(*id).pod = Presence::Gone,
            _ => {}
        }
        assert!(replicas >= self.deployed - 1, "one pod at a time");
        if replicas < self.deployed {
            assert!(self.broker(replicas).holdings.is_empty());
        }
        self.deployed = replicas;
        self.steps.push(step);
    }

    /// What Kubernetes and the brokers do between two reconciles.
    fn time_passes(&mut self) {
        for (id, broker) in &mut self.brokers {
            if broker.claim == Presence::Terminating {
                assert!(*id >= self.deployed, "a pod uses a deleted claim");
                broker.claim = Presence::Gone;
            }
            broker.pod = match broker.pod {
                Presence::Gone if *id < self.deployed => {
                    (broker.claim, broker.holdings.registered) = (Presence::There, true);
                    Presence::There
                }
                Presence::There if *id >= self.deployed => Presence::Terminating,
                Presence::Terminating => Presence::Gone,
                unchanged => unchanged,
            };
            if broker.holdings.cordoned {
                broker.holdings.partitions = broker.holdings.partitions.saturating_sub(1);
            }
        }
    }

    fn run(&mut self, reconciles: usize) {
        for _ in 0..reconciles {
            self.reconcile(false);
            self.time_passes();
        }
    }

    fn those(&self, wanted: impl Fn(&Broker) -> bool) -> BTreeSet<i32> {
        let chosen = self.brokers.iter().filter(|(_, broker)| wanted(broker));
        chosen.map(|(id, _)| *id).collect()
    }

    fn assert_settled_at(&self, brokers: i32) {
        let all: BTreeSet<i32> = (0..brokers).collect();
        assert_eq!(self.deployed, brokers, "{:?}", self.steps);
        assert_eq!(self.recorded, []);
        assert_eq!(self.those(|b| b.claim != Presence::Gone), all);
        assert_eq!(self.those(|b| b.holdings.registered), all);
    }
}

#[test]
fn a_broker_is_emptied_before_its_pod_its_registration_and_its_claim_go() {
    let mut model = Model::new(4, 3);
    model.run(20);
    model.assert_settled_at(3);
    model.steps.dedup();
    let expected = [
        Next::Record(vec![3]),
        Next::Cordon(vec![3]),
        Next::AwaitEmpty,
        Next::Resize(3),
        Next::AwaitRemoval(3),
        Next::Unregister(3),
        Next::DeleteClaim(3),
        Next::Forget(3),
    ];
    assert_eq!(model.steps, expected);
}

#[test]
fn a_crash_and_a_new_size_at_any_step_end_at_that_size_without_a_cordon() {
    for crash_at in 0..25 {
        for wanted in 1..=6 {
            let mut model = Model::new(6, 3);
            model.run(crash_at);
            model.reconcile(true);
            model.wanted = wanted;
            model.run(60);
            model.assert_settled_at(wanted);
            assert_eq!(model.those(|b| b.holdings.cordoned), BTreeSet::new());
        }
    }
}

#[test]
fn a_cancelled_scale_in_leaves_the_cordon_of_an_administrator() {
    let mut model = Model::new(6, 3);
    model.broker(4).holdings.cordoned = true;
    model.run(2);
    assert_eq!(model.those(|b| b.holdings.cordoned), [3, 4, 5].into());
    model.wanted = 6;
    model.run(10);
    model.assert_settled_at(6);
    assert_eq!(model.those(|b| b.holdings.cordoned), [4].into());
}

#[test]
fn a_broker_that_got_a_replica_while_its_pod_was_removed_gets_its_pod_back() {
    let mut model = Model::new(4, 3);
    while model.deployed == 4 {
        model.run(1);
    }
    model.broker(3).holdings = running(3, 1).holdings;
    model.run(1);
    assert_eq!(model.deployed, 4);
    model.run(20);
    model.assert_settled_at(3);
}

#[test]
fn a_broker_that_never_registered_needs_no_cordon() {
    let mut model = Model::new(4, 3);
    model.broker(3).holdings = Holdings::default();
    model.run(20);
    model.assert_settled_at(3);
    assert!(!model.steps.contains(&Next::Cordon(vec![3])));
}

#[test]
fn the_pod_of_an_empty_broker_on_a_dead_node_is_deleted_by_force() {
    let mut model = Model::new(4, 3);
    while model.deployed == 4 {
        model.run(1);
    }
    model.broker(3).pod = Presence::Stuck;
    model.run(10);
    model.assert_settled_at(3);
}
