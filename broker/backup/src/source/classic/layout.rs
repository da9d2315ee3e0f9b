//! Brings classic queues back as they were at a point.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::path::Path;

use archive::{Chunk, Head};
use broker_queue::backup::{ClassicLayout, Expected};
use broker_queue::{Config, Message};
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use machine::metadata::image::{Image, Queue};
use model::archive::LogKey;

use crate::source::Layout;

struct Queues {
    logs: ClassicLayout,
    /// For errors.
    names: BTreeMap<u64, String>,
}

pub(crate) fn layout(
    directory: &Path,
    queue_config: &Config,
    image: &Image,
    heads: BTreeMap<LogKey, Head>,
) -> io::Result<Box<dyn Layout>> {
    let (mut logs, mut names) = (
        ClassicLayout::new(directory, queue_config)?,
        BTreeMap::new(),
    );
    for queue in image.vhosts.values().flat_map(|of| of.queues.values()) {
        if let Some(head) = heads.get(&LogKey::Classic(queue.id)) {
            let (name, begun) = (name(queue), logs.begin(queue.id, &head.state));
            begun.map_err(|error| failed(&name, error))?;
            names.insert(queue.id, name);
        }
    }
    Ok(Box::new(Queues { logs, names }))
}

impl Queues {
    fn name(&self, id: u64) -> &str {
        self.names.get(&id).map_or("a queue", String::as_str)
    }
}

impl Layout for Queues {
    fn take(&mut self, log: LogKey, chunk: Chunk, _is_from_slab: bool) -> io::Result<()> {
        let LogKey::Classic(id) = log else {
            return Ok(());
        };
        let taken = self.logs.take(id, chunk.bytes);
        taken.map_err(|error| failed(self.name(id), error))
    }

    fn finish(self: Box<Self>) -> io::Result<()> {
        match self.logs.incomplete() {
            Some((id, missing)) => Err(lacking(self.name(id), missing)),
            None => self.logs.sync(),
        }
    }
}

/// The unsettled messages in the queue's chunks. The stream ends with an error if one is missing.
pub(crate) fn classic_messages(
    chunks: BoxStream<'static, Result<(LogKey, Chunk, bool), archive::Error>>,
    head: &Head,
    queue: &Queue,
) -> io::Result<BoxStream<'static, io::Result<Message>>> {
    let name = name(queue);
    let expected = Expected::new(&head.state).map_err(|error| failed(&name, error))?;
    let state = (chunks, expected, name);
    let batches = stream::try_unfold(state, |(mut chunks, mut expected, name)| async move {
        let Some((_, chunk, _)) = chunks.try_next().await? else {
            return match expected.missing() {
                0 => Ok(None),
                missing => Err(lacking(&name, missing)),
            };
        };
        let batch = expected.take(chunk.bytes);
        let batch = batch.map_err(|error| failed(&name, error))?;
        let messages = stream::iter(batch).map(|copied| Ok(copied.message.unpack()));
        Ok(Some((messages, (chunks, expected, name))))
    });
    Ok(batches.try_flatten().boxed())
}

fn name(queue: &Queue) -> String {
    format!("queue '{}' in vhost '{}'", queue.name, queue.vhost)
}

fn failed(name: &str, error: impl Display) -> io::Error {
    io::Error::other(format!("cannot restore {name}: {error}"))
}

fn lacking(name: &str, missing: u64) -> io::Error {
    let why = format!("the backup lacks {missing} messages of {name}; restore another point");
    io::Error::new(io::ErrorKind::InvalidData, why)
}
