use super::*;
use crate::message::Message;
use crate::subscriptions::Subscription;

fn fresh(window: u16) -> Outbound<&'static str> {
    Outbound::resumed(window, Saved::default()).0
}

fn queued(qos: Qos, position: u64) -> Offer {
    Offer {
        qos,
        position: Some(position),
        mark: position + 100,
    }
}

fn send(outbound: &mut Outbound<&'static str>, offer: Offer) -> u16 {
    let Decision::Send(id) = outbound.decide(offer) else {
        panic!("{offer:?} is not sent")
    };
    outbound.sent(id, offer, Some("receipt"));
    id
}

#[test]
fn a_position_has_the_same_id_on_every_connection_and_waits_for_it() {
    let mut outbound = fresh(10);
    assert_eq!(send(&mut outbound, queued(Qos::AtLeastOnce, 4)), 5);
    assert_eq!(send(&mut fresh(1), queued(Qos::AtLeastOnce, 4)), 5);
    let same_id = queued(Qos::AtLeastOnce, 4 + u64::from(QUEUE_IDS));
    assert_eq!(outbound.decide(same_id), Decision::Wait);
    assert_eq!(outbound.acknowledged(5), Some("receipt"));
    assert_eq!(outbound.decide(same_id), Decision::Send(5));
    assert!(!outbound.is_changed() && outbound.saved().is_empty());
}

#[test]
fn qos_2_fills_the_window_until_its_pubcomp() {
    let mut outbound = fresh(1);
    let id = send(&mut outbound, queued(Qos::ExactlyOnce, 0));
    assert_eq!(outbound.acknowledged(id), None);
    assert_eq!(outbound.received(id), (true, Some("receipt")));
    assert_eq!(outbound.decide(queued(Qos::AtLeastOnce, 1)), Decision::Wait);
    outbound.completed(id);
    assert_eq!(
        outbound.decide(queued(Qos::AtLeastOnce, 1)),
        Decision::Send(2)
    );
}

#[test]
fn a_released_message_is_not_sent_again_even_two_connections_later() {
    let (mut outbound, offer) = (fresh(10), queued(Qos::ExactlyOnce, 0));
    let id = send(&mut outbound, offer);
    outbound.received(id);
    let (mut second, due) = Outbound::<&str>::resumed(10, outbound.saved());
    assert_eq!(due, [id]);
    second.completed(id);
    let (mut third, due) = Outbound::<&str>::resumed(10, second.saved());
    assert_eq!((due.len(), third.decide(offer)), (0, Decision::Skip));
    assert_eq!(
        [outbound.decide(offer), third.decide(offer)],
        [Decision::Skip; 2]
    );
}

#[test]
fn an_unanswered_message_is_resent_and_its_id_is_released_for_another() {
    let (mut outbound, offer) = (fresh(10), queued(Qos::ExactlyOnce, 0));
    let id = send(&mut outbound, offer);
    let resumed = || Outbound::<&str>::resumed(10, outbound.saved());
    assert_eq!(resumed().1, [0; 0]);
    assert_eq!(resumed().0.decide(offer), Decision::Send(id));

    let (mut second, other) = (resumed().0, Offer { mark: 1, ..offer });
    assert_eq!(second.decide(other), Decision::ReleaseFirst(id));
    assert_eq!(second.decide(other), Decision::Wait);
    let mut third = Outbound::<&str>::resumed(10, second.saved()).0;
    third.completed(id);
    assert_eq!(
        third.decide(offer),
        Decision::Send(id),
        "the client never said that it has the first one"
    );
}

#[test]
fn the_id_of_a_retained_message_is_released_at_the_resume() {
    let mut outbound = fresh(10);
    let offer = Offer {
        qos: Qos::ExactlyOnce,
        position: None,
        mark: 0,
    };
    let id = send(&mut outbound, offer);
    let (mut second, due) = Outbound::resumed(10, outbound.saved());
    assert_eq!(due, [id]);
    assert_ne!(send(&mut second, offer), id);
}

/// Sends a retained message, or a shared one with a payload of this size.
fn send_kept(
    outbound: &mut Outbound<&'static str>,
    qos: Qos,
    shared_bytes: Option<usize>,
) -> Resend {
    let id = send(
        outbound,
        Offer {
            qos,
            position: None,
            mark: 0,
        },
    );
    let copy = |bytes| {
        Copied::of(&Message {
            payload: vec![0; bytes].into(),
            ..Message::default()
        })
    };
    let resend = Resend {
        id,
        subscription: Subscription {
            qos: qos.number(),
            ..Subscription::default()
        },
        retain: false,
        topic: String::new(),
        mark: id.into(),
        copy: shared_bytes.map(copy),
    };
    outbound.keep(resend.clone());
    resend
}

#[test]
fn kept_deliveries_are_due_in_their_order_until_the_client_has_them() {
    let mut first = fresh(10);
    let [one, two] =
        [Qos::AtLeastOnce, Qos::ExactlyOnce].map(|qos| send_kept(&mut first, qos, None));
    let (mut second, releases) = Outbound::<&str>::resumed(1, first.saved());
    assert_eq!((second.next_due(), releases.len()), (Some(&one), 0));
    second.sent(
        one.id,
        Offer {
            qos: Qos::AtLeastOnce,
            position: None,
            mark: 0,
        },
        None,
    );
    second.keep(one.clone());
    assert_eq!(second.saved().resends, [one.clone(), two.clone()]);

    let mut third = Outbound::<&str>::resumed(10, second.saved()).0;
    third.acknowledged(one.id);
    assert_eq!(
        (third.received(two.id), third.next_due()),
        ((true, None), None)
    );
    assert_eq!(Outbound::<&str>::resumed(10, third.saved()).1, [two.id]);
}

#[test]
fn a_shared_message_counts_as_taken_until_its_queue_has_the_acknowledgement() {
    let mut first = fresh(10);
    let shared = send_kept(&mut first, Qos::ExactlyOnce, Some(COPIED_BYTES_MAX));
    assert!(!first.has_room_for_copy());
    let mut second = Outbound::<&str>::resumed(10, first.saved()).0;
    for outbound in [&mut first, &mut second] {
        outbound.received(shared.id);
        assert!(outbound.has_room_for_copy());
        assert_eq!(outbound.saved().shared_marks, [shared.mark]);
        outbound.completed(shared.id);
    }
    assert!(first.saved().is_empty());
    assert_eq!(second.saved().shared_marks, [shared.mark]);
}

#[test]
fn a_session_without_kept_deliveries_has_the_format_of_level_10() {
    let stored = r#"{"flights":[],"released_marks":[]}"#;
    assert_eq!(serde_json::to_string(&Saved::default()).unwrap(), stored);
    assert!(serde_json::from_str::<Saved>(stored).unwrap().is_empty());
}
