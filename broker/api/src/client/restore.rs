//! Requests about restores.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{ClusterRestore, Handover, RestoreJob, RestoreSpec};

impl Admin {
    /// A broker answers this before it is ready.
    pub async fn cluster_restore(&self) -> Result<ClusterRestore, Error> {
        self.get(&["v1", "restore"]).await
    }

    /// Ends the hold of a restored cluster. It changes nothing in any other.
    pub async fn finish_restore(&self) -> Result<ClusterRestore, Error> {
        let path = ["v1", "restore", "finish"];
        self.json(Method::POST, &path, &[], &()).await
    }

    /// Orders a standby to start at the final point of its source. It is refused while the source has not handed over.
    /// The phase stays `Following` until the cluster serves. It changes nothing in a cluster that has been started.
    pub async fn promote_standby(&self) -> Result<ClusterRestore, Error> {
        let path = ["v1", "standby", "promote"];
        self.json(Method::POST, &path, &[], &()).await
    }

    /// As [`Self::promote_standby`], at the newest point that the standby can read.
    pub async fn fail_over_standby(&self) -> Result<ClusterRestore, Error> {
        let path = ["v1", "standby", "fail-over"];
        self.json(Method::POST, &path, &[], &()).await
    }

    pub async fn handover(&self) -> Result<Handover, Error> {
        self.get(&["v1", "handover"]).await
    }

    /// Makes the cluster close to its clients and take a final point. The answer may come before that point.
    pub async fn hand_over(&self) -> Result<Handover, Error> {
        self.json(Method::POST, &["v1", "handover"], &[], &()).await
    }

    /// Makes the cluster serve its clients again.
    pub async fn cancel_handover(&self) -> Result<Handover, Error> {
        let path = ["v1", "handover"];
        self.json(Method::DELETE, &path, &[], &()).await
    }

    pub async fn restores(&self) -> Result<Vec<RestoreJob>, Error> {
        self.get(&["v1", "restores"]).await
    }

    pub async fn restore(&self, id: &str) -> Result<RestoreJob, Error> {
        self.get(&["v1", "restores", id]).await
    }

    /// Starts a job once for each id. A dry run returns the plan, or the job if the id has one.
    pub async fn put_restore(
        &self,
        id: &str,
        spec: &RestoreSpec,
        is_dry_run: bool,
    ) -> Result<RestoreJob, Error> {
        let query = [("dry_run", is_dry_run.to_string())];
        self.json(Method::PUT, &["v1", "restores", id], &query, spec)
            .await
    }

    /// Stops a running job and removes what it has written. A job that has ended stays as it is.
    pub async fn cancel_restore(&self, id: &str) -> Result<RestoreJob, Error> {
        self.json(Method::DELETE, &["v1", "restores", id], &[], &())
            .await
    }
}
