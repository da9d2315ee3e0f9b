//! Submits the controller's commands.

use std::time::Duration;

use broker_metadata::{Handle, Unavailable};
use machine::metadata::command::{Command, Refusal, Reply};
use machine::metadata::registry;
use tokio::time::{Instant, sleep};

/// An idle leader takes no command until its voters have answered again, which takes long on a busy machine.
const SUBMIT_PATIENCE: Duration = Duration::from_secs(15);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    #[error(transparent)]
    Refused(Refusal),
    #[error(transparent)]
    RefusedByRegistry(registry::Refusal),
    /// The command may still be carried out.
    #[error(transparent)]
    Unavailable(#[from] Unavailable),
}

/// A former controller's command fails. The command is repeated through an election, which may confirm this broker.
pub async fn submit(metadata: &Handle, command: Command) -> Result<(), SubmitError> {
    let (this, deadline) = (metadata.this_broker(), Instant::now() + SUBMIT_PATIENCE);
    let reply = loop {
        let reply = metadata.submit_as_leader(command.clone()).await;
        let is_replaced = metadata.controller().is_some_and(|id| id != this);
        if reply.is_ok() || is_replaced || Instant::now() >= deadline {
            break reply?;
        }
        sleep(RETRY_INTERVAL).await;
    };
    match reply {
        Reply::Refused(refusal) => Err(SubmitError::Refused(refusal)),
        Reply::Registry(Err(refusal)) => Err(SubmitError::RefusedByRegistry(refusal)),
        _ => Ok(()),
    }
}
