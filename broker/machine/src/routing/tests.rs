//! Routing scenarios as data.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

mod chosen;
mod topic;

use super::*;
use crate::metadata::image::QueueKind;
use model::BrokerId;

/// Builds a virtual host from lines: `queue NAME [HOME]`, `exchange NAME KIND [ARGUMENT=VALUE ...]`,
/// `bind SOURCE queue|exchange DESTINATION KEY [name=value ...]` (`""` is the empty key).
fn vhost(text: &str) -> Arc<Vhost> {
    let mut vhost = Vhost::default();
    for (id, line) in text.lines().map(str::trim).enumerate() {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            [] => {}
            ["queue", name, home @ ..] => {
                let home = home.first().map_or(0, |home| home.parse().unwrap());
                let queue = Queue {
                    vhost: "/".into(),
                    name: (*name).into(),
                    id: id as u64,
                    kind: QueueKind::Classic {
                        home: BrokerId(home),
                    },
                    durable: true,
                    auto_delete: false,
                    exclusive: None,
                    arguments: Arc::default(),
                    overrides: None,
                    moving_to: None,
                    converting_to: None,
                    move_attempt: 0,
                };
                vhost.queues.insert((*name).into(), Arc::new(queue));
            }
            ["exchange", name, kind, arguments @ ..] => {
                let exchange = Exchange {
                    name: (*name).into(),
                    kind: match *kind {
                        "direct" => ExchangeKind::Direct,
                        "fanout" => ExchangeKind::Fanout,
                        "topic" => ExchangeKind::Topic,
                        "x-consistent-hash" => ExchangeKind::ConsistentHash,
                        "x-modulus-hash" => ExchangeKind::ModulusHash,
                        "x-random" => ExchangeKind::Random,
                        "x-local-random" => ExchangeKind::LocalRandom,
                        "x-delayed-message" => ExchangeKind::DelayedMessage,
                        _ => ExchangeKind::Headers,
                    },
                    durable: true,
                    auto_delete: false,
                    internal: false,
                    arguments: table(arguments),
                };
                vhost.exchanges.insert((*name).into(), Arc::new(exchange));
            }
            ["bind", source, kind, destination, key, arguments @ ..] => {
                let destination = match *kind {
                    "queue" => Destination::Queue((*destination).into()),
                    _ => Destination::Exchange((*destination).into()),
                };
                let binding = Binding {
                    source: (*source).into(),
                    destination,
                    routing_key: key.trim_matches('"').into(),
                    arguments: table(arguments),
                };
                let bindings = vhost.bindings.entry((*source).into()).or_default();
                bindings.push(Arc::new(binding));
            }
            other => panic!("scenario line not understood: {other:?}"),
        }
    }
    Arc::new(vhost)
}

/// `name=1` is an integer, `name=` is void, `name=text` a string.
fn table(pairs: &[&str]) -> Table {
    let pairs = pairs.iter().map(|pair| {
        let (name, value) = pair.split_once('=').unwrap();
        let value = match (value, value.parse()) {
            ("", _) => Value::Void,
            (_, Ok(number)) => Value::Int(number),
            (text, Err(_)) => Value::String(text.to_owned()),
        };
        (name.to_owned(), value)
    });
    pairs.collect()
}

fn names(routed: &Routed) -> String {
    let names: Vec<&str> = routed.queues.iter().map(|q| q.name.as_ref()).collect();
    names.join(" ")
}

/// Has `act` route a message that has no properties, on broker 0.
fn publish<T>(keys: &[&str], headers: &Table, act: impl FnOnce(&Publish<'_>) -> T) -> T {
    act(&Publish {
        keys,
        headers: &|| headers.clone(),
        property: &|_| None,
        broker: BrokerId(0),
        random: &|| 0,
    })
}

fn routed(vhost: &Vhost, exchange: &str, keys: &[&str], headers: &Table) -> Routed {
    publish(keys, headers, |publish| {
        route(vhost, exchange, publish).unwrap()
    })
}

#[track_caller]
fn check(vhost_text: &str, exchange: &str, key: &str, headers: &[&str], expected: &str) {
    let vhost = vhost(vhost_text);
    let headers = table(headers);
    let routed = routed(&vhost, exchange, &[key], &headers);
    assert_eq!(names(&routed), expected, "key {key:?}, headers {headers:?}");
    let mut cache = Cache::default();
    for round in ["first", "second"] {
        let cached = publish(&[key], &headers, |publish| {
            cache.route(&vhost, exchange, publish).unwrap()
        });
        assert_eq!(names(&cached), expected, "{round} time by cache");
    }
}

#[test]
fn what_lies_behind_a_delayed_exchange_is_reached_later() {
    let vhost = vhost(
        "exchange x fanout
         exchange late x-delayed-message x-delayed-type=fanout
         exchange later x-delayed-message x-delayed-type=fanout
         queue now
         queue both
         queue waits
         bind x queue now \"\"
         bind x queue both \"\"
         bind x exchange late \"\"
         bind late queue both \"\"
         bind late exchange later \"\"
         bind later queue waits \"\"",
    );
    let reached = |delay: &str| {
        let routed = routed(&vhost, "x", &["k"], &table(&[delay]));
        let later = routed.later.clone().map(|later| {
            let queues = later.queues;
            let names = names(&Routed {
                queues,
                ..Routed::default()
            });
            (later.delay_ms, names)
        });
        (names(&routed), later)
    };
    let waits = |delay_ms| Some((delay_ms, "both waits".to_owned()));
    assert_eq!(reached("x-delay=50"), ("now both".to_owned(), waits(50)));
    for none in ["x-delay=0", "x-delay=-50", "x-delay=soon", "x-delay="] {
        assert_eq!(reached(none), ("now both waits".to_owned(), None), "{none}");
    }
}

#[test]
fn headers_match_by_mode() {
    // arguments, headers, matches
    let cases: &[(&[&str], &[&str], bool)] = &[
        (&[], &[], true),
        (&[], &["a=1"], true),
        (&["x-match=any"], &["a=1"], false),
        (&["a=1", "b=2"], &["a=1", "b=2", "c=3"], true),
        (&["a=1", "b=2"], &["a=1"], false),
        (&["x-match=any", "a=1", "b=2"], &["b=2"], true),
        (&["x-match=any", "a=1", "b=2"], &["b=3"], false),
        (&["a="], &["a=anything"], true),
        (&["a="], &[], false),
        (&["a=one"], &["a=1"], false),
        (&["x-kind=1"], &[], true),
        (&["x-match=any", "x-kind=1"], &["x-kind=1"], false),
        (&["x-match=all-with-x", "x-kind=1"], &[], false),
        (&["x-match=all-with-x", "x-kind=1"], &["x-kind=1"], true),
        (
            &["x-match=any-with-x", "x-kind=1", "a=2"],
            &["x-kind=1"],
            true,
        ),
    ];
    for (arguments, headers, expected) in cases {
        let matched = headers::matches(&table(arguments), &table(headers));
        assert_eq!(matched, *expected, "{arguments:?} against {headers:?}");
    }
}

#[test]
fn default_exchange_reaches_the_queue_of_that_name() {
    check("queue a\nqueue b", "", "a", &[], "a");
    check("queue a\nqueue b", "", "none", &[], "");
}

#[test]
fn direct_exchange_gives_each_queue_one_copy() {
    let text = "queue a
        queue b
        exchange x direct
        bind x queue a k
        bind x queue b k
        bind x queue a k
        bind x queue a other";
    check(text, "x", "k", &[], "a b");
    check(text, "x", "other", &[], "a");
    check(text, "x", "none", &[], "");
}

#[test]
fn fanout_exchange_ignores_the_key() {
    let text = "queue a
        queue b
        exchange x fanout
        bind x queue b \"\"
        bind x queue a key";
    check(text, "x", "whatever", &[], "b a");
}

#[test]
fn several_keys_reach_a_queue_once() {
    let vhost = vhost(
        "queue a
        queue b
        exchange x direct
        bind x queue a k1
        bind x queue a k2
        bind x queue b k2",
    );
    let both = routed(&vhost, "x", &["k1", "k2"], &Table::new());
    assert_eq!(names(&both), "a b");
    let both = routed(&vhost, "", &["b", "a", "b"], &Table::new());
    assert_eq!(names(&both), "b a");
}

#[test]
fn exchange_cycles_end() {
    let text = "queue a
        queue b
        exchange x fanout
        exchange y topic
        bind x exchange y \"\"
        bind y exchange x #
        bind y queue a k.#
        bind x queue b \"\"";
    check(text, "x", "k.1", &[], "b a");
    check(text, "y", "k.1", &[], "a b");
}

#[test]
fn alternate_exchange_takes_what_finds_no_destination() {
    let text = "queue a
        queue lost
        exchange x direct alternate-exchange=y
        exchange y fanout
        bind x queue a k
        bind y queue lost \"\"";
    check(text, "x", "k", &[], "a");
    check(text, "x", "other", &[], "lost");
}

#[test]
fn alternate_exchanges_chain_and_loops_end() {
    let text = "queue lost
        exchange x direct alternate-exchange=y
        exchange y direct alternate-exchange=z
        exchange z fanout alternate-exchange=x
        bind z queue lost \"\"";
    check(text, "x", "k", &[], "lost");
    let loop_only = "exchange x direct alternate-exchange=y
        exchange y direct alternate-exchange=x";
    check(loop_only, "x", "k", &[], "");
    check(
        "exchange x direct alternate-exchange=gone",
        "x",
        "k",
        &[],
        "",
    );
}

#[test]
fn headers_exchange_is_routed_anew_each_time() {
    let vhost = vhost(
        "queue a
        exchange h headers
        bind h queue a \"\" kind=red",
    );
    let mut cache = Cache::default();
    for (kind, expected) in [("red", "a"), ("blue", "")] {
        let headers = table(&[&format!("kind={kind}")]);
        let routed = publish(&["k"], &headers, |publish| {
            cache.route(&vhost, "h", publish).unwrap()
        });
        assert_eq!(names(&routed), expected);
    }
}

#[test]
fn cache_forgets_when_the_virtual_host_changes() {
    let mut cache = Cache::default();
    for queue in ["a", "b"] {
        let text = format!("queue {queue}\nexchange x direct\nbind x queue {queue} k");
        let vhost = vhost(&text);
        let routed = publish(&["k"], &Table::new(), |publish| {
            cache.route(&vhost, "x", publish).unwrap()
        });
        assert_eq!(names(&routed), queue);
    }
}

#[test]
fn cache_keeps_the_default_exchange_apart_from_others() {
    let vhost = vhost("queue a\nqueue k\nexchange x direct\nbind x queue a k");
    let mut cache = Cache::default();
    for (exchange, queue) in [("x", "a"), ("", "k")] {
        assert!(cache.known(&vhost, exchange, "k").is_none());
        publish(&["k"], &Table::new(), |publish| {
            cache.route(&vhost, exchange, publish).unwrap()
        });
        assert_eq!(names(cache.known(&vhost, exchange, "k").unwrap()), queue);
    }
}

#[test]
fn cache_is_bounded() {
    let mut cache = Cache::default();
    let vhost = vhost("exchange x direct");
    for key in 0..=CACHE_GIVEN_MAX {
        let key = key.to_string();
        publish(&[&key], &Table::new(), |publish| {
            cache.route(&vhost, "x", publish).unwrap()
        });
        assert!(cache.routes["x"].len() <= CACHE_ENTRIES_MAX);
    }
    let knows = |key: usize| cache.known(&vhost, "x", &key.to_string()).is_some();
    assert!(!knows(0) && knows(CACHE_GIVEN_MAX), "old keys make room");
}

#[test]
fn unknown_exchange_is_refused() {
    let vhost = vhost("queue a");
    let refused = publish(&["a"], &Table::new(), |publish| route(&vhost, "x", publish));
    assert_eq!(refused, Err(NoSuchExchange("x".to_owned())));
}
