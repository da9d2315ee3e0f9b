//! The routes below `/config` and `/mode`.

use axum::routing::get;
use axum::{Json, Router};
use machine::access::acl::Operation;
use machine::metadata::registry::{Config, Mode, Outcome, Refusal, Request, Settings, name};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::body::Body;
use super::{Api, Call, Failure};
use broker_contract::registration::is_blank;

type Fields = Map<String, Value>;

pub(super) fn routes() -> Router<Api> {
    let config = get(config).put(set_config).delete(delete_config);
    let mode = get(mode).put(set_mode).delete(delete_mode);
    Router::new()
        .route("/config", config.clone())
        .route("/config/{subject}", config)
        .route("/mode", mode.clone())
        .route("/mode/{subject}", mode)
}

async fn config(call: Call) -> Result<Json<Value>, Failure> {
    let (scope, image) = (to_read(&call)?, call.current().await?);
    if needs_own(&call) && image.registry.own_settings(&scope).config.is_none() {
        return Err(Failure::new(
            40408,
            format!("Subject '{scope}' does not have subject-level compatibility configured"),
        ));
    }
    Ok(Json(shown(image.registry.config(&scope))))
}

async fn set_config(
    call: Call,
    Body(mut fields, _memory): Body<Fields>,
) -> Result<Json<Value>, Failure> {
    let scope = to_change(&call, true)?;
    let levels = "Invalid compatibility level. Valid values are none, backward, forward, full, backward_transitive, forward_transitive, and full_transitive";
    let config = Config {
        compatibility: take(&mut fields, "compatibility")
            .map_err(|()| Failure::new(42203, levels))?,
        policy: take(&mut fields, "compatibilityPolicy").map_err(|()| {
            Failure::new(
                42203,
                "Invalid compatibility policy. Valid values are strict, lenient and no_reuse",
            )
        })?,
        normalize: take(&mut fields, "normalize")
            .map_err(|()| Failure::new(400, "normalize is not true or false"))?,
    };
    if let Some((key, _)) = fields.iter().find(|(_, value)| !is_blank(value)) {
        let key: String = key.chars().take(64).collect();
        return Err(Failure::not_permitted(format!(
            "'{key}' is not supported; a config has compatibility, compatibilityPolicy and normalize"
        )));
    }
    let request = Request::Configure {
        scope: scope.clone(),
        config: Some(config),
    };
    call.change("SetSchemaConfig", &scope, request).await??;
    let mut echo = json!({"compatibility": config.compatibility, "compatibilityPolicy": config.policy, "normalize": config.normalize});
    drop_nulls(&mut echo);
    Ok(Json(echo))
}

async fn delete_config(call: Call) -> Result<Json<Value>, Failure> {
    let scope = to_change(&call, false)?;
    let request = Request::Configure {
        scope: scope.clone(),
        config: None,
    };
    let before = replaced(call.change("DeleteSchemaConfig", &scope, request).await??).config;
    let inherited = call.api.metadata.image().registry.config(&scope);
    Ok(Json(shown(existing(before, &call, scope)?.or(inherited))))
}

async fn mode(call: Call) -> Result<Json<Value>, Failure> {
    let (scope, image) = (to_read(&call)?, call.current().await?);
    if needs_own(&call) && image.registry.own_settings(&scope).mode.is_none() {
        return Err(Failure::new(
            40409,
            format!("Subject '{scope}' does not have subject-level mode configured"),
        ));
    }
    Ok(Json(json!({"mode": image.registry.mode(&scope)})))
}

async fn set_mode(
    call: Call,
    Body(mut fields, _memory): Body<Fields>,
) -> Result<Json<Value>, Failure> {
    let scope = to_change(&call, true)?;
    let mode: Option<Mode> = take(&mut fields, "mode").ok().flatten();
    let mode = mode.ok_or_else(|| {
        Failure::new(
            42204,
            "Invalid mode. Valid values are READWRITE, READONLY and IMPORT",
        )
    })?;
    if mode == Mode::Import {
        // An import chooses ids and GUIDs, which all subjects share.
        call.access
            .check(&call.api.metadata.image(), Operation::AlterConfigs, "")?;
    }
    let request = Request::SetMode {
        scope: scope.clone(),
        mode: Some(mode),
        is_forced: call.flag("force"),
    };
    call.change("SetSchemaMode", &scope, request).await??;
    Ok(Json(json!({"mode": mode})))
}

async fn delete_mode(call: Call) -> Result<Json<Value>, Failure> {
    let scope = to_change(&call, false)?;
    let request = Request::SetMode {
        scope: scope.clone(),
        mode: None,
        is_forced: false,
    };
    let before = replaced(call.change("DeleteSchemaMode", &scope, request).await??).mode;
    Ok(Json(json!({"mode": existing(before, &call, scope)?})))
}

/// Every user may read the defaults of a context and of the whole registry.
fn to_read(call: &Call) -> Result<String, Failure> {
    let scope = call.scope()?;
    if name::without_context(&scope).is_empty() {
        Ok(scope)
    } else {
        call.subject(Operation::Describe)
    }
}

fn to_change(call: &Call, adds: bool) -> Result<String, Failure> {
    let (scope, image) = (call.scope()?, call.api.metadata.image());
    call.access.check(&image, Operation::AlterConfigs, &scope)?;
    if adds {
        call.api.limits.check_settings(&image.registry, &scope)?;
    }
    Ok(scope)
}

fn needs_own(call: &Call) -> bool {
    call.segment("subject").is_some() && !call.flag("defaultToGlobal")
}

/// A subject must have had the setting that is deleted. The whole registry always has one.
fn existing<T: Default>(before: Option<T>, call: &Call, scope: String) -> Result<T, Refusal> {
    let default = || call.segment("subject").is_none().then(T::default);
    before
        .or_else(default)
        .ok_or(Refusal::UnknownSubject(scope))
}

fn replaced(outcome: Outcome) -> Settings {
    match outcome {
        Outcome::Replaced(before) => before,
        _ => Settings::default(),
    }
}

/// Names are taken in any case.
fn take<T: DeserializeOwned>(fields: &mut Fields, key: &str) -> Result<Option<T>, ()> {
    let value = match fields.remove(key).unwrap_or_default() {
        Value::String(name) => name.to_ascii_uppercase().into(),
        other => other,
    };
    serde_json::from_value(value).map_err(drop)
}

fn shown(config: Config) -> Value {
    let level = config.compatibility.unwrap_or_default();
    let mut shown = json!({"compatibilityLevel": level, "compatibilityPolicy": config.policy, "normalize": config.normalize});
    drop_nulls(&mut shown);
    shown
}

fn drop_nulls(object: &mut Value) {
    if let Value::Object(members) = object {
        members.retain(|_, value| !value.is_null());
    }
}
