#![allow(clippy::unwrap_used)]

use std::time::Duration;

use broker_runtime::background::Usage;
use machine::value::Value;

use super::*;
use crate::Outcome;
use crate::testing::{Broker, message};

const MESSAGES: usize = 400;
const PREFETCH: usize = 20;

/// Takes an old backlog of 4 MB, and checks its order.
async fn drain(broker: &Broker, queue: &Arc<Queue>) -> Usage {
    let mut client = broker.client();
    client.events.pace_drains(client.session.caller());
    let bodies = Vec::from_iter((0..MESSAGES).map(|number| format!("{number:>10000}")));
    for body in &bodies {
        client.send(queue, message(body));
    }
    client.session.flush();
    client.hear(|of| of.confirms.len() == MESSAGES).await;
    tokio::time::sleep(Duration::from_millis(BACKLOG_AGE_MS + 100)).await;
    client.consume(queue, PREFETCH.try_into().unwrap()).await;
    for expected in bodies.chunks(PREFETCH) {
        assert!(client.bodies(PREFETCH).await == expected);
        client.settle_all(Outcome::Ack);
        // The measurement of the backlog is a task of this thread, and its answer comes before this one.
        tokio::task::yield_now().await;
        client.session.stats(queue).await.unwrap();
    }
    let background = broker.queues.links.background();
    background.usage(background::Kind::Drain)
}

#[tokio::test]
async fn a_backlog_pauses_only_beside_live_traffic() {
    for (is_quorum, is_pinned) in [(false, false), (false, true), (true, false), (true, true)] {
        let broker = Broker::new();
        let queue = if is_quorum {
            broker.declare_quorum("q", &[]).await
        } else {
            broker.declare("q", true, &[]).await
        };
        let background = broker.queues.links.background();
        if is_pinned {
            background.pin_lowest();
        } else {
            // The test's own publishes are not to count as live traffic.
            background.enable(false);
        }
        let usage = drain(&broker, &queue).await;
        assert!(usage.bytes > 0);
        assert_eq!(usage.paused > Duration::ZERO, is_pinned);
    }
}

#[tokio::test]
async fn messages_that_can_expire_never_wait() {
    let broker = Broker::new();
    let ttl = [("x-message-ttl", Value::Int(3_600_000))];
    let queue = broker.declare("q", true, &ttl).await;
    broker.queues.links.background().pin_lowest();
    assert_eq!(drain(&broker, &queue).await, Usage::default());
}

#[test]
fn young_messages_a_near_limit_and_a_short_timeout_prevent_pauses() {
    let mut config = Config::new(Kind::Quorum);
    let stats = |oldest_ready_age_ms| Stats {
        ready: 600,
        oldest_ready_age_ms,
        ..Stats::default()
    };
    assert!(may_wait(&config));
    assert_eq!(backlog(&config, &stats(1_000)), Some(600));
    assert_eq!(backlog(&config, &stats(999)), None);
    (config.length_max, config.consumer_timeout_ms) = (Some(1_000), Some(5_000));
    assert!(!may_wait(&config));
    assert_eq!(backlog(&config, &stats(1_000)), None);
}

#[tokio::test]
async fn a_pause_holds_one_consumer_and_its_last_event_follows_its_deliveries() {
    let broker = Broker::new();
    let mut drains = Drains::new(broker.client().session.caller());
    let (until, held) = (now() + Duration::from_secs(3_600), Vec::new());
    drains.paused.insert(1, Paused { until, held });
    let mut pass = |responses: Vec<Response>| {
        let waiting = |response| Waiting {
            response,
            share: None,
        };
        let passed = drains.hold(responses.into_iter().map(waiting).collect());
        Vec::from_iter(passed.into_iter().map(|one| one.response))
    };
    let deliver = |consumer| Response::Deliver {
        consumer,
        deliveries: Vec::new(),
    };
    let confirmed = || Response::Confirmed { publishes: vec![1] };
    let cancelled = || Response::Cancelled {
        consumer: 1,
        by_client: true,
    };
    let passed = pass(vec![deliver(1), confirmed(), deliver(2)]);
    assert_eq!(passed, [confirmed(), deliver(2)]);
    assert_eq!(pass(vec![cancelled()]), [deliver(1), cancelled()]);
}
