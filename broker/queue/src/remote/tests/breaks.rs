//! A connection between a consumer's broker and the home of its classic queue breaks, in one direction.

use std::sync::Arc;
use std::time::Duration;

use machine::metadata::image::{Queue, QueueKind};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::classic::{Input, Suspicion};
use crate::testing::{Broker, Client, message, text};
use crate::{Config, ConsumeRequest, Outcome};

const HOUR: Duration = Duration::from_secs(3_600);
/// Only a bound for a test that would otherwise hang.
const LONG: Duration = Duration::from_secs(60);

/// A consumer on `other` holds the only message of a queue of `home`.
struct Holding {
    home: Broker,
    other: Broker,
    queue: Arc<Queue>,
    /// A client of the home. Its consumer waits for a message.
    near: Client,
    far: Client,
}

impl Holding {
    async fn with_grace(consumer_grace: Duration) -> Self {
        let config = Config {
            consumer_grace,
            ..Config::default()
        };
        let (home, other) = Broker::pair_with(config).await;
        let queue = home.declare("q", true, &[]).await;
        other.declare("q", true, &[]).await;
        let (mut near, mut far) = (home.client(), other.client());
        assert!(near.put(&queue, message("held")).await);
        far.consume(&queue, 1).await;
        assert_eq!(far.bodies(1).await, ["held"]);
        near.consume(&queue, 1).await;
        Self {
            home,
            other,
            queue,
            near,
            far,
        }
    }

    async fn ready_and_unacked(&mut self) -> (u64, u64) {
        let stats = self.near.session.stats(&self.queue).await.unwrap();
        (stats.ready, stats.unacked)
    }

    /// Returns when the link has failed to send the earlier requests of the far client.
    async fn await_failed_frame(&mut self) {
        self.far.session.stats(&self.queue).await.unwrap_err();
    }

    /// Reconnects, and returns the counts of unacknowledged messages and consumers.
    async fn reconnect_and_count(&mut self) -> (u64, u32) {
        self.other.meet(&self.home);
        let home = self.home.mesh.this_broker();
        let mut alive = self.other.mesh.alive();
        drop(alive.wait_for(|alive| alive.is_alive(home)).await.unwrap());
        // The link adds a leave after the first frame, possibly behind the second question. The third follows that leave.
        for _ in 0..2 {
            self.far.session.stats(&self.queue).await.unwrap();
        }
        let stats = self.far.session.stats(&self.queue).await.unwrap();
        (stats.unacked, stats.consumers)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_acknowledgement_during_a_break_is_applied_after_it() {
    let mut case = Holding::with_grace(HOUR).await;
    let _silent = case.other.disconnect_from(&case.home).await;
    case.far.hear(|far| !far.cancelled.is_empty()).await;
    case.far.settle_all(Outcome::Ack);
    case.await_failed_frame().await;
    assert_eq!(case.reconnect_and_count().await, (0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_requeue_during_a_break_returns_the_message_after_it() {
    let mut case = Holding::with_grace(HOUR).await;
    let _silent = case.other.disconnect_from(&case.home).await;
    case.far.hear(|far| !far.cancelled.is_empty()).await;
    case.far.settle_all(Outcome::Requeue);
    case.await_failed_frame().await;
    assert_eq!(case.reconnect_and_count().await, (1, 1));
    assert_eq!(case.near.bodies(1).await, ["held"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_channel_that_closes_during_a_break_returns_its_message_after_it() {
    let mut case = Holding::with_grace(HOUR).await;
    let _silent = case.other.disconnect_from(&case.home).await;
    case.far.session.close_channel(case.far.channel);
    case.await_failed_frame().await;
    assert_eq!(case.reconnect_and_count().await, (1, 1));
    assert_eq!(case.near.bodies(1).await, ["held"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_consumer_that_a_break_cancels_leaves_its_queue() {
    let mut case = Holding::with_grace(HOUR).await;
    case.far.settle_all(Outcome::Ack);
    case.far.session.stats(&case.queue).await.unwrap();
    let _silent = case.other.disconnect_from(&case.home).await;
    case.far.hear(|far| !far.cancelled.is_empty()).await;
    case.await_failed_frame().await;
    assert_eq!(case.reconnect_and_count().await, (0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_consumer_keeps_its_delivery_and_gets_no_other() {
    let mut case = Holding::with_grace(HOUR).await;
    assert!(case.near.put(&case.queue, message("near")).await);
    case.near.bodies(1).await;
    let consumer = case.far.deliveries[0].receipt.consumer;
    case.far.session.limit(consumer, 2);
    case.far.session.stats(&case.queue).await.unwrap();
    let _silent = case.other.disconnect_from(&case.home).await;
    case.far.hear(|far| !far.cancelled.is_empty()).await;
    // The home does not know of the cancel, and gives this message to the far consumer.
    assert!(case.near.put(&case.queue, message("late")).await);
    assert_eq!(case.ready_and_unacked().await, (0, 3));
    let cancelled = async { while case.reconnect_and_count().await.1 > 1 {} };
    timeout(LONG, cancelled).await.unwrap();
    assert_eq!(case.ready_and_unacked().await, (1, 2));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_home_applies_an_acknowledgement_of_a_silent_broker_within_the_grace() {
    let mut case = Holding::with_grace(HOUR).await;
    // The home cancels its own consumers of the other broker after it has told its drivers of the loss.
    let (mut witness, _attaching) = case.witness();
    let _silent = case.home.disconnect_from(&case.other).await;
    witness.hear(|of| !of.cancelled.is_empty()).await;
    let stats = case.near.session.stats(&case.queue).await.unwrap();
    assert_eq!(stats.consumers, 2);

    case.far.settle_all(Outcome::Ack);
    case.home.meet(&case.other);
    // A redelivery to the near consumer would stay unacknowledged.
    let applied = async { while case.ready_and_unacked().await != (0, 0) {} };
    timeout(LONG, applied).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_home_redelivers_when_a_silence_outlasts_the_grace() {
    let mut case = Holding::with_grace(Duration::from_millis(50)).await;
    let _silent = case.home.disconnect_from(&case.other).await;
    assert_eq!(case.near.bodies(1).await, ["held"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_earlier_grace_period_does_not_drop_a_consumer_that_was_resumed() {
    let mut case = Holding::with_grace(HOUR).await;
    let broker = case.other.mesh.this_broker();
    let links = case.home.queues.links.clone();
    let tell = |input: fn(Suspicion) -> Input, number| {
        for driver in links.drivers() {
            driver.send(input(Suspicion { broker, number })).unwrap();
        }
    };
    tell(Input::Suspect, 1);
    let remote = case.other.queues.links.clone();
    for session in remote.sessions() {
        if let Some(resumes) = session.resumes_of(case.queue.id) {
            remote.send(remote.host(&case.queue), resumes);
        }
    }
    case.far.session.stats(&case.queue).await.unwrap();
    tell(Input::Suspect, 2);
    tell(Input::GraceOver, 1);
    let stats = case.near.session.stats(&case.queue).await.unwrap();
    assert_eq!(stats.consumers, 2);
    tell(Input::GraceOver, 2);
    assert_eq!(case.near.bodies(1).await, ["held"]);
}

impl Holding {
    /// A client of the home. Its consumer is cancelled after the home has told its drivers of the next loss.
    fn witness(&self) -> (Client, impl Sized + use<>) {
        let (mut witness, home) = (self.home.client(), self.other.mesh.this_broker());
        let attaching = witness.session.attach(ConsumeRequest {
            channel: witness.channel,
            queue: Arc::new(Queue {
                kind: QueueKind::Classic { home },
                ..Queue::clone(&self.queue)
            }),
            no_ack: false,
            exclusive: false,
            prefetch: 1,
            priority: 0,
            timeout_ms: None,
        });
        // The attach is never awaited, so the witness stays registered although the other broker has no such queue.
        witness.session.assume_attached(attaching.consumer);
        (witness, attaching)
    }

    /// Leads the home's connection to the other broker through a relay, and closes it there. Returns the relay's listener.
    async fn close_on_the_way(&mut self) -> TcpListener {
        let other = self.other.mesh.this_broker();
        let address = self.home.mesh.address(other).unwrap();
        let (mut witness, _attaching) = self.witness();
        let relay = self.home.disconnect_from(&self.other).await;
        witness.hear(|of| !of.cancelled.is_empty()).await;
        let (mut near, _) = relay.accept().await.unwrap();
        let mut far = TcpStream::connect((address.host, address.port))
            .await
            .unwrap();
        let mut alive = self.home.mesh.alive();
        tokio::select! {
            _ = tokio::io::copy_bidirectional(&mut near, &mut far) => panic!("the connection has ended"),
            _ = alive.wait_for(|alive| alive.is_alive(other)) => {}
        }
        let (mut witness, _attaching) = self.witness();
        drop((near, far));
        witness.hear(|of| !of.cancelled.is_empty()).await;
        assert!(self.home.mesh.last_loss(other).unwrap().is_closed_by_peer);
        relay
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_between_living_brokers_keeps_the_consumers_for_the_grace() {
    let mut case = Holding::with_grace(HOUR).await;
    let _relay = case.close_on_the_way().await;
    let stats = case.near.session.stats(&case.queue).await.unwrap();
    assert_eq!(stats.consumers, 2);
    case.far.settle_all(Outcome::Ack);
    case.home.meet(&case.other);
    let applied = async { while case.ready_and_unacked().await != (0, 0) {} };
    timeout(LONG, applied).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_after_a_closed_connection_ends_the_grace() {
    let mut case = Holding::with_grace(HOUR).await;
    drop(case.close_on_the_way().await);
    assert_eq!(timeout(LONG, case.near.bodies(1)).await.unwrap(), ["held"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_get_that_crosses_a_resume_does_not_give_its_message_twice() {
    let (home, other) = Broker::pair_with(Config::default()).await;
    let queue = home.declare("q", true, &[]).await;
    other.declare("q", true, &[]).await;
    let (mut client, links) = (other.client(), &other.queues.links);
    let bodies = Vec::from_iter((0..20).map(|number| number.to_string()));
    for body in &bodies {
        assert!(client.put(&queue, message(body)).await);
    }
    for body in &bodies {
        let got = client.session.get(client.channel, &queue, false);
        for resumes in links
            .sessions()
            .iter()
            .filter_map(|of| of.resumes_of(queue.id))
        {
            links.send(links.host(&queue), resumes);
        }
        let (delivery, _) = got.await.unwrap().unwrap();
        assert_eq!(text(&delivery.message), *body);
    }
    assert!(client.get(&queue).await.is_none());
}
