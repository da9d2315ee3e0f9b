//! `/v1/log-dirs`.

use api::admin::{LogDir, LogDirs, ReplicaSize};
use axum::Json;
use axum::extract::State;
use broker_runtime::disk::Disk;
use serde::Deserialize;

use super::partition::topic_named;
use super::remote::{Question, ask_all};
use crate::Api;
use crate::error::{Failure, Params};

#[derive(Deserialize)]
pub(super) struct Only {
    topic: Option<String>,
}

pub(super) async fn list(
    State(api): State<Api>,
    Params(Only { topic }): Params<Only>,
) -> Result<Json<LogDirs>, Failure> {
    survey(&api, topic).await.map(Json)
}

pub(super) async fn survey(api: &Api, topic: Option<String>) -> Result<LogDirs, Failure> {
    if let Some(name) = &topic {
        topic_named(&api.image(), name)?;
    }
    let (dirs, unanswered) = ask_all(api, &Question::LogDir { topic }).await;
    Ok(LogDirs { dirs, unanswered })
}

pub(super) fn here(api: &Api, only: Option<&str>) -> LogDir {
    let (image, config) = (api.image(), &api.parts.config);
    let mut replicas = Vec::new();
    for (id, replica) in api.parts.kafka.roster.all() {
        if let Some(topic) = image.topics.get(&id.topic)
            && only.is_none_or(|name| *name == *topic.name)
        {
            replicas.push(ReplicaSize {
                topic: topic.name.to_string(),
                partition: id.partition,
                bytes: replica.status().size_bytes,
            });
        }
    }
    replicas.sort();
    let disk = Disk::holding(&config.log_dir).ok();
    LogDir {
        broker: config.node_id.0,
        path: config.log_dir.display().to_string(),
        total_bytes: disk.as_ref().map(|disk| disk.total_bytes),
        free_bytes: disk.map(|disk| disk.free_bytes),
        replicas,
    }
}
