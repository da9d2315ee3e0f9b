//! The continuous backup and named backups.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{BackupStatus, NamedBackup, NamedBackupSpec};

impl Admin {
    pub async fn backup(&self) -> Result<BackupStatus, Error> {
        self.get(&["v1", "backup"]).await
    }

    /// Leaves the timeline in the store as it is, and uploads everything into a new one.
    pub async fn begin_timeline(&self) -> Result<(), Error> {
        self.empty(Method::POST, &["v1", "backup", "timeline"], &[], &())
            .await
    }

    pub async fn named_backup(&self, name: &str) -> Result<NamedBackup, Error> {
        self.get(&["v1", "backups", name]).await
    }

    pub async fn put_named_backup(
        &self,
        name: &str,
        spec: &NamedBackupSpec,
    ) -> Result<NamedBackup, Error> {
        self.json(Method::PUT, &["v1", "backups", name], &[], spec)
            .await
    }

    /// The point then expires with the window. It is no error if the name does not exist.
    pub async fn delete_named_backup(&self, name: &str) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "backups", name], &[], &())
            .await
    }
}
