use super::*;

const WAIT: Duration = Duration::from_secs(16);

/// Publishes up to this number, each with its own as sequence number.
fn publish(publishes: &mut Publishes, up_to: u64) {
    let next = publishes.first + publishes.open.len() as u64;
    for seq in next..=up_to {
        publishes.open(Open {
            channel: ChannelId(1),
            seq: Some(seq),
            hosts: 1,
            refused: false,
        });
    }
}

fn told(events: Vec<Event>) -> Vec<(u64, bool)> {
    let confirms = events.into_iter().flat_map(|event| match event {
        Event::Confirmed { confirms, .. } => confirms,
        other => panic!("{other:?}"),
    });
    confirms.map(|confirm| (confirm.seq, confirm.ack)).collect()
}

#[test]
fn what_waits_for_too_long_is_refused_once_and_not_before() {
    let mut publishes = Publishes::new();
    publishes.wait_at_most(WAIT);
    let began = Instant::now();
    let at = |seconds| began + Duration::from_secs(seconds);
    publishes.sent(at(0));
    assert_eq!(publishes.due(), None, "nothing is open");
    publish(&mut publishes, 3);
    publishes.sent(at(0));
    publish(&mut publishes, 5);
    publishes.sent(at(10));
    let mut events = Vec::new();
    publishes.close(&[2], true, &mut events);
    publishes.give_up(at(16), &mut events);
    assert_eq!(told(std::mem::take(&mut events)), [(2, true)]);
    assert_eq!(publishes.due(), Some(at(17)));
    publishes.give_up(at(17), &mut events);
    assert_eq!(told(std::mem::take(&mut events)), [(1, false), (3, false)]);
    // Their host answers after all.
    publishes.close(&[1, 3, 4, 5], true, &mut events);
    assert_eq!(told(events), [(4, true), (5, true)]);
    assert_eq!(publishes.due(), None);
}

#[test]
fn many_short_turns_are_timed_together() {
    let mut publishes = Publishes::new();
    publishes.wait_at_most(WAIT);
    let began = Instant::now();
    for number in 1..=16_000 {
        publish(&mut publishes, number);
        publishes.sent(began + Duration::from_millis(number));
    }
    assert!(publishes.parts.len() <= 17, "{}", publishes.parts.len());
}

#[test]
fn the_ring_of_a_burst_is_freed_with_its_last_outcome() {
    let mut publishes = Publishes::new();
    publish(&mut publishes, 10_000);
    let all: Vec<u64> = (1..=10_000).collect();
    publishes.close(&all, true, &mut Vec::new());
    assert_eq!(publishes.open.capacity(), 0);
}
