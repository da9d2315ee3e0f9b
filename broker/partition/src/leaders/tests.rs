#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use bytes::Bytes;
use model::batch::{Batch, Builder, hide};
use model::{BrokerId, Offset, TopicId, TopicPartition};
use uuid::Uuid;

use super::frame::{Answer, Notice, Question};
use super::waits::Waits;
use super::{Ends, Run};
use crate::Roster;

const PLACE: TopicPartition = TopicPartition {
    topic: TopicId(Uuid::from_u128(7)),
    partition: 3,
};

#[test]
fn what_brokers_ask_and_answer_survives_the_way() {
    let questions = [
        Question::Append(Bytes::from_static(b"batch")),
        Question::Read {
            from: Offset(5),
            bytes_max: 1 << 20,
            is_feed: false,
        },
        Question::Read {
            from: Offset(5),
            bytes_max: 1,
            is_feed: true,
        },
        Question::Ends,
        Question::Purged,
        Question::Time(-1),
        Question::Near(7),
    ];
    for question in questions {
        let decoded = Question::decode(question.encode(PLACE));
        assert_eq!(decoded, Ok((PLACE, question)));
    }
    let ends = Ends {
        start: Offset(1),
        end: Offset(9),
    };
    let answers = [
        Answer::Again,
        Answer::Appended,
        Answer::Broken,
        Answer::Purged(super::Purged {
            below: Offset(3),
            digest: 9,
        }),
        Answer::Refused("too large".to_owned()),
        Answer::StoreFailed("an object is missing".to_owned()),
        Answer::Read(Vec::new()),
        Answer::Read(vec![Bytes::from_static(b"batches")]),
        Answer::Ends(ends),
        Answer::Found(Offset(4)),
    ];
    for answer in answers {
        assert_eq!(Answer::decode(answer.encode()), Ok(answer));
    }
    let beyond = Offset(8);
    let partition = PLACE;
    for notice in [
        Notice::Waiting { partition, beyond },
        Notice::Moved { partition },
    ] {
        assert_eq!(Notice::decode(notice.encode()), Ok(notice));
    }
    for cut in 0..21 {
        let bytes = Question::Time(0).encode(PLACE).slice(..cut);
        assert!(Question::decode(bytes).is_err());
    }
    assert!(Answer::decode(Bytes::new()).is_err());
}

#[tokio::test]
async fn a_leader_is_told_once_that_somebody_waits() {
    let waits = Arc::new(Waits::default());
    let leader = BrokerId(1);
    let first = waits.join(PLACE, leader, Offset(5));
    assert_eq!(first.to_tell, Some(Offset(5)));
    let second = waits.join(PLACE, leader, Offset(6));
    assert_eq!(second.to_tell, None, "it tells of all beyond 5");
    let earlier = waits.join(PLACE, leader, Offset(4));
    assert_eq!(earlier.to_tell, Some(Offset(4)));
    let elsewhere = waits.join(PLACE, BrokerId(2), Offset(4));
    assert_eq!(elsewhere.to_tell, Some(Offset(4)));
    waits.moved(PLACE);
    for waiting in [first, second, earlier, elsewhere] {
        // It ends without a value.
        assert!(waiting.moved.await.is_err());
    }
}

#[tokio::test]
async fn a_run_begins_inside_its_first_batch_and_shows_no_markers() {
    let batch = |base: i64, values: &[&str]| {
        let mut builder = Builder::new(Offset(base));
        for value in values {
            builder.push(0, None, Some(value.as_bytes()));
        }
        builder.build().unwrap()
    };
    let hidden = Batch::parse(&batch(3, &["x", "y"])).unwrap();
    let read = vec![
        [batch(0, &["a", "b", "c"]), hide(&hidden.header)]
            .concat()
            .into(),
        batch(5, &["d"]),
    ];
    let run = Run::open(Offset(1), read, Roster::default().readers()).await;
    assert_eq!(
        (run.first_offset(), run.next_offset()),
        (Offset(0), Offset(6))
    );
    let records: Vec<_> = run.map(|r| (r.offset.0, r.value.unwrap())).collect();
    let expected = [(1, "b"), (2, "c"), (5, "d")];
    assert_eq!(records, expected.map(|(n, v)| (n, Bytes::from(v))));
}
