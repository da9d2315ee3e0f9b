//! Builds `status.certificates`. Pure.

use crds::broker_cluster::{CertificatesStatus, IssuedCertificate, Rotation};

use super::authority::Ca;
use super::cert_manager;
use super::file::{self, Files};
use super::health::{self, Behind};
use super::wanted::{Server, Source};
use crate::cluster::client_access;
use crate::pki::Certificate;

pub(super) fn issued(cluster: &str, servers: &[Server], files: &Files) -> Vec<IssuedCertificate> {
    let servers = servers.iter();
    let servers = servers.map(|s| (s.name.as_str(), matches!(s.source, Source::Issuer(_))));
    let describe = |(name, is_requested): (&str, bool)| {
        let certificate = Certificate::parse(files.get(&file::keystore(name))?).ok()?;
        Some(IssuedCertificate {
            name: name.to_owned(),
            not_after: health::time(certificate.not_after),
            request: is_requested.then(|| cert_manager::name(cluster, name)),
        })
    };
    let all = [(file::INTERNAL, false)].into_iter().chain(servers);
    all.filter_map(describe).collect()
}

/// `grace` is in seconds.
pub(super) fn of(
    ca: &Ca,
    cluster: &str,
    issued: Vec<IssuedCertificate>,
    behind: &Behind,
    grace: i64,
) -> CertificatesStatus {
    let rotation = ca.rotation.as_ref().map(|rotation| {
        let end = rotation.loaded.map(|time| time.saturating_add(grace));
        let clients = end.map(|end| format!("clients have until {}", health::date(end)));
        let waiting_for = behind.describe().or(clients);
        Rotation {
            phase: rotation.phase(),
            since: health::time(rotation.since),
            waiting_for: waiting_for.unwrap_or_else(|| "the brokers are being asked".to_owned()),
        }
    });
    let signer = ca.signer.certificate();
    CertificatesStatus {
        ca_bundle_secret: client_access::ca_bundle_secret(cluster),
        ca_fingerprint: signer.fingerprint.clone(),
        ca_not_after: health::time(signer.not_after),
        rotated: ca.rotated.clone(),
        rotation,
        issued,
    }
}
