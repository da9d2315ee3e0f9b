//! `/api/vhosts`.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use broker_queue_store::values::json;
use broker_vhost::tracking::Which;
use machine::metadata::command::Command;
use machine::metadata::image::{Image, Vhost};
use machine::value::{Table, Value as Argument};
use serde_json::{Map, Value, json};

use super::body::Body;
use super::declared::Declared;
use super::grantee::Grantee;
use super::listing::Listing;
use super::merge::merge;
use super::publishes::Publishes;
use super::role::Administrator;
use super::scope::Scope;
use super::survey::Hosted;
use super::{Api, Failure, Visitor, node, permission, protection};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/vhosts", get(list))
        .route("/vhosts/{vhost}", get(show).put(put).delete(delete))
}

async fn list(
    scope: Scope,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let known = Vec::from_iter(scope.known_vhosts().map(|(_, vhost)| &**vhost));
    let counted = count(&api, known).await;
    let vhosts = scope.known_vhosts();
    listing.of(vhosts.map(|(name, vhost)| shown(&api, &scope.image, name, vhost, &counted)))
}

async fn show(
    visitor: Visitor,
    State(api): State<Api>,
    Path(name): Path<String>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let (image, vhost) = api.enter(&visitor, &name)?;
    let counted = count(&api, vec![&vhost]).await;
    let shown = shown(&api, &image, &name, &vhost, &counted);
    Ok(Json(listing.columns_of(shown)))
}

async fn count(api: &Api, vhosts: Vec<&Vhost>) -> (Hosted, Publishes) {
    tokio::join!(
        super::queue::with_streams(api, vhosts),
        api.survey.publishes()
    )
}

fn shown(
    api: &Api,
    image: &Image,
    name: &str,
    vhost: &Vhost,
    (hosted, publishes): &(Hosted, Publishes),
) -> Value {
    let totals = publishes.correct(name, vhost, hosted.totals(vhost));
    let brokers = image.brokers.keys();
    let state = |id| {
        if node::is_up(api, id) {
            "running"
        } else {
            "nodedown"
        }
    };
    let state: Map<String, Value> = brokers
        .map(|id| (node::name(image, *id), json!(state(*id))))
        .collect();
    let activity = json!({
        "cluster_state": state,
        "message_stats": totals.traffic(),
        "protected_from_deletion": vhost.about.get(protection::MARK).is_some_and(|mark| json::of(mark) == true),
    });
    merge(
        merge(definition(api, name, vhost), totals.messages()),
        activity,
    )
}

/// What was said of it.
pub(super) fn definition(api: &Api, name: &str, vhost: &Vhost) -> Value {
    let about = json::object(&vhost.about);
    let told = |name: &str, otherwise: Value| about.get(name).cloned().unwrap_or(otherwise);
    let (description, tags) = (told("description", json!("")), told("tags", json!([])));
    let queues = told(
        "default_queue_type",
        json!(api.front.config.queue_type_in(vhost).unwrap_or("classic")),
    );
    let mut metadata =
        json!({ "description": description, "tags": tags, "default_queue_type": queues });
    if let Some(mark) = about.get(protection::MARK) {
        metadata = merge(metadata, json!({ protection::MARK: mark }));
    }
    json!({
        "name": name,
        "description": description,
        "tags": tags,
        "default_queue_type": queues,
        "metadata": metadata,
        "tracing": told("tracing", json!(false)),
    })
}

async fn put(
    Administrator(visitor): Administrator,
    State(api): State<Api>,
    Path(vhost): Path<String>,
    body: Body,
) -> Result<Declared, Failure> {
    let declared = declare(&api, &vhost, &body).await?;
    if declared.is_new && api.image().users.contains_key(&*visitor.name) {
        // Whoever makes one may use it, as in RabbitMQ.
        let user = visitor.name;
        permission::grant_everything(&api, Grantee { vhost, user }).await?;
    }
    Ok(declared)
}

/// Makes a virtual host, or says of one that is there what its definition says. A definition may protect it
/// from deletion, but lifts no protection.
pub(super) async fn declare(api: &Api, name: &str, definition: &Body) -> Result<Declared, Failure> {
    let mut about = about(definition)?;
    let name = name.to_owned();
    let create = Command::CreateVhost { name: name.clone() };
    let declared = api.submit(create).await?.into();
    let image = api.image();
    let known = image.vhosts.get(&*name).map(|vhost| &vhost.about);
    if about.is_empty() {
        return Ok(declared);
    }
    if let Some(mark) = known.and_then(|known| known.get(protection::MARK)) {
        about
            .entry(protection::MARK.to_owned())
            .or_insert_with(|| mark.clone());
    }
    if known != Some(&about) {
        api.submit(Command::DescribeVhost { name, about }).await?;
    }
    Ok(declared)
}

/// What a definition says of itself, or in its `metadata`, as newer versions of RabbitMQ have it.
fn about(definition: &Body) -> Result<Table, Failure> {
    let mut about = Table::new();
    for of in [&definition.object("metadata"), definition] {
        let texts = [
            ("description", of.text("description")?),
            (
                "default_queue_type",
                queue_type(of.text("default_queue_type")?)?,
            ),
        ];
        for (name, text) in texts {
            if !text.is_empty() && text != "undefined" {
                about.insert(name.to_owned(), Argument::String(text.to_owned()));
            }
        }
        let tags = of.words("tags")?;
        if !tags.is_empty() {
            let tags = tags.into_iter().map(Argument::String);
            about.insert("tags".to_owned(), Argument::Array(tags.collect()));
        }
        for flag in ["tracing", protection::MARK] {
            if of.flag(flag)? {
                about.insert(flag.to_owned(), Argument::Bool(true));
            }
        }
    }
    Ok(about)
}

/// RabbitMQ also names a type by its module. A misspelt one would leave queues without replicas, and nobody told.
fn queue_type(given: &str) -> Result<&str, Failure> {
    let of_module = given.strip_prefix("rabbit_");
    let of_module = of_module.and_then(|rest| rest.strip_suffix("_queue"));
    match of_module.unwrap_or(given) {
        kind @ ("" | "undefined" | "classic" | "quorum" | "stream") => Ok(kind),
        _ => Err(Failure::bad_request(format!(
            "default_queue_type '{given}' is none of classic, quorum and stream"
        ))),
    }
}

/// With all that is in it; its connections are closed.
async fn delete(
    _: Administrator,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    protection::check(&api, &name).await?;
    let delete = Command::DeleteVhost { name: name.clone() };
    api.submit(delete).await?;
    let reason = format!("vhost '{name}' is deleted");
    let tracking = &api.front.tracking;
    tracking.close(Which::InVhost(name), &reason).await;
    Ok(StatusCode::NO_CONTENT)
}
