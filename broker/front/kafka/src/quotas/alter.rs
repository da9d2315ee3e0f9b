//! `AlterClientQuotas`.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use kafka_wire::messages::alter_client_quotas::{
    OpData, Request, RequestEntityData, RequestEntryData, Response, ResponseEntityData,
    ResponseEntryData,
};
use kafka_wire::{ErrorCode, Versions};
use machine::metadata::command::Command;
use machine::metadata::quota::{Bound, Entity, Name};
use machine::quota::check;
use tokio::time::Instant;

use super::address::resolve;
use crate::Front;
use crate::dispatch::{Answer, Call, Serve};
use crate::topics::{Failure, submit};

/// For all of a request, which carries no timeout: Kafka's default for admin calls. What is not begun by
/// then is not done.
const TIMEOUT: Duration = Duration::from_secs(60);

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 1);

    async fn serve(self, call: Call) -> Answer<Response> {
        let twice = twice(&self.entries);
        let deadline = Instant::now() + TIMEOUT;
        let mut entries = Vec::with_capacity(self.entries.len());
        for entry in &self.entries {
            let altered = alter(&call.front, entry, &twice, self.validate_only, deadline).await;
            let (code, message) = match altered {
                Ok(()) => (ErrorCode::None, None),
                Err(failure) => (failure.code, Some(failure.message.into())),
            };
            entries.push(ResponseEntryData {
                error_code: code.code(),
                error_message: message,
                entity: entry
                    .entity
                    .iter()
                    .map(|part| ResponseEntityData {
                        entity_type: part.entity_type.clone(),
                        entity_name: part.entity_name.clone(),
                    })
                    .collect(),
            });
        }
        Response {
            entries,
            ..Response::default()
        }
        .into()
    }
}

/// An entity as text, in Kafka's words.
fn shown(entity: &[RequestEntityData]) -> String {
    let parts: BTreeMap<&str, &str> = entity
        .iter()
        .map(|part| {
            let name = part.entity_name.as_deref();
            (&*part.entity_type, name.unwrap_or("null"))
        })
        .collect();
    let parts: Vec<String> = parts
        .iter()
        .map(|(kind, name)| format!("{kind}={name}"))
        .collect();
    format!("ClientQuotaEntity(entries={{{}}})", parts.join(", "))
}

/// Entities that a request names more than once.
fn twice(entries: &[RequestEntryData]) -> HashSet<String> {
    let mut counts: HashMap<String, usize> = HashMap::new();
    for entry in entries {
        *counts.entry(shown(&entry.entity)).or_default() += 1;
    }
    counts.retain(|_, count| *count > 1);
    counts.into_keys().collect()
}

async fn alter(
    front: &Front,
    entry: &RequestEntryData,
    twice: &HashSet<String>,
    validate_only: bool,
    deadline: Instant,
) -> Result<(), Failure> {
    let name = shown(&entry.entity);
    let mut keys = HashSet::new();
    if twice.contains(&name) || !entry.ops.iter().all(|op| keys.insert(&op.key)) {
        return Err(refused(format!("Ignoring duplicate entity {name}")));
    }
    let entity = entity(&entry.entity, deadline).await?;
    let changes = entry
        .ops
        .iter()
        .map(|op| Ok((op.key.to_string(), bound(&entity, op)?)))
        .collect::<Result<Vec<_>, Failure>>()?;
    if changes.is_empty() {
        return Ok(());
    }
    let command = Command::AlterQuotas { entity, changes };
    let left_ms = deadline
        .saturating_duration_since(Instant::now())
        .as_millis();
    if left_ms == 0 {
        return Err(Failure::new(
            ErrorCode::RequestTimedOut,
            "The request timed out before this quota was altered; ask for fewer at a time.",
        ));
    }
    let left_ms = i32::try_from(left_ms).unwrap_or(i32::MAX);
    submit(front, command, left_ms, validate_only)
        .await
        .map(drop)
}

fn refused(text: impl Into<String>) -> Failure {
    Failure::new(ErrorCode::InvalidRequest, text)
}

async fn entity(parts: &[RequestEntityData], deadline: Instant) -> Result<Entity, Failure> {
    let parts = parts
        .iter()
        .map(|part| (&*part.entity_type, part.entity_name.as_deref()));
    let mut entity = check::entity(parts).map_err(refused)?;
    if let Some(Name::Named(host)) = &entity.ip {
        let address = resolve(host, deadline).await?;
        entity.ip = Some(Name::Named(address.to_string().into()));
    }
    Ok(entity)
}

/// The limit that one line sets; `None` takes it back, whatever its name.
fn bound(entity: &Entity, op: &OpData) -> Result<Option<Bound>, Failure> {
    if op.remove {
        return Ok(None);
    }
    check::bound(entity, &op.key, op.value)
        .map(Some)
        .map_err(refused)
}
