//! Reads from segment files for consumers whose replies go to a socket.

mod ahead;

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use broker_config::available;
use commitlog::{Buffers, FetchOptions, RangeBudget};
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use tokio::runtime;

use self::ahead::{ReadAhead, Wanted};
use super::large_read::LargeReplies;
use super::{Handle, Read, ReadData, ReadError, read::is_shown_as_stored};

/// File ranges that wait for sockets, each of which keeps a file open. Further reads are copied.
const FILE_RANGES_MAX: usize = 1024;

/// File ranges take at most one in so many of the descriptors that the process may have.
const DESCRIPTORS_PER_RANGE: usize = 16;

/// A sweep frees the read-ahead and the spare buffers that no fetch has used since the previous sweep.
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

/// The file ranges, buffers and read-ahead that consumers of all partitions share.
#[derive(Debug)]
pub struct ClientReads {
    ranges: Arc<RangeBudget>,
    buffers: Arc<Buffers>,
    ahead: ReadAhead,
    large: Arc<LargeReplies>,
    activity: Mutex<Activity>,
    runtime: runtime::Handle,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Activity {
    /// No task sweeps.
    Idle,
    ReadSinceSweep,
    QuietSinceSweep,
}

impl ClientReads {
    /// Keeps at most `bytes_max` in memory: two thirds are read ahead, and one third are spare buffers.
    /// Large batches in replies stay within `reply_bytes_max`. Must be called inside a runtime.
    pub fn new(bytes_max: usize, reply_bytes_max: usize) -> Arc<Self> {
        let ranges_max = FILE_RANGES_MAX.min(available::open_files() / DESCRIPTORS_PER_RANGE);
        let buffers = Buffers::new(bytes_max / 3);
        Arc::new(Self {
            ranges: RangeBudget::new(ranges_max),
            ahead: ReadAhead::new(bytes_max / 3 * 2, buffers.clone()),
            buffers,
            large: LargeReplies::new(reply_bytes_max),
            activity: Mutex::new(Activity::Idle),
            runtime: runtime::Handle::current(),
        })
    }

    /// Counts the bytes that consumers got from a read ahead.
    pub fn read_ahead_bytes(&self) -> Counter {
        self.ahead.used_bytes()
    }

    /// As [`Handle::read`]. With `sends_files`, the caller can send [`ReadData::files`].
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn read(
        self: &Arc<Self>,
        replica: &Handle,
        read: Read,
        sends_files: bool,
    ) -> Result<ReadData, ReadError> {
        let reader = &replica.0.reader;
        let data = replica.read_by(read, |now, limit| {
            let wanted = Wanted {
                partition: replica.partition(),
                from: read.offset,
                limit,
                bytes_max: read.max_bytes,
            };
            let options = FetchOptions {
                ranges: (sends_files && is_shown_as_stored(now, &read)).then_some(&self.ranges),
                buffers: Some(&self.buffers),
                admits: None,
            };
            let fetched = match self.ahead.take(reader, wanted) {
                Some(fetched) => fetched,
                None => self.large.fetch(options, |options| {
                    reader.fetch(read.offset, limit, read.max_bytes, options)
                })?,
            };
            self.ahead.continue_after(reader, wanted, &fetched);
            Ok(fetched)
        });
        let before = std::mem::replace(&mut *self.activity.lock(), Activity::ReadSinceSweep);
        if before == Activity::Idle {
            self.runtime.spawn(sweep(Arc::downgrade(self)));
        }
        data
    }
}

/// Runs until no consumer has read for one interval.
async fn sweep(reads: Weak<ClientReads>) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let Some(reads) = reads.upgrade() else {
            return;
        };
        reads.ahead.sweep();
        let mut activity = reads.activity.lock();
        if *activity == Activity::QuietSinceSweep {
            *activity = Activity::Idle;
            reads.buffers.clear();
            return;
        }
        *activity = Activity::QuietSinceSweep;
    }
}
