use machine::queue::{Config, Kind};

use super::*;
use crate::host;
use crate::message::Message;
use crate::testing::message;

/// Limited to 20 messages and 10,000 bytes, with so many small ones.
fn queue(ready: u64, delayed: u64) -> Machine {
    let config = Config {
        length_max: Some(20),
        length_bytes_max: Some(10_000),
        ..Config::new(Kind::Quorum)
    };
    let mut machine = Machine::new(config, 0);
    for position in 0..ready + delayed {
        let message = Message {
            delay_ms: (position >= ready).then_some(60_000),
            ..message("small")
        };
        let arrival = host::arrival(position, &(&message).into(), machine.config());
        machine.enqueue(0, arrival, &mut Vec::new());
    }
    assert_eq!(machine.ready_len(), ready);
    machine
}

/// How many messages of that size one command brings.
fn taken(machine: &Machine, is_recall: bool, bytes: usize) -> usize {
    let rooms = std::iter::successors(Room::of(machine, Volume::default(), is_recall), |room| {
        room.after(bytes)
    });
    rooms.skip(1).count()
}

#[test]
fn what_waits_for_its_time_takes_room_too() {
    assert_eq!(taken(&queue(4, 0), true, 1), 6);
    assert_eq!(taken(&queue(4, 15), true, 1), 0);
    assert_eq!(taken(&queue(0, 11), false, 1), 9);
}

#[test]
fn a_message_beyond_the_share_of_bytes_comes_only_into_an_empty_queue() {
    assert_eq!(taken(&queue(1, 0), true, 2_000), 2);
    assert_eq!(taken(&queue(1, 0), true, 9_000), 0);
    assert_eq!(taken(&queue(0, 0), true, 9_000), 1);
}

#[test]
fn unconfirmed_dead_letters_take_room_too() {
    let fits = |messages, bytes| {
        let room = Room::of(&queue(0, 0), Volume { messages, bytes }, false);
        room.and_then(|room| room.after(100)).is_some()
    };
    assert_eq!(
        [fits(19, 9_900), fits(20, 0), fits(1, 9_901)],
        [true, false, false]
    );
}
