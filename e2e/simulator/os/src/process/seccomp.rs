//! Stops a child's threads at chosen system calls, and answers them. See `seccomp_unotify(2)`.

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

/// The child keeps the listener here until the parent has copied it.
const LISTENER_FD: i32 = 999;
/// In processor time, so that a loaded machine fails no run. A thread that computes for longer spins.
const COMPUTATION_MAX: Duration = Duration::from_secs(90);
/// In real time. A silent process that uses no processor time for so long is blocked in the kernel.
const SILENCE_INTERVAL: Timespec = Timespec {
    tv_sec: 60,
    tv_nsec: 0,
};
/// Brokers size some caches by this limit.
const OPEN_FILES: u64 = 1_024;

const RECEIVE: libc::Ioctl = 0xc050_2100;
const SEND: libc::Ioctl = 0xc018_2101;
const ADD_FD: libc::Ioctl = 0x4018_2103;
const SET_FLAGS: libc::Ioctl = 0x4008_2104;
/// The answered thread takes over the processor. Linux before 6.6 lacks it, and is only slower.
const SYNC_WAKE_UP: u64 = 1;

pub(crate) struct Filter {
    pub(crate) always: Vec<i64>,
    /// These stop only if their first argument is at least `first_fd`.
    pub(crate) by_descriptor: Vec<i64>,
    pub(crate) first_fd: u32,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    id: u64,
    pub(crate) thread: u32,
    pub(crate) number: i64,
    pub(crate) args: [u64; 6],
}

pub(crate) enum Answer {
    Value(u64),
    Error(i32),
    /// The kernel runs the call.
    Pass,
}

pub(crate) struct Supervisor {
    listener: OwnedFd,
    process: OwnedFd,
    /// Counts the processor time of the process.
    clock: libc::clockid_t,
}

impl Supervisor {
    /// The child has no address randomisation, and gets each of `inherited` as the given descriptor.
    pub(super) fn spawn(
        mut command: Command,
        filter: Filter,
        inherited: [(&File, i32); 2],
    ) -> io::Result<(Child, Self)> {
        let (mut program, inherited) = (
            filter.program(),
            inherited.map(|(file, fd)| (file.as_raw_fd(), fd)),
        );
        // SAFETY: the closure makes only system calls, with pointers to values that it owns.
        unsafe {
            command.pre_exec(move || {
                for (from, to) in inherited {
                    checked(libc::dup2(from, to))?;
                }
                let limit = libc::rlimit {
                    rlim_cur: OPEN_FILES,
                    rlim_max: OPEN_FILES,
                };
                checked(libc::setrlimit(libc::RLIMIT_NOFILE, &limit))?;
                checked(libc::personality(libc::ADDR_NO_RANDOMIZE as _))?;
                checked(libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL))?;
                checked(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))?;
                let program = libc::sock_fprog {
                    len: program.len() as u16,
                    filter: program.as_mut_ptr(),
                };
                let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER
                    | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
                let listener = libc::syscall(
                    libc::SYS_seccomp,
                    libc::SECCOMP_SET_MODE_FILTER,
                    flags,
                    &program,
                );
                checked(libc::dup2(checked(listener as i32)?, LISTENER_FD)).map(drop)
            })
        };
        let child = command.spawn().map_err(refused)?;
        let process = pidfd_open(Pid::from_child(&child), PidfdFlags::empty())?;
        let listener = pidfd_getfd(&process, LISTENER_FD, PidfdGetfdFlags::empty())
            .map_err(|error| refused(error.into()))?;
        // SAFETY: the argument is a number.
        unsafe { libc::ioctl(listener.as_raw_fd(), SET_FLAGS, SYNC_WAKE_UP) };
        let mut clock = 0;
        // SAFETY: the call fills `clock`.
        match unsafe { libc::clock_getcpuclockid(child.id().cast_signed(), &mut clock) } {
            0 => Ok((
                child,
                Self {
                    listener,
                    process,
                    clock,
                },
            )),
            error => Err(io::Error::from_raw_os_error(error)),
        }
    }

    fn processor_time(&self) -> io::Result<Duration> {
        // SAFETY: the struct has only numbers.
        let mut time: libc::timespec = unsafe { std::mem::zeroed() };
        // SAFETY: the kernel fills this struct.
        checked(unsafe { libc::clock_gettime(self.clock, &mut time) })?;
        Ok(Duration::new(time.tv_sec as u64, time.tv_nsec as u32))
    }

    /// Blocks until a thread makes a call. `None` if the process has ended.
    pub(super) fn receive(&self) -> io::Result<Option<Call>> {
        // The processor time after the first silent interval, and after the last one.
        let (mut first, mut last) = (None, None);
        loop {
            let mut waits =
                [&self.listener, &self.process].map(|fd| PollFd::new(fd, PollFlags::IN));
            if rustix::io::retry_on_intr(|| poll(&mut waits, Some(&SILENCE_INTERVAL)))? == 0 {
                let used = self.processor_time()?;
                let is_blocked = last.replace(used) == Some(used);
                if is_blocked || used.saturating_sub(*first.get_or_insert(used)) >= COMPUTATION_MAX
                {
                    return Err(io::ErrorKind::TimedOut.into());
                }
                continue;
            }
            if !waits[1].revents().is_empty() {
                return Ok(None);
            }
            if !waits[0].revents().contains(PollFlags::IN) {
                continue;
            }
            // SAFETY: the struct has only numbers, and the kernel demands zeros.
            let mut notice: libc::seccomp_notif = unsafe { std::mem::zeroed() };
            // SAFETY: the kernel fills this struct.
            if unsafe { libc::ioctl(self.listener.as_raw_fd(), RECEIVE, &mut notice) } == 0 {
                return Ok(Some(Call {
                    id: notice.id,
                    thread: notice.pid,
                    number: notice.data.nr.into(),
                    args: notice.data.args,
                }));
            }
        }
    }

    pub(super) fn answer(&self, call: &Call, answer: &Answer) {
        let (val, error, flags) = match *answer {
            Answer::Value(value) => (value.cast_signed(), 0, 0),
            Answer::Error(number) => (0, -number, 0),
            Answer::Pass => (0, 0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32),
        };
        let response = libc::seccomp_notif_resp {
            id: call.id,
            val,
            error,
            flags,
        };
        // SAFETY: the kernel reads this struct. It fails only if the process has ended, which `receive` reports.
        unsafe { libc::ioctl(self.listener.as_raw_fd(), SEND, &response) };
    }

    /// Opens `file` in the calling process, and returns its descriptor there.
    pub(crate) fn install(&self, call: &Call, file: &File) -> io::Result<u64> {
        let request = libc::seccomp_notif_addfd {
            id: call.id,
            flags: 0,
            srcfd: file.as_raw_fd().cast_unsigned(),
            newfd: 0,
            newfd_flags: libc::O_CLOEXEC.cast_unsigned(),
        };
        // SAFETY: the kernel reads this struct.
        let fd = checked(unsafe { libc::ioctl(self.listener.as_raw_fd(), ADD_FD, &request) })?;
        Ok(fd.cast_unsigned().into())
    }
}

/// The thread handles the signal when its call is answered.
pub(super) fn terminate(process: u32, call: &Call) {
    // SAFETY: sends a signal to a stopped thread of a child.
    unsafe { libc::syscall(libc::SYS_tgkill, process, call.thread, libc::SIGTERM) };
}

impl Filter {
    fn program(&self) -> Vec<libc::sock_filter> {
        const LOAD: u32 = libc::BPF_LD | libc::BPF_W | libc::BPF_ABS;
        // The offsets of the number and of the first argument's low half in `seccomp_data`.
        const NUMBER: u32 = 0;
        const FIRST_ARGUMENT: u32 = 16;
        let step = |code: u32, k: u32, jt: usize, jf: u8| libc::sock_filter {
            code: code as u16,
            jt: jt as u8,
            jf,
            k,
        };
        let check_at = 2 + self.always.len() + self.by_descriptor.len();
        let stop_at = check_at + 2;
        let always = self.always.iter().map(|number| (number, stop_at));
        let by_descriptor = self.by_descriptor.iter().map(|number| (number, check_at));
        let mut program = vec![step(LOAD, NUMBER, 0, 0)];
        for (number, target) in always.chain(by_descriptor) {
            let skipped = target - program.len() - 1;
            program.push(step(
                libc::BPF_JMP | libc::BPF_JEQ,
                *number as u32,
                skipped,
                0,
            ));
        }
        let allow = step(libc::BPF_RET, libc::SECCOMP_RET_ALLOW, 0, 0);
        program.extend([
            allow,
            step(LOAD, FIRST_ARGUMENT, 0, 0),
            step(libc::BPF_JMP | libc::BPF_JGE, self.first_fd, 0, 1),
            step(libc::BPF_RET, libc::SECCOMP_RET_USER_NOTIF, 0, 0),
            allow,
        ]);
        program
    }
}

fn refused(error: io::Error) -> io::Error {
    io::Error::other(format!(
        "cannot supervise a process: {error}; use Linux 5.19 or later, and start a container with --security-opt seccomp=unconfined"
    ))
}

fn checked(result: i32) -> io::Result<i32> {
    match result {
        ..0 => Err(io::Error::last_os_error()),
        _ => Ok(result),
    }
}
