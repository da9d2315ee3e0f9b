//! Reads topics and queues out of the directory of a stopped broker. It never writes there, and joins no cluster.
//!
//! ```text
//! raft/ (metadata) -> names       partitions/ -> `partition`       queues/, shards/ + raft/ -> `broker_queue::dump`
//! ```
//! Damage goes to the [`Output`], and reading goes on. An `io::Error` of [`Directory::read`] is always the output's own.

mod directory;
mod partition;
mod queues;
mod topics;

use std::io;
use std::ops::Range;

pub use broker_queue::dump::{Dumped, DumpedProperties, Sink};
pub use model::batch::Record;

pub use self::directory::Directory;

/// The objects to read.
#[derive(Clone, Debug)]
pub enum Selection {
    All,
    Topic(String),
    Queue { vhost: String, name: String },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Topic,
    /// A topic that the brokers keep for themselves.
    Internal,
    Classic,
    Quorum,
    Stream,
    /// The bodies of a shard that has lost the state of its queues.
    Bodies,
}

/// A topic, a queue or a stream.
#[derive(Clone, Debug)]
pub struct Object {
    pub kind: Kind,
    pub vhost: Option<String>,
    /// The id, unless `is_named`.
    pub name: String,
    pub is_named: bool,
    /// Partitions of which this broker has no replica.
    pub partitions_elsewhere: Vec<i32>,
}

/// The state of a transaction that is not committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Uncommitted {
    Aborted,
    Undecided,
}

/// Gets one object after the other. A stream has partitions, and gives messages.
pub trait Output: Sink {
    fn begin(&mut self, object: Object);

    /// Records of all transactions arrive. Markers do not.
    fn record(
        &mut self,
        partition: i32,
        record: Record,
        state: Option<Uncommitted>,
    ) -> io::Result<()>;

    fn end_partition(&mut self, partition: i32, offsets: Range<i64>);

    fn end(&mut self) -> io::Result<()>;
}

impl Directory {
    pub fn read(&self, selection: &Selection, output: &mut dyn Output) -> io::Result<()> {
        topics::read(self, selection, output)?;
        queues::read(self, selection, output)
    }
}

impl Object {
    fn named(kind: Kind, vhost: Option<&str>, name: &str) -> Self {
        Self {
            kind,
            vhost: vhost.map(str::to_owned),
            name: name.to_owned(),
            is_named: true,
            partitions_elsewhere: Vec::new(),
        }
    }

    fn unnamed(kind: Kind, id: &str) -> Self {
        Self {
            is_named: false,
            ..Self::named(kind, None, id)
        }
    }
}

impl Selection {
    /// An object without a name is in every virtual host.
    fn has(&self, object: &Object) -> bool {
        let is_topic = matches!(object.kind, Kind::Topic | Kind::Internal);
        match self {
            Self::All => true,
            Self::Topic(name) => is_topic && *name == object.name,
            Self::Queue { vhost, name } => {
                !is_topic
                    && *name == object.name
                    && object.vhost.as_ref().is_none_or(|own| own == vhost)
            }
        }
    }
}
