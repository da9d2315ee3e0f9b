use machine::metadata::command::Command;

use super::*;
use crate::testing::Broker;

const GRACE: Duration = Duration::from_secs(5);

#[tokio::test(flavor = "multi_thread")]
async fn only_transient_queues_go_and_only_after_a_whole_grace_without_their_home() {
    let broker = Broker::new();
    broker.declare("transient", false, &[]).await;
    broker.declare("durable", true, &[]).await;
    let id = broker.metadata.this_broker();
    let present = broker.metadata.image();
    let mut fenced = Image::clone(&present);
    let epoch = present.brokers[&id].epoch;
    fenced.apply(Command::FenceBroker { id, epoch }, 0, present.index + 1);

    let (mut absences, began) = (Absences::default(), Instant::now());
    for (second, image, expected) in [
        (0, &fenced, vec![]),
        (4, &fenced, vec![]),
        (5, &*present, vec![]),
        (6, &fenced, vec![]),
        (10, &fenced, vec![]),
        (11, &fenced, vec!["transient"]),
    ] {
        let now = began + Duration::from_secs(second);
        absences.follow([id].into_iter(), image, now);
        let overdue = absences.overdue(image, GRACE, now);
        let names: Vec<&str> = overdue.iter().map(|queue| &*queue.name).collect();
        assert_eq!(names, expected, "after {second} s");
    }
}
