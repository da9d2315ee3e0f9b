use super::*;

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
