use api::admin::{LetterAction, LetterFilter, LetterJobSpec};

use super::*;

fn job(id: &str, action: LetterAction) -> Box<Job> {
    let spec = LetterJobSpec {
        action,
        filter: LetterFilter::default(),
        limit: None,
        rate: None,
    };
    let shown = LetterJob {
        id: id.to_owned(),
        spec,
        state: LetterJobState::Waiting,
        created_ms: 0,
        total: 0,
        examined: 0,
        done: 0,
        refused: 0,
        message: None,
    };
    Box::new(Job {
        store: LetterStore {
            name: "dlq".to_owned(),
            vhost: None,
        },
        shown,
        topic: None,
        reserved: None,
        positions: Vec::new(),
        mandate: None,
        left: vec![(0, 3..9)],
        transfer: Transfer::default(),
    })
}

/// Through the stored form.
fn apply(scope: &mut Scope, writes: Writes) {
    for write in writes {
        let (slot, value) = serde_json::from_slice(&json(&write)).unwrap();
        scope.apply(slot, value);
    }
}

fn start(scope: &mut Scope, id: &str) -> Result<usize, Error> {
    let (_, writes) = scope.start(job(id, LetterAction::Replay))?;
    let count = writes.len();
    apply(scope, writes);
    Ok(count)
}

fn cancel(scope: &mut Scope, id: &str) {
    let (_, writes) = scope.cancel(id).unwrap();
    apply(scope, writes);
}

#[test]
fn an_id_starts_one_job_and_other_options_under_it_are_refused() {
    let mut scope = Scope::default();
    assert_eq!(
        [
            start(&mut scope, "a").unwrap(),
            start(&mut scope, "a").unwrap()
        ],
        [1, 0]
    );
    assert!(matches!(
        scope.start(job("a", LetterAction::Drop)),
        Err(Error::Conflict(_))
    ));
}

#[test]
fn progress_does_not_revive_a_cancelled_job() {
    let mut scope = Scope::default();
    start(&mut scope, "a").unwrap();
    cancel(&mut scope, "a");
    let mut running = job("a", LetterAction::Replay);
    (running.shown.state, running.shown.done) = (LetterJobState::Running, 5);
    let writes = scope.change(Change::Job(running));
    apply(&mut scope, writes);
    assert_eq!((scope.next_job(), scope.jobs[&0].shown.done), (None, 5));
}

#[test]
fn open_and_ended_jobs_are_bounded() {
    let mut scope = Scope::default();
    for id in 0..150 {
        start(&mut scope, &id.to_string()).unwrap();
        if id < 140 {
            cancel(&mut scope, &id.to_string());
        }
    }
    assert!(matches!(
        start(&mut scope, "one more"),
        Err(Error::Conflict(_))
    ));
    assert_eq!(
        (
            scope.jobs.len(),
            scope.next_job().unwrap().shown.id.as_str()
        ),
        (JOBS_MAX, "140")
    );
}

#[test]
fn settled_offsets_add_up_and_go_with_their_records() {
    let (mut scope, of) = (Scope::default(), TopicPartition::default());
    for change in [
        Change::Settle(of, vec![1, 5_000]),
        Change::Settle(of, vec![5_001]),
        Change::Prune(of, 4_500),
    ] {
        let writes = scope.change(change);
        apply(&mut scope, writes);
    }
    assert_eq!(
        [1, 5_000, 5_001].map(|offset| scope.settled[&of].contains(offset)),
        [false, true, true]
    );
    let writes = scope.garbage(|_| false, 0);
    apply(&mut scope, writes);
    assert!(scope.settled.is_empty());
}
