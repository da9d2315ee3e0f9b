use std::io::Cursor;
use std::sync::Arc;

use broker_raft::{Entry, StateMachine as _};
use bytes::Bytes;
use machine::value::{Table, Value};
use model::ShardId;

use super::*;
use crate::metrics::Metrics;
use crate::quorum::command::Command;
use crate::quorum::keeper::Outlook;
use crate::quorum::tests::bytes_of;
use crate::testing::{Broker, message};

const TOPIC: TopicId = TopicId(Uuid::from_u128(7));

fn part(from: Option<i64>, bodies: &[&str]) -> Part {
    let begin = from.unwrap_or(0);
    let messages = (begin..).zip(bodies.iter().map(|body| message(body)));
    let messages: Vec<_> = messages.collect();
    Part {
        partition: 0,
        from,
        to: begin + i64::try_from(messages.len()).unwrap(),
        messages,
    }
}

struct Fixture {
    shard: Shard,
    outlook: Arc<Outlook>,
    _broker: Broker,
}

impl Fixture {
    fn new(arguments: &[(&str, Value)]) -> Self {
        let broker = Broker::new();
        let outlook = Arc::new(Outlook::default());
        let links = broker.queues.links.clone();
        let dir = broker.dir.path().join("shard");
        let shard = Shard::new(ShardId(0), links, Metrics::default(), outlook.clone(), dir);
        let source = (SOURCE_TOPIC, Value::String("orders".to_owned()));
        let arguments = arguments.iter().chain([&source]);
        let arguments = arguments.map(|(name, value)| ((*name).to_owned(), value.clone()));
        let mut fixture = Self {
            shard,
            outlook,
            _broker: broker,
        };
        fixture.apply(&Command::Adopt { level: LEVEL_4 });
        fixture.apply(&Command::Declare {
            queue: 1,
            vhost: "/".to_owned(),
            name: "work".to_owned(),
            arguments: arguments.collect::<Table>(),
        });
        fixture
    }

    fn apply(&mut self, command: &Command) -> Bytes {
        let entry = Entry {
            index: 1,
            term: 1,
            now_ms: 1_000,
            commands: vec![command.encode()],
            leading: false,
            is_recovered: false,
        };
        self.shard.apply(&entry).unwrap().remove(0)
    }

    /// Whether all of it came in.
    fn feed(&mut self, topic: TopicId, part: Part) -> bool {
        let feed = Feed {
            queue: 1,
            topic,
            parts: vec![part],
        };
        self.apply(&Command::Feed(feed)) == [1_u8][..]
    }

    fn fill(&self) -> Fill {
        self.outlook.fed.borrow().queues[&1].clone()
    }

    fn ready(&self) -> u64 {
        self.shard.state.queues[&1].machine.ready_len()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_enters_once_whoever_proposes_it() {
    let mut fixture = Fixture::new(&[]);
    assert!(fixture.feed(TOPIC, part(None, &["a", "b"])));
    assert!(!fixture.feed(TOPIC, part(None, &["a", "b"])), "sent twice");
    assert!(
        !fixture.feed(TOPIC, part(Some(1), &["b"])),
        "by an old leader"
    );
    assert!(fixture.feed(TOPIC, part(Some(2), &["c"])));
    assert_eq!(fixture.ready(), 3);
    assert_eq!(fixture.fill().source.cursors[&0], 3);
    // A topic made anew has offsets of its own.
    let other = TopicId(Uuid::from_u128(8));
    assert!(!fixture.feed(other, part(Some(3), &["x"])));
    assert!(fixture.feed(other, part(None, &["x"])));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_finds_no_room_comes_again() {
    let arguments = [
        ("x-max-length", Value::Int(2)),
        ("x-overflow", Value::String("reject-publish".to_owned())),
    ];
    let mut fixture = Fixture::new(&arguments);
    let rooms = std::iter::successors(fixture.fill().room, |room| room.after(1));
    assert_eq!(rooms.skip(1).count(), 2);
    assert!(!fixture.feed(TOPIC, part(None, &["a", "b", "c"])));
    assert_eq!(fixture.fill().source.cursors[&0], 2);
    assert!(fixture.fill().room.is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_records_count_once_and_are_in_snapshots() {
    let mut fixture = Fixture::new(&[]);
    fixture.feed(TOPIC, part(None, &["a"]));
    assert_eq!(fixture.fill().skipped_records, None);
    fixture.apply(&Command::Adopt {
        level: skips::LEVEL,
    });
    let feed = Feed {
        queue: 1,
        topic: TOPIC,
        parts: vec![Part {
            to: 10,
            ..part(Some(1), &[])
        }],
    };
    let skip = Command::Skip { feed, records: 9 };
    assert_eq!(fixture.apply(&skip), [1_u8][..]);
    assert_eq!(fixture.apply(&skip), [0_u8][..], "sent twice");

    let mut other = Fixture::new(&[]);
    other
        .shard
        .restore(&mut Cursor::new(bytes_of(&fixture.shard)))
        .unwrap();
    assert_eq!(other.fill().skipped_records, Some(9));
    assert!(other.feed(TOPIC, part(Some(10), &["b"])));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_halves_of_a_feed_bring_in_all_of_it() {
    let mut fixture = Fixture::new(&[]);
    let second = Part {
        partition: 1,
        to: 7,
        ..part(None, &["d"])
    };
    let parts = vec![part(None, &["a", "b", "c"]), second];
    let mut feeds = vec![Feed {
        queue: 1,
        topic: TOPIC,
        parts,
    }];
    while let Some(mut feed) = feeds.pop() {
        match feed.split_off() {
            Some(later) => feeds.extend([later, feed]),
            None => {
                assert_eq!(feed.parts[0].messages.len(), 1);
                assert_eq!(fixture.apply(&Command::Feed(feed)), [1_u8][..]);
            }
        }
    }
    assert_eq!(fixture.ready(), 4);
    assert_eq!(fixture.fill().source.cursors, [(0, 3), (1, 7)].into());
}

#[tokio::test(flavor = "multi_thread")]
async fn snapshots_keep_how_far_topics_have_come() {
    let mut fixture = Fixture::new(&[]);
    fixture.feed(TOPIC, part(None, &["a"]));
    let bytes = bytes_of(&fixture.shard);
    let mut other = Fixture::new(&[]);
    other.shard.restore(&mut Cursor::new(bytes)).unwrap();
    assert!(!other.feed(TOPIC, part(None, &["a"])));
    assert!(other.feed(TOPIC, part(Some(1), &["b"])));
    assert_eq!(other.fill().source.cursors[&0], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_that_is_rewound_drops_what_waits_and_goes_on_elsewhere() {
    let mut fixture = Fixture::new(&[]);
    fixture.feed(TOPIC, part(None, &["a", "b"]));
    let source = Source {
        topic: TOPIC,
        cursors: BTreeMap::from([(0, 1)]),
    };
    let rewind = |queue| Command::Rewind(BTreeMap::from([(queue, source.clone())]));
    assert_eq!(fixture.apply(&rewind(1)), [1_u8][..]);
    assert_eq!(fixture.ready(), 0);
    assert!(!fixture.feed(TOPIC, part(Some(2), &["c"])), "as before");
    assert!(fixture.feed(TOPIC, part(Some(1), &["b", "c"])));
    assert_eq!(fixture.apply(&rewind(9)), [0_u8][..], "no such queue");
}
