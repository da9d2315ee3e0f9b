#![allow(clippy::expect_used, clippy::indexing_slicing)]

use broker_metadata::Handle;
use broker_peer::simulated::Wire;
use broker_peer::{self as peer, Mesh};
use broker_raft::{self as raft, Groups};
use broker_runtime::process;
use futures::FutureExt;
use futures::future::BoxFuture;
use machine::metadata::feature::Level;
use machine::metadata::image::Image;
use machine::metadata::shard::Shard;
use machine::value::Table;
use parking_lot::Mutex;
use tempfile::TempDir;

use super::*;
use crate::inflight::Inflight;
use crate::links::{Batch, Host};
use crate::protocol::Outcome;
use crate::quorum::command::Command;
use crate::session::{Consumer, Events};
use crate::shard_load::BUSY_COUNT_MIN;
use crate::testing::queue_of;
use crate::{Config, ConsumeRequest, Metrics, Session, session};

const THIS: BrokerId = BrokerId(1);
const MEMBER: BrokerId = BrokerId(2);

/// Brokers that carry the shard: each takes what it is sent, and says nothing.
#[derive(Default)]
struct Members(Mutex<Taken>);

#[derive(Default)]
struct Taken {
    requests: Vec<Request>,
    /// When each command came, and with how many requests.
    commands: Vec<(Duration, usize)>,
    /// The next answer is lost.
    loses: bool,
    /// How long an answer takes.
    delay: Duration,
}

impl Wire for Members {
    fn call(
        &self,
        _from: BrokerId,
        _to: BrokerId,
        _service: Service,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, peer::Error>> {
        let mut taken = self.0.lock();
        if let Ok(Frame::Shard(_, command)) = Frame::decode(request)
            && let Ok(Command::Batch(_, batches)) = Command::decode(command)
        {
            let requests = batches.into_iter().flat_map(|(_, requests)| requests);
            let requests = Vec::from_iter(requests);
            taken.commands.push((process::elapsed(), requests.len()));
            taken.requests.extend(requests);
        }
        let nobody_is_answered = Bytes::from_static(&[0]);
        let reply = if std::mem::take(&mut taken.loses) {
            Proposed::Unknown
        } else {
            Proposed::Applied(nobody_is_answered)
        };
        let delay = taken.delay;
        async move {
            if !delay.is_zero() {
                sleep(delay).await;
            }
            Ok(reply.encode())
        }
        .boxed()
    }
}

impl Members {
    fn resumed(&self) -> usize {
        let taken = self.0.lock();
        let requests = taken.requests.iter();
        requests.filter(|r| matches!(r.op, Op::Resume(..))).count()
    }
}

/// A broker with a consumer of a queue that another one leads.
struct Attached {
    members: Arc<Members>,
    mesh: Mesh,
    links: Arc<Links>,
    session: Session,
    events: Events,
    consumer: Consumer,
    _dir: TempDir,
}

async fn attached() -> Attached {
    let id = ShardId(0);
    let mut image = Image::genesis();
    image.level = Level(4);
    let shard = Shard::new(id, vec![MEMBER], MEMBER);
    image.shards.insert(id, Arc::new(shard));
    let metadata = Handle::in_memory(THIS, image);
    let links = Arc::new(Links::new(THIS, Config::default(), Some(metadata)));
    let members = Arc::new(Members::default());
    let mesh = Mesh::over(THIS, members.clone());
    let groups = Groups::in_memory(THIS, raft::Config::default());
    let dir = tempfile::tempdir().expect("directory");
    let bodies = dir.path().to_owned();
    let remote = Remote::start(&links, &mesh, groups, Metrics::default(), bodies);
    links.set_remote(remote);
    mesh.hears(MEMBER, true);
    let (mut session, events) = session::open(links.clone());
    let channel = session.open_channel();
    let attaching = session.attach(ConsumeRequest {
        channel,
        queue: queue_of(id, 1, Table::new()),
        no_ack: false,
        exclusive: false,
        prefetch: 1,
        priority: 0,
        timeout_ms: None,
    });
    let consumer = attaching.consumer;
    // Whoever stops waiting would have it leave.
    process::spawn(process::WORLD, attaching.attached.map(drop));
    sleep(Duration::from_secs(1)).await;
    Attached {
        members,
        mesh,
        links,
        session,
        events,
        consumer,
        _dir: dir,
    }
}

#[test]
fn consumers_are_resumed_when_a_broker_is_lost_that_may_have_led() {
    let main = || async {
        let attached = attached().await;
        let before = attached.members.resumed();
        attached.mesh.hears(MEMBER, false);
        sleep(Duration::from_secs(1)).await;
        assert_eq!(attached.members.resumed(), before + 1);
    };
    process::simulate(|_| 0, main);
}

#[test]
fn consumers_are_resumed_when_a_batch_had_to_be_sent_again() {
    let main = || async {
        let mut attached = attached().await;
        let before = attached.members.resumed();
        attached.members.0.lock().loses = true;
        // Whoever took it first may have led, and delivered, before the one that answers.
        attached.session.cancel(attached.consumer);
        sleep(Duration::from_secs(1)).await;
        assert_eq!(attached.members.resumed(), before + 1);
    };
    process::simulate(|_| 0, main);
}

#[test]
fn a_shard_is_told_what_a_cancelled_consumer_holds_before_that_is_forgotten() {
    let main = || async {
        let mut attached = attached().await;
        let before = attached.members.resumed();
        let session = attached.links.sessions()[0].key();
        for _ in 0..2 {
            let cancelled = Response::Cancelled {
                consumer: 1,
                by_client: true,
            };
            attached.links.deliver(MEMBER, session, vec![cancelled]);
            attached.events.try_recv();
            sleep(Duration::from_secs(1)).await;
        }
        let resumed = attached.members.resumed();
        assert_eq!(resumed, before + 1, "once");
    };
    process::simulate(|_| 0, main);
}

/// Sends so many awaited requests.
async fn ask(links: &Links, count: usize) {
    send(links, count, || Op::Stats { call: 0 }).await;
}

async fn acknowledge(links: &Links) {
    let op = || Op::Settle {
        consumer: 1,
        positions: vec![0],
        outcome: Outcome::Ack,
    };
    send(links, 1, op).await;
}

/// Sends so many requests at once, each in a batch of its own, and lets a [`STEP`] pass.
async fn send(links: &Links, count: usize, op: fn() -> Op) {
    let session = links.sessions()[0].key();
    let inflight = Arc::new(Inflight::new(1, links.budget().clone()));
    for _ in 0..count {
        let (queue, op) = (1, op());
        let batch = Batch {
            session,
            requests: vec![Request { queue, op }],
            permit: inflight.take(0),
        };
        links.send(Host::Shard(ShardId(0)), batch);
    }
    sleep(STEP).await;
}

/// A tenth of the time for which a link lingers.
const STEP: Duration = Duration::from_micros(100);

#[test]
fn a_link_waits_for_as_much_as_it_has_carried_and_no_longer_than_it_may() {
    let main = || async {
        let attached = attached().await;
        attached.members.0.lock().commands.clear();
        let began = process::elapsed();
        // After a pause nothing is expected. Then the same window comes back in two parts, and then only one part.
        for count in [3, 1, 2, 1] {
            ask(&attached.links, count).await;
        }
        sleep(Duration::from_secs(1)).await;
        let linger = attached.links.config().linger;
        let expected = [
            (began, 3),
            (began + STEP * 2, 3),
            (began + STEP * 2 + linger, 1),
        ];
        assert_eq!(attached.members.0.lock().commands, expected);
    };
    process::simulate(|_| 0, main);
}

/// Has the link wait in vain for a second request, and then carry two. Returns the number of commands for the next two lone requests.
async fn commands_of_lone_requests(links: &Links, members: &Members) -> usize {
    ask(links, 2).await;
    ask(links, 1).await;
    sleep(links.config().linger).await;
    ask(links, 2).await;
    members.0.lock().commands.clear();
    ask(links, 1).await;
    ask(links, 1).await;
    members.0.lock().commands.len()
}

#[test]
fn after_a_wait_in_vain_a_quiet_broker_sends_a_lone_request_at_once() {
    let main = || async {
        let attached = attached().await;
        let commands = commands_of_lone_requests(&attached.links, &attached.members).await;
        assert_eq!(commands, 2);
    };
    process::simulate(|_| 0, main);
}

#[test]
fn a_busy_broker_goes_on_waiting() {
    let main = || async {
        let attached = attached().await;
        assert!(attached.links.add_shard_load(BUSY_COUNT_MIN));
        let commands = commands_of_lone_requests(&attached.links, &attached.members).await;
        assert_eq!(commands, 1);
    };
    process::simulate(|_| 0, main);
}

/// The number of requests in each command since the last call.
fn command_sizes(members: &Members) -> Vec<usize> {
    let commands = std::mem::take(&mut members.0.lock().commands);
    commands.into_iter().map(|(_, size)| size).collect()
}

#[test]
fn on_a_quiet_broker_an_acknowledgement_shares_the_command_of_the_next_request() {
    let main = || async {
        let attached = attached().await;
        attached.members.0.lock().commands.clear();
        for _ in 0..4 {
            ask(&attached.links, 1).await;
            acknowledge(&attached.links).await;
        }
        assert_eq!(command_sizes(&attached.members), [1, 2, 2, 2]);
        sleep(attached.links.config().linger).await;
        assert_eq!(command_sizes(&attached.members), [1], "the time is up");
        // A consumer that takes a backlog one by one waits for no timer.
        for _ in 0..3 {
            acknowledge(&attached.links).await;
        }
        assert_eq!(command_sizes(&attached.members), [1, 1, 1]);
    };
    process::simulate(|_| 0, main);
}

#[test]
fn the_parts_of_a_window_that_take_turns_come_together() {
    let main = || async {
        let attached = attached().await;
        attached.members.0.lock().commands.clear();
        attached.members.0.lock().delay = STEP * 3 / 2;
        let began = process::elapsed();
        // The second part comes while the first is under way, the third is that first one again.
        for count in [1, 2, 1] {
            ask(&attached.links, count).await;
        }
        let expected = [(began, 1), (began + STEP * 2, 3)];
        assert_eq!(attached.members.0.lock().commands, expected);
    };
    process::simulate(|_| 0, main);
}
