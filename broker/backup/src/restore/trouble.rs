//! The failures of a restore's steps, and the refusals of requests.

use std::io;
use std::time::Duration;

use broker_metadata as metadata;
use machine::metadata::command::{Command, Refusal, Reply};
use machine::metadata::restore::tiers::Obstacle;

use super::Restores;

const RETRY_FIRST: Duration = Duration::from_secs(1);
const RETRY_LONGEST: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Trouble {
    /// The same step may succeed later.
    #[error("{0}")]
    Passing(String),
    /// The keys select no point, or one that the cluster must not start from.
    #[error("{0}")]
    Keys(String),
    /// The point has a missing or damaged object.
    #[error("{0}")]
    Damage(String),
    /// This broker cannot write the data.
    #[error("{0}")]
    Disk(String),
}

/// The refusal of a request of the admin API.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    NotFound(String),
    #[error("{0}")]
    Unavailable(String),
    #[error(transparent)]
    Metadata(#[from] Refusal),
}

impl From<archive::Error> for Trouble {
    fn from(error: archive::Error) -> Self {
        match error.is_damage() {
            true => Self::Damage(error.to_string()),
            false if error.is_misfit() => Self::Keys(error.to_string()),
            false => Self::Passing(error.to_string()),
        }
    }
}

impl From<io::Error> for Trouble {
    fn from(error: io::Error) -> Self {
        let inner = error.get_ref();
        match inner.and_then(|inner| inner.downcast_ref::<archive::Error>()) {
            Some(of_store) => of_store.clone().into(),
            None if error.kind() == io::ErrorKind::InvalidData => Self::Damage(error.to_string()),
            None => Self::Disk(format!(
                "cannot write the restored data: {error}; check the disk and its free space"
            )),
        }
    }
}

impl From<Refused> for Trouble {
    fn from(refused: Refused) -> Self {
        Self::Passing(refused.to_string())
    }
}

impl From<Obstacle> for Trouble {
    fn from(obstacle: Obstacle) -> Self {
        Self::Passing(obstacle.to_string())
    }
}

impl Trouble {
    pub(super) fn needs_edit(&self) -> bool {
        matches!(self, Self::Keys(_))
    }

    /// The message, with the fix for a restore of the cluster.
    pub(super) fn advice(&self) -> String {
        match self {
            Self::Passing(text) | Self::Keys(text) => text.clone(),
            Self::Disk(text) => format!("{text}, or start further brokers"),
            Self::Damage(text) => format!(
                "{text}; for another point, set millrace.restore.time and restart the brokers"
            ),
        }
    }
}

/// The pause after a number of failures in a row.
pub(super) fn pause(failures: u32) -> Duration {
    RETRY_LONGEST.min(RETRY_FIRST * (1 << failures.min(8)))
}

pub(super) fn carried_out(reply: Result<Reply, metadata::Unavailable>) -> Result<(), Refused> {
    match reply {
        Ok(Reply::Refused(refusal)) => Err(refusal.into()),
        Ok(_) => Ok(()),
        Err(unavailable) => Err(Refused::Unavailable(unavailable.to_string())),
    }
}

impl Restores {
    /// On return every broker that holds a lease has applied the command.
    pub(super) async fn submit(&self, command: Command) -> Result<(), Refused> {
        carried_out(self.0.metadata.submit(command).await)?;
        self.0.metadata.await_others().await;
        Ok(())
    }
}
