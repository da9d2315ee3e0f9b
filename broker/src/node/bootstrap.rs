//! The start of a broker in a container: it imports its users and definitions before it accepts a client.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use broker_auth::Security;
use broker_management::{self as management, definition};
use broker_metadata as metadata;
use machine::metadata::image::Image;
use serde_json::Value;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::Config;

/// In the data directory. Without it, a restart would bring back a default user that an administrator has deleted.
const MARKER: &str = "first-users-created";
/// The other brokers wait this long for the first voter, which creates the users.
const FIRST_USERS_TIMEOUT: Duration = Duration::from_secs(30);

/// Holds the listeners back. Their sockets are bound, so an early client waits and is not refused.
#[derive(Clone)]
pub(super) struct Gate {
    pub(super) is_open: watch::Receiver<bool>,
    pub(super) stop: CancellationToken,
}

pub(super) struct Bootstrap {
    pub(super) config: Arc<Config>,
    pub(super) metadata: metadata::Handle,
    pub(super) security: Security,
    pub(super) api: management::Api,
    pub(super) opened: watch::Sender<bool>,
}

impl Gate {
    pub(super) fn before<F: Future<Output = ()>>(
        &self,
        serve: F,
    ) -> impl Future<Output = ()> + use<F> {
        let Self { mut is_open, stop } = self.clone();
        async move {
            let opening = async { is_open.wait_for(|is_open| *is_open).await.is_ok() };
            if stop.run_until_cancelled(opening).await == Some(true) {
                serve.await;
            }
        }
    }
}

impl Bootstrap {
    /// Ends only with a failure.
    pub(super) async fn run(self) -> anyhow::Error {
        match self.import().await {
            Ok(()) => std::future::pending().await,
            Err(error) => error,
        }
    }

    async fn import(&self) -> Result<()> {
        let Some(container) = &self.config.container else {
            return Ok(());
        };
        let (this, mut images) = (self.config.node_id, self.metadata.watch());
        drop(images.wait_for(|image| image.is_active(this)).await);
        let marker = self.config.log_dir.join(MARKER);
        if let Some(first) = container.first_users.as_ref().filter(|_| !marker.exists()) {
            self.create_first_users(first.expose(), &marker).await?;
        }
        if let Some(users) = container.users.as_ref().filter(|_| self.is_first_voter()) {
            self.import_whole(users.expose()).await?;
        }
        for file in &container.definitions {
            let is_whole = definition::load(self.api.clone(), file).await;
            ensure!(
                is_whole,
                "a topic permission of {} was left out, or the whole file; the log says why",
                file.display()
            );
        }
        self.opened.send_replace(true);
        if let Some(user) = self.security.user_with_default_password() {
            tracing::warn!(
                user,
                "a user has the default password, and can log in from other machines; change it with rabbitmqctl change_password"
            );
        }
        // Testcontainers waits for these words of RabbitMQ's.
        tracing::info!("Server startup complete");
        Ok(())
    }

    /// Only this broker creates users. Two that set one password at once would each replace the other's salt.
    fn is_first_voter(&self) -> bool {
        self.config.voters.first().map(|voter| voter.id) == Some(self.config.node_id)
    }

    async fn import_whole(&self, definitions: &str) -> Result<()> {
        let document = definition::Document::read(definitions.as_bytes())?;
        let imported = definition::load_whole(self.api.clone(), document).await;
        imported.map_err(|why| anyhow!("cannot create the users of the variables: {why}"))
    }

    async fn create_first_users(&self, definitions: &str, marker: &Path) -> Result<()> {
        let parsed: Value = serde_json::from_str(definitions)?;
        let name = parsed.pointer("/users/0/name").and_then(Value::as_str);
        if !self.is_first_voter() {
            let mut images = self.metadata.watch();
            drop(
                timeout(
                    FIRST_USERS_TIMEOUT,
                    images.wait_for(|image| has_permissions(image)),
                )
                .await,
            );
        } else if is_unfinished(&self.metadata.image(), name.unwrap_or_default()) {
            self.import_whole(definitions).await?;
        }
        // A marker that a power loss takes away is written again, and the users exist by then.
        let written = std::fs::File::create(marker).and_then(|file| file.sync_all());
        written.with_context(|| format!("cannot write {}", marker.display()))
    }
}

fn has_permissions(image: &Image) -> bool {
    image.vhosts.values().any(|of| !of.permissions.is_empty())
}

/// True for a cluster without AMQP users, also after a first start that ended between the default user and its permissions.
/// A cluster with other users does not get `guest`, which an administrator may have deleted.
fn is_unfinished(image: &Image, default_user: &str) -> bool {
    let has_others = image.users.keys().any(|name| **name != *default_user);
    !has_permissions(image) && (default_user != "guest" || !has_others)
}
