//! A durable classic queue moves between brokers while a publisher and a consumer use it, and while brokers are killed.

use std::collections::BTreeSet;
use std::time::Duration;

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, channel, confirm, queue};
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::{ConfigResource, Image, QueueKind};
use model::BrokerId;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::streams::connect;

const GUEST: &str = "millrace.amqp.guest.loopback=true";
/// Publishes that are sent before their confirms are awaited.
const WINDOW: u64 = 20;
const BODY_BYTES: usize = 1_000;

fn id(index: usize) -> BrokerId {
    BrokerId(i32::try_from(index).unwrap())
}

/// A broker of this process.
fn witness(cluster: &Cluster) -> usize {
    cluster.here()[0]
}

/// Through a broker of this process. The controller may be changing.
async fn submit(cluster: &Cluster, command: Command) {
    let metadata = cluster.metadata(witness(cluster));
    let reply = loop {
        if let Ok(reply) = metadata.submit(command.clone()).await {
            break reply;
        }
    };
    assert!(!matches!(reply, Reply::Refused(_)), "{reply:?}");
    metadata.await_others().await;
}

async fn declare(cluster: &Cluster, home: usize) {
    let declare = Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        quorum: false,
        home: id(home),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: machine::value::Table::new(),
    };
    submit(cluster, declare).await;
}

async fn request(cluster: &Cluster, to: Option<usize>) {
    let request = Command::MoveQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        id: 0,
        to: to.map(id),
    };
    submit(cluster, request).await;
}

async fn limit(cluster: &Cluster, bytes_per_second: u64) {
    let key = "millrace.rebalance.bytes.per.second".to_owned();
    let alter = Command::AlterConfigs {
        resource: ConfigResource::BrokerDefault,
        changes: vec![(key, Some(bytes_per_second.to_string()))],
    };
    submit(cluster, alter).await;
}

fn has_files(cluster: &Cluster, broker: usize) -> bool {
    cluster.data_dir(broker).join("queues/0").exists()
}

async fn eventually(holds: impl Fn() -> bool) {
    let polled = async {
        while !holds() {
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(LONG, polled).await.unwrap();
}

/// Waits until the queue rests on `home`, and no other broker has files of it.
async fn await_home(cluster: &Cluster, home: usize) {
    let rests = |image: &Image| {
        let queue = &image.vhosts["/"].queues["q"];
        queue.kind == QueueKind::Classic { home: id(home) } && queue.moving_to.is_none()
    };
    cluster.sees(witness(cluster), rests).await;
    let others = || cluster.running().into_iter().filter(|other| *other != home);
    eventually(|| others().all(|other| !has_files(cluster, other))).await;
}

/// Publishes ascending numbers.
struct Publisher {
    client: Client,
    sent: u64,
    confirmed: BTreeSet<u64>,
}

impl Publisher {
    async fn new(cluster: &Cluster, broker: usize) -> Self {
        let mut client = connect(cluster, broker).await;
        client.ask(confirm::Select::default()).await;
        Self {
            client,
            sent: 0,
            confirmed: BTreeSet::new(),
        }
    }

    /// Whether all were confirmed.
    async fn publish_window(&mut self) -> bool {
        let mut open: BTreeSet<u64> = (self.sent + 1..=self.sent + WINDOW).collect();
        self.sent += WINDOW;
        let properties = Properties {
            delivery_mode: Some(2),
            ..Properties::default()
        };
        for number in &open {
            let publish = basic::Publish {
                routing_key: "q".into(),
                ..basic::Publish::default()
            };
            let body = format!("{number:>BODY_BYTES$}");
            let body = body.as_bytes();
            self.client.publish(publish, &properties, body).await;
        }
        let mut are_confirmed = true;
        while !open.is_empty() {
            let (tag, multiple, ack) = match timeout(LONG, self.client.hear()).await.unwrap() {
                Method::Basic(basic::Method::Ack(of)) => (of.delivery_tag, of.multiple, true),
                Method::Basic(basic::Method::Nack(of)) => (of.delivery_tag, of.multiple, false),
                other => panic!("{other:?}"),
            };
            let answered = open.extract_if(if multiple { 0 } else { tag }..=tag, |_| true);
            self.confirmed.extend(answered.filter(|_| ack));
            are_confirmed &= ack;
        }
        are_confirmed
    }

    /// Until `stop`, and then until a whole window is confirmed.
    fn run(mut self, stop: watch::Receiver<bool>) -> JoinHandle<Self> {
        tokio::spawn(async move {
            loop {
                let is_last = *stop.borrow();
                if self.publish_window().await && is_last {
                    return self;
                }
                sleep(Duration::from_millis(5)).await;
            }
        })
    }
}

/// The deliveries and cancels that a consumer has received.
#[derive(Clone, Default)]
struct Seen {
    numbers: Vec<u64>,
    redelivered: usize,
    cancels: usize,
}

/// Acknowledges each message, and subscribes again when its queue's broker was lost.
async fn consume(cluster: &Cluster, broker: usize) -> watch::Receiver<Seen> {
    let mut client = connect(cluster, broker).await;
    let (seen, watched) = watch::channel(Seen::default());
    tokio::spawn(async move {
        subscribe(&mut client).await;
        while let Some(frame) = client.frame().await {
            match Method::parse(frame.payload).unwrap() {
                Method::Basic(basic::Method::Deliver(deliver)) => {
                    let body = client.content().await.body;
                    let number = str::from_utf8(&body).unwrap().trim().parse().unwrap();
                    let ack = basic::Ack {
                        delivery_tag: deliver.delivery_tag,
                        multiple: false,
                    };
                    client.say(1, ack).await;
                    seen.send_modify(|seen| {
                        seen.numbers.push(number);
                        seen.redelivered += usize::from(deliver.redelivered);
                    });
                }
                Method::Basic(basic::Method::Cancel(_)) => {
                    seen.send_modify(|seen| seen.cancels += 1);
                    subscribe(&mut client).await;
                }
                Method::Channel(channel::Method::Close(_)) => {
                    client.say(1, channel::CloseOk::default()).await;
                    sleep(Duration::from_millis(50)).await;
                    client.open(1).await;
                    subscribe(&mut client).await;
                }
                _ => {}
            }
        }
    });
    watched
}

async fn subscribe(client: &mut Client) {
    let qos = basic::Qos {
        prefetch_count: 50,
        ..basic::Qos::default()
    };
    client.say(1, qos).await;
    let consume = basic::Consume {
        queue: "q".into(),
        ..basic::Consume::default()
    };
    client.say(1, consume).await;
}

/// Stops the publisher, and waits until the consumer has its last message.
async fn finish(
    stop: watch::Sender<bool>,
    publisher: JoinHandle<Publisher>,
    mut seen: watch::Receiver<Seen>,
) -> (Publisher, Seen) {
    stop.send_replace(true);
    let publisher = timeout(LONG, publisher).await.unwrap().unwrap();
    let all = seen.wait_for(|seen| seen.numbers.last() == Some(&publisher.sent));
    let is_complete = timeout(LONG, all).await.is_ok();
    let seen = seen.borrow().clone();
    let last = seen.numbers.rchunks(30).next();
    assert!(
        is_complete,
        "{} sent, {} cancels, last seen {last:?}",
        publisher.sent, seen.cancels
    );
    (publisher, seen)
}

/// Every confirmed message has arrived, and first deliveries are in order. A crash may cause repeats.
fn assert_whole(publisher: &Publisher, seen: &Seen) {
    let mut arrived = BTreeSet::new();
    let firsts = seen.numbers.iter().filter(|n| arrived.insert(**n));
    assert!(Vec::from_iter(firsts).is_sorted());
    let lost = Vec::from_iter(publisher.confirmed.difference(&arrived));
    assert!(lost.is_empty(), "{lost:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_of_any_broker_notice_nothing_of_moves_and_cancels() {
    let cluster = Cluster::start_with(3, &[], &[GUEST]).await;
    declare(&cluster, 0).await;
    let (stop, stopped) = watch::channel(false);
    let publisher = Publisher::new(&cluster, 1).await.run(stopped);
    let mut seen = consume(&cluster, 2).await;
    for to in [1, 2, 0, 2, 1, 0].repeat(4) {
        let before = seen.borrow().numbers.len();
        let flows = seen.wait_for(|seen| seen.numbers.len() > before);
        drop(timeout(LONG, flows).await.unwrap());
        request(&cluster, Some(to)).await;
        request(&cluster, None).await;
        request(&cluster, Some(to)).await;
        await_home(&cluster, to).await;
    }
    let (mut publisher, seen) = finish(stop, publisher, seen).await;
    assert_eq!(publisher.confirmed.len() as u64, publisher.sent);
    assert!(seen.numbers.iter().copied().eq(1..=publisher.sent));
    assert_eq!((seen.redelivered, seen.cancels), (0, 0));
    let passive = queue::Declare {
        queue: "q".into(),
        passive: true,
        ..queue::Declare::default()
    };
    let Method::Queue(queue::Method::DeclareOk(ok)) = publisher.client.ask(passive).await else {
        panic!("the queue is not served");
    };
    assert_eq!((ok.message_count, ok.consumer_count), (0, 1));
}

/// Kills `victim` while a backlog is copied from `home` to `target`. Broker 0 is the first controller.
async fn kill_during_the_copy(home: usize, target: usize, victim: usize) {
    let mut cluster = Cluster::start_with(3, &[victim], &[GUEST]).await;
    cluster.controller_is(0).await;
    declare(&cluster, home).await;
    let mut publisher = Publisher::new(&cluster, witness(&cluster)).await;
    for _ in 0..50 {
        assert!(publisher.publish_window().await);
    }
    let (stop, stopped) = watch::channel(false);
    let publisher = publisher.run(stopped);
    // The copy cannot end under this limit.
    limit(&cluster, 1_024).await;
    request(&cluster, Some(target)).await;
    eventually(|| has_files(&cluster, target)).await;
    cluster.kill_broker(victim);
    let is_fenced = |image: &Image| image.brokers[&id(victim)].fenced;
    let image = cluster.sees(witness(&cluster), is_fenced).await;
    assert_eq!(image.vhosts["/"].queues["q"].moving_to, Some(id(target)));
    cluster.start_process(victim);
    limit(&cluster, 1 << 30).await;
    await_home(&cluster, target).await;
    let seen = consume(&cluster, witness(&cluster)).await;
    let (publisher, seen) = finish(stop, publisher, seen).await;
    assert_whole(&publisher, &seen);
    assert!(seen.numbers.is_sorted_by(|a, b| a < b));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_ends_although_the_home_is_killed_during_the_copy() {
    kill_during_the_copy(2, 1, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_ends_although_the_target_is_killed_during_the_copy() {
    kill_during_the_copy(1, 2, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_ends_although_the_controller_is_killed_during_the_copy() {
    kill_during_the_copy(1, 2, 0).await;
}

/// Broker 0 is killed as the controller and the home, and then as the target and the home in turn. The queue is short,
/// so the kills fall around the hand-over.
#[tokio::test(flavor = "multi_thread")]
async fn nothing_confirmed_is_lost_when_a_broker_is_killed_around_the_hand_over() {
    let mut cluster = Cluster::start_with(3, &[0], &[GUEST]).await;
    declare(&cluster, 0).await;
    let (stop, stopped) = watch::channel(false);
    let publisher = Publisher::new(&cluster, 1).await.run(stopped);
    let seen = consume(&cluster, 2).await;
    for (to, after_ms) in [1, 0]
        .into_iter()
        .cycle()
        .zip([0, 0, 10, 10, 25, 25, 60, 60])
    {
        request(&cluster, Some(to)).await;
        sleep(Duration::from_millis(after_ms)).await;
        let epoch = cluster.metadata(1).image().brokers[&id(0)].epoch;
        cluster.kill_broker(0);
        cluster.start_process(0);
        let is_back = |image: &Image| image.brokers[&id(0)].epoch > epoch && image.is_active(id(0));
        cluster.sees(1, is_back).await;
        await_home(&cluster, to).await;
    }
    let (publisher, seen) = finish(stop, publisher, seen).await;
    assert_whole(&publisher, &seen);
}
