//! Waiting until the other brokers have a change, too. A client of RabbitMQ that has declared a queue at one node
//! publishes to it at another at once; a broker that had not heard of the queue would confirm the message and drop it.
//!
//! ```text
//! request: index u64; answer: empty
//! ```

use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::Image;
use model::BrokerId;
use tokio::sync::watch;
use tokio::time::timeout;

use super::{Handle, Keeper, Unavailable};
use crate::peer::{Handler, Service};

/// A broker that takes longer is not waited for: it must not stop every declaration of the cluster.
const PATIENCE: Duration = Duration::from_millis(500);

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
    /// As [`Self::submit`], and on return the effect is also in the image of every broker that is not fenced and
    /// answers within half a second. One of a build that does not know the question is not waited for.
    ///
    /// # Errors
    /// [`Unavailable`], as there.
    pub async fn submit_everywhere(&self, command: Command) -> Result<Reply, Unavailable> {
        let reply = self.submit(command).await?;
        if let Keeper::Group { mesh, .. } = &self.0.keeper {
            let image = self.image();
            let index = Bytes::copy_from_slice(&image.index.to_be_bytes());
            let others = image.brokers.iter();
            let others = others.filter(|(id, broker)| **id != self.0.this && !broker.fenced);
            let asked = others.map(|(id, _)| mesh.call(*id, Service::Applied, index.clone()));
            let asked = join_all(asked);
            // The command has had its effect, whatever they say.
            let _unheard = timeout(PATIENCE, asked).await;
        }
        Ok(reply)
    }
}
