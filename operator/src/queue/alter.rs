//! Overrides the arguments of an existing queue, for the operator and for local mode.

use std::time::Duration;

use api::admin::{self, Arguments, QueueOverrides};
use api::client::{Admin, Error};
use crds::queue::QueueSpec;
use tokio::time::{Instant, sleep};

use crate::plan::queue::{DEAD_LETTER_UNIT, UNITS, alteration};
use crate::plan::{NEEDS_LEVEL, Refusal, needs_level};

const CONVERSION_LEVEL: i16 = 10;

/// How long [`run`] waits for the end of a conversion.
const CONVERSION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub struct Altered {
    /// The changes made, as `name: have -> want`.
    pub changes: Vec<String>,
    pub refusals: Vec<Refusal>,
}

/// As [`step`], for a caller that does not come again. Waits for a conversion if some arguments can change only after it.
pub async fn run(
    brokers: &Admin,
    spec: &QueueSpec,
    queue: &mut admin::Queue,
    overridden_before: &[String],
) -> Result<Altered, Error> {
    let mut altered = step(brokers, spec, queue, overridden_before).await?;
    let postponed = alteration(spec, queue, overridden_before).postponed;
    if postponed.is_empty() || !altered.refusals.is_empty() {
        return Ok(altered);
    }
    let deadline = Instant::now() + CONVERSION_TIMEOUT;
    while queue.converting && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        *queue = brokers.queue(&queue.vhost, &queue.name).await?;
    }
    if queue.kind == admin::QueueKind::Quorum {
        let rest = step(brokers, spec, queue, overridden_before).await?;
        altered.changes.extend(rest.changes);
        altered.refusals = rest.refusals;
    } else {
        altered.changes.push(format!(
            "the first start after the end of the conversion sets {}",
            postponed.join(" and ")
        ));
    }
    Ok(altered)
}

/// Sets all overrides in one request. Only if the brokers refuse that, it finds the bad units by adding each alone.
/// Updates `queue` with each answer.
pub(crate) async fn step(
    brokers: &Admin,
    spec: &QueueSpec,
    queue: &mut admin::Queue,
    overridden_before: &[String],
) -> Result<Altered, Error> {
    let plan = alteration(spec, queue, overridden_before);
    let of_type = plan.conversion.and_then(|_| plan.changes.first().cloned());
    let (mut changes, mut refusals) = (plan.changes, plan.refusals);
    if let Some(wanted) = plan.overrides
        && let Err(error) = set(brokers, queue, wanted.clone()).await
    {
        let is_below_level = needs_level(&error);
        let whole = Refusal::by_brokers("arguments", error)?;
        if is_below_level {
            refusals.push(whole);
        } else {
            refusals.extend(set_units(brokers, spec, queue, &wanted).await?);
        }
        let left = alteration(spec, queue, &[]).changes;
        changes.retain(|change| !left.contains(change));
    }
    // After the overrides, which may remove what a quorum queue cannot keep.
    if let Some(is_wanted) = plan.conversion {
        match brokers
            .convert_queue(&queue.vhost, &queue.name, is_wanted)
            .await
        {
            Ok(answer) => *queue = answer,
            Err(error) => {
                refusals.push(conversion_refusal(brokers, error).await?);
                changes.retain(|change| Some(change) != of_type.as_ref());
            }
        }
    }
    Ok(Altered { changes, refusals })
}

/// Brokers of an older release lack the route. The API has no error code for a feature level that is too low, so this asks for the level.
async fn conversion_refusal(brokers: &Admin, error: Error) -> Result<Refusal, Error> {
    let is_below_level = match brokers.features().await {
        Ok(features) => features.level < CONVERSION_LEVEL,
        Err(failure) if failure.is_not_found() => true,
        Err(failure) => return Err(failure),
    };
    if is_below_level {
        return Ok(Refusal {
            field: "type",
            reason: NEEDS_LEVEL,
            message: format!(
                "converting a classic queue needs feature level {CONVERSION_LEVEL}: upgrade the brokers, then raise the level"
            ),
        });
    }
    Refusal::by_brokers("type", error)
}

async fn set_units(
    brokers: &Admin,
    spec: &QueueSpec,
    queue: &mut admin::Queue,
    wanted: &Arguments,
) -> Result<Vec<Refusal>, Error> {
    let mut refusals = Vec::new();
    for (unit_name, names) in UNITS {
        let mut overrides = queue.overrides.clone();
        let unit = wanted
            .iter()
            .filter(|(name, _)| names.contains(&name.as_str()));
        overrides.extend(unit.map(|(name, value)| (name.clone(), value.clone())));
        if overrides != queue.overrides
            && let Err(error) = set(brokers, queue, overrides).await
        {
            let is_untyped = names.iter().any(|name| spec.arguments.contains_key(*name));
            let field = if is_untyped { "arguments" } else { unit_name };
            refusals.push(Refusal::by_brokers(field, error)?);
            // The other units decide which messages die. Without their target those would be dropped.
            if unit_name == DEAD_LETTER_UNIT {
                break;
            }
        }
    }
    Ok(refusals)
}

async fn set(brokers: &Admin, queue: &mut admin::Queue, arguments: Arguments) -> Result<(), Error> {
    let overrides = QueueOverrides { arguments };
    *queue = brokers
        .override_queue(&queue.vhost, &queue.name, &overrides)
        .await?;
    let overrides = serde_json::json!(overrides.arguments);
    tracing::info!(step = "OverrideQueue", queue = queue.name, %overrides, "step taken");
    Ok(())
}
