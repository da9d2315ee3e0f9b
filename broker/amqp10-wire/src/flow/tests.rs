use super::*;

fn windows(incoming_window: u32) -> Windows {
    Windows::new(&Begin {
        remote_channel: None,
        next_outgoing_id: u32::MAX,
        incoming_window,
        handle_max: 0,
    })
}

fn credit(delivery_count: Option<u32>, link_credit: u32) -> Flow {
    Flow {
        delivery_count,
        link_credit: Some(link_credit),
        ..Flow::default()
    }
}

#[test]
fn frames_under_way_are_taken_after_the_window_is_shut_and_no_more() {
    let mut windows = windows(0);
    assert!(!windows.replenish());
    assert!(windows.shut() && !windows.shut());
    assert_eq!(windows.announced(), 0);
    (0..Windows::INCOMING).for_each(|_| windows.receive().unwrap());
    assert_eq!(
        windows.receive().unwrap_err().condition,
        Condition::WindowViolation
    );
    assert!(windows.replenish());
    assert_eq!((windows.announced(), windows.next_incoming_id), (400, 399));
}

#[test]
fn transfers_that_the_client_has_not_seen_count_against_its_window() {
    let mut windows = windows(2);
    windows.send();
    windows.send();
    assert!(!windows.can_send());
    let flow = |next, incoming_window| Flow {
        next_incoming_id: next,
        incoming_window,
        ..Flow::default()
    };
    for (next, window, can_send) in [
        (None, 2, false),
        (Some(1), 1, false),
        (Some(1), 2, true),
        (Some(0), u32::MAX, true),
    ] {
        windows.follow(&flow(next, window)).unwrap();
        assert_eq!(windows.can_send(), can_send, "{next:?} {window}");
    }
    assert!(windows.follow(&flow(Some(3), 9)).is_err());
}

#[test]
fn deliveries_that_the_receiver_has_not_seen_count_against_its_credit() {
    let mut link = Allowance { count: 3, limit: 3 };
    link.follow(&credit(None, 5));
    assert_eq!(link.credit(), 2);
    link.follow(&credit(Some(1), 0));
    assert_eq!((link.credit(), link.limit), (0, 1));
    link.drain();
    assert_eq!(link.count, 3);
}

#[test]
fn credit_survives_the_wrap_of_the_delivery_count() {
    let mut link = Allowance {
        count: (1 << 32) + 1,
        limit: 0,
    };
    link.follow(&credit(Some(u32::MAX), 10));
    assert_eq!((link.delivery_count(), link.credit()), (1, 8));
    link.follow(&credit(Some(1), u32::MAX));
    link.drain();
    assert_eq!((link.delivery_count(), link.credit()), (0, 0));
}

#[test]
fn a_sender_gives_credit_back_by_advancing_its_count() {
    let mut link = Credit {
        delivery_count: u32::MAX,
        left: 10,
    };
    link.follow(&credit(Some(3), 0));
    assert_eq!(
        link,
        Credit {
            delivery_count: 3,
            left: 6
        }
    );
    link.follow(&credit(Some(1), 0));
    assert_eq!(link.left, 6);
}

#[test]
fn consecutive_ids_share_a_range() {
    let found: Vec<_> = ranges(&[0, 1, 2, 4, 6, 7, u32::MAX]).collect();
    assert_eq!(found, [(0, 2), (4, 4), (6, 7), (u32::MAX, u32::MAX)]);
}
