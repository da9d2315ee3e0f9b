//! The lag of one group.

use std::sync::Arc;

use api::admin::Group;
use broker_coordinator_machine::State;
use model::BrokerId;

use super::Report;
use crate::groups::Groups;
use crate::runtime::Runtime;
use crate::{Coordinators, Unavailable};

impl Coordinators {
    /// `None` before the cluster's first group. Unlike [`Self::find`], it never creates the offsets topic.
    pub fn coordinator_of(&self, group: &str) -> Result<Option<BrokerId>, Unavailable> {
        if Runtime::<Groups>::topic(&self.0.metadata.image()).is_none() {
            return Ok(None);
        }
        self.0.groups.coordinator(group).map(Some)
    }

    /// The last measurement of a group that is coordinated here. Waits for the first one of a new group.
    pub async fn measured(&self, id: &str) -> Result<Option<Group>, Unavailable> {
        let mut reports = self.0.report.subscribe();
        loop {
            let name = id.to_owned();
            if !self
                .query(id, move |state: &State| state.describe(&name).is_some())
                .await?
            {
                return Ok(None);
            }
            let report: Arc<Report> = reports.borrow_and_update().clone();
            if let Some(group) = report.groups.iter().find(|group| group.summary.id == id) {
                return Ok(Some(group.clone()));
            }
            reports
                .changed()
                .await
                .map_err(|_| Unavailable::NotAvailable)?;
        }
    }
}
