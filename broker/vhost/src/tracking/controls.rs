//! The questions and orders that wait for one connection.
//!
//! Each connection has such a channel, and most never use it. That of `futures` allocates for each message. Tokio's
//! takes 1.5 KiB while it is empty.

use futures::StreamExt as _;
use futures::channel::mpsc;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::Activity;

/// Controls that may wait for one connection. The channel refuses further ones.
const CONTROLS_MAX: usize = 16;

/// A request of the management API to a connection.
pub enum Control {
    Describe(oneshot::Sender<Activity>),
    /// Close, for this reason.
    Close(String),
}

/// Never cloned, because the channel has a place for each sender beyond its bound.
pub(super) struct Sender(Mutex<mpsc::Sender<Control>>);

pub struct Controls(mpsc::Receiver<Control>);

pub(super) fn channel() -> (Sender, Controls) {
    let (sender, receiver) = mpsc::channel(CONTROLS_MAX - 1);
    (Sender(Mutex::new(sender)), Controls(receiver))
}

impl Sender {
    /// False if the connection has ended, or too many controls wait.
    pub(super) fn offer(&self, control: Control) -> bool {
        self.0.lock().try_send(control).is_ok()
    }
}

impl Controls {
    /// Cancel-safe.
    pub fn recv(&mut self) -> impl Future<Output = Option<Control>> {
        self.0.next()
    }

    /// Refuses further controls.
    pub fn close(&mut self) {
        self.0.close();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_so_many_controls_wait() {
        let (sender, mut controls) = channel();
        let offer = || sender.offer(Control::Close(String::new()));
        let taken = (0..2 * CONTROLS_MAX).filter(|_| offer());
        assert_eq!(taken.count(), CONTROLS_MAX);
        assert!(controls.recv().await.is_some());
        assert!(offer());
    }
}
