#![allow(clippy::unwrap_used)]

use std::path::PathBuf;

use super::*;
use crate::clock::sleep;
use crate::process;
use crate::queue::quorum::Shard;
use crate::queue::{Config, Metrics};
use crate::raft::simulated::{Consensus, Member};
use crate::raft::{self, GroupId, Groups, Members};

const THIS: BrokerId = BrokerId(1);

/// Agrees on nothing.
struct Nobody;

impl Consensus for Nobody {
    fn carry(&self, _broker: BrokerId, _member: Member) {}
}

#[test]
fn who_does_not_lead_any_more_waits_for_no_silent_broker() {
    let main = || async {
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
        let groups = Groups::agreeing_by(Arc::new(Nobody), THIS, raft::Config::default());
        let members = Members {
            voters: vec![THIS],
            preferred: THIS,
            original: true,
            joining: false,
        };
        let group = groups.start_group(GroupId::shard(shard), members, machine);
        let keeper = Keeper {
            shard,
            outlook: outlook.clone(),
            group: group.await.unwrap(),
            links,
        };
        let (_images, images) = watch::channel(Arc::default());
        let peers = BTreeMap::from([(BrokerId(2), false)]);
        let (_alive, alive) = watch::channel(Alive { peers });
        outlook.set_leading(true);
        process::adopt(keeper.run(images, alive));
        sleep(GONE_AFTER / 2).await;
        outlook.set_leading(false);
        // Never over if the keeper goes round in circles.
        sleep(GONE_AFTER).await;
    };
    process::simulate(|_| 0, main);
}
