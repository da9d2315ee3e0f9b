//! A stopped shard finds its bodies wherever its snapshot has left them.

use super::*;
use crate::dump::{Dumped, Sink, StoppedShard};

#[derive(Default)]
struct Positions(Vec<u64>);

impl Sink for Positions {
    fn message(&mut self, dumped: Dumped) -> io::Result<()> {
        self.0.push(dumped.position);
        Ok(())
    }

    fn damage(&mut self, what: String) {
        panic!("{what}");
    }

    fn note(&mut self, _: String) {}
}

#[tokio::test(flavor = "multi_thread")]
async fn own_and_received_snapshots_give_all_messages() {
    let broker = Broker::new();
    let large = message(&"x".repeat(RESTORED_BYTES / 4));
    let publishes = (1..=6).map(|first| Op::Publish {
        first,
        messages: (&large).into(),
        copies: None,
    });
    let commands = vec![
        Command::Adopt { level: 9 }.encode(),
        declare(),
        batch(1, 1, publishes.collect()),
    ];
    let mut shard = shard_in(&broker, "own");
    apply(&mut shard, &entry(1, commands));
    // The page needs bodies that the stopped shard does not have in memory.
    let browse = Op::Browse {
        call: 1,
        skip: 0,
        count: 1,
    };
    let later = entry(2, vec![batch(1, 2, vec![browse, publish(7)])]);
    for (dir, snapshot) in [("own", own_snapshot(&shard)), ("absent", bytes_of(&shard))] {
        let (dir, mut found) = (broker.dir.path().join(dir), Positions::default());
        let mut stopped = StoppedShard::replay(None, ShardId(0), dir, &mut found);
        stopped.restore(&mut snapshot.as_slice()).unwrap();
        stopped.apply(&later).unwrap();
        stopped.read(7, &mut found).unwrap();
        assert_eq!(found.0, [0, 1, 2, 3, 4, 5, 6]);
    }
}
