use model::batch::txn::Producer;

use super::super::testing::{batch, in_epoch};
use super::*;

fn survey(log_end: i64, source: std::ops::Range<i64>) -> Survey {
    Survey {
        log_end: Offset(log_end),
        source: SourceEnds {
            start: Offset(source.start),
            stable: Offset(source.end),
            end: Offset(source.end),
        },
        ..Survey::default()
    }
}

fn fetched(batches: Vec<Batch>) -> Entries {
    Entries {
        batches,
        ..Entries::default()
    }
}

fn bases(run: &Run) -> Vec<i64> {
    run.batches
        .iter()
        .map(|of| of.header.base_offset.0)
        .collect()
}

#[test]
fn a_truncation_needs_the_word_of_an_epoch_or_a_refused_fetch() {
    let lost = Some(Halt::Truncated(Offset(7)..Offset(10)));
    assert!(Cursor::new(&survey(10, 0..7)).is_ok());
    let refused = Survey {
        was_out_of_range: true,
        ..survey(10, 0..7)
    };
    assert_eq!(Cursor::new(&refused).err(), lost);
    let regrown = Survey {
        epoch_end: Some(Offset(7)),
        ..survey(10, 0..50)
    };
    assert_eq!(Cursor::new(&regrown).err(), lost);
}

#[test]
fn only_a_new_mirror_skips_to_the_start_of_its_source() {
    let missed = |from| Some(Halt::Overtaken(Offset(from)..Offset(20)));
    assert_eq!(
        Cursor::new(&survey(0, 20..30)).unwrap().fetch_offset(),
        Offset(20)
    );
    assert!(Cursor::new(&survey(20, 20..30)).is_ok());
    assert_eq!(Cursor::new(&survey(10, 20..30)).err(), missed(10));
    let seen_empty = Survey {
        first_start: Some(Offset(0)),
        ..survey(0, 20..30)
    };
    assert_eq!(Cursor::new(&seen_empty).err(), missed(0));
}

#[test]
fn a_source_that_starts_inside_a_batch_gives_all_of_it() {
    let mut cursor = Cursor::new(&survey(0, 21..22)).unwrap();
    let run = cursor
        .advance(fetched(vec![batch(20, &["a", "b"])]), &[])
        .unwrap();
    assert_eq!((run.from, bases(&run)), (Offset(0), vec![20]));
}

#[test]
fn an_emptied_source_gives_its_end_once() {
    let mut cursor = Cursor::new(&survey(0, 20..20)).unwrap();
    let run = cursor.advance(Entries::default(), &[]).unwrap();
    assert_eq!((bases(&run), run.epochs), (vec![19], vec![]));
    assert!(is_placeholder(&run.batches[0].header));
    assert!(
        cursor
            .advance(Entries::default(), &[])
            .unwrap()
            .batches
            .is_empty()
    );
}

#[test]
fn the_last_batch_is_fetched_again_and_compared() {
    let last = batch(8, &["a=1", "b=1"]);
    let known = Survey {
        last: Some(last.header),
        ..survey(10, 0..15)
    };
    let mut cursor = Cursor::new(&known).unwrap();
    assert_eq!(cursor.fetch_offset(), Offset(9));
    assert!(cursor.doubted(&[batch(8, &["a=1", "b=2"])]).is_some());
    assert!(cursor.doubted(&[batch(12, &["c=1"])]).is_none());
    let batches = vec![batch(3, &["x"]), last, batch(12, &["c=1"])];
    assert!(cursor.doubted(&batches).is_none());
    let run = cursor.advance(fetched(batches), &[]).unwrap();
    assert_eq!((bases(&run), cursor.fetch_offset()), (vec![12], Offset(13)));
}

#[test]
fn a_batch_across_the_end_or_beyond_the_source_is_not_taken() {
    let advance = |batch| {
        Cursor::new(&survey(10, 0..15))
            .unwrap()
            .advance(fetched(vec![batch]), &[])
    };
    assert_eq!(
        advance(batch(9, &["a", "b"])),
        Err(Halt::Differs(Offset(9)).into())
    );
    assert!(matches!(
        advance(batch(900, &["a"])),
        Err(Trouble::Damaged(_))
    ));
}

#[test]
fn each_new_epoch_is_noted_and_a_run_has_few() {
    let note = |epoch, start| SourceEpoch {
        epoch,
        start: Offset(start),
    };
    let mut cursor = Cursor::new(&survey(1, 0..99)).unwrap();
    // A former leader has noted epoch 9 for a batch that neither side has kept.
    let known = [note(3, 0), note(9, 2)];
    let run = cursor.advance(fetched(vec![in_epoch(3, 1), in_epoch(3, 2)]), &known);
    assert_eq!(run.unwrap().epochs, [note(3, 2)]);
    let many = (4..20).map(|n| in_epoch(n, n.into())).collect();
    let run = cursor.advance(fetched(many), &[note(3, 0)]).unwrap();
    assert_eq!((bases(&run), run.epochs.len()), (vec![4, 5, 6, 7], 4));
}

#[test]
fn a_partial_batch_raises_the_size_of_the_next_fetch() {
    let mut cursor = Cursor::new(&survey(0, 0..1)).unwrap();
    let partial = Entries {
        partial_bytes: Some(9 << 20),
        ..Entries::default()
    };
    cursor.advance(partial, &[]).unwrap();
    assert_eq!(cursor.bytes_max, 9 << 20);
}

#[test]
fn a_transaction_that_stays_open_only_here_stops_the_mirror() {
    let open = Some(Open {
        producer: Producer { id: 1, epoch: 0 },
        first_offset: Offset(4),
    });
    let look =
        |cursor: &mut Cursor| (0..5).try_for_each(|_| cursor.check_transaction(open, Offset(10)));
    let mut cursor = Cursor::new(&survey(10, 0..10)).unwrap();
    cursor.source.stable = Offset(4);
    assert_eq!(look(&mut cursor), Ok(()));
    (cursor.source.stable, cursor.source.end) = (Offset(11), Offset(11));
    assert_eq!(look(&mut cursor), Ok(()));
    (cursor.source.stable, cursor.source.end) = (Offset(10), Offset(10));
    assert_eq!(look(&mut cursor), Err(Halt::MarkerMissed(Offset(4))));
}
