use super::*;
use crate::metadata::user::Permission;

fn granted(configure: &str, write: &str, read: &str) -> Granted {
    Granted {
        permission: Some(Arc::new(Permission {
            configure: configure.into(),
            write: write.into(),
            read: read.into(),
        })),
        ..Granted::default()
    }
}

#[test]
fn patterns_are_looked_for_anywhere_and_an_empty_one_matches_no_name() {
    let mut rights = Rights::new("u", "/", &granted("^a", "b", ""), true);
    for (action, name, expected) in [
        (Action::Configure, "ab", true),
        (Action::Configure, "ba", false),
        (Action::Write, "abc", true),
        (Action::Write, "", false),
        (Action::Read, "a", false),
        (Action::Read, "", true),
    ] {
        for _ in 0..2 {
            assert_eq!(rights.allow(action, name), expected, "{action} {name}");
        }
    }
}

#[test]
fn who_was_granted_nothing_may_do_everything_only_when_trusted() {
    for trusted in [true, false] {
        let mut rights = Rights::new("u", "/", &Granted::default(), trusted);
        assert_eq!(rights.allow(Action::Read, "q"), trusted);
    }
}

#[test]
fn topics_know_who_asks_and_only_those_exchanges_that_were_named() {
    let topics = TopicPermission {
        write: "^{username}\\.".into(),
        read: "^{vhost}$".into(),
    };
    let granted = Granted {
        topics: [(Arc::from("x"), Arc::new(topics))].into_iter().collect(),
        ..granted(".*", ".*", ".*")
    };
    let mut rights = Rights::new("ann", "v", &granted, false);
    assert!(rights.allow_topic(Action::Write, "x", "ann.a"));
    assert!(!rights.allow_topic(Action::Write, "x", "bob.a"));
    assert!(rights.allow_topic(Action::Read, "x", "v"));
    assert!(rights.allow_topic(Action::Write, "y", "bob.a"));
}

#[test]
fn look_around_is_obeyed_and_a_check_that_reaches_the_bound_denies() {
    // The second branch would allow the long name.
    let costly = "^(a|aa)+(?=b)|a$";
    let topics = TopicPermission {
        write: r"^(?!{username}\.secret)".into(),
        read: costly.into(),
    };
    let granted = Granted {
        topics: [(Arc::from("x"), Arc::new(topics))].into_iter().collect(),
        ..granted(r"^(?!amq\.).*", "", costly)
    };
    let mut rights = Rights::new("ann", "/", &granted, false);
    assert!(rights.allow(Action::Configure, "orders"));
    assert!(!rights.allow(Action::Configure, "amq.gen"));
    assert!(rights.allow_topic(Action::Write, "x", "ann.public"));
    assert!(!rights.allow_topic(Action::Write, "x", "ann.secret"));
    for (name, allowed) in [("aaa".to_owned(), true), ("a".repeat(255), false)] {
        assert_eq!(rights.allow(Action::Read, &name), allowed);
        assert_eq!(rights.allow_topic(Action::Read, "x", &name), allowed);
    }
}
