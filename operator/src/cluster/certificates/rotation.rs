//! Decides from the Secrets and the brokers' answers whether the CA takes a step. Pure, apart from new keys.

use crds::broker_cluster::RotationPhase;

use super::authority::{Ca, Rotation, Situation};
use super::file::{self, Files};
use super::health::Behind;
use super::keystores::{self, Inputs};
use crate::cluster::client_access;
use crate::cluster::probe::Answers;
use crate::desk::Note;
use crate::pki::{self, Certificate};

/// The cluster before this reconcile. A Secret that does not exist has no files.
pub(super) struct Observed<'a> {
    pub(super) cluster_id: &'a str,
    pub(super) ca: Option<Files>,
    pub(super) brokers: Files,
    pub(super) bundle: Files,
    pub(super) answers: &'a Answers,
    pub(super) replicas: i32,
}

/// Returns the CA after this reconcile, and the event for a step of its rotation.
pub(super) fn next(
    seen: &Observed<'_>,
    inputs: &Inputs,
    mut at: Situation<'_>,
) -> Result<(Ca, Option<Note>), pki::Error> {
    let Some(files) = &seen.ca else {
        let lost = seen.brokers.get(file::CA);
        let lost = lost.filter(|pem| Certificate::parse(pem).is_ok());
        let secret = client_access::ca_secret(at.cluster);
        let message = format!("Secret {secret} was gone; clients need the new CA");
        let note = lost.map(|_| Note::warning("CaReplaced", message));
        return Ok((Ca::generate(seen.cluster_id, &at, lost.cloned())?, note));
    };
    let mut ca = Ca::read(files)?;
    seen.cluster_id.clone_into(&mut ca.cluster_id);
    let phase = |ca: &Ca| ca.rotation.as_ref().map(Rotation::phase);
    let before = phase(&ca);
    at.is_loaded = before.is_some() && is_loaded(&ca, seen, inputs);
    let ca = ca.advance(&at)?;
    let (reason, message) = match phase(&ca) {
        after if after == before => return Ok((ca, None)),
        Some(RotationPhase::TrustBoth) => ("CaAdded", "added a new CA beside the old one"),
        Some(RotationPhase::Reissue) => ("CaSwitched", "the new CA signs from now on"),
        Some(RotationPhase::DropOld) => ("CaDropped", "removed the old CA"),
        None => ("CaRotated", "every broker trusts only the new CA"),
    };
    Ok((ca, Some(Note::normal(reason, message))))
}

/// The operator may have stopped between its writes of the Secrets, so the brokers' answers alone prove nothing.
fn is_loaded(ca: &Ca, seen: &Observed<'_>, inputs: &Inputs) -> bool {
    let plan = keystores::plan(ca, &seen.brokers, inputs);
    plan.is_ok_and(|plan| plan.brokers == seen.brokers && plan.bundle == seen.bundle)
        && Behind::of(&seen.brokers, seen.answers, seen.replicas) == Behind::default()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use super::super::wanted;
    use super::*;
    use crate::cluster::probe::Answer;

    #[test]
    fn the_new_ca_signs_only_when_both_secrets_have_it_and_every_broker_answers() {
        let at = |request| Situation {
            cluster: "main",
            now: 1_800_000_000,
            request,
            grace: 0,
            is_loaded: false,
        };
        let inputs = Inputs {
            internal: wanted::internal("shop", "main", "id"),
            servers: Vec::new(),
            supplied: BTreeMap::new(),
            in_use: Vec::new(),
            lifetime: Duration::from_secs(86_400),
            now: at(None).now,
        };
        let ca = Ca::generate("id", &at(None), None).unwrap();
        let old = keystores::plan(&ca, &Files::new(), &inputs).unwrap();
        let ca = ca.advance(&at(Some("now"))).unwrap();
        let new = keystores::plan(&ca, &old.brokers, &inputs).unwrap();
        let answers = Answers::from([(0, Answer::WithoutTls)]);
        for (brokers, bundle, replicas, switches) in [
            (&new, &new, 1, true),
            (&old, &new, 1, false),
            (&new, &old, 1, false),
            (&new, &new, 2, false),
        ] {
            let seen = Observed {
                cluster_id: "id",
                ca: Some(ca.files()),
                brokers: brokers.brokers.clone(),
                bundle: bundle.bundle.clone(),
                answers: &answers,
                replicas,
            };
            let (after, _) = next(&seen, &inputs, at(Some("now"))).unwrap();
            assert_eq!(after.signer != ca.signer, switches);
        }
    }
}
