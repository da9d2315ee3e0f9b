//! The image as the machine of a Raft group: commands are JSON, so that a log can be read by people
//! and by other builds; a snapshot is the image as JSON.

use std::io::{self, Read, Write};
use std::sync::Arc;

use broker_raft::{End, Entry, GroupId, Groups, Rebuild, Snapshot, StateMachine, Stopped, Stuck};
use bytes::{BufMut, Bytes, BytesMut};
use machine::metadata::command::Reply;
use machine::metadata::image::Image;
use machine::metadata::submission::Submission;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::unclean::{self, UncleanElections};

#[cfg(test)]
mod tests;

pub(super) struct Replica {
    image: Image,
    publish: watch::Sender<Arc<Image>>,
    rights: watch::Sender<()>,
    unclean: UncleanElections,
    at_cut: AtCut,
}

/// The image at the latest cut of the backup in which this broker led, with the number of that cut.
pub(super) type AtCut = Arc<Mutex<Option<(u64, Arc<Image>)>>>;

/// Makes the image at a point from the chunks of the object store. Every method blocks.
pub struct ImageRebuild {
    replica: Replica,
    rebuild: Rebuild,
}

impl ImageRebuild {
    pub fn new(end: End) -> Self {
        Self {
            replica: Replica::new(watch::Sender::default(), UncleanElections::default()),
            rebuild: Rebuild::new(end, None),
        }
    }

    /// See [`Rebuild::take`].
    pub fn take(&mut self, chunk: Bytes, is_of_base: bool) -> io::Result<()> {
        silently(|| self.rebuild.take(&mut self.replica, chunk, is_of_base))
    }

    /// See [`Rebuild::aim`].
    pub fn aim(&mut self, end: End) {
        self.rebuild.aim(end);
    }

    /// As [`Self::finish`], for a rebuild that goes on.
    pub fn image(&mut self) -> io::Result<Image> {
        self.rebuild.finish(&mut self.replica)?;
        Ok(self.replica.image.clone())
    }

    pub fn finish(mut self) -> io::Result<Image> {
        self.rebuild.finish(&mut self.replica)?;
        Ok(self.replica.image)
    }
}

impl Replica {
    pub(super) fn new(publish: watch::Sender<Arc<Image>>, unclean: UncleanElections) -> Self {
        Self {
            image: Image::genesis(),
            publish,
            rights: watch::Sender::default(),
            unclean,
            at_cut: AtCut::default(),
        }
    }

    pub(super) fn noting_cuts(self, at_cut: AtCut) -> Self {
        Self { at_cut, ..self }
    }

    pub(super) fn signalling_rights(self, rights: watch::Sender<()>) -> Self {
        Self { rights, ..self }
    }

    fn publish(&self) {
        super::rights::publish(&self.publish, &self.rights, self.image.clone());
    }
}

/// The image after every entry of a stopped broker's metadata log, committed or not. Blocks.
pub fn stored_image(stopped: &Stopped) -> io::Result<Image> {
    replayed(|replica| stopped.replay(GroupId::METADATA, replica))
}

/// As [`stored_image`], of this broker.
pub fn logged_image(groups: &Groups) -> io::Result<Image> {
    replayed(|replica| groups.replay(GroupId::METADATA, replica))
}

fn replayed(replay: impl FnOnce(&mut Replica) -> io::Result<()>) -> io::Result<Image> {
    let mut replica = Replica::new(watch::Sender::default(), UncleanElections::default());
    silently(|| replay(&mut replica))?;
    Ok(replica.image)
}

/// Elections of the past are not logged again.
fn silently<T>(work: impl FnOnce() -> T) -> T {
    tracing::subscriber::with_default(tracing::subscriber::NoSubscriber::new(), work)
}

impl StateMachine for Replica {
    fn apply(&mut self, entry: &Entry) -> Result<Vec<Bytes>, Stuck> {
        let mut replies = Vec::with_capacity(entry.commands.len());
        for command in &entry.commands {
            let submission = decode(command).map_err(|e| Stuck::UnknownCommand(e.to_string()))?;
            let before = unclean::may_elect(&submission.command).then(|| self.image.topics.clone());
            let reply = self.image.apply_once(submission, entry.now_ms, entry.index);
            if let Some(before) = before {
                self.unclean
                    .observe(&before, &self.image.topics, entry.now_ms);
            }
            let reply = reply.map(|reply| encode_reply(entry.index, &reply));
            replies.push(reply.unwrap_or_default());
        }
        self.publish();
        Ok(replies)
    }

    fn leadership(&mut self, leading: bool, term: u64) {
        tracing::info!(leading, term, "controller");
    }

    fn cut(&mut self, cut: u64) {
        *self.at_cut.lock() = Some((cut, Arc::new(self.image.clone())));
    }

    fn snapshot(&self) -> Snapshot {
        let image = self.image.clone();
        Box::new(move |out: &mut dyn Write| {
            // JSON comes in pieces of a few bytes, and `out` updates a checksum for each write.
            let mut out = io::BufWriter::new(out);
            serde_json::to_writer(&mut out, &image)?;
            out.into_inner()?;
            Ok(())
        })
    }

    fn restore(&mut self, snapshot: &mut dyn Read) -> io::Result<()> {
        self.image = serde_json::from_reader(io::BufReader::new(snapshot))?;
        self.image.update_indexes();
        self.publish();
        Ok(())
    }
}

pub(super) fn encode(submission: &Submission) -> Bytes {
    // Maps with string keys and plain values only: this cannot fail.
    serde_json::to_vec(submission).unwrap_or_default().into()
}

/// Fails on what this build does not know.
pub(super) fn decode(submission: &[u8]) -> serde_json::Result<Submission> {
    serde_json::from_slice(submission)
}

fn encode_reply(index: u64, reply: &Reply) -> Bytes {
    let mut out = BytesMut::new();
    out.put_u64(index);
    out.put_slice(&serde_json::to_vec(reply).unwrap_or_default());
    out.freeze()
}

/// The index at which the answer holds, and the answer.
pub(super) fn decode_reply(reply: &Bytes) -> Option<(u64, Reply)> {
    let (index, json) = reply.split_first_chunk()?;
    let reply = serde_json::from_slice(json).ok()?;
    Some((u64::from_be_bytes(*index), reply))
}
