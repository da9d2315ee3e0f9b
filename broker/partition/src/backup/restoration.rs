//! Writes the logs of many partitions into a data directory, and syncs them together at the end.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::config::topic;
use broker_config::effective::with_layers;
use commitlog::{Budget, Descriptors, Disk, FileSystem, Resources, System};
use machine::metadata::image::{ConfigResource, Image};
use model::{Offset, TopicPartition};
use replica::{Restoring, Watermarks};

use crate::settings::Settings;
use crate::{Config, PARTITIONS};

/// A running broker needs its descriptors for its own logs.
const OPEN_FILES_MAX: usize = 256;

/// Logs that no driver has opened yet. Every method blocks.
#[derive(Debug)]
pub struct Restoration {
    /// The directory of all logs.
    partitions: PathBuf,
    resources: Resources,
    watermarks: Arc<Watermarks>,
    /// Whether the file of high watermarks is ours to write.
    is_alone: bool,
    logs: HashMap<TopicPartition, Restoring>,
}

/// Leaves all syncs to [`Restoration::finish`]. A restore that a crash interrupts begins again.
#[derive(Debug)]
struct Unsynced;

impl Restoration {
    /// For a broker that has not started. Removes every log in its data directory.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn of_broker(directory: &Path, config: &broker_config::Config) -> io::Result<Self> {
        remove(&directory.join(PARTITIONS))?;
        Ok(Self {
            is_alone: true,
            ..Self::beside_others(directory, config)?
        })
    }

    /// For a running broker. The new replicas learn their high watermarks from each other.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn beside_others(directory: &Path, config: &broker_config::Config) -> io::Result<Self> {
        let partitions = directory.join(PARTITIONS);
        fs::create_dir_all(&partitions)?;
        let open_files_max = OPEN_FILES_MAX.min(Config::of(config).open_files_max);
        Ok(Self {
            partitions,
            resources: Resources {
                descriptors: Arc::new(Descriptors::new(open_files_max)),
                tail: Arc::new(Budget::new(0)),
                disk: Arc::new(Unsynced),
            },
            watermarks: Arc::new(Watermarks::load(directory)),
            is_alone: false,
            logs: HashMap::new(),
        })
    }

    /// Begins an empty log for each partition, at its offset, in the place of any earlier one. The sizes of their segments
    /// are those of the topic `name` in `image`.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn begin(
        &mut self,
        (config, image): (&broker_config::Config, &Image),
        name: &Arc<str>,
        starts: impl IntoIterator<Item = (TopicPartition, Offset)>,
    ) -> io::Result<()> {
        let resource = ConfigResource::Topic(name.clone());
        let topic = with_layers(config, image, &resource, topic::Settings::resolve);
        let settings = commitlog::Config {
            tail_bytes_max: 0,
            ..Settings::new(topic, None).log(&self.resources)
        };
        for (partition, start) in starts {
            let name = format!("{}-{}", partition.topic, partition.partition);
            let directory = self.partitions.join(name);
            remove(&directory)?;
            let watermarks = self.watermarks.clone();
            let log = Restoring::begin(partition, directory, settings.clone(), watermarks, start);
            self.logs.insert(partition, log.map_err(Self::failure)?);
        }
        Ok(())
    }

    /// Removes the logs of a topic that was laid out and will not be created.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn discard(directory: &Path, partitions: Vec<TopicPartition>) -> io::Result<()> {
        let name = |of: TopicPartition| format!("{}-{}", of.topic, of.partition);
        let mut names = partitions.into_iter().map(name);
        names.try_for_each(|name| remove(&directory.join(PARTITIONS).join(name)))
    }

    pub fn log(&mut self, partition: TopicPartition) -> Option<&mut Restoring> {
        self.logs.get_mut(&partition)
    }

    /// Closes and syncs all logs.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn finish(self) -> io::Result<()> {
        let mut directories = Vec::new();
        for log in self.logs.into_values() {
            // A log that never had a record has no files.
            directories.extend((log.end_offset() > Offset(0)).then(|| log.directory().to_owned()));
            log.finish().map_err(Self::failure)?;
        }
        if self.is_alone {
            self.watermarks.store();
        }
        if FileSystem::holding(&self.partitions)?.sync(directories.len()) {
            return Ok(());
        }
        for directory in directories {
            for entry in fs::read_dir(&directory)? {
                let path = entry?.path();
                System.sync_file(&path, &File::open(&path)?)?;
            }
            System.sync_directory(&directory)?;
        }
        System.sync_directory(&self.partitions)?;
        System.sync_parents(&self.partitions)
    }

    /// The error of a log, with its cause in its text.
    pub fn failure(error: commitlog::Error) -> io::Error {
        match (&error, std::error::Error::source(&error)) {
            (commitlog::Error::Io { source, .. }, _) => {
                io::Error::new(source.kind(), format!("cannot {error}: {source}"))
            }
            (_, Some(cause)) => {
                io::Error::new(io::ErrorKind::InvalidData, format!("{error}: {cause}"))
            }
            (_, None) => io::Error::new(io::ErrorKind::InvalidData, error.to_string()),
        }
    }
}

pub(super) fn remove(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

impl Disk for Unsynced {
    fn reserve(&self, _directory: &Path, _bytes: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync_file(&self, _path: &Path, _file: &File) -> io::Result<()> {
        Ok(())
    }

    fn sync_directory(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }

    fn sync_parents(&self, _directory: &Path) -> io::Result<()> {
        Ok(())
    }
}
