//! What a session says that it holds, when a host has to be told.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod backlogs;
mod closed;
mod credit;
mod modifying;
mod originals;
mod refusals;
mod streams;

use machine::value::Table;
use model::{BrokerId, ShardId};

use super::*;
use crate::Config;
use crate::protocol::Reply;
use crate::testing::queue_of;

const HOST: BrokerId = BrokerId(2);

fn consumer() -> (Arc<Links>, Session, Consumer) {
    let links = Arc::new(Links::new(BrokerId(1), Config::default(), None));
    let (mut session, _events) = open(links.clone());
    let channel = session.open_channel();
    let queue = queue_of(ShardId(0), 1, Table::new());
    let resume = Resume {
        consumer: 1,
        holding: false,
        no_ack: false,
        exclusive: false,
        prefetch: 0,
        priority: 0,
        timeout_ms: None,
        token: 0,
        credit: None,
    };
    let consumer = session.enter(channel, &queue, resume);
    // Not known to its shard yet.
    assert_eq!(session.shared.resumes(true, |_| true), []);
    let attach = Request {
        queue: 1,
        op: Op::Consume(resume, 1),
    };
    session.shared.arrived(&[attach]);
    (links, session, consumer)
}

fn delivered(position: u64) -> Delivered {
    Delivered {
        position,
        redelivered: false,
        delivery_count: 0,
        acquired_count: 0,
        message: (&Message::default()).into(),
    }
}

fn held(session: &Session) -> Vec<u64> {
    let requests = session.shared.resumes(true, |_| true);
    match &requests[0].op {
        Op::Resume(_, held) => held.clone(),
        other => panic!("expected a resume, got {other:?}"),
    }
}

#[test]
fn what_has_come_is_held_before_the_front_looks() {
    let (links, session, consumer) = consumer();
    let deliver = Response::Deliver {
        consumer: consumer.0,
        deliveries: vec![delivered(7), delivered(8)],
    };
    links.deliver(HOST, session.shared.key, vec![deliver]);
    assert_eq!(held(&session), [7, 8]);
    // That was a resume: whoever served before it does so no more.
    let late = Response::Deliver {
        consumer: consumer.0,
        deliveries: vec![delivered(9)],
    };
    links.deliver(HOST, session.shared.key, vec![late]);
    assert_eq!(held(&session), [7, 8]);
}

#[test]
fn what_a_get_brings_is_held_before_its_caller_looks() {
    let (links, session, consumer) = consumer();
    let (call, answer) = session.shared.mailbox.call(Some(consumer.0));
    let reply = Reply::Got(Some((delivered(7), 0)));
    let called = Response::Called { call, reply };
    links.respond(session.shared.key, vec![called]);
    assert_eq!(held(&session), [7]);
    drop(answer);
    // Nobody asks any more: it goes back.
    let (given_up, _) = session.shared.mailbox.call(Some(consumer.0));
    session.shared.mailbox.forget(given_up);
    let reply = Reply::Got(Some((delivered(8), 0)));
    let call = given_up;
    links.respond(session.shared.key, vec![Response::Called { call, reply }]);
    assert_eq!(held(&session), [7]);
}

#[tokio::test(start_paused = true)]
async fn only_the_confirms_of_a_live_session_limit_background_work() {
    for is_live in [false, true] {
        let (links, mut session, _) = consumer();
        if is_live {
            session.mark_as_live();
        }
        let (channel, queue) = (
            session.open_channel(),
            queue_of(ShardId(0), 1, Table::new()),
        );
        session.publish(channel, Some(1), &[queue], Message::default());
        session.seal();
        let confirmed = Response::Confirmed { publishes: vec![1] };
        links.respond(session.shared.key, vec![confirmed]);
        tokio::time::advance(Duration::from_millis(200)).await;
        assert_eq!(links.background().limit().is_some(), is_live);
    }
}
