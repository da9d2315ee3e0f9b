//! Reads and writes the ownership record of one resource's object.

use std::sync::Arc;

use api::admin::{Owned, Owner, OwnerSwap};
use api::client::Admin;
use crds::broker_cluster::BrokerCluster;
use kube::{Resource, ResourceExt};

use super::claimants::elder;
use super::ownership::{self, Claim, Holder, TAKE_OVER};
use super::{Cause, Declared, Declarer, name_of};
use crate::directory::allows;
use crate::error::{Doing, Error};
use crate::parsed::Parsed;
use crate::plan::needs_level;

/// An object's record as last read or written.
pub(super) struct Record {
    object: Owned,
    me: Owner,
    recorded: Option<Owner>,
    /// False below feature level 9, where only the age of resources decides.
    pub(super) is_kept: bool,
}

impl Record {
    /// Records this resource as the owner. False if the record has changed since it was read.
    pub(super) async fn take(&mut self, brokers: &Admin, created: bool) -> Result<bool, Error> {
        let owner = Some(Owner {
            created,
            ..self.me.clone()
        });
        if self.is_kept && self.recorded != owner {
            self.swap(brokers, owner.clone()).await?;
        }
        Ok(!self.is_kept || self.recorded == owner)
    }

    /// Removes the record if it names this resource.
    pub(super) async fn give_up(&mut self, brokers: &Admin) -> Result<(), Error> {
        if self.recorded.as_ref().is_some_and(|r| r.uid == self.me.uid) {
            self.swap(brokers, None).await?;
        }
        Ok(())
    }

    async fn swap(&mut self, brokers: &Admin, owner: Option<Owner>) -> Result<(), Error> {
        let swap = OwnerSwap {
            object: self.object.clone(),
            expected: self.recorded.clone(),
            owner,
        };
        match brokers.swap_owner(&swap).await {
            Err(e) if e.is_not_found() || needs_level(&e) => self.is_kept = false,
            answer => self.recorded = answer.doing("read or write the ownership record")?,
        }
        Ok(())
    }
}

impl<K: Declared> Declarer<K> {
    /// Writes nothing.
    pub(super) async fn claim(
        &self,
        object: &K,
        cluster: &Parsed<BrokerCluster>,
        brokers: &Admin,
    ) -> Result<(Claim, Record), Error> {
        let (namespace, name) = name_of(object);
        let mut record = Record {
            object: object.owned(),
            me: Owner {
                installation: self.installation.id.clone(),
                namespace,
                name,
                uid: object.uid().ok_or(Error::Incomplete("uid"))?,
                created: false,
            },
            recorded: None,
            is_kept: true,
        };
        // With no expected and no new owner, the swap only reads the record.
        record.swap(brokers, None).await?;
        let kind = K::kind(&());
        let claim = match &record.recorded {
            None => Claim::Free,
            Some(recorded) => {
                let holder = match self
                    .installation
                    .holder(&self.claimants.all, recorded)
                    .await?
                {
                    Holder::Present if !allows(cluster, &recorded.namespace) => Holder::OutOfReach,
                    holder => holder,
                };
                let take_over = object.annotations().get(TAKE_OVER).map(String::as_str);
                let own = &record.me.namespace;
                let may_take_over = K::trusts(cluster, own) || recorded.namespace == *own;
                let take_over = take_over.filter(|_| may_take_over);
                ownership::claim(&record.me, recorded, holder, take_over, &kind)
            }
        };
        if claim == Claim::Free
            && let Some(elder) = elder(&self.rivals(object, cluster), object)
        {
            let (namespace, name) = name_of(elder);
            let message = format!(
                "{kind} {namespace}/{name} is older and declares the same object: delete one of the two"
            );
            return Ok((Claim::Refused(Cause::new("Conflict", message)), record));
        }
        Ok((claim, record))
    }

    /// A resource in a namespace that the cluster does not allow is no rival. One in a namespace that it does not
    /// trust is a rival only within that namespace. So is one that a tenant's names keep from the object.
    pub(super) fn rivals(
        &self,
        object: &K,
        cluster: &Parsed<BrokerCluster>,
    ) -> Vec<Arc<Parsed<K>>> {
        let mut rivals = self.claimants.rivals(object);
        let mut uses = object.uses().into_iter();
        let declared = uses.find(|one| one.effect == crate::tenancy::Effect::Declares);
        rivals.retain(|rival| {
            let namespace = rival.meta().namespace.as_deref().unwrap_or_default();
            let is_neighbour = rival.meta().namespace == object.meta().namespace;
            let may_declare =
                cluster
                    .valid()
                    .zip(declared.as_ref())
                    .is_none_or(|(cluster, declared)| {
                        crate::tenancy::check(cluster, namespace, declared).is_ok()
                    });
            allows(cluster, namespace)
                && (is_neighbour || (may_declare && K::trusts(cluster, namespace)))
        });
        rivals
    }
}
