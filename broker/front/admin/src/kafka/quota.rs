//! `/v1/quotas`.

use std::net::IpAddr;

use api::admin::{Quota, QuotaChange};
use axum::Json;
use axum::extract::State;
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::quota::{Entity, Name};
use machine::quota::check::{self, CLIENT_ID, IP, USER};

use crate::Api;
use crate::error::{Body, Failure};

/// The longest client id that Kafka's protocol can carry.
const NAME_BYTES_MAX: usize = i16::MAX as usize;

pub(super) async fn list(State(api): State<Api>) -> Json<Vec<Quota>> {
    let image = api.image();
    Json(
        image
            .quotas
            .keys()
            .map(|entity| shown(&image, entity))
            .collect(),
    )
}

pub(super) async fn change(
    State(api): State<Api>,
    Body(change): Body<QuotaChange>,
) -> Result<Json<Quota>, Failure> {
    let entity = entity(&change).map_err(|why| Failure::invalid("entity", why))?;
    let mut changes = Vec::new();
    for (key, value) in change.limits {
        let bound = value
            .map(|value| check::bound(&entity, &key, value))
            .transpose();
        changes.push((key, bound.map_err(|why| Failure::invalid("limits", why))?));
    }
    api.submit(Command::AlterQuotas {
        entity: entity.clone(),
        changes,
    })
    .await?;
    Ok(Json(shown(&api.image(), &entity)))
}

fn entity(change: &QuotaChange) -> Result<Entity, String> {
    if change
        .entity
        .values()
        .flatten()
        .any(|name| name.len() > NAME_BYTES_MAX)
    {
        return Err(format!("a name has at most {NAME_BYTES_MAX} bytes"));
    }
    let parts = change
        .entity
        .iter()
        .map(|(kind, name)| (kind.as_str(), name.as_deref()));
    let mut entity = check::entity(parts)?;
    if let Some(Name::Named(text)) = &mut entity.ip {
        let address: IpAddr = text
            .parse()
            .map_err(|_| format!("'{text}' is not an IP address"))?;
        *text = address.to_canonical().to_string().into();
    }
    Ok(entity)
}

fn shown(image: &Image, entity: &Entity) -> Quota {
    let parts = [
        (USER, &entity.user),
        (CLIENT_ID, &entity.client_id),
        (IP, &entity.ip),
    ];
    let parts = parts.into_iter().filter_map(|(kind, name)| {
        let name = match name.as_ref()? {
            Name::Default => None,
            Name::Named(name) => Some(name.to_string()),
        };
        Some((kind.to_owned(), name))
    });
    let limits = image.quotas.get(entity).into_iter().flatten();
    Quota {
        entity: parts.collect(),
        limits: limits
            .map(|(key, bound)| (key.to_string(), bound.0))
            .collect(),
    }
}
