#![allow(clippy::unwrap_used)]

use super::*;

#[derive(Clone, Copy)]
struct Client {
    unconfirmed: usize,
    window: usize,
}

impl Sender for Client {
    fn unconfirmed(&self) -> usize {
        self.unconfirmed
    }

    fn window(&self) -> usize {
        self.window
    }
}

const BUSY: Client = Client {
    unconfirmed: 1,
    window: 300,
};

const CONFIRMED: Client = Client {
    unconfirmed: 0,
    ..BUSY
};

fn frames(publishes: usize, acks: usize, others: usize) -> Frames {
    Frames {
        publishes,
        acks,
        others,
    }
}

/// A policy whose first backoff is over.
fn established(now: Instant) -> Policy {
    let mut policy = Policy::default();
    for _ in 0..BACKOFF_FIRST {
        policy.read(frames(1, 0, 0), &BUSY, now);
        assert_eq!(policy.hold(), None);
    }
    policy
}

fn mark_after(frames: Frames, client: Client) -> Option<usize> {
    let now = Instant::now();
    let mut policy = established(now);
    policy.read(frames, &client, now);
    policy.hold().map(|hold| hold.mark_bytes)
}

/// How many of `reads` reads start a hold, if each brings `frames`.
fn holds(policy: &mut Policy, frames: Frames, reads: u32) -> u32 {
    let mut holds = 0;
    for _ in 0..reads {
        policy.read(frames, &BUSY, Instant::now());
        holds += u32::from(policy.hold().is_some());
    }
    holds
}

#[test]
fn a_publisher_is_held_only_while_it_has_unconfirmed_publishes() {
    assert_eq!(mark_after(frames(1, 0, 0), CONFIRMED), None);
    let now = Instant::now();
    let mut policy = established(now);
    policy.read(frames(1, 0, 0), &BUSY, now);
    policy.woken(&BUSY, now);
    assert_eq!(policy.hold().unwrap().mark_bytes, MARK_BYTES_MAX);
    policy.woken(&CONFIRMED, now);
    assert_eq!(policy.hold(), None);
}

#[test]
fn a_publisher_at_its_own_pace_is_held_beyond_its_confirms_until_the_time_is_up() {
    let (mut policy, mut now) = (Policy::default(), Instant::now());
    // The first read shows its window. Reads at 5,000/s follow for 120 ms.
    for unconfirmed in std::iter::once(100).chain([2; 600]) {
        now += Duration::from_micros(200);
        policy.read(
            frames(1, 0, 0),
            &Client {
                unconfirmed,
                ..BUSY
            },
            now,
        );
    }
    policy.woken(&CONFIRMED, now);
    assert_eq!(policy.hold().unwrap().until, now + HOLD_MAX);
    policy.woken(&CONFIRMED, now + HOLD_MAX);
    assert_eq!(policy.hold(), None);
}

#[test]
fn a_hold_ends_when_its_time_is_up_however_slow_the_disk_is() {
    for first in [frames(1, 0, 0), frames(0, 1, 0)] {
        let now = Instant::now();
        let mut policy = established(now);
        policy.read(first, &BUSY, now);
        policy.woken(&BUSY, now + HOLD_MAX / 2);
        assert_eq!(policy.hold().unwrap().until, now + HOLD_MAX);
        policy.woken(&BUSY, now + HOLD_MAX);
        assert_eq!(policy.hold(), None);
    }
}

#[test]
fn a_consumer_is_held_for_a_quarter_of_its_window() {
    let mark = |window| mark_after(frames(0, 1, 0), Client { window, ..BUSY });
    assert_eq!(mark(1), None);
    assert_eq!(mark(4 * FRAMES_MIN - 1), None);
    assert_eq!(mark(300), Some(75 * ACK_BYTES));
    assert_eq!(mark(usize::MAX), Some(MARK_BYTES_MAX));
}

#[test]
fn a_client_that_mixes_methods_is_not_held() {
    for mixed in [frames(9, 9, 0), frames(9, 0, 1), frames(0, 9, 1)] {
        assert_eq!(mark_after(mixed, BUSY), None);
    }
}

#[test]
fn poor_holds_become_rare_and_good_ones_go_on() {
    let mut policy = established(Instant::now());
    assert_eq!(holds(&mut policy, frames(FRAMES_MIN, 0, 0), 100), 100);
    let few = frames(FRAMES_MIN - 1, 0, 0);
    assert!(holds(&mut policy, few, 2 * BACKOFF_MAX) <= 14);
    assert_eq!(holds(&mut policy, few, 10 * BACKOFF_MAX), 10);
    holds(&mut policy, frames(FRAMES_MIN, 0, 0), BACKOFF_MAX);
    assert_eq!(holds(&mut policy, frames(FRAMES_MIN, 0, 0), 100), 100);
}

#[test]
fn a_hold_that_gathers_another_kind_of_frame_is_poor() {
    let now = Instant::now();
    for (second, is_useful) in [(frames(0, 20, 0), true), (frames(20, 0, 0), false)] {
        let mut policy = established(now);
        assert!(!policy.read(frames(0, 1, 0), &BUSY, now));
        assert_eq!(policy.read(second, &BUSY, now), is_useful);
    }
}
