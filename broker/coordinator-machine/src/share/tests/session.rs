//! Epochs, partitions and bounds of share sessions.

use super::*;

fn key(member: &str) -> SessionKey {
    SessionKey {
        group: "g".into(),
        member: member.into(),
    }
}

#[test]
fn each_request_needs_the_next_epoch_and_each_fetch_starts_one_partition_further() {
    let mut sessions = Sessions::new(1);
    assert_eq!(
        sessions.advance(&key("a"), 1, &[], &[]).unwrap_err(),
        SessionError::NotFound
    );
    sessions.open(key("a"), &[place(0), place(1)], ()).unwrap();
    assert_eq!(
        sessions.advance(&key("a"), 2, &[], &[]).unwrap_err(),
        SessionError::WrongEpoch(1)
    );
    let session = sessions.advance(&key("a"), 1, &[place(2)], &[]).unwrap();
    assert_eq!(session.rotated(), [0, 1, 2].map(place));
    // An acknowledgement.
    sessions.advance(&key("a"), 2, &[], &[]).unwrap();
    let session = sessions.advance(&key("a"), 3, &[], &[place(1)]).unwrap();
    assert_eq!(session.rotated(), [2, 0].map(place));
}

#[test]
fn a_full_broker_takes_no_new_member_but_lets_one_start_again() {
    let mut sessions = Sessions::new(1);
    sessions.open(key("a"), &[], 1).unwrap();
    assert_eq!(
        sessions.open(key("b"), &[], 2).unwrap_err(),
        SessionError::LimitReached
    );
    assert_eq!(
        sessions.open(key("a"), &[], 3).unwrap().unwrap().attached,
        1
    );
    sessions.close(&key("a"));
    assert!(sessions.open(key("b"), &[], 4).is_ok());
}
