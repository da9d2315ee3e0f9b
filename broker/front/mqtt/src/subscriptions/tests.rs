use super::*;
use crate::message::Message;

fn subscription(filter: &str, qos: u8, id: u32) -> Subscription {
    Subscription {
        filter: filter.into(),
        qos,
        id: Some(id),
        ..Subscription::default()
    }
}

fn arrived(topic: &str) -> Arrived {
    let message = Message {
        topic: topic.to_owned(),
        qos: Qos::ExactlyOnce,
        sender: Some(Subscriptions::new("c", false, Vec::new()).own),
        ..Message::default()
    };
    Arrived {
        message,
        copied_to: Vec::new(),
        is_by_filter: true,
    }
}

fn delivered(all: &[Subscription], arrived: &Arrived) -> [Option<(u8, Vec<u32>)>; 2] {
    let subscriptions = Subscriptions::new("c", false, all.to_vec());
    let options = |source| {
        subscriptions
            .options(arrived, source)
            .map(|options| (options.qos.number(), options.ids))
    };
    [Source::FanOut, Source::SessionQueue].map(options)
}

#[test]
fn overlapping_filters_deliver_one_copy_with_the_highest_qos_and_every_id() {
    let all = [subscription("a/+", 1, 1), subscription("a/#", 0, 2)];
    assert_eq!(
        delivered(&all, &arrived("a/b")),
        [None, Some((1, vec![1, 2]))]
    );
    assert_eq!(
        delivered(&all, &arrived("a/b/c")),
        [Some((0, vec![2])), None]
    );
}

#[test]
fn what_only_the_binding_matches_is_not_delivered() {
    assert_eq!(
        delivered(&[subscription("a/*", 1, 1)], &arrived("a/b")),
        [None, None]
    );
    assert_eq!(
        delivered(&[subscription("#", 1, 1)], &arrived("$SYS/b")),
        [None, None]
    );
}

#[test]
fn no_local_leaves_the_message_to_the_other_filters() {
    let all = [
        Subscription {
            no_local: true,
            ..subscription("a", 2, 1)
        },
        subscription("#", 0, 2),
    ];
    assert_eq!(delivered(&all, &arrived("a")), [Some((0, vec![2])), None]);
}

#[test]
fn a_message_for_the_queue_itself_or_with_a_matching_copy_is_delivered() {
    let all = [subscription("a", 1, 1)];
    let direct = Arrived {
        is_by_filter: false,
        ..arrived("other")
    };
    assert_eq!(delivered(&all, &direct), [None, Some((1, vec![]))]);
    let copied = Arrived {
        copied_to: vec!["a".to_owned()],
        ..arrived("other")
    };
    assert_eq!(delivered(&all, &copied), [None, Some((1, vec![1]))]);
}

fn suspended(filter: &str) -> Subscription {
    Subscription {
        is_suspended: true,
        ..subscription(filter, 1, 9)
    }
}

#[test]
fn a_suspended_subscription_delivers_nothing_from_any_exchange() {
    let all = [subscription("a", 1, 1), suspended("+")];
    assert_eq!(delivered(&all, &arrived("a")), [None, Some((1, vec![1]))]);
    for is_by_filter in [true, false] {
        let denied = Arrived {
            is_by_filter,
            ..arrived("b")
        };
        assert_eq!(delivered(&all, &denied), [None, None]);
    }
}

#[test]
fn only_its_own_user_resumes_a_session_without_any_right() {
    let all = [subscription("a", 1, 1), suspended("b")];
    let admitted = |standing: Standing| {
        [&all[..0], &all[..1], &all[..], &all[1..]].map(|of| standing.admits(of))
    };
    assert_eq!(admitted(Standing::Own), [true; 4]);
    assert_eq!(admitted(Standing::Unknown), [true, true, true, false]);
    assert_eq!(
        admitted(Standing::OfAnotherUser),
        [true, true, false, false]
    );
}
