#![allow(clippy::unwrap_used)]

use machine::metadata::feature::Levels;

use super::*;

const A: BrokerId = BrokerId(0);
const B: BrokerId = BrokerId(1);
const FENCED: BrokerId = BrokerId(2);

fn image() -> Image {
    let mut image = Image::genesis();
    for id in [A, B, FENCED] {
        let register = Command::RegisterBroker {
            id,
            incarnation: uuid::Uuid::from_u128(1),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: None,
            levels: Levels::BUILD,
        };
        let Reply::Registered { epoch } = image.apply(register, 0, image.index + 1) else {
            panic!("broker {id} is not registered");
        };
        if id != FENCED {
            image.apply(Command::UnfenceBroker { id, epoch }, 0, image.index + 1);
        }
    }
    image
}

#[test]
fn a_fenced_broker_is_waited_for_only_while_it_holds_a_lease() {
    let (image, now) = (image(), Instant::now());
    for left in [None, Some(LEASE / 4)] {
        let mut wait = Wait::new(&image, vec![A, B, FENCED], now);
        wait.applied(A, Answer::default(), now);
        assert_eq!(wait.deadline(&image, true), now + MAJORITY_TIMEOUT);
        assert_eq!(wait.deadline(&image, false), now + PATIENCE);
        let leases = left.map(|left| (FENCED, left)).into_iter().collect();
        wait.applied(B, Answer { index: 0, leases }, now);
        assert_eq!(wait.deadline(&image, true), now + left.unwrap_or_default());
    }
}

#[tokio::test(start_paused = true)]
async fn a_voter_reports_the_leases_that_it_may_have_granted() {
    let (_images, images) = watch::channel(Arc::new(image()));
    let server = Server::new(images, watch::channel(true).1);
    let leases = async || {
        let answer = server.call(A, Bytes::from_static(&[0; 8])).await;
        Answer::decode(answer).unwrap().leases
    };
    assert_eq!(leases().await, [A, B, FENCED].map(|id| (id, LEASE)));
    tokio::time::advance(LEASE * 2).await;
    assert_eq!(leases().await, []);
    server.call(FENCED, Bytes::from_static(&[0; 9])).await;
    tokio::time::advance(LEASE / 4).await;
    assert_eq!(leases().await, [(FENCED, LEASE / 4 * 3)]);
}

#[tokio::test(start_paused = true)]
async fn a_voter_without_its_log_grants_no_lease_in_time() {
    let (_images, images) = watch::channel(Arc::new(image()));
    let (completed, has_log) = watch::channel(false);
    let server = Server::new(images, has_log);
    let ask = || server.call(A, Bytes::from_static(&[0; 9]));
    let asked_at = Instant::now();
    ask().await;
    assert!(asked_at.elapsed() >= LEASE);
    let mut waiting = ask();
    assert!(futures::poll!(&mut waiting).is_pending());
    completed.send_replace(true);
    assert!(futures::poll!(&mut waiting).is_ready());
}
