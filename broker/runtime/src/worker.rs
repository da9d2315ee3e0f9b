//! A thread that serves one inbox in turns. In a simulation, a task of the present process takes the turns.

use std::io;
use std::ops::ControlFlow;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

pub trait Worker: 'static {
    type Input: Send;
    type Output: Default + Send;

    /// The longest wait for the next input. `None` is no limit.
    fn patience(&self) -> Option<Duration>;

    /// Handles `first`, and any further inputs that it takes from `inbox`. `Break` ends the thread.
    fn turn(
        &mut self,
        first: Result<Self::Input, RecvTimeoutError>,
        inbox: &Receiver<Self::Input>,
    ) -> ControlFlow<Self::Output>;
}

/// `make` runs on the new thread.
pub fn start<W: Worker>(
    name: String,
    inbox: Receiver<W::Input>,
    make: impl FnOnce() -> W + Send + 'static,
) -> io::Result<JoinHandle<W::Output>> {
    #[cfg(any(test, feature = "testing"))]
    if crate::process::is_simulated() {
        crate::process::adopt(simulate(inbox, make));
        return Builder::new().spawn(W::Output::default);
    }
    Builder::new().name(name).spawn(move || {
        let mut worker = make();
        loop {
            let first = match worker.patience() {
                Some(patience) => inbox.recv_timeout(patience),
                None => inbox.recv().map_err(Into::into),
            };
            if let ControlFlow::Break(output) = worker.turn(first, &inbox) {
                return output;
            }
        }
    })
}

/// The inbox cannot wake a task, so the task polls it.
#[cfg(any(test, feature = "testing"))]
async fn simulate<W: Worker>(inbox: Receiver<W::Input>, make: impl FnOnce() -> W) {
    use crate::process::{now, scheduling_delay, sleep};
    use std::sync::mpsc::TryRecvError;

    let mut worker = make();
    loop {
        let deadline = worker
            .patience()
            .and_then(|patience| now().checked_add(patience));
        let first = loop {
            sleep(scheduling_delay()).await;
            match inbox.try_recv() {
                Ok(input) => break Ok(input),
                Err(TryRecvError::Disconnected) => break Err(RecvTimeoutError::Disconnected),
                Err(TryRecvError::Empty) if deadline.is_some_and(|at| at <= now()) => {
                    break Err(RecvTimeoutError::Timeout);
                }
                Err(TryRecvError::Empty) => {}
            }
        };
        if worker.turn(first, &inbox).is_break() {
            return;
        }
    }
}
