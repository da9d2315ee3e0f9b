use super::*;
use crate::header::destination;
use crate::message::tests::frame;

fn declared(command: Command, headers: &str) -> Option<Declare> {
    let frame = frame(command, headers);
    declaration(&frame, &destination(&frame).unwrap(), |_| false).unwrap()
}

#[test]
fn each_destination_has_its_defaults() {
    // Durable, exclusive, auto-delete.
    for (command, headers, expected) in [
        (
            Command::Send,
            "destination:/queue/q persistent:false",
            Some([true, false, false]),
        ),
        (Command::Send, "destination:/topic/t", None),
        (Command::Subscribe, "destination:/amq/queue/q", None),
        (
            Command::Subscribe,
            "destination:/queue/q persistent:false",
            Some([false, true, true]),
        ),
        (
            Command::Subscribe,
            "destination:/topic/t",
            Some([false, false, true]),
        ),
        (
            Command::Subscribe,
            "destination:/exchange/x",
            Some([false, true, true]),
        ),
        (
            Command::Subscribe,
            "destination:/exchange/x id:1 durable:true auto-delete:false",
            Some([true, false, false]),
        ),
    ] {
        let flags = declared(command, headers)
            .map(|queue| [queue.durable, queue.exclusive, queue.auto_delete]);
        assert_eq!(flags, expected, "{headers}");
    }
}

#[test]
fn a_durable_subscription_has_the_name_that_rabbitmq_gives_it() {
    let queue = declared(Command::Subscribe, "destination:/topic/t id:d durable:true")
        .unwrap()
        .queue;
    assert_eq!(&*queue, "stomp-subscription-DxPGdfNJXP0spHOIrkY2SQ");
    let later = "stomp-subscription-Zxqc4uzjPlfUOUQOARYl1Q";
    assert_eq!(durable_name("t", b"d", |name| name == later), later);
}

#[test]
fn consumer_headers_become_typed_arguments() {
    let headers = "ack:client prefetch-count:70000 x-stream-offset:timestamp=5 x-stream-filter:a,b";
    let options = Options::of(&frame(Command::Subscribe, headers)).unwrap();
    assert_eq!((options.ack, options.prefetch), (Ack::Cumulative, u16::MAX));
    assert_eq!(
        options.arguments.get("x-stream-offset"),
        Some(&Value::Timestamp(5))
    );
    let filters = Value::Array(vec!["a".into(), "b".into()]);
    assert_eq!(options.arguments.get("x-stream-filter"), Some(&filters));
    assert!(Options::of(&frame(Command::Subscribe, "ack:never")).is_err());
}
