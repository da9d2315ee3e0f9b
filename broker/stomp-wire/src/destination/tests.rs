use super::*;

#[test]
fn a_destination_names_an_exchange_and_a_key() {
    for (header, exchange, key) in [
        ("plain", "", "plain"),
        ("/queue/a%2Fb%20", "", "a/b%20"),
        ("/queue/a\r\nb", "", "ab"),
        ("/amq/queue/q", "", "q"),
        ("/reply-queue/a/b", "", "a/b"),
        ("/topic/a.*", "amq.topic", "a.*"),
        ("/exchange/x", "x", ""),
        ("/exchange/x/", "x", ""),
        ("/exchange/é/k", "é", "k"),
    ] {
        let destination = Destination::parse(header.as_bytes()).unwrap();
        assert_eq!(destination.address(), Some((exchange, key)), "{header}");
    }
}

#[test]
fn a_bad_destination_gets_its_reason() {
    let long = format!("/topic/{}", "k".repeat(256));
    for (header, reason) in [
        ("", "Destination cannot be blank"),
        ("/queue", "'' is not a valid queue destination"),
        ("/queue/a/b", "'/a/b' is not a valid queue destination"),
        ("/topic/", "'/' is not a valid topic destination"),
        ("/exchange//k", "'//k' is not a valid exchange destination"),
        (
            "/exchange/x/k/l",
            "'/x/k/l' is not a valid exchange destination",
        ),
        ("/queues/q", "'/queues/q' is not a valid destination."),
        (&long, "A name or a routing key"),
    ] {
        let invalid = Destination::parse(header.as_bytes()).unwrap_err();
        assert!(invalid.to_string().starts_with(reason), "{invalid}");
    }
}

#[test]
fn a_message_shows_where_it_was_published() {
    for (exchange, key, expected) in [
        ("", "a/b", "/queue/a%2Fb"),
        ("amq.topic", "é%\0", "/topic/%C3%A9%25%00"),
        ("x", "", "/exchange/x"),
        ("x", "k", "/exchange/x/k"),
    ] {
        let mut out = Vec::new();
        write(exchange, key, &mut out);
        assert_eq!(out, expected.as_bytes());
    }
}
