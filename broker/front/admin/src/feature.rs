//! `/v1/features`: the level `millrace.version`.

use api::admin::{ErrorCode, FeatureLevel, Features};
use axum::Json;
use axum::extract::State;
use machine::metadata::command::Command;
use machine::metadata::image::Image;

use super::Api;
use super::error::{Body, Failure};

pub(super) async fn show(State(api): State<Api>) -> Json<Features> {
    Json(features(&api.image()))
}

pub(super) async fn raise(
    State(api): State<Api>,
    Body(FeatureLevel { level }): Body<FeatureLevel>,
) -> Result<Json<Features>, Failure> {
    let image = api.image();
    if level < image.level.0 {
        let message = format!(
            "the cluster is at level {}, and a level is never lowered",
            image.level.0
        );
        return Err(Failure::invalid("level", message));
    }
    if let Some(behind) = image.brokers.values().find(|b| b.levels.max < level) {
        let (id, max) = (behind.id, behind.levels.max);
        let message = format!(
            "broker {id} supports levels up to {max}; upgrade it before the level becomes {level}"
        );
        return Err(Failure::new(ErrorCode::Conflict, message));
    }
    if level > image.level.0 {
        let registrations = image.registrations();
        api.submit(Command::FinalizeLevel {
            level,
            registrations,
        })
        .await?;
    }
    Ok(Json(features(&api.image())))
}

fn features(image: &Image) -> Features {
    let supported = image.brokers.values().map(|broker| broker.levels.max).min();
    Features {
        level: image.level.0,
        supported: supported.unwrap_or(image.level.0),
    }
}
