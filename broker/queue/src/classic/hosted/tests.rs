//! One queue without its driver.
#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::sync::Arc;

use commitlog::Shutdown;
use machine::metadata::image::{Image, Queue, QueueKind};
use model::BrokerId;

use super::Hosted;
use crate::classic::{Context, Suspicion};
use crate::dead_letter::Publisher;
use crate::links::Links;
use crate::moving::MoveError;
use crate::outbox::Outbox;
use crate::protocol::{Op, Reply, Response, Resume, SessionKey};
use crate::shared_store::SharedStore;
use crate::sync::Syncer;
use crate::testing::{text, transient};
use crate::{Config, Metrics};

const HERE: BrokerId = BrokerId(1);
const SESSION: SessionKey = SessionKey {
    broker: HERE,
    number: 1,
};

fn context(dir: &Path) -> Context {
    let links = Arc::new(Links::new(HERE, Config::default(), None));
    Context {
        syncer: Syncer::start(links.clone(), dir).unwrap(),
        shared: Arc::new(SharedStore::open(dir.join("shared")).unwrap()),
        links,
        resources: commitlog::Resources::default(),
        metrics: Metrics::default(),
        dir: dir.to_owned(),
        opened_after: Shutdown::Clean,
        index: 0,
    }
}

fn queue() -> Arc<Queue> {
    Arc::new(Queue {
        vhost: "/".into(),
        name: "q".into(),
        id: 1,
        kind: QueueKind::Classic { home: HERE },
        durable: false,
        auto_delete: false,
        exclusive: None,
        arguments: Arc::default(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    })
}

/// What the queue answers to a get.
fn get(hosted: &mut Hosted, context: &Context) -> Reply {
    let mut outbox = Outbox::default();
    let get = Op::Get {
        consumer: 1,
        call: 1,
        no_ack: false,
    };
    hosted.take(SESSION, get, 1, context, &mut outbox);
    let mut responses = outbox.drain().flat_map(|(_, responses)| responses);
    match responses.next() {
        Some(Response::Called { reply, .. }) => reply,
        other => panic!("no answer but {other:?}"),
    }
}

#[test]
fn a_queue_with_a_suspected_consumer_is_not_frozen() {
    let dir = tempfile::tempdir().unwrap();
    let context = context(dir.path());
    let mut hosted = Hosted::open(
        queue(),
        dir.path().join("q"),
        &Image::default(),
        &context,
        0,
    );
    let resume = Resume {
        consumer: 1,
        holding: false,
        no_ack: false,
        exclusive: false,
        prefetch: 0,
        priority: 0,
        token: 0,
        timeout_ms: None,
        credit: None,
    };
    let (broker, outbox) = (HERE, &mut Outbox::default());
    hosted.take(SESSION, Op::Consume(resume, 1), 0, &context, outbox);
    assert!(!hosted.suspect(Suspicion { broker, number: 1 }, 0));
    assert!(matches!(hosted.freeze(), Err(MoveError::Silent(HERE))));

    hosted.take(SESSION, Op::Resume(resume, Vec::new()), 0, &context, outbox);
    hosted.freeze().unwrap();
    assert!(hosted.suspect(Suspicion { broker, number: 2 }, 0));
    assert!(hosted.check_undisturbed().is_err());
}

#[test]
fn a_get_passes_over_a_message_that_has_lost_its_body() {
    let dir = tempfile::tempdir().unwrap();
    let context = context(dir.path());
    let image = Image::default();
    let mut hosted = Hosted::open(queue(), dir.path().join("1"), &image, &context, 1);
    for (publish, body) in [(1, "lost"), (2, "kept"), (3, "lost, too")] {
        let publish = Op::Publish {
            first: publish,
            messages: (&transient(body)).into(),
            copies: None,
        };
        hosted.take(SESSION, publish, 1, &context, &mut Outbox::default());
    }
    for position in [0, 2] {
        hosted.store.settle(position);
    }
    let Reply::Got(Some((delivered, _))) = get(&mut hosted, &context) else {
        panic!("there is one");
    };
    assert_eq!(text(&delivered.message), "kept");
    assert_eq!(get(&mut hosted, &context), Reply::Got(None));
    assert_eq!(hosted.machine.unacked_len(), 1, "the one that was given");
}

#[tokio::test]
async fn overdue_dead_letters_fill_the_length_limit_until_they_are_confirmed() {
    use machine::value::{Table, Value};

    let dir = tempfile::tempdir().unwrap();
    let context = context(dir.path());
    let arguments = Table::from([
        ("x-max-length".to_owned(), Value::Int(1)),
        (
            "x-dead-letter-exchange".to_owned(),
            Value::String("full".to_owned()),
        ),
    ]);
    let queue = Arc::new(Queue {
        arguments: arguments.into(),
        ..Queue::clone(&queue())
    });
    let mut hosted = Hosted::open(queue, dir.path().join("1"), &Image::default(), &context, 0);
    let takes = |hosted: &mut Hosted, now_ms| {
        let (before, mut outbox) = (hosted.store.next(), Outbox::default());
        let publish = Op::Publish {
            first: 1,
            messages: (&transient("m")).into(),
            copies: None,
        };
        hosted.take(SESSION, publish, now_ms, &context, &mut outbox);
        hosted.settle_effects(now_ms, &context, &mut outbox);
        hosted.store.next() > before
    };
    let taken = [0, 0, 0, 60_000].map(|now_ms| takes(&mut hosted, now_ms));
    assert_eq!(taken, [true, true, true, false]);
    let (metrics, settled) = (context.metrics.clone(), Box::new(|_| ()));
    hosted.send_letters(
        60_000,
        &Publisher::start(&context.links, metrics, settled, None),
    );
    for position in [0, 1] {
        assert!(!takes(&mut hosted, 60_000));
        hosted.buried(position);
    }
    assert!(takes(&mut hosted, 60_000));
}
