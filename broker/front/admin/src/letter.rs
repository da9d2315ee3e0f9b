//! `/v1/dead-letters`.

use std::sync::Arc;

use api::admin::{
    DeadLetterCount, DeadLetterQueue, DeadLetterTopic, LetterJob, LetterJobSpec, LetterPage,
    LetterSearch, LetterStore,
};
use axum::extract::{Path, State};
use axum::{Extension, Json};
use broker_dead_letters::has_dead_letters;
use broker_stats::letters::dead_letter_queues;
use futures::stream::{self, StreamExt as _};
use machine::metadata::security::Mandate;
use serde::Deserialize;

use super::Api;
use super::error::{Body, Failure, Params};
use super::offsets::check_level;

const COUNTED_AT_ONCE: usize = 32;

#[derive(Deserialize)]
pub(super) struct Within {
    vhost: Option<String>,
}

pub(super) async fn topics(State(api): State<Api>) -> Result<Json<Vec<DeadLetterTopic>>, Failure> {
    check_level(&api, "millrace dlq")?;
    let image = api.image();
    let policies = image.failure_policies.iter();
    let groups: std::collections::BTreeMap<&str, &str> = policies
        .map(|(group, policy)| (policy.dead_letter_topic.as_str(), &**group))
        .collect();
    let names = image
        .topic_names
        .keys()
        .filter(|name| has_dead_letters(&image, name));
    let counting: Vec<_> = names
        .map(|name| {
            count(
                &api,
                name.to_string(),
                groups.get(&**name).map(|group| (*group).to_owned()),
            )
        })
        .collect();
    Ok(Json(
        stream::iter(counting)
            .buffered(COUNTED_AT_ONCE)
            .collect()
            .await,
    ))
}

pub(super) async fn queues(State(api): State<Api>) -> Result<Json<Vec<DeadLetterQueue>>, Failure> {
    check_level(&api, "millrace dlq")?;
    let (figures, image) = (api.parts.survey.figures().await, api.image());
    let mut all = Vec::new();
    for (vhost, of) in &image.vhosts {
        all.extend(dead_letter_queues(of).into_keys().map(|name| {
            let figures = figures
                .queues
                .get(&**vhost)
                .and_then(|queues| queues.get(name));
            DeadLetterQueue {
                queue: name.to_owned(),
                vhost: vhost.to_string(),
                count: figures.map(|of| DeadLetterCount {
                    records: of.ready.cast_signed(),
                    oldest_seconds: of.oldest_seconds,
                }),
            }
        }));
    }
    Ok(Json(all))
}

pub(super) async fn search(
    State(api): State<Api>,
    Path(name): Path<String>,
    Params(within): Params<Within>,
    Body(search): Body<LetterSearch>,
) -> Result<Json<LetterPage>, Failure> {
    api.parts
        .dead_letters
        .search(store(&api, name, within)?, search)
        .await
        .map(Json)
        .map_err(Failure)
}

pub(super) async fn jobs(
    State(api): State<Api>,
    Path(name): Path<String>,
    Params(within): Params<Within>,
) -> Result<Json<Vec<LetterJob>>, Failure> {
    api.parts
        .dead_letters
        .jobs(store(&api, name, within)?)
        .await
        .map(Json)
        .map_err(Failure)
}

pub(super) async fn start(
    State(api): State<Api>,
    Path((name, id)): Path<(String, String)>,
    Params(within): Params<Within>,
    mandate: Option<Extension<Arc<Mandate>>>,
    Body(spec): Body<LetterJobSpec>,
) -> Result<Json<LetterJob>, Failure> {
    let mandate = mandate.map(|Extension(mandate)| mandate);
    api.parts
        .dead_letters
        .start_job(store(&api, name, within)?, id, spec, mandate)
        .await
        .map(Json)
        .map_err(Failure)
}

pub(super) async fn cancel(
    State(api): State<Api>,
    Path((name, id)): Path<(String, String)>,
    Params(within): Params<Within>,
) -> Result<Json<LetterJob>, Failure> {
    api.parts
        .dead_letters
        .cancel_job(store(&api, name, within)?, id)
        .await
        .map(Json)
        .map_err(Failure)
}

async fn count(api: &Api, topic: String, group: Option<String>) -> DeadLetterTopic {
    DeadLetterTopic {
        count: api.parts.dead_letters.count(&topic).await,
        topic,
        group,
    }
}

fn store(api: &Api, name: String, Within { vhost }: Within) -> Result<LetterStore, Failure> {
    check_level(api, "millrace dlq")?;
    Ok(LetterStore { name, vhost })
}
