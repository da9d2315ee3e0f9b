//! The lag of declared groups that have no commit.

use machine::metadata::group::START_FROM;
use machine::metadata::image::ConfigResource;
use machine::metadata::owner::{Kind, Owned, Owner};

use super::*;

/// The group `g` is declared with `topics`. The topic `t` has one partition, and `u` has two.
fn declaring(topics: &[&str]) -> Image {
    let mut image = image();
    let topic = command::Command::CreateTopic {
        name: "u".to_owned(),
        id: TopicId(Uuid::from_u128(8)),
        assignment: Assignment::Manual(vec![vec![BrokerId(0)]; 2]),
        configs: Vec::new(),
    };
    image.apply(topic, 0, 4);
    let object = Owned {
        kind: Kind::Group,
        vhost: String::new(),
        name: "g".to_owned(),
    };
    let owner = Owner {
        installation: "local".to_owned(),
        namespace: String::new(),
        name: "g".to_owned(),
        uid: "g".to_owned(),
        created: false,
    };
    let manifest = serde_json::json!({ "spec": { "topics": topics } }).to_string();
    image.owners.insert(object.clone(), owner.into());
    image.applied = vec![(object, manifest.into())].into();
    image
}

fn start(image: Image, directory: &Path) -> Broker {
    Broker::start(&metadata::Handle::in_memory(BrokerId(0), image), directory)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_that_never_starts_is_behind_by_the_whole_topic() {
    let directory = tempfile::tempdir().unwrap();
    let broker = start(declaring(&["t", "missing"]), directory.path());
    broker.produce(10, clock::wall_ms() - 3_600_000).await;
    let late = broker.behind("g", 10).await;
    assert_eq!(
        (&*late.summary.state, late.partitions[0].committed),
        ("Dead", -1)
    );
    assert!(late.summary.lag_seconds.unwrap() >= 3_600.0);
    let lag = r#"millrace_group_lag_records{group="g",topic="t",partition="0"} 10"#;
    assert!(broker.metrics().contains(lag));
    let is_stalled = |group: &Group| group.summary.risk.stalled_seconds > 0.0;
    broker
        .measured(|groups| groups.iter().any(is_stalled))
        .await;
    assert_eq!(
        broker.coordinators.coordinator_of("g"),
        Ok(Some(BrokerId(0)))
    );
    assert!(broker.coordinators.measured("g").await.unwrap().is_some());

    // Another group creates the offsets topic.
    broker.submit("other", commit(1)).await;
    let is_late = |group: &Group| group.summary.lag_records == 10;
    (broker.measured(|groups| groups.len() == 2 && groups.iter().any(is_late))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn partitions_without_a_commit_count_beside_those_with_one() {
    let directory = tempfile::tempdir().unwrap();
    let broker = start(declaring(&["t", "u"]), directory.path());
    broker.produce(10, clock::wall_ms()).await;
    broker.submit("g", commit(4)).await;
    let group = broker.behind("g", 6).await;
    let partitions = group.partitions.iter();
    let found: Vec<_> = partitions
        .map(|p| (&*p.topic, p.partition, p.committed))
        .collect();
    assert_eq!(found, [("t", 0, 4), ("u", 0, -1), ("u", 1, -1)]);
    assert_eq!(group.summary.state, "Empty");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_that_starts_at_the_end_has_no_lag_before_its_first_commit() {
    let (mut image, directory) = (declaring(&["t"]), tempfile::tempdir().unwrap());
    let latest = command::Command::AlterConfigs {
        resource: ConfigResource::Group("g".into()),
        changes: vec![(START_FROM.to_owned(), Some("latest".to_owned()))],
    };
    image.apply(latest, 0, 5);
    let broker = start(image, directory.path());
    broker.produce(10, clock::wall_ms()).await;
    let is_at_end = |group: &Group| {
        let partition = &group.partitions[0];
        (partition.end, partition.lag_records) == (Some(10), Some(0))
    };
    broker.measured(|groups| groups.iter().any(is_at_end)).await;
}
