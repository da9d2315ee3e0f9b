//! The consumer groups of a local cluster.

use std::io::Write;

use api::admin::GroupSettings;
use crds::consumer_group::ConsumerGroup;

use super::{Failure, Row, Run, paused, retry};
use crate::declared::is_paused;
use crate::error::found;
use crate::plan::{group, needs_level};

impl<W: Write> Run<'_, W> {
    pub(super) async fn group(&self, resource: &ConsumerGroup) -> Result<Row, Failure> {
        if is_paused(resource) {
            return Ok(paused());
        }
        let (spec, id) = (&resource.spec, resource.id());
        let have = found(retry(|| self.admin.group_settings(id)).await)?.unwrap_or_default();
        let asked = group::change(spec, &have);
        // Local mode writes no ownership record, which keeps the offsets on Kubernetes.
        if asked.is_some() || have.keeps_offsets != Some(true) {
            let change = GroupSettings {
                keeps_offsets: Some(true),
                ..asked.clone().unwrap_or_default()
            };
            match retry(|| self.admin.change_group_settings(id, &change)).await {
                Err(error) if asked.is_none() && needs_level(&error) => {}
                changed => drop(changed?),
            }
        }
        let Some(reset) = &spec.reset else {
            return Ok(("watched", format!("group '{id}': see millrace lag")));
        };
        let request = group::reset(spec, reset);
        let plan = retry(|| self.admin.reset_group(id, &request)).await?;
        Ok((
            "watched",
            group::summary(&group::status(reset, &plan, None)),
        ))
    }
}
