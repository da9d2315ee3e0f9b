//! A simulated machine.

use std::cell::{Cell, RefCell};
use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::rc::{Rc, Weak};
use std::time::Duration;

use crate::disk::Disk;
use crate::process::Process;
use crate::{net, random, time};

pub struct Host {
    pub name: Rc<str>,
    pub address: Ipv4Addr,
    pub disk: Disk,
    /// The error of the wall clock.
    pub clock_error_ms: Cell<i64>,
    /// A thread loses the processor for some milliseconds at one in so many system calls.
    pub preempts_one_in: Cell<u64>,
    /// A process reads it at its start.
    pub processors: Cell<u8>,
    /// The working directory of its processes. The disk is its folder `data`.
    pub(crate) directory: PathBuf,
    pub(crate) boot_id: Cell<u64>,
    pub(crate) processes: RefCell<Vec<Weak<Process>>>,
}

impl Host {
    /// Makes the host's directory in `parent`, which should be in memory.
    pub fn new(name: &str, address: Ipv4Addr, parent: &Path) -> io::Result<Rc<Self>> {
        let directory = parent.join(name);
        Ok(Rc::new(Self {
            name: name.into(),
            address,
            disk: Disk::mount(directory.join("data"))?,
            clock_error_ms: Cell::new(0),
            preempts_one_in: Cell::new(u64::MAX),
            processors: Cell::new(2),
            directory,
            boot_id: Cell::new(random::below(u64::MAX)),
            processes: RefCell::default(),
        }))
    }

    /// Files here outlive the disk, as a mounted configuration does.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Ends each process, and loses some of what they have not synced.
    pub fn lose_power(&self) -> io::Result<()> {
        net::set_power(self.address, false);
        let processes = self.processes.take();
        processes
            .iter()
            .filter_map(Weak::upgrade)
            .for_each(|process| process.kill());
        self.boot_id.set(random::below(u64::MAX));
        self.disk.lose_power()
    }

    pub fn regain_power(&self) {
        net::set_power(self.address, true);
    }

    /// The time since 1970 by this host's clock.
    pub(crate) fn wall_time(&self) -> Duration {
        let correct = time::EPOCH + time::now();
        let error = Duration::from_millis(self.clock_error_ms.get().unsigned_abs());
        match self.clock_error_ms.get() < 0 {
            true => correct - error,
            false => correct + error,
        }
    }
}
