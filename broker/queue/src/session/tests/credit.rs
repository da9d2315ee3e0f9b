//! Link credit through sessions, with real hosts.

use machine::metadata::command::Command;
use machine::value::Value;

use super::*;
use crate::Ask;
use crate::testing::{Broker, Client, message};

async fn fill(client: &mut Client, queue: &Arc<Queue>, count: usize) {
    for number in 0..count {
        client.send(queue, message(&number.to_string()));
    }
    client.session.flush();
    client.hear(|of| of.confirms.len() as u64 == of.seq).await;
}

/// Gives `check` a client and an empty queue: a local classic one, a remote one, and a quorum queue.
async fn on_every_host(check: impl AsyncFn(Client, Arc<Queue>)) {
    let (home, other) = Broker::pair().await;
    for (name, broker) in [("local", &home), ("remote", &other)] {
        other.declare(name, true, &[]).await;
        let queue = home.declare(name, true, &[]).await;
        check(broker.client(), queue).await;
    }
    let alone = Broker::new();
    check(alone.client(), alone.declare_quorum("q", &[]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn credit_comes_from_grants_alone_and_lapses_in_a_drain() {
    on_every_host(async |mut client, queue| {
        fill(&mut client, &queue, 5).await;
        let link = client.link(&queue, false).await;
        assert_eq!(client.ask(link, 0, Ask::Echo).await, (0, 0, 5));
        assert_eq!(client.ask(link, 2, Ask::Echo).await, (2, 2, 3));
        client.settle_all(Outcome::Ack);
        assert_eq!(client.ask(link, 2, Ask::Echo).await, (0, 2, 3));
        assert_eq!(client.ask(link, 9, Ask::Drain).await, (3, 9, 0));
        fill(&mut client, &queue, 2).await;
        assert_eq!(client.ask(link, 10, Ask::Drain).await, (4, 10, 1));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_largest_grant_keeps_to_the_window_and_its_drain_gets_everything() {
    for no_ack in [false, true] {
        on_every_host(async |mut client, queue| {
            fill(&mut client, &queue, 4_500).await;
            let (link, limit) = (client.link(&queue, no_ack).await, u32::MAX.into());
            client.session.grant(link, limit, Ask::Drain);
            assert_eq!(client.session.stats(&queue).await.unwrap().unacked, 2_000);
            assert_eq!(client.answer().await, (4_500, limit, 0));
            client.events.written();
            let unacked = client.session.stats(&queue).await.unwrap().unacked;
            assert_eq!(unacked, if no_ack { 0 } else { 4_500 });
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deliveries_and_an_answer_that_the_session_never_gets_come_again() {
    on_every_host(async |mut client, queue| {
        fill(&mut client, &queue, 5).await;
        let link = client.link(&queue, false).await;
        assert_eq!(client.ask(link, 1, Ask::Echo).await, (1, 1, 4));
        // From here on the session discards what the host says.
        let shared = client.session.shared.clone();
        shared.consumers.lock().get_mut(&link.0).unwrap().arrived(0);
        drop(shared.resumes_of(queue.id));
        client.session.grant(link, 3, Ask::Drain);
        assert_eq!(client.session.stats(&queue).await.unwrap().unacked, 3);
        let links = client.session.links.clone();
        links.send(links.host(&queue), shared.resumes_of(queue.id).unwrap());
        assert_eq!(client.answer().await, (3, 3, 2));
        assert_eq!(client.bodies(3).await, ["0", "1", "2"]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn top_ups_become_one_request_and_a_lower_limit_does_not_wait() {
    let broker = Broker::new();
    let (queue, mut client) = (broker.declare_quorum("q", &[]).await, broker.client());
    let link = client.link(&queue, false).await;
    let limits = |session: &Session| {
        let requests = session.gathered.iter().flat_map(|of| &of.requests);
        Vec::from_iter(requests.map(|request| match request.op {
            Op::Grant { grant, .. } => grant.limit,
            _ => panic!("expected a grant, got {request:?}"),
        }))
    };
    for limit in [5, 6, 2, 3, 4] {
        client.session.grant(link, limit, Ask::Nothing);
    }
    assert_eq!(limits(&client.session), [2]);
    client.session.gather_top_ups();
    assert_eq!(limits(&client.session), [2, 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_hears_when_it_becomes_the_active_one() {
    let (broker, single) = (
        Broker::new(),
        [("x-single-active-consumer", Value::Bool(true))],
    );
    for queue in [
        broker.declare("c", true, &single).await,
        broker.declare_quorum("q", &single).await,
    ] {
        let (mut first, mut second) = (broker.client(), broker.client());
        first.link(&queue, false).await;
        let consumer = second.link(&queue, false).await;
        drop(first);
        second.hear(|of| of.notices.len() == 2).await;
        let said = [false, true].map(|is_active| {
            (
                0,
                Notice::Active {
                    consumer,
                    is_active,
                },
            )
        });
        assert_eq!(second.notices, said);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unused_credit_and_the_count_go_on_in_a_converted_queue() {
    let broker = Broker::new();
    let (queue, mut client) = (broker.declare("q", true, &[]).await, broker.client());
    fill(&mut client, &queue, 2).await;
    let link = client.link(&queue, false).await;
    assert_eq!(client.ask(link, 3, Ask::Echo).await, (2, 2, 0));
    client.settle_all(Outcome::Ack);
    let convert = Command::ConvertQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        id: queue.id,
        is_wanted: true,
    };
    broker.metadata.submit(convert).await.unwrap();
    let mut images = broker.metadata.watch();
    drop(
        images
            .wait_for(|image| image.vhosts["/"].queues["q"].was_classic())
            .await
            .unwrap(),
    );
    fill(&mut client, &queue, 3).await;
    client.bodies(1).await;
    assert_eq!(client.ask(link, 3, Ask::Echo).await, (1, 3, 2));
    assert_eq!(client.ask(link, 9, Ask::Drain).await, (3, 9, 0));
}

#[tokio::test]
async fn no_host_hears_of_credit_below_its_level() {
    let (links, mut session, _) = consumer();
    assert!(!links.is_at_links_level());
    let request = Broker::new()
        .client()
        .request(&queue_of(ShardId(0), 1, Table::new()), false);
    let attaching = session.attach_on_credit(request);
    assert!(
        !session
            .shared
            .consumers
            .lock()
            .contains_key(&attaching.consumer.0)
    );
    assert!(attaching.attached.await.is_err());
}
