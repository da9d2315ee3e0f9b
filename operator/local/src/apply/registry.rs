//! Schemas and contracts of a local cluster.

use std::io::Write;

use api::admin::{Outcome, SchemaSpec};
use crds::event_contract::EventContract;
use crds::schema::Schema;
use operator::{found, is_paused, plan};

use super::{Failure, Row, Run, paused, protected, retry};

impl<W: Write> Run<'_, W> {
    pub(super) async fn schema(&self, schema: &Schema, spec: &SchemaSpec) -> Result<Row, Failure> {
        if is_paused(schema) {
            return Ok(paused());
        }
        let observed = retry(|| self.admin.compare_schema(schema.subject(), spec)).await?;
        let changes = if observed.exists {
            plan::schema::changes(&observed)
        } else {
            Vec::new()
        };
        if let Some(row) = protected(
            schema.spec.adoption_policy,
            schema.spec.drift_policy,
            &changes,
        ) {
            return Ok(row);
        }
        let put = retry(|| self.admin.put_schema(schema.subject(), spec)).await?;
        Ok((word(put.outcome), plan::schema::summary(&put.object)))
    }

    pub(super) async fn contract(&self, contract: &EventContract) -> Result<Row, Failure> {
        if is_paused(contract) {
            return Ok(paused());
        }
        let (name, spec) = (
            contract.broker_name(),
            plan::contract::declaration(&contract.spec),
        );
        let observed = found(retry(|| self.admin.contract(name)).await)?;
        let changes = observed
            .map(|have| plan::contract::changes(&have.spec, &spec))
            .unwrap_or_default();
        if let Some(row) = protected(
            contract.spec.adoption_policy,
            contract.spec.drift_policy,
            &changes,
        ) {
            return Ok(row);
        }
        let put = retry(|| self.admin.put_contract(name, &spec)).await?;
        Ok((word(put.outcome), plan::contract::summary(&put.object)))
    }
}

fn word(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Created => "created",
        Outcome::Altered => "altered",
        Outcome::Unchanged => "unchanged",
    }
}
