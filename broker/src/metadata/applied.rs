//! Waiting until the other brokers have a change, too. A client of RabbitMQ that has declared a queue at one node
//! publishes to it at another at once; a broker that had not heard of the queue would confirm the message and drop it.
//!
//! ```text
//! request: index u64; answer: empty
//! ```

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::{Buf, Bytes};
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use machine::metadata::image::Image;
use model::BrokerId;
use tokio::sync::watch;
use tokio::time::timeout;

use super::{Handle, Keeper};
use crate::peer::Error::Unreachable;
use crate::peer::{Handler, Mesh, Service};

/// A broker that takes longer is not waited for: it must not stop every declaration of the cluster. By default one
/// that is silent is fenced before that.
const PATIENCE: Duration = Duration::from_secs(1);

pub(super) struct Server(pub(super) watch::Receiver<Arc<Image>>);

impl Handler for Server {
    fn call(&self, _: BrokerId, mut request: Bytes) -> BoxFuture<'static, Bytes> {
        let (index, mut images) = (request.try_get_u64().unwrap_or(0), self.0.clone());
        async move {
            let applied = images.wait_for(|image| image.index >= index).map(drop);
            // Who has asked has given up by then.
            let _late = timeout(PATIENCE, applied).await;
            Bytes::new()
        }
        .boxed()
    }
}

impl Handle {
    /// Returns when every broker that is not fenced has what this one's image has now, or after a second. At
    /// once if nothing has changed since they were last waited for. One of a build that does not know the question
    /// is not waited for.
    pub async fn await_others(&self) {
        let Keeper::Group { mesh, awaited, .. } = &self.0.keeper else {
            return;
        };
        let image = self.image();
        if awaited.load(Ordering::Acquire) >= image.index {
            return;
        }
        let others = image.brokers.iter();
        let others = others.filter(|(id, broker)| **id != self.0.this && !broker.fenced);
        let index = image.index;
        let asked = others.map(|(id, _)| async move {
            let answered = timeout(PATIENCE, self.await_broker(mesh, *id, index));
            if answered.await.is_err() {
                tracing::warn!(broker = %id, "is behind with the metadata: what is published there to a new queue is unroutable until it has caught up");
            }
        });
        join_all(asked).await;
        awaited.fetch_max(index, Ordering::Release);
    }

    async fn await_broker(&self, mesh: &Mesh, id: BrokerId, index: u64) {
        let (mut images, mut alive) = (self.watch(), mesh.alive());
        let question = Bytes::copy_from_slice(&index.to_be_bytes());
        let answered = async {
            // One whose link is being made anew serves its clients meanwhile.
            while let Err(Unreachable(_)) = mesh.call(id, Service::Applied, question.clone()).await
                && alive.changed().await.is_ok()
            {}
        };
        let is_out = |image: &Arc<Image>| image.brokers.get(&id).is_none_or(|of| of.fenced);
        tokio::select! {
            () = answered => {}
            () = images.wait_for(is_out).map(drop) => {}
        }
    }
}
