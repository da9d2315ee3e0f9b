use bytes::Bytes;

use super::*;

fn message(body: char) -> Message {
    Message {
        body: Bytes::from(body.to_string()),
        ..Message::default()
    }
}

/// Tags and offsets count from 1.
fn deliver(window: &mut Window, bodies: &str, is_redelivered: bool) {
    for (tag, body) in (1_u8..).zip(bodies.chars()) {
        let arrival = Arrival {
            delivery: Delivery {
                tag: tag.into(),
                is_redelivered,
                message: message(body),
            },
            to_publish: Some(message(body)),
            offset: Some(tag.into()),
            charge: None,
        };
        window.push(arrival, Instant::now());
    }
}

fn send_all(window: &mut Window) -> String {
    std::iter::from_fn(|| Some(char::from(window.send_next()?.1.body[0]))).collect()
}

fn sent(bodies: &str) -> Window {
    let mut window = Window::default();
    deliver(&mut window, bodies, false);
    assert_eq!(send_all(&mut window), bodies);
    window
}

#[test]
fn one_ack_covers_only_the_confirmed_messages_at_the_front() {
    let mut window = sent("abcd");
    window.confirm(3, false, true);
    window.confirm(9, false, true);
    assert_eq!(window.take_finished(), None);
    window.confirm(2, true, true);
    assert_eq!(window.take_finished(), Some((3, 3)));
    assert_eq!((window.len(), window.next_offset), (1, Some(4)));
}

#[test]
fn refused_messages_are_published_again_in_their_order() {
    let mut window = sent("abc");
    assert!(window.confirm(3, false, false).has_nacked);
    window.mark_returned(&message('a'));
    assert!(window.confirm(2, true, true).has_returned);
    assert_eq!(window.take_finished(), None);
    assert_eq!(send_all(&mut window), "ac");
    window.confirm(5, true, true);
    assert_eq!(window.take_finished(), Some((3, 3)));
}

#[test]
fn a_return_holds_back_every_message_that_it_may_mean() {
    let mut window = sent("aba");
    window.mark_returned(&message('a'));
    window.confirm(3, true, true);
    assert_eq!(send_all(&mut window), "aa");
}

#[test]
fn a_lost_destination_gets_the_unconfirmed_messages_with_new_numbers() {
    let mut window = sent("ab");
    window.confirm(1, false, true);
    window.lose_destination();
    assert_eq!(window.send_next(), Some((1, &message('b'))));
}

#[test]
fn an_accepted_probe_is_not_published_when_its_original_comes_again() {
    let mut window = sent("aab");
    window.confirm(3, true, false);
    window.lose_source(true);
    assert_eq!(send_all(&mut window), "a");
    window.confirm(4, false, true);
    assert_eq!(window.take_finished(), None);
    assert_eq!((window.len(), window.next_offset), (0, Some(2)));
    deliver(&mut window, "aab", true);
    assert_eq!(window.take_finished(), Some((1, 1)));
    assert_eq!(send_all(&mut window), "ab");
}

#[test]
fn a_first_delivery_is_never_taken_for_a_copy() {
    let mut window = sent("a");
    window.lose_source(false);
    window.confirm(1, false, true);
    window.take_finished();
    deliver(&mut window, "a", false);
    deliver(&mut window, "a", true);
    assert_eq!(send_all(&mut window), "aa");
}

#[test]
fn the_offset_does_not_pass_a_message_that_went_back() {
    let mut window = sent("abc");
    window.confirm(3, false, true);
    window.confirm(2, true, false);
    assert_eq!(window.take_scattered(), [3]);
    window.lose_source(false);
    assert_eq!(window.take_finished(), None);
    assert_eq!((window.len(), window.next_offset), (0, Some(1)));
}

#[test]
fn only_an_exchange_may_keep_a_message_that_it_refuses() {
    let to = |exchange: &str, properties: &'static str| Message {
        exchange: exchange.into(),
        properties: Bytes::from(properties),
        ..message('a')
    };
    assert!(may_be_kept(&to("fan", ""), false));
    assert!(may_be_kept(&to("later", "..x-delay.."), true));
    assert!(!may_be_kept(&to("fan", ""), true));
    assert!(!sent("a").confirm(1, false, false).may_be_kept);
}
