use std::time::Duration;

use machine::metadata::command::Command;

use super::*;
use crate::testing::{Broker, message};

const SESSION: u64 = 7;
const WAIT: Duration = Duration::from_secs(15);

/// A home with the transient queues `t` and `u` and the durable `d`, seen from another broker.
struct Fixture {
    home: Broker,
    open: Open,
    began: Instant,
}

impl Fixture {
    async fn new() -> Self {
        let home = Broker::new();
        for (name, durable) in [("t", false), ("u", false), ("d", true)] {
            home.declare(name, durable, &[]).await;
        }
        let open = Open::new(BrokerId(9), home.metadata.this_broker());
        let began = Instant::now();
        Self { home, open, began }
    }

    fn publish(&mut self, publish: u64, queues: &[&str]) -> Gathered {
        let requests = queues.iter().map(|name| Request {
            queue: self.home.find(name).expect("declared").id,
            op: Op::Publish {
                first: publish,
                messages: (&message("m")).into(),
                copies: None,
            },
        });
        let batches = vec![(SESSION, requests.collect())];
        self.open.add(&batches);
        Gathered {
            batches,
            ..Gathered::default()
        }
    }

    async fn delete(&self, name: &str) {
        let (vhost, name) = ("/".to_owned(), name.to_owned());
        let deleted = self
            .home
            .metadata
            .submit(Command::DeleteQueue { vhost, name });
        deleted.await.expect("deleted");
    }

    fn doubt(&mut self) -> Vec<(u64, bool)> {
        let image = self.home.metadata.image();
        outcomes(self.open.doubt(&image, self.began + WAIT))
    }

    fn settle(&mut self, after: Duration) -> Vec<(u64, bool)> {
        let image = self.home.metadata.image();
        outcomes(self.open.settle(&image, self.began + after))
    }

    /// Whether the session hears of the home's confirm.
    fn confirm(&mut self, publish: u64) -> bool {
        let publishes = vec![publish];
        let mut responses = [Response::Confirmed { publishes }];
        self.open.close(SESSION, &mut responses);
        matches!(&responses, [Response::Confirmed { publishes }] if !publishes.is_empty())
    }
}

/// Publishes, and whether each is confirmed.
fn outcomes(mut outbox: Outbox) -> Vec<(u64, bool)> {
    let responses = outbox.drain().flat_map(|(_, responses)| responses);
    let outcomes = responses.flat_map(|response| {
        let (publishes, ack) = match response {
            Response::Confirmed { publishes } => (publishes, true),
            Response::Refused { publishes, .. } => (publishes, false),
            _ => panic!("no outcome of a publish"),
        };
        publishes.into_iter().map(move |publish| (publish, ack))
    });
    outcomes.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publish_to_a_durable_queue_is_refused_at_once_for_each_of_its_queues() {
    let mut fixture = Fixture::new().await;
    fixture.publish(1, &["t", "d"]);
    fixture.publish(2, &["t"]);
    assert_eq!(fixture.doubt(), [(1, false), (1, false)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publish_in_doubt_is_confirmed_once_and_only_when_all_its_queues_are_gone() {
    let mut fixture = Fixture::new().await;
    fixture.publish(1, &["t", "u"]);
    assert!(fixture.confirm(1));
    assert_eq!(fixture.doubt(), []);
    fixture.delete("t").await;
    assert_eq!(fixture.settle(Duration::ZERO), []);
    fixture.delete("u").await;
    assert_eq!(fixture.settle(Duration::ZERO), [(1, true)]);
    assert!(!fixture.confirm(1), "it would count for another host");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publish_in_doubt_gets_the_answer_of_its_home_or_is_refused_when_it_is_due() {
    let mut fixture = Fixture::new().await;
    fixture.publish(1, &["t"]);
    fixture.publish(2, &["t"]);
    assert_eq!(fixture.doubt(), []);
    assert!(fixture.confirm(1));
    assert_eq!(fixture.settle(WAIT / 2), []);
    assert_eq!(fixture.settle(WAIT), [(2, false)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_held_is_let_go_when_it_is_settled() {
    let mut fixture = Fixture::new().await;
    let image = fixture.home.metadata.image();
    for (publish, queue, is_held) in [(1, "d", false), (2, "t", true)] {
        let mut frame = fixture.publish(publish, &[queue]);
        fixture.open.hold(&mut frame, &image, fixture.began + WAIT);
        assert_eq!(frame.batches.is_empty(), is_held);
        assert_eq!(fixture.open.holds_some(), is_held);
    }
    assert_eq!(fixture.settle(WAIT), [(2, false)]);
    assert!(!fixture.open.holds_some());
}
