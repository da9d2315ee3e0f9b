//! Checks the entity and the limits of a quota before they are stored. The refusals have Kafka's words.

use super::Kind;
use crate::metadata::quota::{Bound, Entity, Name};

/// The types of an entity's parts.
pub const USER: &str = "user";
pub const CLIENT_ID: &str = "client-id";
pub const IP: &str = "ip";

/// Each part is a type with a name, or with `None` for the default. The caller makes an address canonical.
pub fn entity<'a>(
    parts: impl Iterator<Item = (&'a str, Option<&'a str>)>,
) -> Result<Entity, String> {
    let mut entity = Entity::default();
    for (kind, name) in parts {
        let place = match kind {
            USER => &mut entity.user,
            CLIENT_ID => &mut entity.client_id,
            IP => &mut entity.ip,
            _ => {
                return Err(format!("Unhandled client quota entity type: {kind}"));
            }
        };
        *place = Some(match name {
            None => Name::Default,
            Some("") => return Err(format!("Empty {kind} not supported")),
            Some(name) => Name::Named(name.into()),
        });
    }
    if entity == Entity::default() {
        return Err("Invalid empty client quota entity".to_owned());
    }
    if entity.ip.is_some() && (entity.user.is_some() || entity.client_id.is_some()) {
        return Err("Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId".to_owned());
    }
    Ok(entity)
}

pub fn bound(entity: &Entity, key: &str, value: f64) -> Result<Bound, String> {
    let of_address = entity.ip.is_some();
    // Largest whole number that the limit may be, and what Kafka calls its type; `None` for fractions.
    let whole = match key {
        _ if of_address && key == Kind::Connection.key() => Some((f64::from(i32::MAX), "an INT")),
        _ if of_address => return Err(format!("Invalid configuration key {key}")),
        _ if key == Kind::Produce.key() || key == Kind::Fetch.key() => {
            Some((i64::MAX as f64, "a LONG"))
        }
        _ if key == Kind::Request.key() || key == Kind::Mutation.key() => None,
        _ => return Err(format!("Invalid configuration key {key}")),
    };
    /// What is nearer to a whole number than this is one.
    const FRACTION: f64 = 1e-6;

    match whole {
        _ if !value.is_finite() => Err(format!("Quota {key} must be a finite number")),
        _ if value <= 0.0 => Err(format!("Quota {key} must be greater than 0")),
        Some((max, kind)) if value > max => {
            Err(format!("Proposed value for {key} is too large for {kind}."))
        }
        Some(_) if (value - value.round()).abs() > FRACTION => {
            Err(format!("{key} cannot be a fractional value."))
        }
        Some(_) if value < FRACTION => Err(format!("Quota {key} must be greater than 0")),
        Some(_) => Ok(Bound(value.round())),
        _ => Ok(Bound(value)),
    }
}
