//! `/v1/vhosts/{vhost}/queues/{name}/details`: the settings in effect, and the bindings.

use api::admin::{QueueBinding, QueueDetails, QueueSetting};
use axum::Json;
use axum::extract::{Path, State};
use broker_queue_store::values::json;
use machine::metadata::image::Destination;
use machine::policy::Matcher;

use super::error::Failure;
use super::queue::{find, find_vhost};
use super::{Api, arguments};

pub(super) async fn queue(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<Json<QueueDetails>, Failure> {
    let (image, queue) = find(&api, &vhost, &name)?;
    let vhost = find_vhost(&image, &vhost)?;
    let policies = Matcher::new(vhost);
    let (own, held) = (queue.own_arguments(), policies.held_by_queue(&queue));
    let settings = policies
        .queue_arguments(&queue)
        .into_iter()
        .map(|(name, value)| {
            let policy = held
                .source_of(&name, &value)
                .filter(|_| own.get(&name) != Some(&value));
            QueueSetting {
                source: policy.map_or_else(
                    || "argument".to_owned(),
                    |(kind, policy)| format!("{kind} {}", policy.name),
                ),
                value: json::of(&value),
                name,
            }
        });
    let destination = Destination::Queue(queue.name.clone());
    let bindings = vhost.bindings.values().flat_map(|bindings| bindings.all());
    let bindings = bindings
        .filter(|binding| binding.destination == destination)
        .map(|binding| QueueBinding {
            exchange: binding.source.to_string(),
            routing_key: binding.routing_key.to_string(),
            arguments: arguments::to_json(&binding.arguments),
        });
    Ok(Json(QueueDetails {
        policy: held.user.as_ref().map(|policy| policy.name.to_string()),
        operator_policy: held.operator.as_ref().map(|policy| policy.name.to_string()),
        settings: settings.collect(),
        bindings: bindings.collect(),
    }))
}
