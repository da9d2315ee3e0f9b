#![allow(clippy::unwrap_used)]

use std::path::PathBuf;

use broker_raft::simulated::{Consensus, Member};
use broker_raft::{self as raft, GroupId, Groups, Members};
use broker_runtime::process;
use machine::metadata::feature::Level;
use machine::value::Table;

use super::*;
use crate::quorum::Shard;
use crate::testing::queue_of;
use crate::{Config, Metrics};

const THIS: BrokerId = BrokerId(1);

/// Leaves it to the test what becomes of proposals.
#[derive(Default)]
struct Scripted(Mutex<Option<Member>>);

impl Consensus for Scripted {
    fn carry(&self, _broker: BrokerId, member: Member) {
        *self.0.lock() = Some(member);
    }
}

/// Of a shard that this broker leads.
async fn keeper() -> (Keeper, Member) {
    let shard = ShardId(0);
    let links = Arc::new(Links::new(THIS, Config::default(), None));
    let outlook = Arc::new(Outlook::default());
    let machine = Shard::new(
        shard,
        links.clone(),
        Metrics::default(),
        outlook.clone(),
        PathBuf::new(),
    );
    let consensus = Arc::new(Scripted::default());
    let groups = Groups::agreeing_by(consensus.clone(), THIS, raft::Config::default());
    let members = Members {
        voters: vec![THIS],
        preferred: THIS,
        original: true,
        joining: false,
    };
    let group = groups.start_group(GroupId::shard(shard), members, machine);
    let group = group.await.unwrap();
    outlook.set_leading(true);
    let keeper = Keeper {
        shard,
        outlook,
        group,
        links,
    };
    (keeper, consensus.0.lock().take().unwrap())
}

#[test]
fn what_is_due_again_and_again_has_an_entry_for_each_linger() {
    let main = || async {
        let (keeper, mut member) = keeper().await;
        let (outlook, linger) = (keeper.outlook.clone(), keeper.links.config().linger);
        let (_images, images) = watch::channel(Arc::default());
        let (_alive, alive) = watch::channel(Alive {
            peers: BTreeMap::new(),
        });
        outlook.set_deadline(0);
        process::adopt(keeper.run(images, alive));
        for round in 0..3 {
            let (commands, proposers) = member.proposals.next(1).await.unwrap();
            assert_eq!(commands, [Command::Tick.encode()]);
            assert_eq!(process::elapsed(), linger * round);
            proposers.answer(Ok(vec![Bytes::new()]));
        }
    };
    process::simulate(|_| 0, main);
}

#[test]
fn who_does_not_lead_any_more_waits_for_no_silent_broker() {
    let main = || async {
        let (keeper, _) = keeper().await;
        let outlook = keeper.outlook.clone();
        let (_images, images) = watch::channel(Arc::default());
        let peers = BTreeMap::from([(BrokerId(2), false)]);
        let (_alive, alive) = watch::channel(Alive { peers });
        process::adopt(keeper.run(images, alive));
        sleep(GONE_AFTER / 2).await;
        outlook.set_leading(false);
        // Never over if the keeper goes round in circles.
        sleep(GONE_AFTER).await;
    };
    process::simulate(|_| 0, main);
}

/// Runs the keeper of a shard whose broker 2 is silent.
async fn beside_a_silent_broker() -> (Arc<Outlook>, Member, impl Sized) {
    let (keeper, member) = keeper().await;
    let outlook = keeper.outlook.clone();
    let (new_images, images) = watch::channel(Arc::default());
    let peers = BTreeMap::from([(BrokerId(2), false)]);
    let (new_alive, alive) = watch::channel(Alive { peers });
    process::adopt(keeper.run(images, alive));
    (outlook, member, (new_images, new_alive))
}

const GONE: Command = Command::Gone {
    broker: BrokerId(2),
};

#[test]
fn a_silent_broker_is_proposed_as_gone_until_the_shard_has_applied_it() {
    let main = || async {
        let (_, mut member, _senders) = beside_a_silent_broker().await;
        let refused = || Err(raft::ProposeError::NotLeader { hint: None });
        for (at, outcome) in [
            (GONE_AFTER, refused()),
            (GONE_AFTER + AGAIN, Ok(vec![Bytes::new()])),
            (GONE_AFTER + AGAIN + GONE_AGAIN, refused()),
        ] {
            let (commands, proposers) = member.proposals.next(1).await.unwrap();
            assert_eq!((commands, process::elapsed()), (vec![GONE.encode()], at));
            proposers.answer(outcome);
        }
    };
    process::simulate(|_| 0, main);
}

#[test]
fn a_silent_broker_is_proposed_as_gone_between_ticks() {
    let main = || async {
        let (outlook, mut member, _senders) = beside_a_silent_broker().await;
        outlook.set_deadline(0);
        loop {
            let (commands, proposers) = member.proposals.next(1).await.unwrap();
            if commands == [GONE.encode()] {
                break;
            }
            assert!(process::elapsed() < 2 * GONE_AFTER);
            sleep(GONE_AFTER / 10).await;
            proposers.answer(Ok(vec![Bytes::new()]));
        }
    };
    process::simulate(|_| 0, main);
}

#[test]
fn commands_share_an_entry_once_the_level_is_applied() {
    let main = || async {
        let (keeper, mut member) = keeper().await;
        let commands = [
            Command::Adopt { level: 9 },
            Command::Remove { queue: 1 },
            Command::Remove { queue: 2 },
        ];
        let applying = async {
            for expected in [&commands[..1], &commands[1..]] {
                let (entry, proposers) = member.proposals.next(8).await.unwrap();
                assert_eq!(entry, Vec::from_iter(expected.iter().map(Command::encode)));
                proposers.answer(Ok(vec![Bytes::new(); entry.len()]));
            }
        };
        let (carried_out, ()) = tokio::join!(propose_all(&keeper.group, &commands), applying);
        assert!(carried_out);
    };
    process::simulate(|_| 0, main);
}

#[test]
fn a_shard_adopts_the_level_before_a_batch_declares_its_queue() {
    let image = Image {
        level: Level(9),
        ..Image::default()
    };
    let (outlook, policies) = (Outlook::default(), Policies::default());
    let queues = [queue_of(ShardId(0), 1, Table::new())];
    let commands = || declarations(&outlook, queues.iter(), &image, &policies);
    assert!(matches!(
        commands()[..],
        [
            Command::Adopt { level: 9 },
            Command::Declare { queue: 1, .. }
        ]
    ));
    outlook.set_level(9);
    assert!(matches!(
        commands()[..],
        [Command::Declare { queue: 1, .. }]
    ));
}
