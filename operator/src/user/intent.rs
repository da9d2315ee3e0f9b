//! The state that a user and its Secret are to have.

use api::admin::{self, Grants};
use crds::broker_cluster::BrokerCluster;
use crds::condition::Finding;
use crds::user::User;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::api::PostParams;
use kube::{Api, ResourceExt};

use super::credentials::Credentials;
use super::sources::{Failure, Obstacle, Sources};
use super::{report, secret, tenancy};
use crate::MANAGER;
use crate::declared::{Applied, Cause, Surroundings};
use crate::desk::Note;
use crate::error::{Doing, Error};
use crate::plan::{self, Refusal};

pub(super) struct Intent {
    pub(super) grants: Grants,
    pub(super) has_secret: bool,
    /// The credentials in the Secret.
    pub(super) held: Credentials,
    pub(super) next: Credentials,
    /// The Secret, if it has to be written.
    pub(super) unwritten: Option<Secret>,
    /// The first part that cannot be as specified. The other parts go on, so that neither a revocation nor a rotation
    /// of the CA waits for it.
    pub(super) obstacle: Option<Obstacle>,
    /// The operator refuses the spec, so nothing is sent to the brokers. The Secret still follows the cluster.
    pub(super) is_refused: bool,
    pub(super) warning: Option<Finding>,
    secrets: Api<Secret>,
}

impl Intent {
    /// An obstacle is an error unless the resource manages the user already.
    pub(super) async fn of(
        user: &User,
        cluster: &BrokerCluster,
        observed: Option<&admin::User>,
        around: &Surroundings<'_>,
    ) -> Result<Self, Failure> {
        let managed = observed.filter(|_| around.manages);
        let is_adoption = observed.is_some() && !around.manages;
        let trust = tenancy::check(user, cluster, is_adoption);
        let planned = plan::user::grants(user);
        let refusals = [trust.as_ref().err(), planned.as_ref().err()];
        let mut fields = refusals.iter().flatten().map(|refusal| refusal.field);
        let may_have_name = !fields.any(|field| matches!(field, "name" | "authentication"));
        let (grants, refusal) = match (trust.and(planned), managed) {
            (Ok(grants), _) => (grants, None),
            (Err(refusal), Some(managed)) => (managed.grants.clone(), Some(refusal)),
            (Err(refusal), None) => return Err(refused(refusal)),
        };
        let client = around.client;
        let sources = Sources {
            client,
            user,
            cluster,
        };
        let stored = sources.own_secret().await?;
        let held = secret::held(user, stored.as_ref(), observed.is_some()).map_err(refused)?;
        let mut intent = Self {
            grants,
            has_secret: stored.is_some(),
            next: held.clone(),
            held,
            unwritten: None,
            is_refused: refusal.is_some(),
            obstacle: refusal.map(Obstacle::Refused),
            warning: report::unenforced(user, cluster),
            secrets: Api::namespaced(client.clone(), &user.namespace().unwrap_or_default()),
        };
        // A request without a password would remove the one that the user has.
        let has_password = user.spec.authentication.has_password();
        let can_go_on = managed.is_some() && (intent.held.password.is_some() || !has_password);
        let now = Timestamp::now().as_second();

        let published = stored.as_ref().and_then(secret::endpoints);
        let endpoints = sources.endpoints(published).await;
        let Some((endpoints, are_kept)) = intent.unless_hindered(endpoints, can_go_on)? else {
            intent.next.password.take_if(|_| !has_password);
            return Ok(intent);
        };
        if !intent.is_refused {
            let password = sources.password(&intent.held, now).await;
            if let Some(password) = intent.unless_hindered(password, can_go_on)? {
                intent.next.password = password;
            }
        }
        if may_have_name {
            let identity = sources.identity(&intent.held, now).await;
            if let Some(identity) = intent.unless_hindered(identity, can_go_on)? {
                intent.next.identity = identity;
            }
        }
        if are_kept {
            let message = "the Secret keeps its addresses until every broker runs the BrokerCluster's new listeners";
            let waiting = Obstacle::Waiting(Cause::new("ListenersChanging", message));
            intent.obstacle.get_or_insert(waiting);
        }
        if intent.has_secret || !intent.is_refused {
            let wanted = secret::wanted(user, stored.as_ref(), &intent.next, &endpoints);
            intent.unwritten = Some(wanted).filter(|wanted| Some(wanted) != stored.as_ref());
        }
        Ok(intent)
    }

    /// `None` after an obstacle, which is noted.
    fn unless_hindered<T>(
        &mut self,
        part: Result<T, Failure>,
        can_go_on: bool,
    ) -> Result<Option<T>, Failure> {
        match part {
            Err(Failure::Obstacle(obstacle)) if can_go_on => {
                self.obstacle.get_or_insert(obstacle);
                Ok(None)
            }
            part => part.map(Some),
        }
    }

    pub(super) fn refusals(&self) -> Vec<Refusal> {
        match &self.obstacle {
            Some(Obstacle::Refused(refusal)) => vec![refusal.clone()],
            Some(Obstacle::Waiting(_)) | None => Vec::new(),
        }
    }

    /// Fails with a conflict if the Secret was created or changed since it was read.
    pub(super) async fn write_secret(&self, dry_run: bool) -> Result<(), Error> {
        let Some(secret) = &self.unwritten else {
            return Ok(());
        };
        let params = PostParams {
            dry_run,
            field_manager: Some(MANAGER.to_owned()),
        };
        let written = if self.has_secret {
            self.secrets
                .replace(&secret.name_any(), &params, secret)
                .await
        } else {
            self.secrets.create(&params, secret).await
        };
        written.doing("write the user's Secret").map(drop)
    }

    /// Notes that the Secret was written.
    pub(super) fn published(&mut self) {
        if self.unwritten.take().is_some() {
            self.has_secret = true;
            self.held = self.next.clone();
        }
    }

    /// An obstacle that ends by itself is no reason to apply the spec again, which would undo reported drift.
    pub(super) fn applied(&self, notes: Vec<Note>) -> Applied {
        Applied {
            is_still_absent: false,
            notes,
            refusals: self.refusals(),
            is_partial: false,
        }
    }
}

fn refused(refusal: Refusal) -> Failure {
    Failure::Obstacle(Obstacle::Refused(refusal))
}
