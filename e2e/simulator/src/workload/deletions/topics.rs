//! A write races with the deletion of an empty topic.

use model::Offset;
use model::batch::Builder;
use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use super::{Deletion, ROUNDS_MAX, pause, race};
use crate::check::{self, ensure};
use crate::client::admin;
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::writer::Writer;
use crate::client::kafka::{Client, Error, Partition};
use crate::world::{Phase, World};

const VALUE: &[u8] = b"racing";

struct Round {
    partition: Partition,
    deletion: Deletion,
    write: Result<i64, Error>,
}

pub(super) async fn run(world: &World) {
    let mut rounds = Vec::new();
    for number in (0..ROUNDS_MAX).take_while(|_| world.is_loading()) {
        rounds.extend(play(world, &format!("conditional-{number}")).await);
        pause(world).await;
    }
    world.await_phase(Phase::Reading).await;
    for round in rounds {
        round.judge(world).await;
    }
}

/// `None` if the topic is not ready in time.
async fn play(world: &World, name: &str) -> Option<Round> {
    let (cluster, path) = (&world.cluster, format!("/v1/topics/{name}"));
    let partitions = random::within(1..=2);
    // A repeated request could create the topic again after its deletion.
    let body = json!({"partitions": partitions, "replication_factor": 3});
    admin::try_once(cluster, "PUT", &path, &body).await.ok()?;
    let partition = Partition {
        topic: name.into(),
        index: random::below(partitions) as i32,
    };
    let mut client = Client::new(cluster, "producer");
    time::timeout(client.timeout, client.offsets(&partition, Uncommitted)).await?;
    let mut batch = Builder::new(Offset(0));
    batch.push(time::wall_ms(), None, Some(VALUE));
    let conditions = random::pick(&["if_empty=true", "if_empty=true&if_unused=true"]);
    let path = format!("{path}/delete?{conditions}");
    let (deletion, write) = race(
        async {
            admin::try_once(cluster, "POST", &path, &Value::Null)
                .await
                .into()
        },
        client.produce(&partition, batch.build().expect("it has a record")),
    )
    .await;
    trace::note(
        "deletions",
        format_args!("{partition} answers the write with {write:?}"),
    );
    check::count(format!("deletions: a topic's deletion is {deletion:?}"));
    ensure!(
        deletion != Deletion::Done || write.is_err(),
        "a conditional deletion takes no acknowledged write",
        "{partition} is deleted with the record {write:?}"
    );
    Some(Round {
        partition,
        deletion,
        write,
    })
}

impl Round {
    async fn judge(self, world: &World) {
        let Self {
            partition,
            deletion,
            write,
        } = self;
        let path = format!("/v1/topics/{}", partition.topic);
        let exists = admin::ask(&world.cluster, "GET", &path, &Value::Null)
            .await
            .is_ok();
        match (deletion, write) {
            (Deletion::Done, _) => {
                return ensure!(!exists, "a deletion lasts", "{partition} exists");
            }
            (Deletion::Unknown, Err(_)) => return,
            (Deletion::Refused, _) => ensure!(
                exists,
                "a refused deletion changes nothing",
                "{partition} is gone"
            ),
            (Deletion::Unknown, Ok(_)) => ensure!(
                exists,
                "a conditional deletion takes no acknowledged write",
                "{partition} is deleted with the record {write:?}"
            ),
        }
        // The topic takes writes again.
        let mut writer = Writer::new(&world.cluster, &partition).await;
        writer.write(b"key", b"later", &[]).await;
        let mut client = Client::new(&world.cluster, "reader");
        let (_, records) = client.read_all(&partition, Uncommitted).await;
        let first = records.first().and_then(|record| record.value.as_deref());
        ensure!(
            write.is_err() || first == Some(VALUE),
            "a refused deletion changes nothing",
            "{partition} has {records:?}"
        );
    }
}
