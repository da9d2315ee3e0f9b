//! Classic queues at a cut, and laid out again.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use machine::metadata::image::Queue;

use super::*;
use crate::testing::{Broker, message, text, transient};
use crate::{Config, Outcome};

const LONG: Duration = Duration::from_secs(3600);

fn cut(broker: &Broker) -> u64 {
    let cut = broker.metadata.barrier().close(LONG);
    assert!(broker.metadata.barrier().open(cut));
    cut
}

async fn noted(broker: &Broker, cut: u64, queue: &Queue) -> Option<Arc<Capture>> {
    let mut noted = broker.queues.note(cut).await.into_iter();
    noted.find_map(|(id, capture)| (id == queue.id).then_some(capture))
}

fn chunk(capture: &Capture) -> bytes::Bytes {
    let unsettled = Live::decode(&capture.unsettled).unwrap();
    let read = capture.read(&unsettled, capture.start..capture.end, usize::MAX);
    read.unwrap().bytes
}

fn bodies(capture: &Capture) -> Vec<String> {
    let mut expected = Expected::new(&capture.unsettled).unwrap();
    let messages = expected.take(chunk(capture)).unwrap();
    messages.iter().map(|of| text(&of.message)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn publishes_and_acknowledgements_after_the_closing_are_outside_the_cut() {
    let broker = Broker::new();
    let queue = broker.declare("q", true, &[]).await;
    let mut client = broker.client();
    for body in ["settled", "delivered", "ready"] {
        assert!(client.put(&queue, message(body)).await);
    }
    assert!(client.put(&queue, transient("in memory")).await);
    let (settled, _) = client.get(&queue).await.unwrap();
    client.session.settle([settled.receipt], Outcome::Ack);
    client.session.flush();
    let (delivered, _) = client.get(&queue).await.unwrap();

    let first = broker.metadata.barrier().close(LONG);
    client.session.settle([delivered.receipt], Outcome::Ack);
    let late = client.send(&queue, message("late"));
    client.session.flush();
    assert!(broker.metadata.barrier().open(first));
    client.hear(|of| of.confirms.contains_key(&late)).await;
    let capture = noted(&broker, first, &queue).await.unwrap();
    assert_eq!(bodies(&capture), ["delivered", "ready"]);

    let second = cut(&broker);
    let capture = noted(&broker, second, &queue).await.unwrap();
    assert_eq!(bodies(&capture), ["ready", "late"]);
    assert!(broker.queues.note(first).await.is_empty());
    assert!(!broker.queues.has_kept(first));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_that_the_driver_learns_of_after_the_cut_is_noted_as_empty() {
    let broker = Broker::new();
    let cut = cut(&broker);
    assert!(broker.queues.note(cut).await.is_empty());
    let durable = broker.declare("durable", true, &[]).await;
    let other = broker.declare("transient", false, &[]).await;
    assert!(broker.client().put(&durable, message("late")).await);
    assert_eq!(noted(&broker, cut, &durable).await.unwrap().end, 0);
    assert!(noted(&broker, cut, &other).await.is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_that_is_laid_out_delivers_its_messages_again() {
    let broker = Broker::new();
    let queue = broker.declare("q", true, &[]).await;
    let mut client = broker.client();
    for body in ["1", "2"] {
        assert!(client.put(&queue, message(body)).await);
    }
    let capture = noted(&broker, cut(&broker), &queue).await.unwrap();
    let chunk = chunk(&capture);
    assert!(client.put(&queue, message("after the point")).await);
    broker.queues.close();

    let mut layout = ClassicLayout::new(broker.dir.path(), &Config::default()).unwrap();
    layout.begin(queue.id, &capture.unsettled).unwrap();
    assert_eq!(layout.incomplete(), Some((queue.id, 2)));
    layout.take(queue.id, chunk).unwrap();
    assert_eq!(layout.incomplete(), None);
    let broker = broker.restart_cleanly();
    let mut client = broker.client();
    assert!(client.put(&queue, message("new")).await);
    client.consume(&queue, 0).await;
    assert_eq!(client.bodies(3).await, ["1", "2", "new"]);
    let marks = client.deliveries.iter().map(|of| of.redelivered);
    assert_eq!(Vec::from_iter(marks), [true, true, false]);
}
