//! Help, and the names that users of other tools try first.

use super::{Broker, millrace, refused, succeeded};

#[test]
fn amqpctl_describes_its_verbs_without_a_broker() {
    let help = |words: &[&str]| succeeded(millrace(&["amqpctl"]).args(words));
    for words in [&["help"][..], &["--help"], &["-q", "--help"]] {
        assert!(
            help(words).contains("  set_topic_permissions [-p VHOST] USER"),
            "{words:?}"
        );
    }
    for words in [["list_queues", "--help"], ["help", "list_queues"]] {
        let text = help(&words);
        assert!(
            text.contains("Usage: millrace amqpctl list_queues [-p VHOST]"),
            "{text}"
        );
        assert!(text.contains("Default columns: name messages"), "{text}");
    }
    let text = refused(&mut millrace(&["amqpctl", "help", "nope"]));
    assert!(
        text.starts_with("millrace: 'nope' is no verb\nthe verbs are:\n  add_user"),
        "{text}"
    );
}

#[test]
fn create_and_describe_stand_for_put_and_show() {
    let broker = Broker::start();
    broker.printed(&["topic", "create", "orders", "--partitions", "2"]);
    assert_eq!(
        broker
            .printed(&["topic", "describe", "orders"])
            .lines()
            .take_while(|line| !line.is_empty())
            .count(),
        3
    );
    broker.printed(&["queue", "create", "mail"]);
    assert!(
        broker
            .printed(&["queue", "describe", "mail"])
            .contains("quorum")
    );
    let text = refused(&mut broker.verb(&["group", "create", "billing"]));
    assert!(text.contains("millrace group show billing"), "{text}");
    let text = succeeded(&mut millrace(&["group", "describe", "--help"]));
    assert!(text.contains("One group: its members"), "{text}");
}
