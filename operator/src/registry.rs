//! `Schema` and `EventContract` resources. The drift detection does not follow them, so each is looked at on an interval.

mod contract;
mod schema;

use std::time::Duration;

use api::client::{self, Admin};
use crds::condition::Summary;

use crate::declared::{Cause, Health, Report};
use crate::error::{Doing, Error, found};
use crate::plan::NEEDS_LEVEL;

const LEVEL: i16 = 9;
const INTERVAL: Duration = Duration::from_secs(30);
/// Wait for a subject or a topic that another resource may be about to create.
const DEPENDENCY_INTERVAL: Duration = Duration::from_secs(2);

/// The summary of a resource whose cluster is below the feature level.
async fn needs_level(brokers: &Admin, kind: &str) -> Result<Option<Summary>, Error> {
    let features = found(brokers.features().await).doing("report the feature level")?;
    Ok(features.is_none_or(|features| features.level < LEVEL).then(|| {
        let message = format!("{kind} needs feature level {LEVEL}: upgrade the brokers, then set spec.featureLevel of the BrokerCluster");
        Cause::new(NEEDS_LEVEL, message).stalled()
    }))
}

fn waiting_for(error: &client::Error) -> Cause {
    Cause::new("DependencyAbsent", error.to_string())
}

/// `summary` is `None` for an object that the brokers lack.
fn report<S>(status: S, noun: &str, summary: Option<String>, waiting: Option<&Cause>) -> Report<S> {
    let mut report = match summary {
        Some(summary) => Report::declared(status, Health::sound("the brokers have it"), summary),
        None => Report::absent(status, noun),
    };
    report.again = Some(INTERVAL);
    if let Some(cause) = waiting {
        (report.ready, report.again) = (Err(cause.clone()), Some(DEPENDENCY_INTERVAL));
    }
    report
}
