//! Opens a stopped broker's directory for reading: its lock, its identity and its metadata.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use broker_raft::{GroupId, Stopped};
use machine::metadata::image::{Image, Queue};
use model::BrokerId;
use rustix::fs::{FlockOperation, flock};

use super::Sink;

const IDENTITY: &str = "broker.properties";
/// Any of these shows that a broker has run in a directory.
const SIGNS: [&str; 3] = [IDENTITY, "raft/wal", "partitions/registered"];

/// No broker can start on the directory while this value lives.
pub struct Directory {
    pub broker_id: Option<i32>,
    pub cluster_id: Option<String>,
    pub(super) path: PathBuf,
    pub(super) raft: Option<Stopped>,
    /// Empty if the metadata are unreadable.
    pub(super) image: Image,
    _lock: Option<File>,
}

impl Directory {
    /// # Errors
    /// If the directory is not a broker's, or if a running broker holds it.
    pub fn open(path: &Path, sink: &mut dyn Sink) -> Result<Self> {
        let shown = path.display();
        fs::read_dir(path).with_context(|| format!("cannot read {shown}"))?;
        ensure!(
            SIGNS.iter().any(|sign| path.join(sign).exists()),
            "{shown} is not the data directory of a broker; give the folder that has the file {IDENTITY}"
        );
        let lock = lock(path, sink)?;
        let identity = fs::read(path.join(IDENTITY)).unwrap_or_default();
        let identity = String::from_utf8_lossy(&identity);
        let value = |key| identity.lines().find_map(|line| line.strip_prefix(key));
        let broker_id = value("node.id=").and_then(|id| id.parse().ok());
        let cluster_id = value("cluster.id=").map(str::to_owned);
        if broker_id.is_none() || cluster_id.is_none() {
            sink.damage(format!(
                "{} is missing or damaged",
                path.join(IDENTITY).display()
            ));
        }
        let raft = Stopped::open(&path.join("raft"))
            .map_err(|error| {
                sink.damage(format!(
                    "cannot read {}: {error}",
                    path.join("raft").display()
                ))
            })
            .ok();
        Ok(Self {
            broker_id,
            cluster_id,
            path: path.to_owned(),
            image: raft
                .as_ref()
                .map(|raft| image(raft, sink))
                .unwrap_or_default(),
            raft,
            _lock: lock,
        })
    }

    pub(super) fn is_broker(&self, broker: BrokerId) -> bool {
        self.broker_id == Some(broker.0)
    }

    pub(super) fn queues(&self) -> impl Iterator<Item = &Queue> {
        let vhosts = self.image.vhosts.values();
        vhosts
            .flat_map(|vhost| vhost.queues.values())
            .map(|queue| &**queue)
    }

    /// The names in one of the broker's folders, sorted.
    pub(super) fn list(&self, folder: &str, sink: &mut dyn Sink) -> Vec<String> {
        let (dir, mut names) = (self.path.join(folder), Vec::new());
        let listed = fs::read_dir(&dir).and_then(|mut entries| {
            entries.try_for_each(|entry| {
                names.extend(entry?.file_name().into_string());
                Ok(())
            })
        });
        if let Err(error) = listed
            && error.kind() != io::ErrorKind::NotFound
        {
            sink.damage(format!("cannot list {}: {error}", dir.display()));
        }
        names.sort_unstable();
        names
    }
}

/// A shared lock needs no write access, and conflicts with a broker's exclusive one.
fn lock(path: &Path, sink: &mut dyn Sink) -> Result<Option<File>> {
    let locked = File::open(path.join(".lock")).and_then(|file| {
        flock(&file, FlockOperation::NonBlockingLockShared)?;
        Ok(file)
    });
    match locked {
        Ok(file) => return Ok(Some(file)),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            bail!(
                "{} is in use by a running broker; stop the broker first",
                path.display()
            )
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => sink.note(format!(
            "cannot check whether a broker runs on {}: {error}",
            path.display()
        )),
    }
    Ok(None)
}

fn image(raft: &Stopped, sink: &mut dyn Sink) -> Image {
    match broker_metadata::stored_image(raft) {
        Ok(image) => {
            if raft.is_damaged(GroupId::METADATA) || !raft.groups().contains(&GroupId::METADATA) {
                sink.damage(
                    "the metadata log is damaged, so the newest objects may be named by their ids"
                        .to_owned(),
                );
            }
            image
        }
        Err(error) => {
            sink.damage(format!(
                "the metadata are unreadable, so objects are named by their ids: {error}"
            ));
            Image::default()
        }
    }
}
