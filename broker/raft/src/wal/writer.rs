//! Writes the log, on the one [`thread`] for that: gathers what waits, writes it at once, syncs once.

mod reclaim;
pub(super) mod thread;
mod zeros;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use broker_runtime::slow_sync;
use tokio::sync::watch;

use self::reclaim::Shrinking;
use self::zeros::Zeros;
use super::super::GroupId;
use super::damage::Hole;
use super::log::Position;
use super::record::{HEADER_BYTES, Kind, Record};
use super::room::{Backlog, Room};
use super::{Config, Files, Logs, Synced, file, is_out_of_space};

const PADDING: [u8; 8] = [0; 8];
/// Between two looks whether a full disk has room again.
const ROOM_AGAIN: Duration = Duration::from_millis(500);

pub(super) struct Writer {
    dir: PathBuf,
    config: Config,
    logs: Arc<Logs>,
    files: Arc<Files>,
    active: Active,
    spares: Vec<u64>,
    /// The log is told to stop: a full disk is not waited for.
    stopping: Arc<AtomicBool>,
    room: watch::Sender<Room>,
    /// When the disk was last asked for room in vain.
    looked: Instant,
    backlog: Arc<Backlog>,
    shrinking: Shrinking,
    synced: Synced,
}

struct Active {
    sequence: u64,
    file: Arc<File>,
    at: u64,
    zeros: Zeros,
}

impl Writer {
    pub(super) fn new(
        dir: &Path,
        config: Config,
        logs: Arc<Logs>,
        files: Arc<Files>,
        end: Option<Position>,
        stopping: Arc<AtomicBool>,
        (room, backlog, synced): (watch::Sender<Room>, Arc<Backlog>, Synced),
    ) -> io::Result<Self> {
        let spares = file::list(dir, "spare")?;
        let (sequence, at) = end.map_or((1, 0), |end| (end.file, end.offset));
        let known = files.read().get(&sequence).cloned();
        let file = match known {
            Some(file) => file,
            None => {
                let path = file::path(dir, sequence);
                let file = Arc::new(file::create(dir, &path, config.file_bytes)?);
                files.write().insert(sequence, Arc::clone(&file));
                file
            }
        };
        let mut writer = Self {
            dir: dir.to_owned(),
            config,
            logs,
            files,
            active: Active {
                sequence,
                file,
                at,
                // Whether it was used before is not known, and zeros do no harm.
                zeros: Zeros::of_new_file(),
            },
            spares,
            stopping,
            room,
            looked: Instant::now(),
            backlog,
            shrinking: Shrinking::new(),
            synced,
        };
        writer.provide()?;
        Ok(writer)
    }

    /// Writes the `cuts` of the damaged groups, and only then fills the `holes`. A start that finds neither could join
    /// entries of two logs.
    fn repair(&mut self, cuts: Vec<Record>, holes: &[Hole]) -> io::Result<()> {
        self.round(cuts)?;
        // The cuts may have begun a new file, and freed one with a hole.
        let files = self.files.read().clone();
        let mut present = holes
            .iter()
            .filter_map(|hole| Some((hole, files.get(&hole.at.file)?)));
        present.try_for_each(|(hole, file)| hole.fill(file))
    }

    fn round(&mut self, records: Vec<Record>) -> io::Result<()> {
        let mut rest = records.as_slice();
        while !rest.is_empty() {
            let fitting = self.fitting(rest);
            let (now, later) = rest.split_at(fitting);
            self.write(now)?;
            rest = later;
            if let Some(next) = rest.first() {
                self.roll(next.len())?;
                if self.fitting(rest) == 0 {
                    return Err(io::Error::other(format!(
                        "a record is larger than a log file of {} bytes; raise millrace.wal.file.bytes",
                        self.config.file_bytes
                    )));
                }
            }
        }
        Ok(())
    }

    /// Whether so many bytes fit into the active file beside its end mark.
    fn has_room(&self, bytes: usize) -> bool {
        self.active.at + (bytes + HEADER_BYTES) as u64 <= self.config.file_bytes as u64
    }

    /// How many of the records do.
    fn fitting(&self, records: &[Record]) -> usize {
        let mut bytes = 0;
        let fits = |record: &&Record| {
            bytes += record.len();
            self.has_room(bytes)
        };
        records.iter().take_while(fits).count()
    }

    /// One vectored write, one sync; then the indexes learn where their entries are.
    fn write(&mut self, records: &[Record]) -> io::Result<()> {
        if records.is_empty() {
            return Ok(());
        }
        let Active { sequence, at, .. } = self.active;
        let headers: Vec<_> = records.iter().map(|r| r.header(sequence, at)).collect();
        let mut slices = Vec::with_capacity(records.len() * 3);
        let mut placed: BTreeMap<GroupId, Vec<(u64, u64, Position)>> = BTreeMap::new();
        let mut offset = at;
        for (record, header) in records.iter().zip(&headers) {
            slices.push(IoSlice::new(header));
            slices.push(IoSlice::new(&record.payload));
            slices.push(IoSlice::new(&PADDING[..record.padding()]));
            if matches!(record.kind, Kind::Blank | Kind::Normal | Kind::Membership) {
                let position = Position {
                    file: sequence,
                    offset: offset + HEADER_BYTES as u64,
                };
                placed
                    .entry(record.group)
                    .or_default()
                    .push((record.a, record.b, position));
            }
            offset += record.len() as u64;
        }
        slices.retain(|slice| !slice.is_empty());
        file::write_all_at(&self.active.file, &mut slices, at)?;
        slow_sync::WAL.time(|| durable::sync_data(&self.active.file))?;
        self.active.at = offset;
        self.active.zeros.count(offset - at);
        self.synced.set(Position {
            file: sequence,
            offset,
        });
        for (group, entries) in placed {
            let log = self.logs.read().get(&group).cloned();
            if let Some(log) = log {
                let mut log = log.lock();
                for (index, term, position) in entries {
                    log.placed(index, term, position);
                }
            }
        }
        Ok(())
    }

    /// Ends the active file, begins the next, and frees what is no longer needed. `wanted_bytes` of the next
    /// are left for the record that waits.
    fn roll(&mut self, wanted_bytes: usize) -> io::Result<()> {
        let sequence = self.active.sequence + 1;
        // Found room for first: a full disk must not leave an ended file without a next one.
        let spare = match self.spares.pop() {
            Some(spare) => spare,
            None => self.allocate(sequence)?,
        };
        self.write(&[Record::marker(Kind::End)])?;
        // A new spare has the number of the file that it becomes, and a freed one its old number.
        let zeros = if spare == sequence {
            Zeros::of_new_file()
        } else {
            Zeros::of_reused_file()
        };
        let spare = file::spare_path(&self.dir, spare);
        let file = file::open(&spare)?;
        file.set_len(self.config.file_bytes as u64)?;
        std::fs::rename(spare, file::path(&self.dir, sequence))?;
        file::sync_dir(&self.dir)?;
        let file = Arc::new(file);
        self.files.write().insert(sequence, Arc::clone(&file));
        self.active = Active {
            sequence,
            file,
            at: 0,
            zeros,
        };
        self.reclaim(wanted_bytes)?;
        self.provide()
    }

    /// Has a file at hand before it is needed, so that a full disk is known while there is still room for
    /// what cannot wait.
    fn provide(&mut self) -> io::Result<()> {
        if self.spares.is_empty() {
            let sequence = self.active.sequence + 1;
            let path = file::spare_path(&self.dir, sequence);
            match file::create(&self.dir, &path, self.config.file_bytes) {
                Ok(_) => self.spares.push(sequence),
                Err(error) if is_out_of_space(&error) => {
                    self.looked = Instant::now();
                    if self.room.send_replace(self.room_without_spare()) == Room::Ample {
                        tracing::error!(
                            dir = %self.dir.display(),
                            bytes = self.config.file_bytes,
                            "no room for the next file of the write-ahead log: others lead this broker's raft groups as far as they can, and the shards that it still leads stop when the present file is nearly full; free space on the disk"
                        );
                    }
                    return Ok(());
                }
                Err(error) => return Err(error),
            }
        }
        if self.room.send_replace(Room::Ample) != Room::Ample {
            tracing::info!("the write-ahead log has room again");
        }
        Ok(())
    }

    fn room_without_spare(&self) -> Room {
        if self.has_room(self.config.file_bytes / 4) {
            Room::Low
        } else {
            Room::Last
        }
    }

    fn look_for_room(&mut self) -> io::Result<()> {
        let room = *self.room.borrow();
        let has_changed =
            || room != self.room_without_spare() || self.looked.elapsed() >= ROOM_AGAIN;
        if room != Room::Ample && has_changed() {
            self.provide()?;
        }
        Ok(())
    }

    /// Makes a spare of that number. While the disk is full it waits for room: what is left of the round
    /// is not written yet, so nothing is lost, and the groups go on with the other members.
    fn allocate(&mut self, sequence: u64) -> io::Result<u64> {
        let path = file::spare_path(&self.dir, sequence);
        let mut told = false;
        loop {
            match file::create(&self.dir, &path, self.config.file_bytes) {
                Err(error) if is_out_of_space(&error) => {
                    if self.stopping.load(Ordering::Relaxed) {
                        return Err(error);
                    }
                    if !told {
                        self.room.send_replace(Room::Nothing);
                        tracing::error!(
                            dir = %self.dir.display(),
                            bytes = self.config.file_bytes,
                            "no room for the next file of the write-ahead log: this broker acknowledges nothing until there is; free space on the disk"
                        );
                        told = true;
                    }
                    std::thread::sleep(ROOM_AGAIN);
                    // A snapshot may have purged an old file's entries meanwhile.
                    self.reclaim(0)?;
                    if let Some(spare) = self.spares.pop() {
                        return Ok(spare);
                    }
                }
                made => return made.map(|_| sequence),
            }
        }
    }
}
