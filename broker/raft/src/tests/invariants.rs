//! Five members on our write-ahead log, snapshots and elections, over a bad network: every `Rule` holds, what was
//! answered stays where it was put, and all serve again in the end. The seed draws the faults; threads and disks are
//! real, so a run does not repeat itself. `SEEDS=n` runs that many, from `SEED` on.

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::dice::Dice;
use bytes::Buf;
use model::BrokerId;
use parking_lot::Mutex;
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

use super::ledger::{History, Ledger};
use super::lossy::Lossy;
use super::referee::Referee;
use super::sighting;
use crate::{Config, Group, GroupId, Groups, Members, ProposeError};

const MEMBERS: [BrokerId; 5] = [
    BrokerId(0),
    BrokerId(1),
    BrokerId(2),
    BrokerId(3),
    BrokerId(4),
];
/// Kinds of faults; a run has each twice.
const FAULTS: u64 = 6;
/// Tries to propose while a fault lasts.
const TRIES: usize = 60;
/// How long one is waited for.
const PATIENCE: Duration = Duration::from_millis(30);
/// Only a run that hangs reaches it.
const LONG: Duration = Duration::from_secs(120);

struct Run {
    dice: Dice,
    dir: TempDir,
    network: Lossy,
    ledger: Arc<Mutex<Ledger>>,
    referee: Referee,
    members: Vec<(Groups, Group)>,
    /// By command: its place, or why it has none.
    outcomes: Vec<Result<u64, ProposeError>>,
}

impl Run {
    async fn start(&mut self, at: usize) {
        let broker = MEMBERS[at];
        // Files are used again and snapshots taken within a run.
        let config = Config {
            wal_file_bytes: 8 << 10,
            wal_files_max: 3,
            snapshot_log_bytes: 1,
            ..Config::default()
        };
        let dir = self.dir.path().join(broker.to_string());
        let groups = Groups::open(&dir, config, self.network.join(broker), ()).expect("opens");
        let members = Members {
            voters: MEMBERS.to_vec(),
            preferred: MEMBERS[0],
            original: true,
            joining: false,
        };
        let group = groups.start_group(GroupId(1), members, History::new(broker, &self.ledger));
        let group = group.await.expect("starts");
        self.members.insert(at, (groups, group));
        self.referee.restarts(broker);
    }

    /// Shows the referee all members as they are now.
    fn look(&mut self) {
        let sightings = MEMBERS.into_iter().zip(sighting::take(&self.members));
        self.referee.judge(&sightings.collect());
    }

    async fn stop(&mut self, at: usize) {
        let (groups, group) = self.members.remove(at);
        assert_eq!(*groups.halted().borrow(), None);
        let mut applied = group.applied();
        drop(group);
        groups.close().await;
        // Until no snapshot is being written.
        while applied.changed().await.is_ok() {}
    }

    fn anybody(&mut self) -> usize {
        usize::try_from(self.dice.below(MEMBERS.len() as u64)).expect("small")
    }

    /// Whom some member takes for the leader: a deposed one, perhaps.
    fn leader(&mut self) -> usize {
        let asked = self.anybody();
        let leader = self.members[asked].1.status().leader;
        MEMBERS
            .iter()
            .position(|id| Some(*id) == leader)
            .unwrap_or(asked)
    }

    async fn inflict(&mut self, fault: u64) {
        let (leader, other) = (self.leader(), self.anybody());
        let (led_by, victim) = (MEMBERS[leader], MEMBERS[other]);
        let links = MEMBERS.into_iter().flat_map(|a| MEMBERS.map(|b| (a, b)));
        let is_apart = |id| [led_by, victim].contains(&id);
        self.network.cut([]);
        match fault % FAULTS {
            0 => self
                .network
                .cut(links.filter(|(a, b)| is_apart(*a) != is_apart(*b))),
            1 => self.network.cut(links.filter(|(_, to)| *to == led_by)),
            2 => self.network.cut(links.filter(|_| self.dice.some(5))),
            3 => {
                for at in [leader, other] {
                    self.stop(at).await;
                    self.start(at).await;
                    self.look();
                }
            }
            4 => self.members[leader].1.hand_over(),
            _ if leader == other => {}
            _ => {
                let group = &self.members[leader].1;
                let change = async {
                    group.remove_voter(victim).await?;
                    group.add_voter(victim).await
                };
                // Every other one is left somewhere on its way.
                let is_hasty = (fault / FAULTS).is_multiple_of(2);
                let _cut_short = timeout(if is_hasty { PATIENCE } else { LONG / 10 }, change).await;
            }
        }
    }

    /// Whether it was applied within that time.
    async fn propose(&mut self, within: Duration) -> bool {
        let leader = self.leader();
        let command = (self.outcomes.len() as u64).to_be_bytes().to_vec();
        let outcome = timeout(within, self.members[leader].1.propose(command.into())).await;
        self.look();
        if let Ok(Err(_)) = outcome {
            // As a client backs off: elections take their time.
            sleep(PATIENCE).await;
        }
        let outcome = outcome.unwrap_or(Err(ProposeError::Unknown));
        self.outcomes
            .push(outcome.clone().map(|mut place| place.get_u64()));
        outcome.is_ok()
    }

    /// Waits until every member has applied one more command.
    async fn heal(&mut self) {
        self.network.cut([]);
        while !self.propose(Duration::from_secs(2)).await {}
        let applied = self.members.iter().map(|(_, group)| group.applied());
        let last = applied.clone().map(|applied| *applied.borrow()).max();
        let behind = |run: &Self| {
            run.members
                .iter()
                .any(|(_, group)| Some(*group.applied().borrow()) < last)
        };
        // The word that it is committed may be lost, and comes again with the next.
        while behind(self) {
            self.propose(PATIENCE).await;
        }
    }

    fn judge(&self, seed: u64) {
        let ledger = self.ledger.lock();
        assert!(ledger.broken.is_empty(), "seed {seed}: {:?}", ledger.broken);
        let Referee {
            broken, quorums, ..
        } = &self.referee;
        assert!(broken.is_empty(), "seed {seed}: {broken:?}");
        assert!(*quorums > 0, "seed {seed}: no commit was looked for");
        for (command, outcome) in (0..).zip(&self.outcomes) {
            let found = (0..).zip(&ledger.commands).filter(|(_, c)| **c == command);
            let places: Vec<u64> = found.map(|(place, _)| place).collect();
            let holds = match outcome {
                Ok(place) => places == [*place],
                Err(ProposeError::Unknown | ProposeError::Stopped) => places.len() <= 1,
                Err(_) => places.is_empty(),
            };
            assert!(
                holds,
                "seed {seed}: command {command} got {outcome:?} and is at {places:?}"
            );
        }
        let (commands, terms) = (ledger.commands.len(), ledger.leaders.len());
        println!(
            "seed {seed}: {commands} commands, {terms} leaderships, {} snapshots restored, {quorums} quorums counted",
            ledger.restores
        );
        assert!(terms > 1, "seed {seed}: no fault has cost a leader");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_fault_of_the_network_and_no_restart_breaks_an_invariant() {
    let number =
        |name, default| std::env::var(name).map_or(default, |n| n.parse().expect("a number"));
    let first: u64 = number("SEED", 1);
    for seed in first..first + number("SEEDS", 2) {
        let mut run = Run {
            dice: Dice(seed),
            dir: tempfile::tempdir().expect("directory"),
            network: Lossy::new(Dice(!seed)),
            ledger: Arc::default(),
            referee: Referee::default(),
            members: Vec::new(),
            outcomes: Vec::new(),
        };
        for at in 0..MEMBERS.len() {
            run.start(at).await;
        }
        timeout(LONG, run.heal()).await.expect("the group begins");
        for fault in seed..seed + 2 * FAULTS {
            timeout(LONG, run.inflict(fault))
                .await
                .expect("members stop and start");
            for _ in 0..TRIES {
                run.propose(PATIENCE).await;
            }
        }
        let healed = timeout(LONG, run.heal()).await;
        let states: Vec<_> = run
            .members
            .iter()
            .map(|(_, group)| group.status())
            .collect();
        while !run.members.is_empty() {
            run.stop(0).await;
        }
        assert!(healed.is_ok(), "seed {seed}: not served again: {states:?}");
        run.judge(seed);
    }
}
