//! A ledger feeds an inbox while its leaders die. A dead leader's proposal is lost, or is applied late.

use model::TopicId;

use super::*;
use crate::quorum::ledgers::stamp_for;
use crate::quorum::source::{Feed, Part};

const EVENTS: u128 = 100_000;
const BATCH: usize = 2_000;

/// What the feeder and the writer of one leader do next, by that member's state.
fn proposals(leader: &mut Shard, source: &[u128], inbox: &mut Vec<Event>) -> Vec<Command> {
    let state = leader.state.ledgers[&LEDGER].inbox.clone();
    for ((_, offset), (position, _)) in &state.unwritten {
        if *offset == inbox.len() as u64 {
            inbox.push(
                stamp_for(LEDGER, &leader.body(*position).unwrap())
                    .unwrap()
                    .event,
            );
        }
    }
    let from = leader
        .state
        .sources
        .get(&LEDGER)
        .and_then(|fed| fed.cursors.get(&0).copied());
    let start = from.unwrap_or(0);
    let messages: Vec<_> = (start..)
        .zip(
            source[start as usize..]
                .iter()
                .take(BATCH)
                .copied()
                .map(message),
        )
        .collect();
    let part = Part {
        partition: 0,
        from,
        to: start + messages.len() as i64,
        messages,
    };
    let (committed, end) = (state.committed[0], inbox.len() as u64);
    let requests = [
        Request::InboxWritten { partition: 0, end },
        Request::Committed {
            partition: 0,
            from: committed,
            to: end,
            events: inbox[committed as usize..].to_vec(),
        },
        Request::JournalWritten { end: u64::MAX },
    ];
    let calls = requests.map(|request| {
        Command::Ledger(Call {
            ledger: LEDGER,
            request,
            messages: Vec::new(),
        })
    });
    let feed = Command::Feed(Feed {
        queue: LEDGER,
        topic: TopicId::default(),
        parts: vec![part],
    });
    std::iter::once(feed).chain(calls).collect()
}

#[test]
fn the_inbox_and_the_receipts_hold_each_event_once() {
    let delivery = Delivery::Inbox {
        group: "g".to_owned(),
        from: "t".to_owned(),
        inbox: "i".to_owned(),
        partitions: 1,
    };
    let (mut group, mut dice) = (Group::of(delivery, u64::MAX), dice(3));
    let copy = |number: u128| number.is_multiple_of(10).then_some(number / 2);
    let source: Vec<u128> = (0..EVENTS)
        .flat_map(|number| std::iter::once(number).chain(copy(number)))
        .collect();
    let (mut inbox, mut late, mut applied_late) = (Vec::new(), Vec::new(), 0);
    let counts = |group: &Group| group.members[0].shard.state.ledgers[&LEDGER].journal.counts;
    while counts(&group).iter().sum::<u64>() < source.len() as u64 {
        assert!(group.log.len() < 2_000, "the ledger makes no progress");
        let leader = &mut group.members[dice() as usize % 3].shard;
        for command in proposals(leader, &source, &mut inbox) {
            match dice() % 8 {
                0 => {}
                1 => late.push(command),
                _ => drop(group.apply(&command)),
            }
        }
        if let Some(command) = late.pop_if(|_| dice().is_multiple_of(2)) {
            group.apply(&command);
            applied_late += 1;
        }
        group.disturb(dice());
    }
    assert!(applied_late > 10);
    assert!(
        inbox
            .iter()
            .map(|event| event.id.parse::<u128>().unwrap())
            .eq(0..EVENTS)
    );
    assert_eq!(counts(&group), [100_000, 10_000, 0, 0, 0]);
    let ledger = &group.members[0].shard.state.ledgers[&LEDGER];
    assert_eq!((ledger.horizon.receipts(), ledger.pending), (100_000, 0));
    group.assert_equal_members();
}
