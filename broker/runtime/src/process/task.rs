//! Tasks of the present process inside a simulation, and Tokio's tasks outside.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::sync::{Notify, oneshot};

use super::{adopt, is_simulated, scheduling_delay, sleep};

pub struct JoinHandle<T>(Handle<T>);

enum Handle<T> {
    Tokio(tokio::task::JoinHandle<T>),
    Simulated {
        outcome: oneshot::Receiver<T>,
        abort: Arc<Notify>,
    },
}

#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    #[error(transparent)]
    Tokio(tokio::task::JoinError),
    #[error("the task was cancelled")]
    Cancelled,
}

pub fn spawn<F>(task: F) -> JoinHandle<F::Output>
where
    F: Future<Output: Send> + Send + 'static,
{
    if !is_simulated() {
        return JoinHandle(Handle::Tokio(tokio::spawn(task)));
    }
    let ((done, outcome), abort) = (oneshot::channel(), Arc::new(Notify::new()));
    let aborted = abort.clone();
    adopt(async move {
        tokio::select! {
            biased;
            () = aborted.notified() => {}
            output = task => drop(done.send(output)),
        }
    });
    JoinHandle(Handle::Simulated { outcome, abort })
}

pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    if !is_simulated() {
        return JoinHandle(Handle::Tokio(tokio::task::spawn_blocking(work)));
    }
    spawn(async move {
        sleep(scheduling_delay()).await;
        work()
    })
}

impl<T> JoinHandle<T> {
    pub fn abort(&self) {
        match &self.0 {
            Handle::Tokio(task) => task.abort(),
            Handle::Simulated { abort, .. } => abort.notify_one(),
        }
    }
}

impl<T> Future for JoinHandle<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match &mut self.0 {
            Handle::Tokio(task) => Pin::new(task).poll(context).map_err(JoinError::Tokio),
            Handle::Simulated { outcome, .. } => Pin::new(outcome)
                .poll(context)
                .map_err(|_| JoinError::Cancelled),
        }
    }
}

impl JoinError {
    pub fn is_panic(&self) -> bool {
        matches!(self, Self::Tokio(error) if error.is_panic())
    }
}

impl From<JoinError> for io::Error {
    fn from(error: JoinError) -> Self {
        Self::other(error)
    }
}
