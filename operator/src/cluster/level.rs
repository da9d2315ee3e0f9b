//! Raises the cluster's feature level to `spec.featureLevel`.

use api::admin::Features;
use crds::broker_cluster::{BrokerClusterStatus, RollPhase};

use super::pass::Pass;
use super::view::View;
use crate::desk::Note;
use crate::error::{Doing, Error, found};

/// The first level at which brokers move replicas by themselves.
const MOVES: i32 = 9;
/// The highest level of release 0.1.0, whose admin API does not tell the level.
const RELEASED: i32 = 8;

#[derive(Debug, PartialEq, Eq)]
enum Next {
    Reached,
    AwaitBrokers,
    Raise,
    Unsupported,
}

/// `settled`: every broker runs the spec's image and is ready. A raise cannot be undone, so it waits for that.
fn next(wanted: i32, features: Option<Features>, settled: bool) -> Next {
    match features {
        Some(features) if i32::from(features.level) >= wanted => Next::Reached,
        _ if !settled => Next::AwaitBrokers,
        Some(features) if i32::from(features.supported) >= wanted => Next::Raise,
        _ => Next::Unsupported,
    }
}

/// Also writes the levels into the status. Runs after the roll's step.
pub(super) async fn step(pass: &mut Pass<'_>, view: &View) -> Result<(), Error> {
    let Some(admin) = &view.admin else {
        return Ok(());
    };
    let features = match found(admin.features().await) {
        // The broker that was asked may be the one that the roll has just stopped.
        Err(e) if e.is_transient() && pass.object.spec.feature_level.is_none() => return Ok(()),
        answer => answer.doing("tell their feature level")?,
    };
    pass.status.feature_level = features.map(|f| f.level.into());
    pass.status.supported_feature_level = features.map(|f| f.supported.into());
    let Some(wanted) = pass.object.spec.feature_level.filter(|_| !pass.is_paused()) else {
        return Ok(());
    };
    let roll = pass.status.roll.as_ref();
    let settled = roll.is_some_and(|r| r.phase == RollPhase::Idle && r.done >= r.total)
        && pass.status.upgrade.is_none();
    match (next(wanted, features, settled), features) {
        (Next::Reached, _) => {}
        // The window may be days away, and the cluster is ready meanwhile.
        _ if super::upgrade::pending(&pass.status).is_some() => {}
        (Next::AwaitBrokers, _) => {
            let message =
                format!("level {wanted} waits until every broker is up to date and ready");
            pass.working("RaisingFeatureLevel", message);
        }
        (Next::Raise, _) => {
            let raised = admin
                .raise_level(wanted.try_into().unwrap_or(i16::MAX))
                .await;
            pass.status.feature_level = Some(raised.doing("raise the feature level")?.level.into());
            let message = format!("raised the feature level to {wanted}");
            pass.took(Note::normal("FeatureLevelRaised", message)).await;
        }
        (Next::Unsupported, None) => return Err(too_old("spec.featureLevel")),
        (Next::Unsupported, Some(Features { supported, .. })) => {
            return Err(Error::Stalled {
                reason: "FeatureLevelUnsupported",
                message: format!(
                    "spec.featureLevel: the brokers support levels up to {supported}, not {wanted}: lower it, or set a newer spec.image"
                ),
            });
        }
    }
    Ok(())
}

/// The brokers lack the routes that `what` needs.
pub(super) fn too_old(what: &str) -> Error {
    Error::Stalled {
        reason: "BrokersTooOld",
        message: format!(
            "{what} needs brokers of feature level {MOVES}, and these support at most level {RELEASED}: set a newer spec.image and spec.featureLevel: {MOVES}"
        ),
    }
}

/// Advice for a refused move, if the level is the cause.
pub(super) fn advice(status: &BrokerClusterStatus) -> Option<&'static str> {
    let is_too_low = status.feature_level.is_some_and(|level| level < MOVES);
    is_too_low.then_some("set spec.featureLevel: 9")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_level_rises_only_when_every_broker_is_settled_and_supports_it() {
        let at = |level, supported| Some(Features { level, supported });
        for (features, settled, expected) in [
            (at(9, 9), false, Next::Reached),
            (at(10, 10), true, Next::Reached),
            (at(8, 9), true, Next::Raise),
            (at(8, 9), false, Next::AwaitBrokers),
            (at(8, 8), false, Next::AwaitBrokers),
            (at(8, 8), true, Next::Unsupported),
            (None, false, Next::AwaitBrokers),
            (None, true, Next::Unsupported),
        ] {
            assert_eq!(next(9, features, settled), expected, "{features:?}");
        }
    }
}
