//! `Backup`: names a point once, and keeps its retention as the spec says.

use api::client::{self, Admin};
use crds::backup::{Backup, BackupStatus};
use crds::cluster_ref::ClusterRef;
use crds::condition::Summary;
use crds::deletion::DeletionPolicy;
use kube::ResourceExt;

use crate::action::{self, Action};
use crate::declared::{Installation, Surroundings, is_paused};
use crate::error::{Doing, Error, found};
use crate::plan::backup::{check_namespace, is_lost, lost, report, request};

impl Action for Backup {
    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }

    fn needs_finalizer(&self) -> bool {
        self.spec.deletion_policy == Some(DeletionPolicy::Delete) && check_namespace(self).is_ok()
    }

    async fn advance(
        &self,
        around: Surroundings<'_>,
        _: &Installation,
    ) -> Result<(BackupStatus, Summary), Error> {
        check_namespace(self)?;
        let (brokers, name, wanted) = (around.brokers, self.name_any(), request(self));
        let known = found(brokers.named_backup(&name).await).doing("show the backup")?;
        let before = self.status.clone().unwrap_or_default();
        if is_lost(&before, known.as_ref()) {
            let backup = Box::pin(brokers.backup()).await;
            let timeline = backup.doing("show the cluster's backup")?.timeline;
            let summary = lost(&before, timeline.as_deref());
            return Ok((before, summary));
        }
        let named = match known.filter(|known| known.keep_ms == wanted.keep_ms) {
            Some(known) => known,
            None if is_paused(self) => return Ok((before, action::paused())),
            None => {
                let answer = brokers.put_named_backup(&name, &wanted).await;
                answer.doing("name the backup")?
            }
        };
        let (status, summary) = report(&named);
        // A broker that lags may not know the point yet.
        let is_older = status.point.is_none() && before.point.is_some();
        Ok((if is_older { before } else { status }, summary))
    }

    async fn withdraw(&self, brokers: &Admin) -> Result<(), client::Error> {
        let (name, status) = (self.name_any(), self.status.clone().unwrap_or_default());
        if is_lost(&status, Some(&brokers.named_backup(&name).await?)) {
            return Ok(());
        }
        brokers.delete_named_backup(&name).await
    }
}
