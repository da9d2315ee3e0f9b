//! Whether the brokers use the certificates that they were given, and the condition that reports on them. Pure.

use api::admin::ListenerCertificate;
use crds::broker_cluster::{CERTIFICATES_HEALTHY, CertificatesStatus};
use crds::condition::Finding;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;

use super::file::{self, Files};
use crate::cluster::probe::Answers;
use crate::cluster::report::first_of;
use crate::pki::Certificate;

#[cfg(test)]
mod tests;

/// `MillraceCertificateExpiring` has the same threshold.
const EXPIRING_SECONDS: i64 = 7 * 86_400;

/// The brokers that are not known to use the files of their Secret.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Behind {
    /// They use earlier files.
    pub(super) stale: Vec<i32>,
    /// They do not answer.
    pub(super) silent: Vec<i32>,
}

impl Behind {
    /// A broker without TLS is never behind.
    pub(super) fn of(files: &Files, answers: &Answers, replicas: i32) -> Self {
        let keystores = files
            .iter()
            .filter(|(name, _)| name.ends_with(&file::keystore("")));
        let leaves = keystores.filter_map(|(_, text)| Certificate::parse(text).ok());
        let leaves: Vec<String> = leaves.map(|leaf| leaf.fingerprint).collect();
        let bundle = files.get(file::CA).map(|pem| Certificate::parse_all(pem));
        let bundle = bundle.and_then(Result::ok).unwrap_or_default();
        let is_current = |used: &ListenerCertificate| {
            let trusts_all = bundle.iter().all(|c| used.trusted.contains(&c.fingerprint));
            let has_truststore = match used.listener.as_str() {
                "PEER" | "ADMIN" => trusts_all && used.trusted.len() == bundle.len(),
                _ => trusts_all || used.trusted.is_empty(),
            };
            has_truststore && leaves.contains(&used.fingerprint)
        };
        let stale = (answers.iter()).filter(|(_, a)| !a.certificates().iter().all(is_current));
        Self {
            stale: stale.map(|(id, _)| *id).collect(),
            silent: (0..replicas)
                .filter(|id| !answers.contains_key(id))
                .collect(),
        }
    }

    /// Absent if no broker is behind.
    pub(super) fn describe(&self) -> Option<String> {
        let stale = self.stale.iter();
        let stale = stale.map(|id| format!("broker {id} has not loaded its certificates"));
        let silent = self.silent.iter();
        let silent = silent.map(|id| format!("broker {id} does not answer"));
        let all: Vec<String> = stale.chain(silent).collect();
        (!all.is_empty()).then(|| first_of(&all, "; "))
    }
}

/// `problems` are the operator's own.
pub(super) fn finding(
    mut problems: Vec<String>,
    status: Option<&CertificatesStatus>,
    answers: &Answers,
    now: i64,
) -> Finding {
    for (id, answer) in answers {
        for used in answer.certificates() {
            let name = &used.listener;
            let problems_of = used.problem.iter();
            problems.extend(problems_of.map(|p| format!("broker {id}, listener {name}: {p}")));
        }
    }
    let issued = status.iter().flat_map(|status| &status.issued);
    let first = issued.min_by_key(|certificate| certificate.not_after.0);
    let first = first.map(|first| (&first.name, first.not_after.0.as_second()));
    let rotation = status.and_then(|status| status.rotation.as_ref());
    let (holds, reason, message) = match first {
        _ if !problems.is_empty() => (Some(false), "Unusable", first_of(&problems, "; ")),
        None => (None, "NotIssued", "no certificate has been issued".into()),
        Some((name, end)) => {
            let expiry = format!("the certificate {name} expires first, at {}", date(end));
            match rotation {
                _ if end - now < EXPIRING_SECONDS => (Some(false), "Expiring", expiry),
                Some(rotation) => {
                    let (phase, why) = (rotation.phase, &rotation.waiting_for);
                    let message = format!("the CA is in phase {phase:?} of its rotation: {why}");
                    (Some(true), "RotatingCa", message)
                }
                None => (Some(true), "Valid", expiry),
            }
        }
    };
    Finding {
        kind: CERTIFICATES_HEALTHY,
        holds,
        reason: reason.to_owned(),
        message,
    }
}

pub(super) fn time(seconds: i64) -> Time {
    Time(Timestamp::from_second(seconds).unwrap_or(Timestamp::MAX))
}

pub(super) fn date(seconds: i64) -> String {
    time(seconds).0.strftime("%FT%TZ").to_string()
}
