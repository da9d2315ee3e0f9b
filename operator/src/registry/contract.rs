//! `EventContract` resources.

use api::admin::{self, ErrorCode, Outcome, OwnedKind};
use api::client::Admin;
use crds::broker_cluster::Tenant;
use crds::condition::Summary;
use crds::event_contract::{EventContract, EventContractStatus};

use crate::declared::{
    Applied, Declared, Gap, OnlyIf, Removal, Report, Surroundings, managed_by_its_fields,
    queue_demand, refused_uses, topic_demands,
};
use crate::desk::Note;
use crate::error::{Doing, Error, found};
use crate::plan::{self, Facts, Refusal};
use crate::tenancy::quota::Demand;
use crate::tenancy::revocation;

pub(crate) struct Seen {
    contract: Option<admin::Contract>,
    waiting: Option<super::Waiting>,
}

impl Declared for EventContract {
    type Seen = Seen;
    const OWNED: OwnedKind = OwnedKind::Contract;
    const NOUN: &'static str = "contract";
    const AFFECTS_OTHERS: bool = true;

    managed_by_its_fields!(default adoption: Adopt);

    fn identity(&self) -> (&str, &str) {
        ("", self.broker_name())
    }

    async fn look(&self, brokers: &Admin) -> Result<Seen, Error> {
        let contract =
            found(brokers.contract(self.broker_name()).await).doing("describe the contract")?;
        Ok(Seen {
            contract,
            waiting: None,
        })
    }

    async fn prepare(
        &self,
        _: &mut Seen,
        around: Surroundings<'_>,
    ) -> Result<Option<Summary>, Error> {
        super::needs_level(around.brokers, "an EventContract").await
    }

    async fn revoke(&self, namespace: &str, around: Surroundings<'_>) -> Result<(), Error> {
        let Some(have) = self.look(around.brokers).await?.contract else {
            return Ok(());
        };
        let refused = refused_uses(revocation::targets(&have.spec), namespace, around).await?;
        if !refused.is_empty() {
            let rest = revocation::contract_without(have.spec, &refused);
            let put = around.brokers.put_contract(self.broker_name(), &rest).await;
            put.doing("remove the contract's foreign targets")?;
        }
        Ok(())
    }

    async fn demands(
        &self,
        seen: &Seen,
        tenant: &Tenant,
        around: Surroundings<'_>,
    ) -> Result<Vec<Demand>, Error> {
        let had = || seen.contract.iter().flat_map(|have| &have.spec.consumers);
        let mut new = plan::contract::declaration(&self.spec).consumers;
        new.retain(|one| {
            !had().any(|had| had.name == one.name && had.result_version == one.result_version)
        });
        let groups = new.iter().filter_map(|one| one.group.clone());
        let (inboxes, sources): (Vec<_>, Vec<_>) =
            groups.map(|group| (group.inbox, group.from)).unzip();
        let mut all = topic_demands("consumers", inboxes, &sources, tenant, around.brokers).await?;
        all.push(queue_demand("consumers", new.len(), tenant, around.brokers).await?);
        Ok(all)
    }

    fn gap(&self, seen: &Seen, _: &Facts) -> Gap {
        let changes = seen.contract.as_ref().map(|have| {
            plan::contract::changes(&have.spec, &plan::contract::declaration(&self.spec))
        });
        Gap {
            is_absent: changes.is_none(),
            changes: changes.unwrap_or_default(),
            ..Gap::default()
        }
    }

    async fn apply(&self, brokers: &Admin, seen: &mut Seen, _: &Facts) -> Result<Applied, Error> {
        let (mut applied, spec) = (Applied::default(), plan::contract::declaration(&self.spec));
        let is_applied = self.history().applied_generation == self.metadata.generation;
        if is_applied && seen.contract.as_ref().is_some_and(|have| have.spec == spec) {
            return Ok(applied);
        }
        match brokers.put_contract(self.broker_name(), &spec).await {
            Ok(put) => {
                let altered =
                    || Note::normal("Altered", "the contract was changed to match the resource");
                applied
                    .notes
                    .extend((put.outcome == Outcome::Altered).then(altered));
                seen.contract = Some(put.object);
            }
            Err(error) if error.is_not_found() => {
                (seen.waiting, applied.is_partial) =
                    (Some(super::waiting_for(&error, &self.metadata)), true)
            }
            Err(error) if error.code() == Some(ErrorCode::InUse) => {
                applied.refusals.push(Refusal {
                    field: "consumers",
                    reason: "Conflict",
                    message: error.to_string(),
                });
            }
            Err(error) => applied
                .refusals
                .push(Refusal::by_brokers("consumers", error).doing("set the contract")?),
        }
        applied.is_still_absent = seen.contract.is_none();
        Ok(applied)
    }

    fn report(&self, seen: &Seen, _: bool) -> Report<EventContractStatus> {
        let mut status = self.status.clone().unwrap_or_default();
        status.newest_version = seen
            .contract
            .as_ref()
            .and_then(|contract| contract.newest_version);
        status.behind = seen
            .contract
            .iter()
            .flat_map(|contract| contract.behind.clone())
            .collect();
        super::report(
            status,
            Self::NOUN,
            seen.contract.as_ref().map(plan::contract::summary),
            seen.waiting.as_ref(),
        )
    }

    async fn remove(&self, brokers: &Admin, _: OnlyIf) -> Result<Removal, Error> {
        Removal::of(brokers.delete_contract(self.broker_name()).await)
    }
}
