//! A real process on a simulated host.

pub(crate) mod clock;
pub(crate) mod memory;
pub(crate) mod seccomp;
mod thread;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::rc::Rc;

use rustix::fs::{MemfdFlags, memfd_create};

use self::clock::Clock;
use self::memory::Memory;
use self::seccomp::Supervisor;
use crate::calls::{self, Descriptors, Futexes};
use crate::host::Host;
use crate::task::Task;
use crate::{Changes, trace};

/// Begins the line of the timeline for a process that is killed because it stays silent.
pub const SPINS: &str = "a thread makes no system call";
const PRELOAD: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/preload.so"));
const PRELOAD_FD: i32 = 997;

/// Dropping it kills the process.
pub struct Process {
    pub(crate) host: Rc<Host>,
    pub(crate) id: u32,
    pub(crate) memory: Memory,
    pub(crate) descriptors: Descriptors,
    pub(crate) futexes: Futexes,
    pub(crate) supervisor: Supervisor,
    child: RefCell<Child>,
    is_told_to_end: Cell<bool>,
    clock: Clock,
    threads: RefCell<BTreeMap<u32, Task<()>>>,
    output: RefCell<Vec<u8>>,
    /// The part of a line on standard error that has no line feed yet.
    error_line: RefCell<Vec<u8>>,
    pauses: Cell<u32>,
    wants_sigterm: Cell<bool>,
    status: Cell<Option<ExitStatus>>,
    changes: Changes,
}

/// Stops all threads of a process until it is dropped.
#[must_use]
pub struct Pause(Rc<Process>);

impl Process {
    /// `program` must be linked dynamically with glibc. Its standard error goes to the timeline.
    pub fn spawn(
        host: &Rc<Host>,
        program: &Path,
        arguments: impl IntoIterator<Item = impl AsRef<OsStr>>,
        variables: &[(String, String)],
    ) -> io::Result<Rc<Self>> {
        // After the filter is set, the child could not report a failed `exec`.
        rustix::fs::access(program, rustix::fs::Access::EXEC_OK)?;
        let (clock, preload) = (Clock::new()?, file_with(PRELOAD)?);
        let mut command = Command::new(program.canonicalize()?);
        command
            .arg0("program")
            .args(arguments)
            .current_dir(&host.directory)
            .env_clear()
            .envs(variables.iter().cloned())
            .env("LD_PRELOAD", format!("/proc/self/fd/{PRELOAD_FD}"))
            // The default follows the real processors.
            .env("MALLOC_ARENA_MAX", "4")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let inherited = [(&preload, PRELOAD_FD), (clock.file(), clock::FD)];
        let (child, supervisor) = Supervisor::spawn(command, calls::filter(), inherited)?;
        let process = Rc::new(Self {
            host: Rc::clone(host),
            id: child.id(),
            memory: Memory::of(child.id()),
            descriptors: Descriptors::default(),
            futexes: Futexes::default(),
            supervisor,
            child: RefCell::new(child),
            clock,
            threads: RefCell::default(),
            output: RefCell::default(),
            error_line: RefCell::default(),
            pauses: Cell::new(0),
            wants_sigterm: Cell::new(false),
            status: Cell::new(None),
            is_told_to_end: Cell::new(false),
            changes: Changes::default(),
        });
        host.processes.borrow_mut().push(Rc::downgrade(&process));
        if let Some(call) = process.receive() {
            thread::start(&process, call, 0);
        }
        Ok(process)
    }

    pub fn kill(&self) {
        self.is_told_to_end
            .update(|is_told| is_told || self.status().is_none());
        self.reap();
    }

    /// False if the process has ended by itself.
    pub fn is_told_to_end(&self) -> bool {
        self.is_told_to_end.get()
    }

    fn reap(&self) {
        if self.status.get().is_some() {
            return;
        }
        let mut child = self.child.borrow_mut();
        let status = child.kill().and_then(|()| child.wait());
        self.status.set(Some(status.expect("the child is ours")));
        self.threads.take();
        self.descriptors.close_all();
        self.changes.notify();
    }

    /// Sends SIGTERM. It arrives when a thread next returns from `epoll_wait`.
    pub fn terminate(&self) {
        self.is_told_to_end.set(true);
        self.wants_sigterm.set(true);
    }

    pub fn pause(self: &Rc<Self>) -> Pause {
        self.pauses.set(self.pauses.get() + 1);
        Pause(Rc::clone(self))
    }

    pub fn is_paused(&self) -> bool {
        self.pauses.get() > 0
    }

    pub fn status(&self) -> Option<ExitStatus> {
        self.status.get()
    }

    pub async fn ended(&self) -> ExitStatus {
        self.changes.until_some(|| self.status()).await
    }

    /// The text that the process has written to standard output.
    pub fn output(&self) -> String {
        String::from_utf8_lossy(&self.output.borrow()).into_owned()
    }

    pub(crate) fn write_output(&self, bytes: &[u8]) {
        self.output.borrow_mut().extend_from_slice(bytes);
    }

    pub(crate) fn write_error(&self, bytes: &[u8]) {
        let mut line = self.error_line.borrow_mut();
        line.extend_from_slice(bytes);
        while let Some(end) = line.iter().position(|byte| *byte == b'\n') {
            let text = String::from_utf8_lossy(&line[..end]);
            // The directory and the process id differ between runs.
            let text = text.replace(&*self.host.directory.to_string_lossy(), ".");
            trace::note(Rc::clone(&self.host.name), without_thread_id(&text));
            line.drain(..=end);
        }
    }

    /// The next call of any thread. `None` if the process has ended.
    fn receive(&self) -> Option<seccomp::Call> {
        let call = self.supervisor.receive().unwrap_or_else(|error| {
            trace::note(Rc::clone(&self.host.name), format_args!("{SPINS}: {error}"));
            // The spin is the broken rule, and not the kill that follows.
            self.is_told_to_end.set(true);
            None
        });
        if call.is_none() {
            self.reap();
        }
        call
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        self.0.pauses.set(self.0.pauses.get() - 1);
        self.0.changes.notify();
    }
}

/// A file in memory, positioned at its start.
pub(crate) fn file_with(content: &[u8]) -> io::Result<File> {
    let mut file = File::from(memfd_create("simulated", MemfdFlags::CLOEXEC)?);
    file.write_all(content)?;
    io::Seek::rewind(&mut file)?;
    Ok(file)
}

/// Rust names the kernel's id of a thread that panics.
fn without_thread_id(text: &str) -> String {
    let parts = text.split_once("' (").zip(text.split_once(") panicked"));
    match parts {
        Some(((before, _), (_, after))) => format!("{before}' panicked{after}"),
        None => text.to_owned(),
    }
}

/// Bounds the heap of this process, and of each process that it starts from now on.
pub fn limit_memory(bytes: u64) -> io::Result<()> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let current = Some(
        getrlimit(Resource::Data)
            .current
            .map_or(bytes, |set| set.min(bytes)),
    );
    Ok(setrlimit(
        Resource::Data,
        Rlimit {
            current,
            maximum: current,
        },
    )?)
}
