//! The consumer groups of a local cluster.

use std::io::Write;

use api::admin::GroupSettings;
use crds::consumer_group::ConsumerGroup;
use operator::plan::{failure, group, needs_level};
use operator::{found, is_paused};

use super::{Failure, Row, Run, paused, retry};

impl<W: Write> Run<'_, W> {
    pub(super) async fn group(&self, resource: &ConsumerGroup) -> Result<Row, Failure> {
        if is_paused(resource) {
            return Ok(paused());
        }
        let (spec, id) = (&resource.spec, resource.id());
        let have = found(retry(|| self.admin.group_settings(id)).await)?.unwrap_or_default();
        let asked = group::change(spec, &have);
        // The ownership record keeps the offsets too, but a start without the manifest removes it.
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
        let have = found(retry(|| self.admin.failures(id)).await)?;
        let handling = match failure::policy(resource) {
            Some(policy) if failure::is_due(&policy, have.as_ref()) => {
                Some(retry(|| self.admin.put_failure_policy(id, &policy)).await?)
            }
            Some(_) => have,
            None if have.is_some() => retry(|| self.admin.delete_failure_policy(id, false))
                .await
                .map(|()| None)?,
            None => None,
        };
        let Some(reset) = &spec.reset else {
            let detail = handling
                .as_ref()
                .map_or_else(|| "see millrace lag".to_owned(), failure::summary);
            return Ok(("watched", format!("group '{id}': {detail}")));
        };
        let request = group::reset(spec, reset);
        let plan = retry(|| self.admin.reset_group(id, &request)).await?;
        Ok((
            "watched",
            group::summary(&group::status(reset, &plan, None)),
        ))
    }
}
