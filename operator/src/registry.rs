//! `Schema` and `EventContract` resources. The drift detection does not follow them, so each is looked at on an interval.

mod contract;
mod schema;

use std::time::{Duration, SystemTime};

use api::client::{self, Admin};
use crds::condition::Summary;
use kube::core::ObjectMeta;

use crate::declared::{Cause, Health, Report};
use crate::error::{Doing, Error, found};
use crate::plan::NEEDS_LEVEL;

const LEVEL: i16 = 9;
const INTERVAL: Duration = Duration::from_secs(30);
/// The first wait for a subject or a topic that another resource may be about to create.
const DEPENDENCY_INTERVAL: Duration = Duration::from_secs(2);

/// The summary of a resource whose cluster is below the feature level.
async fn needs_level(brokers: &Admin, kind: &str) -> Result<Option<Summary>, Error> {
    let features = found(brokers.features().await).doing("report the feature level")?;
    Ok(features.is_none_or(|features| features.level < LEVEL).then(|| {
        let message = format!("{kind} needs feature level {LEVEL}: upgrade the brokers, then set spec.featureLevel of the BrokerCluster");
        Cause::new(NEEDS_LEVEL, message).stalled()
    }))
}

struct Waiting {
    cause: Cause,
    again: Duration,
}

/// Each attempt writes an ownership record, so the wait grows with the age of the resource.
fn waiting_for(error: &client::Error, metadata: &ObjectMeta) -> Waiting {
    let created = metadata
        .creation_timestamp
        .as_ref()
        .map(|time| SystemTime::from(time.0));
    let age = created
        .and_then(|created| created.elapsed().ok())
        .unwrap_or_default();
    Waiting {
        cause: Cause::new("DependencyAbsent", error.to_string()),
        again: (age / 4).clamp(DEPENDENCY_INTERVAL, INTERVAL),
    }
}

/// `summary` is `None` for an object that the brokers lack.
fn report<S>(
    status: S,
    noun: &str,
    summary: Option<String>,
    waiting: Option<&Waiting>,
) -> Report<S> {
    let mut report = match summary {
        Some(summary) => Report::declared(status, Health::sound("the brokers have it"), summary),
        None => Report::absent(status, noun),
    };
    report.again = Some(INTERVAL);
    if let Some(Waiting { cause, again }) = waiting {
        (report.ready, report.again) = (Err(cause.clone()), Some(*again));
    }
    report
}
