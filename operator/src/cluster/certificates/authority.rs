//! The built-in CA as its Secret records it, and the steps of its rotation. Pure.
//!
//! A rotation trusts both CAs, then reissues every certificate, then drops the old CA. A phase ends when every broker
//! has loaded its files and clients have had their grace. One write of the Secret records a step with its keys.

use std::time::Duration;

use api::secret::Secret;
use crds::broker_cluster::RotationPhase;

use super::file::Files;
use crate::cluster::client_access::{CA_CERTIFICATE_KEY, CA_PRIVATE_KEY};
use crate::pki::{self, Authority, Identity};

#[cfg(test)]
mod tests;

/// A rotation begins after two thirds of it.
const LIFETIME: Duration = Duration::from_secs(10 * 365 * 86_400);

const CLUSTER_ID: &str = "cluster-id";
const NEXT_CERTIFICATE: &str = "next.crt";
const NEXT_KEY: &str = "next.key";
const PREVIOUS: &str = "previous.crt";
const ROTATED: &str = "rotated";
const SINCE: &str = "phase-since";
const LOADED: &str = "phase-loaded";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ca {
    pub(super) cluster_id: String,
    pub(super) signer: Authority,
    /// The last value of `spec.ca.rotate` that was acted on.
    pub(super) rotated: Option<String>,
    pub(super) rotation: Option<Rotation>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Rotation {
    phase: Phase,
    pub(super) since: i64,
    /// When every broker was first seen with the files of this phase. The clients' grace starts then.
    pub(super) loaded: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Phase {
    TrustBoth { next: Box<Authority> },
    Reissue { previous: String },
    DropOld,
}

/// The inputs of one step. Times are seconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation<'a> {
    pub(super) cluster: &'a str,
    pub(super) now: i64,
    /// `spec.ca.rotate`.
    pub(super) request: Option<&'a str>,
    pub(super) grace: i64,
    /// The Secrets have the files of the current phase, and every broker uses them.
    pub(super) is_loaded: bool,
}

impl Rotation {
    fn begin(phase: Phase, now: i64) -> Self {
        Self {
            phase,
            since: now,
            loaded: None,
        }
    }

    pub(super) fn phase(&self) -> RotationPhase {
        match self.phase {
            Phase::TrustBoth { .. } => RotationPhase::TrustBoth,
            Phase::Reissue { .. } => RotationPhase::Reissue,
            Phase::DropOld => RotationPhase::DropOld,
        }
    }
}

impl Ca {
    /// `lost` is the bundle of a CA whose Secret is gone. It stays trusted as in a rotation.
    pub(super) fn generate(
        cluster_id: &str,
        at: &Situation<'_>,
        lost: Option<String>,
    ) -> Result<Self, pki::Error> {
        Ok(Self {
            cluster_id: cluster_id.to_owned(),
            signer: generate(at)?,
            rotated: at.request.map(str::to_owned),
            rotation: lost.map(|previous| Rotation::begin(Phase::Reissue { previous }, at.now)),
        })
    }

    pub(super) fn read(files: &Files) -> Result<Self, pki::Error> {
        let text = |key: &str| files.get(key).cloned().unwrap_or_default();
        let time = |key: &str| files.get(key).and_then(|text| text.parse().ok());
        let authority = |certificate, key| {
            let (certificate, key) = (text(certificate), Secret::new(text(key)));
            Authority::load(Identity { certificate, key })
        };
        let phase = if files.contains_key(NEXT_CERTIFICATE) {
            let next = Box::new(authority(NEXT_CERTIFICATE, NEXT_KEY)?);
            Some(Phase::TrustBoth { next })
        } else if let Some(previous) = files.get(PREVIOUS).cloned() {
            pki::Certificate::parse(&previous)?;
            Some(Phase::Reissue { previous })
        } else {
            files.contains_key(SINCE).then_some(Phase::DropOld)
        };
        Ok(Self {
            cluster_id: text(CLUSTER_ID),
            signer: authority(CA_CERTIFICATE_KEY, CA_PRIVATE_KEY)?,
            rotated: files.get(ROTATED).cloned(),
            rotation: phase.map(|phase| Rotation {
                phase,
                since: time(SINCE).unwrap_or_default(),
                loaded: time(LOADED),
            }),
        })
    }

    pub(super) fn files(&self) -> Files {
        let pair = |certificate, key, authority: &Authority| {
            let identity = authority.identity();
            let secret = identity.key.expose().to_owned();
            [(certificate, identity.certificate.clone()), (key, secret)]
        };
        let mut files = vec![(CLUSTER_ID, self.cluster_id.clone())];
        files.extend(pair(CA_CERTIFICATE_KEY, CA_PRIVATE_KEY, &self.signer));
        files.extend(self.rotated.clone().map(|request| (ROTATED, request)));
        if let Some(rotation) = &self.rotation {
            files.push((SINCE, rotation.since.to_string()));
            files.extend(rotation.loaded.map(|time| (LOADED, time.to_string())));
            match &rotation.phase {
                Phase::TrustBoth { next } => files.extend(pair(NEXT_CERTIFICATE, NEXT_KEY, next)),
                Phase::Reissue { previous } => files.push((PREVIOUS, previous.clone())),
                Phase::DropOld => {}
            }
        }
        let files = files.into_iter();
        files.map(|(key, text)| (key.to_owned(), text)).collect()
    }

    /// The CAs that are trusted now. The older one comes first, so that the text is the same in two phases.
    pub(super) fn bundle(&self) -> String {
        let signer = &self.signer.identity().certificate;
        match self.rotation.as_ref().map(|rotation| &rotation.phase) {
            Some(Phase::TrustBoth { next }) => format!("{signer}{}", next.identity().certificate),
            Some(Phase::Reissue { previous }) => format!("{previous}{signer}"),
            Some(Phase::DropOld) | None => signer.clone(),
        }
    }

    /// Takes at most one step.
    pub(super) fn advance(mut self, at: &Situation<'_>) -> Result<Self, pki::Error> {
        let certificate = self.signer.certificate();
        // Nothing that it has signed is valid any more, so waiting protects nobody.
        if certificate.not_after <= at.now {
            return Self::generate(&self.cluster_id, at, None);
        }
        let Some(rotation) = self.rotation.take() else {
            let request = at.request.filter(|r| Some(*r) != self.rotated.as_deref());
            if request.is_some() || certificate.renew_at() <= at.now {
                let next = Box::new(generate(at)?);
                self.rotation = Some(Rotation::begin(Phase::TrustBoth { next }, at.now));
                self.rotated = request.map(str::to_owned).or(self.rotated);
            }
            return Ok(self);
        };
        let loaded = rotation.loaded.or_else(|| at.is_loaded.then_some(at.now));
        let is_over = at.is_loaded && loaded.is_some_and(|t| t.saturating_add(at.grace) <= at.now);
        self.rotation = match rotation.phase {
            Phase::TrustBoth { next } if is_over => {
                let old = std::mem::replace(&mut self.signer, *next);
                let previous = old.identity().certificate.clone();
                Some(Rotation::begin(Phase::Reissue { previous }, at.now))
            }
            Phase::Reissue { .. } if is_over => Some(Rotation::begin(Phase::DropOld, at.now)),
            Phase::DropOld if at.is_loaded => None,
            _ => Some(Rotation { loaded, ..rotation }),
        };
        Ok(self)
    }
}

fn generate(at: &Situation<'_>) -> Result<Authority, pki::Error> {
    Authority::generate(&format!("Millrace {}", at.cluster), at.now, LIFETIME)
}
