//! The logs of partitions that a standby keeps open from one point to the next.

use std::collections::HashMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::config::topic;
use broker_config::effective::with_layers;
use commitlog::{Budget, Descriptors, FileSystem, Resources, System};
use machine::metadata::image::{ConfigResource, Image};
use model::TopicPartition;
use replica::{Restoring, Watermarks};

use super::Restoration;
use super::restoration::remove;
use crate::settings::Settings;
use crate::{Config, PARTITIONS};

/// From this number of logs on, the whole file system is synced first.
const SYNCS_ALONE_MAX: usize = 16;

/// Logs that no driver has opened. Every method blocks, and fails if the disk refuses.
#[derive(Debug)]
pub struct Followed {
    /// The directory of all logs.
    partitions: PathBuf,
    file_system: FileSystem,
    resources: Resources,
    watermarks: Arc<Watermarks>,
    producers_expire_ms: i64,
    logs: HashMap<TopicPartition, Restoring>,
}

impl Followed {
    pub fn new(directory: &Path, config: &broker_config::Config) -> io::Result<Self> {
        let (partitions, own) = (directory.join(PARTITIONS), Config::of(config));
        fs::create_dir_all(&partitions)?;
        Ok(Self {
            file_system: FileSystem::holding(&partitions)?,
            partitions,
            resources: Resources {
                descriptors: Arc::new(Descriptors::new(own.open_files_max)),
                tail: Arc::new(Budget::new(0)),
                disk: Arc::new(System),
            },
            watermarks: Arc::new(Watermarks::load(directory)),
            producers_expire_ms: own.producers_expire_ms,
            logs: HashMap::new(),
        })
    }

    /// The log, which is opened as after a crash. The sizes of its segments are those of its topic in `image`.
    pub fn open(
        &mut self,
        (config, image): (&broker_config::Config, &Image),
        partition: TopicPartition,
    ) -> io::Result<&mut Restoring> {
        if !self.logs.contains_key(&partition) {
            let name = image.topics.get(&partition.topic).map(|of| of.name.clone());
            let resource = ConfigResource::Topic(name.unwrap_or_default());
            let topic = with_layers(config, image, &resource, topic::Settings::resolve);
            let settings = commitlog::Config {
                tail_bytes_max: 0,
                ..Settings::new(topic, None).log(&self.resources)
            };
            let (directory, watermarks) = (self.path(partition), self.watermarks.clone());
            let log = Restoring::resume(partition, directory, settings, watermarks);
            self.logs
                .insert(partition, log.map_err(Restoration::failure)?);
        }
        let log = self.logs.get_mut(&partition);
        log.ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    pub fn remove(&mut self, partition: TopicPartition) -> io::Result<()> {
        self.logs.remove(&partition);
        self.watermarks.forget(partition);
        remove(&self.path(partition))
    }

    /// Replaces a log by the one that a [`Restoration`] has written below `from`. It does nothing the second time.
    pub fn replace(&mut self, partition: TopicPartition, from: &Path) -> io::Result<()> {
        let from = from.join(PARTITIONS).join(name(partition));
        if from.try_exists()? {
            self.remove(partition)?;
            fs::rename(from, self.path(partition))?;
        }
        Ok(())
    }

    /// Makes the records of these logs durable, and the names of all logs.
    pub fn sync(&mut self, changed: &[TopicPartition]) -> io::Result<()> {
        // The syncs below then find little to do.
        self.sync_together(changed.len());
        for partition in changed {
            if let Some(log) = self.logs.get_mut(partition) {
                log.sync().map_err(Restoration::failure)?;
            }
        }
        durable::sync_directory(&self.partitions)
    }

    /// Syncs the whole file system if that is cheaper than so many files. Returns whether it has.
    pub fn sync_together(&self, files: usize) -> bool {
        files > SYNCS_ALONE_MAX && self.file_system.sync(files)
    }

    /// Closes old segments, forgets idle producers, and writes the others down.
    pub fn tend(&mut self, wall_ms: i64) {
        let producers_since_ms = wall_ms.saturating_sub(self.producers_expire_ms);
        for log in self.logs.values_mut() {
            log.tend(wall_ms, producers_since_ms);
        }
    }

    /// Closes all logs, so that a broker can serve them.
    pub fn finish(&mut self) -> io::Result<()> {
        for (_, log) in self.logs.drain() {
            log.finish().map_err(Restoration::failure)?;
        }
        self.watermarks.store();
        Ok(())
    }

    fn path(&self, partition: TopicPartition) -> PathBuf {
        self.partitions.join(name(partition))
    }
}

fn name(partition: TopicPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}
