//! Declares queues and exchanges without disturbing those that exist with other arguments.

use amqp_wire::Table;
use amqp_wire::method::{Method, exchange, queue};

use super::{Connection, Error};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct QueueDeclaration {
    pub name: String,
    /// The arguments of the durable queue that is declared if none has the name. With `None` the queue must exist.
    pub arguments: Option<Table>,
}

impl Connection {
    /// Calls `method` on a channel of its own, since a refusal closes the channel.
    pub async fn call(&self, method: Method) -> Result<Method, Error> {
        self.channel().await?.call(method).await
    }

    /// The answer has the queue's ready messages and its consumers.
    pub async fn ensure_queue(&self, wanted: &QueueDeclaration) -> Result<queue::DeclareOk, Error> {
        let declare = |passive, arguments| queue::Declare {
            queue: wanted.name.as_str().into(),
            passive,
            durable: true,
            arguments,
            ..queue::Declare::default()
        };
        let found = self.declare_queue(declare(true, Table::default())).await;
        match (found, &wanted.arguments) {
            (Err(error), Some(arguments)) if error.is_not_found() => {
                self.declare_queue(declare(false, arguments.clone())).await
            }
            (found, _) => found,
        }
    }

    pub async fn declare_queue(&self, declare: queue::Declare) -> Result<queue::DeclareOk, Error> {
        match self.call(declare.into()).await? {
            Method::Queue(queue::Method::DeclareOk(declared)) => Ok(declared),
            other => Err(Error::Protocol(format!(
                "it answers queue.declare with {}",
                other.name()
            ))),
        }
    }

    pub async fn has_exchange(&self, name: &str) -> Result<bool, Error> {
        let declare = exchange::Declare {
            exchange: name.into(),
            kind: "direct".into(),
            passive: true,
            ..exchange::Declare::default()
        };
        match self.call(declare.into()).await {
            Err(error) if error.is_not_found() => Ok(false),
            answer => answer.map(|_| true),
        }
    }
}
