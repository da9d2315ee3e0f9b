//! The status of a `User`. Pure.

use std::time::Duration;

use api::admin;
use crds::broker_cluster::{BrokerCluster, SECURED};
use crds::condition::Finding;
use crds::user::{ACLS_NOT_ENFORCED, Binding, User, UserStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;

use super::sources::Obstacle;
use super::{Intent, Seen};
use crate::declared::{Declared, Health, Report};

/// Secrets are polled: a watch would need the right to list every Secret, and memory for all of them.
const SECRETS_INTERVAL: Duration = Duration::from_secs(60);
/// The same while a password comes from another Secret, or an obstacle may end.
const SOURCE_INTERVAL: Duration = Duration::from_secs(20);

pub(super) fn of(user: &User, seen: &Seen) -> Report<UserStatus> {
    let mut status = user.status.clone().unwrap_or_default();
    let Some(observed) = &seen.user else {
        return Report::absent(status, User::NOUN);
    };
    status.name = Some(observed.name.clone());
    let overlap_end = observed.previous_password_until_ms;
    status.previous_password_valid_until = overlap_end.and_then(|ms| time(ms / 1_000));
    let health = Health::sound("the brokers have the user");
    let mut report = Report::declared(status, health, summary(observed));
    if let Some(intent) = &seen.intent {
        add_secret(&mut report, user, intent);
    }
    report
}

fn add_secret(report: &mut Report<UserStatus>, user: &User, intent: &Intent) {
    let (status, held) = (&mut report.status, &intent.held);
    let name = user.secret_name();
    status.binding = intent.has_secret.then_some(Binding { name });
    status.password_changed_at = (held.password.as_ref()).and_then(|p| time(p.history.changed_at));
    let certificate = held.identity.as_ref().and_then(|i| i.inspect().ok());
    status.certificate_expires_at = certificate.and_then(|c| time(c.not_after));
    if let Some(Obstacle::Waiting(cause)) = &intent.obstacle {
        report.ready = Err(cause.clone());
    }
    report.findings.extend(intent.warning.clone());
    let has_source = user.password_source().is_some() || intent.obstacle.is_some();
    report.again = Some(if has_source {
        SOURCE_INTERVAL
    } else {
        SECRETS_INTERVAL
    });
}

pub fn summary(user: &admin::User) -> String {
    let (acls, vhosts) = (user.grants.acls.len(), user.grants.permissions.len());
    format!("ACLs: {acls}, virtual hosts: {vhosts}")
}

/// A warning for a user whose ACLs or Kafka quotas a client can avoid.
pub(super) fn unenforced(user: &User, cluster: &BrokerCluster) -> Option<Finding> {
    let message = match &cluster.spec.security {
        _ if user.spec.acls.is_empty() && user.spec.quotas.is_none() => return None,
        None => {
            "the BrokerCluster has no spec.security, so Kafka clients need no login and ACLs restrict nobody"
        }
        Some(security) if security.keeps_plain_listeners() => {
            "the BrokerCluster has security.keepPlainListeners, so ACLs do not restrict clients of those listeners"
        }
        Some(_) if has_plain_kafka(cluster) => {
            "some brokers still have a Kafka listener without TLS, where ACLs restrict nobody"
        }
        Some(_) => return None,
    };
    Some(Finding::warning(ACLS_NOT_ENFORCED, message.to_owned()))
}

/// The condition describes the pods, which may lag behind the spec. It names each plain listener with its port.
fn has_plain_kafka(cluster: &BrokerCluster) -> bool {
    let mut conditions = cluster.status.iter().flat_map(|status| &status.conditions);
    conditions
        .any(|c| c.type_ == SECURED && c.status == "False" && c.message.contains(" KAFKA (port"))
}

fn time(seconds: i64) -> Option<Time> {
    Timestamp::from_second(seconds).ok().map(Time)
}
