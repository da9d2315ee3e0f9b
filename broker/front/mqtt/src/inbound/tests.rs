use super::*;

fn answers(inbound: &mut Inbound) -> Vec<(u16, bool)> {
    std::iter::from_fn(|| inbound.next_answer())
        .map(|answer| (answer.packet_id, !answer.reason.is_error()))
        .collect()
}

#[test]
fn acknowledgements_keep_the_order_of_the_publishes() {
    let mut inbound = Inbound::default();
    let [first, second, third] = [9, 8, 7].map(|id| inbound.enter(id, Qos::AtLeastOnce).unwrap());
    inbound.confirm(third);
    inbound.refuse(second, Reason::QUOTA_EXCEEDED, "full");
    assert_eq!(answers(&mut inbound), []);
    inbound.confirm(first);
    assert_eq!(answers(&mut inbound), [(9, true), (8, false), (7, true)]);
    assert!(!inbound.is_changed());
}

#[test]
fn an_id_of_qos_2_is_published_once_until_its_release() {
    let mut inbound = Inbound::default();
    let number = inbound.enter(1, Qos::ExactlyOnce).unwrap();
    assert_eq!(inbound.enter(1, Qos::ExactlyOnce), None);
    assert_eq!(inbound.received(), [0; 0]);
    inbound.confirm(number);
    assert_eq!(answers(&mut inbound), [(1, true), (1, true)]);
    assert!(inbound.is_changed());

    let mut resumed = Inbound::resumed(inbound.received());
    assert_eq!(resumed.enter(1, Qos::ExactlyOnce), None);
    assert_eq!(answers(&mut resumed), [(1, true)]);
    assert!(resumed.release(1) && resumed.is_changed());
    assert!(resumed.enter(1, Qos::ExactlyOnce).is_some());
}

#[test]
fn a_confirmed_id_is_received_although_it_gets_no_answer() {
    let mut inbound = Inbound::default();
    let [_, second, third] = [1, 2, 3].map(|id| inbound.enter(id, Qos::ExactlyOnce).unwrap());
    inbound.confirm(second);
    inbound.stop_answering();
    inbound.refuse(0, Reason::QUOTA_EXCEEDED, "full");
    inbound.confirm(third);
    assert_eq!(
        (
            answers(&mut inbound),
            inbound.received(),
            inbound.is_empty()
        ),
        (vec![], vec![2, 3], true)
    );
}

#[test]
fn the_repeat_of_a_refused_publish_is_refused_too() {
    let mut inbound = Inbound::default();
    let number = inbound.enter(1, Qos::ExactlyOnce).unwrap();
    inbound.enter(1, Qos::ExactlyOnce);
    inbound.refuse(number, Reason::QUOTA_EXCEEDED, "full");
    assert_eq!(answers(&mut inbound), [(1, false), (1, false)]);
    assert!(inbound.enter(1, Qos::ExactlyOnce).is_some());
}
