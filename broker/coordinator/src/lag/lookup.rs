//! The lag of one group.

use std::sync::Arc;

use api::admin::Group;
use broker_coordinator_machine::State;
use model::BrokerId;

use super::{Report, declared};
use crate::groups::Groups;
use crate::runtime::Runtime;
use crate::{Coordinators, Unavailable};

impl Coordinators {
    /// `None` before the cluster's first group, unless this one is declared. Unlike [`Self::find`], it never creates the offsets topic.
    pub fn coordinator_of(&self, group: &str) -> Result<Option<BrokerId>, Unavailable> {
        let image = self.0.metadata.image();
        if Runtime::<Groups>::topic(&image).is_none() {
            let measurer = declared::measurer(&self.0, &image, group);
            return Ok(measurer.filter(|_| declared::is_declared(&image, group)));
        }
        self.0.groups.coordinator(group).map(Some)
    }

    /// The last measurement of a group that is coordinated here. Waits for the first one of a new group.
    pub async fn measured(&self, id: &str) -> Result<Option<Group>, Unavailable> {
        let mut reports = self.0.report.subscribe();
        loop {
            let name = id.to_owned();
            let exists = Runtime::<Groups>::topic(&self.0.metadata.image()).is_some()
                && self
                    .query(id, move |state: &State| state.describe(&name).is_some())
                    .await?;
            let report: Arc<Report> = reports.borrow_and_update().clone();
            let is_current = |group: &&Group| {
                group.summary.id == id && exists != (group.summary.state == declared::ABSENT)
            };
            let group = report.groups.iter().find(is_current);
            if group.is_some() || !exists {
                return Ok(group.cloned());
            }
            reports
                .changed()
                .await
                .map_err(|_| Unavailable::NotAvailable)?;
        }
    }
}
