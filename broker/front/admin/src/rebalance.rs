//! Rebalances, cordons, and the removal of a broker.

use api::admin::{
    Cordon, ErrorCode, Holdings, NAMES_MAX, Rebalance, RebalancePlan, RebalanceRequest,
};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use machine::metadata::command::Command;
use machine::metadata::rebalance::Request;
use machine::placement::{holdings, voters};
use model::BrokerId;

use super::Api;
use super::error::{Body, Failure};

const ID_BYTES_MAX: usize = 253;
/// An id may be cordoned before its broker registers, such as that of a pod which never started.
const UNREGISTERED_MAX: usize = 1000;

pub(super) async fn show(State(api): State<Api>) -> Result<Json<Rebalance>, Failure> {
    Ok(Json(api.parts.rebalancer.status().await?))
}

pub(super) async fn start(
    State(api): State<Api>,
    Body(RebalanceRequest { dry_run, id }): Body<RebalanceRequest>,
) -> Result<Json<RebalancePlan>, Failure> {
    if id.as_ref().is_some_and(|id| id.len() > ID_BYTES_MAX) {
        return Err(Failure::invalid(
            "id",
            format!("an id has at most {ID_BYTES_MAX} bytes"),
        ));
    }
    let command = Command::Rebalance(Request::Start { id });
    api.image().admits(&command)?;
    let plan = api.parts.rebalancer.preview().await;
    if !dry_run {
        api.submit(command).await?;
    }
    Ok(Json(plan))
}

pub(super) async fn cancel(State(api): State<Api>) -> Result<StatusCode, Failure> {
    submit(&api, Request::Cancel).await
}

pub(super) async fn cordon(
    State(api): State<Api>,
    Body(cordon): Body<Cordon>,
) -> Result<StatusCode, Failure> {
    let image = api.image();
    let voters = api.parts.metadata.voters();
    let mut brokers: Vec<BrokerId> = cordon.brokers.into_iter().map(BrokerId).collect();
    brokers.retain(|id| !image.cordoned.contains(id));
    if let Some(id) = brokers.iter().find(|id| id.0 < 0) {
        return Err(Failure::invalid(
            "brokers",
            format!("{id} is not a broker id"),
        ));
    }
    let unregistered = image
        .cordoned
        .iter()
        .chain(&brokers)
        .filter(|id| !image.brokers.contains_key(*id));
    if unregistered.count() > UNREGISTERED_MAX {
        let message =
            format!("more than {UNREGISTERED_MAX} cordoned ids would name no registered broker");
        return Err(Failure::invalid("brokers", message));
    }
    if brokers.is_empty() {
        return Ok(StatusCode::NO_CONTENT);
    }
    voters::check_cordon(&image, &voters, &brokers)
        .map_err(|why| Failure::new(ErrorCode::Conflict, why))?;
    submit(&api, Request::Cordon { brokers }).await
}

pub(super) async fn uncordon(
    State(api): State<Api>,
    Path(id): Path<i32>,
) -> Result<StatusCode, Failure> {
    submit(
        &api,
        Request::Uncordon {
            broker: BrokerId(id),
        },
    )
    .await
}

pub(super) async fn holdings(
    State(api): State<Api>,
    Path(id): Path<i32>,
) -> Result<Json<Holdings>, Failure> {
    // A disk may be deleted on the strength of this answer, so it must not come from a stale image.
    let caught_up = tokio::time::timeout(
        super::SUBMIT_TIMEOUT,
        api.parts.metadata.catch_up_together(),
    );
    caught_up
        .await
        .map_err(|_| broker_metadata::Unavailable)??;
    let (image, voters, broker) = (api.image(), api.parts.metadata.voters(), BrokerId(id));
    let held = holdings::Holdings::of(&image, broker);
    let mut names = holdings::irreplaceable(&image, &voters, broker);
    let irreplaceable = names.len();
    names.truncate(NAMES_MAX);
    Ok(Json(Holdings {
        broker: id,
        registered: image.brokers.contains_key(&broker),
        cordoned: image.cordoned.contains(&broker),
        partitions: held.partitions,
        shards: held.shards,
        queues: held.queues,
        voter: voters.contains(&broker),
        irreplaceable,
        irreplaceable_names: names,
    }))
}

pub(super) async fn remove_broker(
    State(api): State<Api>,
    Path(id): Path<i32>,
) -> Result<StatusCode, Failure> {
    let (broker, voters) = (BrokerId(id), api.parts.metadata.voters());
    let in_use = |message: String| Err(Failure::new(ErrorCode::InUse, message));
    if voters.contains(&broker) {
        return in_use(format!(
            "broker {id} is a metadata voter; cordon it and wait until it is empty"
        ));
    }
    // The last cordon must outlast the shrinking of the quorum, which depends on it.
    if voters::surplus(&api.image(), &voters).is_some() {
        return in_use("the metadata quorum is still shrinking; try again".to_owned());
    }
    submit(&api, Request::RemoveBroker { broker }).await
}

async fn submit(api: &Api, request: Request) -> Result<StatusCode, Failure> {
    api.submit(Command::Rebalance(request)).await?;
    Ok(StatusCode::NO_CONTENT)
}
