use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::queue::NEVER;

fn plain(position: u64, size: u32, enqueued_ms: i64) -> Message {
    Message {
        position,
        size,
        enqueued_ms,
        deadline_ms: NEVER,
        priority: 0,
        delivery_count: 0,
        acquired_count: 0,
        redelivered: false,
        group: 0,
    }
}

prop_compose! {
    fn any_message()(fields in any::<(u64, u32, i64, i64, u8, u32, u32, bool, u64)>()) -> Message {
        Message {
            deadline_ms: fields.3,
            priority: fields.4,
            delivery_count: fields.5,
            acquired_count: fields.6,
            redelivered: fields.7,
            group: fields.8,
            ..plain(fields.0, fields.1, fields.2)
        }
    }
}

fn backlog_of(messages: impl IntoIterator<Item = Message>) -> Backlog {
    let mut backlog = Backlog::default();
    for message in messages {
        backlog.push(message);
    }
    backlog
}

proptest! {
    #[test]
    fn any_messages_come_out_of_a_block_as_they_went_in(
        messages in vec(prop_oneof![any_message(), Just(plain(0, 0, 0))], 1..40),
    ) {
        prop_assert_eq!(Block::pack(&messages).map(|block| block.unpack()), Some(messages));
    }

    #[test]
    fn a_block_is_read_back_whole_or_not_at_all(messages in vec(any_message(), 1..4)) {
        let mut bytes = Vec::new();
        if let Some(block) = Block::pack(&messages) {
            block.encode(&mut bytes);
        }
        prop_assert_eq!(Block::decode(&mut &*bytes), Ok(messages));
        let (_, rest) = bytes.split_at(1);
        for len in [&[0][..], &[4], &[0xff, 0xff, 0xff, 0x7f]] {
            prop_assert!(Block::decode(&mut &*[len, rest].concat()).is_err());
        }
        while bytes.pop().is_some() {
            prop_assert!(Block::decode(&mut &*bytes).is_err());
        }
    }

    #[test]
    fn it_is_a_plain_queue_that_knows_its_oldest(
        rounds in vec((0..900_usize, 0..50_i64, 0..700_usize), 1..12),
    ) {
        let (mut backlog, mut model) = (Backlog::default(), VecDeque::new());
        let mut positions = 0..;
        for (pushes, enqueued_ms, pops) in rounds {
            for (position, later) in positions.by_ref().take(pushes).zip(0..) {
                let message = plain(position, 1, enqueued_ms + later / 100);
                backlog.push(message);
                model.push_back(message);
            }
            for _ in 0..pops {
                prop_assert_eq!(backlog.pop(), model.pop_front());
            }
            prop_assert_eq!(backlog.oldest_ms(), model.iter().map(|m| m.enqueued_ms).min());
            prop_assert!(backlog.iter().eq(model.iter().copied()));
            prop_assert_eq!(&backlog, &backlog_of(model.iter().copied()));
        }
    }
}

#[test]
fn messages_are_withdrawn_from_anywhere_until_none_is_left() {
    // Neither these positions nor the order of withdrawals ascend.
    let mut model: Vec<_> = (0..1_000).map(|n| plain(n * 7 % 1_000, 1, 0)).collect();
    let mut backlog = backlog_of(model.clone());
    for position in (0..1_000).map(|n| n * 13 % 1_000) {
        assert_eq!(backlog.withdraw(position), Some(plain(position, 1, 0)));
        assert_eq!(backlog.withdraw(position), None);
        model.retain(|message| message.position != position);
        assert_eq!(backlog.head(), model.first());
        assert!(backlog.iter().eq(model.iter().copied()));
    }
}

#[test]
fn a_message_costs_what_tells_it_from_the_one_before() {
    const MESSAGES: u32 = 100_000;
    const NOW_MS: i64 = 1_800_000_000_000;
    let bytes_each = |size: fn(u32) -> u32, after_ms: fn(u32) -> u32| {
        let message = |n: u32| plain(n.into(), size(n), NOW_MS + i64::from(after_ms(n)));
        let backlog = backlog_of((0..MESSAGES).map(message));
        let packed: usize = backlog.blocks.iter().map(Block::memory_bytes).sum();
        let whole = (backlog.head.capacity() + backlog.tail.capacity()) * size_of::<Message>();
        (packed + whole) as f64 / f64::from(MESSAGES)
    };
    assert!(bytes_each(|_| 100, |n| n / 20) < 1.0);
    assert!(bytes_each(|n| n * 7_919 % 4_000, |n| n * 10) < 4.0);
}

#[test]
fn the_bytes_of_a_block_are_those_that_snapshots_have() {
    let message = |position| Message {
        priority: 4,
        delivery_count: 5,
        acquired_count: 6,
        redelivered: true,
        group: 7,
        ..plain(position, 2, 3)
    };
    let bytes = [
        2, 24, 20, 0, 0, 4, 0, 0, 6, 0, 2, 8, 0, 0, 10, 0, 0, 12, 0, 0, 2, 0, 0, 14, 0, 0,
    ];
    assert_eq!(
        Block::decode(&mut &bytes[..]),
        Ok(vec![message(10), message(11)])
    );
}
