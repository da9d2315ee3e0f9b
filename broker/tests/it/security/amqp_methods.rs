//! Every AMQP method without a login, after a wrong one, denied and allowed.

use amqp_wire::Properties;
use amqp_wire::frame::Kind;
use amqp_wire::method::{Invalid, basic, exchange};
use futures::future::join_all;

use super::*;

/// Methods that need a login and no permission.
const FREE: &str = "channel.open channel.flow channel.close access.request basic.qos basic.cancel basic.ack basic.reject \
    basic.nack basic.recover basic.recover-async confirm.select tx.select tx.commit tx.rollback";
/// Methods of the connection, and answers. The names of most answers end in `-ok`.
const OTHER: &str = "connection.start connection.secure connection.tune connection.open connection.close connection.blocked \
    connection.unblocked connection.update-secret basic.return basic.deliver basic.get-empty";

/// Each method that needs permissions, with exactly those: `c`, `w` or `r`, and a name.
fn guarded() -> Vec<(Method, &'static [&'static str])> {
    let (q, x, y) = (|| "q".into(), || "x".into(), || "y".into());
    vec![
        (
            exchange::Declare {
                exchange: "new".into(),
                kind: "fanout".into(),
                ..Default::default()
            }
            .into(),
            &["c new"],
        ),
        (
            exchange::Delete {
                exchange: "new".into(),
                ..Default::default()
            }
            .into(),
            &["c new"],
        ),
        (
            exchange::Bind {
                source: x(),
                destination: y(),
                ..Default::default()
            }
            .into(),
            &["r x", "w y"],
        ),
        (
            exchange::Unbind {
                source: x(),
                destination: y(),
                ..Default::default()
            }
            .into(),
            &["r x", "w y"],
        ),
        (classic("new").into(), &["c new"]),
        (
            queue::Delete {
                queue: "new".into(),
                ..Default::default()
            }
            .into(),
            &["c new"],
        ),
        (
            queue::Bind {
                queue: q(),
                exchange: x(),
                ..Default::default()
            }
            .into(),
            &["r x", "w q"],
        ),
        (
            queue::Unbind {
                queue: q(),
                exchange: x(),
                ..Default::default()
            }
            .into(),
            &["r x", "w q"],
        ),
        (
            queue::Purge {
                queue: q(),
                ..Default::default()
            }
            .into(),
            &["r q"],
        ),
        (
            basic::Consume {
                queue: q(),
                ..Default::default()
            }
            .into(),
            &["r q"],
        ),
        (
            basic::Get {
                queue: q(),
                ..Default::default()
            }
            .into(),
            &["r q"],
        ),
        (
            basic::Publish {
                exchange: x(),
                ..Default::default()
            }
            .into(),
            &["w x"],
        ),
    ]
}

/// Every method that the codec knows, with empty fields.
fn every_method() -> Vec<Method> {
    let with_zeros = |(class, method): (u16, u16), len| {
        Method::parse(
            [
                &class.to_be_bytes()[..],
                &method.to_be_bytes(),
                &vec![0; len],
            ]
            .concat()
            .into(),
        )
    };
    let ids = (0..200).flat_map(|class| (0..200).map(move |method| (class, method)));
    let known = ids.filter(|ids| !matches!(with_zeros(*ids, 0), Err(Invalid::Unknown { .. })));
    known
        .map(|ids| (0..64).find_map(|len| with_zeros(ids, len).ok()).unwrap())
        .collect()
}

#[test]
fn every_method_has_a_row() {
    let guarded: Vec<&str> = guarded().iter().map(|(method, _)| method.name()).collect();
    let methods = every_method();
    assert!(methods.len() > 60);
    for name in methods.iter().map(Method::name) {
        let is_listed = FREE
            .split_whitespace()
            .chain(OTHER.split_whitespace())
            .any(|listed| listed == name);
        assert!(
            is_listed || name.ends_with("-ok") || guarded.contains(&name),
            "{name} has no row"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_method_is_served_without_a_login_or_after_a_wrong_one() {
    let secured = &Secured::start(1, &[]).await;
    let cases = every_method()
        .into_iter()
        .flat_map(|method| [(method.clone(), false), (method, true)]);
    let cases = cases
        .enumerate()
        .map(|(nth, (method, is_wrong))| async move {
            let mut client = secured.amqp_from(source(nth), 0, None).await;
            if is_wrong {
                client.start("PLAIN", "\0root\0wrong", true).await;
                assert_eq!(closed_with(&mut client).await, 403);
            } else {
                client.hear().await;
            }
            let name = method.name();
            // In one write, because the broker may close the socket after the first frame.
            let mut frames = bytes::BytesMut::new();
            method.write(&mut frames, u16::from(!name.starts_with("connection.")));
            Method::from(connection::CloseOk {}).write(&mut frames, 0);
            client.raw(&frames).await;
            while let Some(frame) = timeout(LONG, client.frame()).await.unwrap() {
                let heard = Method::parse(frame.payload).unwrap().name();
                assert!(
                    heard.starts_with("connection.close"),
                    "{name} was answered with {heard}"
                );
            }
        });
    join_all(cases).await;
}

/// The code with which the broker refuses the method, if it does.
async fn refusal(secured: &Secured, permissions: &[&str], method: Method) -> Option<u16> {
    let pattern = |action| {
        permissions
            .iter()
            .find_map(|entry| entry.strip_prefix(action))
            .map_or_else(String::new, |name| format!("^{name}$"))
    };
    let grants = json!({"permissions": {"/": {"configure": pattern("c "), "write": pattern("w "), "read": pattern("r ")}}});
    secured.user("ann", grants).await;
    let mut client = secured.amqp(0, "ann").await;
    match method {
        Method::Basic(basic::Method::Publish(publish)) => {
            client.publish(publish, &Properties::default(), b"m").await
        }
        Method::Channel(channel::Method::Open(open)) => client.say(2, open).await,
        Method::Channel(channel::Method::Close(close)) => {
            return close_code(&client.ask(close).await);
        }
        method => client.say(1, method).await,
    }
    // A channel answers in order, so this answer comes after any refusal.
    client.say(1, channel::Close::default()).await;
    loop {
        let frame = timeout(LONG, client.frame()).await.unwrap().unwrap();
        let heard = (frame.kind == Kind::Method).then(|| Method::parse(frame.payload).unwrap());
        match heard {
            Some(heard) if heard.name() == "channel.close-ok" || close_code(&heard).is_some() => {
                return close_code(&heard);
            }
            _ => {}
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_method_needs_exactly_its_permissions() {
    let secured = Secured::start(1, &[]).await;
    let mut root = secured.amqp(0, "root").await;
    root.ask(classic("q")).await;
    for name in ["x", "y"] {
        root.ask(exchange::Declare {
            exchange: name.into(),
            kind: "fanout".into(),
            ..Default::default()
        })
        .await;
    }
    for (method, needed) in guarded() {
        for missing in needed {
            let rest: Vec<&str> = needed
                .iter()
                .copied()
                .filter(|entry| entry != missing)
                .collect();
            assert_eq!(
                refusal(&secured, &rest, method.clone()).await,
                Some(403),
                "{} without {missing}",
                method.name()
            );
        }
        assert_eq!(
            refusal(&secured, needed, method.clone()).await,
            None,
            "{}",
            method.name()
        );
    }
    let is_free = |method: &Method| FREE.split_whitespace().any(|name| name == method.name());
    for method in every_method().into_iter().filter(is_free) {
        assert_ne!(
            refusal(&secured, &[], method.clone()).await,
            Some(403),
            "{}",
            method.name()
        );
    }
}
