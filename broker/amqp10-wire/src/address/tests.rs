use super::*;

#[test]
fn version_2_names_an_exchange_and_a_key() {
    for (text, route) in [
        ("/queues/a%2Fb+c", Some(("", "a/b+c"))),
        ("/exchanges/x", Some(("x", ""))),
        ("/exchanges/x/%C3%A9%2f", Some(("x", "é/"))),
        ("/queues/", None),
        ("/queues/%", None),
        ("/queues/%+1", None),
        ("/queues/%FF", None),
        ("/exchanges//key", None),
        ("/exchanges/amq.default/q", None),
        ("/exchanges/x/a/b", None),
        ("q", None),
    ] {
        assert_eq!(
            Address::parse(text).as_ref().map(Address::route),
            route,
            "{text}"
        );
    }
    assert_eq!(of_queue("a b/é~"), "/queues/a%20b%2F%C3%A9~");
}

#[test]
fn version_1_has_its_own_forms() {
    let exchange = |name: &str, key: Option<&str>| {
        Some(Legacy::Exchange {
            name: name.into(),
            key: key.map(Into::into),
        })
    };
    for (text, parsed) in [
        ("/exchange/x", exchange("x", None)),
        ("/exchange/x/a%2Fb", exchange("x", Some("a/b"))),
        ("/topic/a.#", exchange("amq.topic", Some("a.#"))),
        ("/queue", exchange("", None)),
        ("/queue/q", Some(Legacy::NewQueue("q".into()))),
        ("q/r", Some(Legacy::NewQueue("q/r".into()))),
        ("/amq/queue/q", Some(Legacy::Queue("q".into()))),
        ("/other/q", None),
        ("", None),
    ] {
        assert_eq!(Legacy::parse(text), parsed, "{text}");
    }
}
