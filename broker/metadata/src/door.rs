//! Lets a broker end the connections of all its clients for a handover, and know when the last one has gone.

use std::sync::Arc;

use tokio::sync::watch;

/// One broker's door. Cheap to clone. Each visit holds a receiver, so the receivers count the visits.
#[derive(Clone, Debug, Default)]
pub struct Door(Arc<watch::Sender<bool>>);

/// A client's connection or request that has come in.
#[derive(Debug)]
pub struct Visit(watch::Receiver<bool>);

impl Door {
    pub fn set_closed(&self, is_closed: bool) {
        (self.0).send_if_modified(|was| std::mem::replace(was, is_closed) != is_closed);
    }

    /// Whether the door is closed and all visits have ended.
    pub fn is_deserted(&self) -> bool {
        *self.0.borrow() && self.0.receiver_count() == 0
    }

    /// `None` while the door is closed.
    pub fn enter(&self) -> Option<Visit> {
        let receiver = self.0.subscribe();
        let is_closed = *receiver.borrow();
        (!is_closed).then_some(Visit(receiver))
    }

    /// Runs a connection, and drops it when the door closes.
    pub fn pass<F: Future<Output = ()>>(&self, connection: F) -> impl Future<Output = ()> + use<F> {
        let entered = self.enter().map(|visit| (visit, Box::pin(connection)));
        async move {
            if let Some((mut visit, connection)) = entered {
                tokio::select! {
                    biased;
                    () = visit.closing() => {}
                    () = connection => {}
                }
            }
        }
    }

    /// As [`Self::pass`], for a connection that ends in order after the call of `dismiss`.
    pub fn escort<F: Future<Output = ()>, D: FnOnce()>(
        &self,
        connection: F,
        dismiss: D,
    ) -> impl Future<Output = ()> + use<F, D> {
        let entered = self.enter().map(|visit| (visit, Box::pin(connection)));
        async move {
            if let Some((mut visit, mut connection)) = entered {
                tokio::select! {
                    biased;
                    () = &mut connection => return,
                    () = visit.closing() => dismiss(),
                }
                connection.await;
            }
        }
    }
}

impl Visit {
    async fn closing(&mut self) {
        let is_gone = self.0.wait_for(|is_closed| *is_closed).await.is_err();
        if is_gone {
            std::future::pending::<()>().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_closed_door_is_deserted_only_when_its_connections_have_ended() {
        let door = Door::default();
        let connection = door.pass(std::future::pending());
        let (dismiss, dismissed) = tokio::sync::oneshot::channel::<()>();
        let orderly = door.escort(async { assert!(dismissed.await.is_err()) }, || {
            drop(dismiss)
        });
        door.set_closed(true);
        assert!(door.enter().is_none());
        connection.await;
        assert!(!door.is_deserted());
        orderly.await;
        assert!(door.is_deserted());
        door.set_closed(false);
        assert!(!door.is_deserted() && door.enter().is_some());
    }
}
