//! Chooses the system calls that the simulator answers, and hands each to its handler.

mod descriptors;
mod epoll;
mod file;
mod machine;
mod socket;
mod waiting;

use std::io;

use libc::*;

pub(crate) use self::descriptors::Descriptors;
pub(crate) use self::waiting::Futexes;
use crate::process::Process;
use crate::process::seccomp::{Answer, Call, Filter};

type Outcome = io::Result<Answer>;

/// Only x86-64 has this call.
const EPOLL_WAIT: i64 = if cfg!(target_arch = "x86_64") {
    232
} else {
    -1
};

#[rustfmt::skip]
const ALWAYS: &[i64] = &[
    // Threads and time
    SYS_clone, SYS_clone3, SYS_exit, SYS_set_robust_list, SYS_set_tid_address,
    SYS_futex, SYS_sched_yield, SYS_nanosleep, SYS_clock_nanosleep,
    // The machine
    SYS_getrandom, SYS_sched_getaffinity, SYS_uname,
    // Sockets
    SYS_socket, SYS_socketpair, SYS_eventfd2, SYS_epoll_create1,
    // Files
    SYS_openat, SYS_statx, SYS_statfs, SYS_fstatfs, SYS_utimensat, SYS_ftruncate, SYS_fallocate,
    SYS_write, SYS_writev, SYS_pwrite64, SYS_pwritev, SYS_pwritev2, SYS_copy_file_range,
    SYS_fsync, SYS_fdatasync, SYS_syncfs,
];

#[rustfmt::skip]
const BY_DESCRIPTOR: &[i64] = &[
    SYS_read, SYS_readv, SYS_close, SYS_fcntl, SYS_ioctl, SYS_sendfile,
    SYS_epoll_ctl, SYS_epoll_pwait, EPOLL_WAIT,
    SYS_bind, SYS_listen, SYS_accept4, SYS_connect, SYS_shutdown,
    SYS_sendto, SYS_recvfrom, SYS_sendmsg,
    SYS_getsockname, SYS_getpeername, SYS_getsockopt, SYS_setsockopt,
];

pub(crate) fn filter() -> Filter {
    Filter {
        always: ALWAYS.to_vec(),
        by_descriptor: BY_DESCRIPTOR.to_vec(),
        first_fd: descriptors::FIRST_FD,
    }
}

pub(crate) fn is_epoll_wait(number: i64) -> bool {
    number == EPOLL_WAIT || number == SYS_epoll_pwait
}

/// If the call makes a thread: the address at which glibc keeps the new thread's id.
pub(crate) fn new_thread(process: &Process, call: &Call) -> Option<u64> {
    let (flags, id_word) = if call.number == SYS_clone3 {
        let words = process.memory.read_words(call.args[0], 3).ok()?;
        (words[0], words[2])
    } else if call.number == SYS_clone {
        (call.args[0], call.args[2])
    } else {
        return None;
    };
    assert!(
        flags & CLONE_THREAD as u64 != 0,
        "a simulated process cannot start another"
    );
    Some(id_word)
}

pub(crate) async fn answer(process: &Process, call: &Call) -> Answer {
    let outcome = handle(process, call).await;
    outcome.unwrap_or_else(|error| Answer::Error(error.raw_os_error().unwrap_or(EIO)))
}

#[allow(non_upper_case_globals, reason = "the names are the C library's")]
async fn handle(process: &Process, call: &Call) -> Outcome {
    let [a, b, c, d, e, _] = call.args;
    let is_simulated = a as u32 >= descriptors::FIRST_FD;
    match call.number {
        SYS_futex => waiting::futex(process, call).await,
        SYS_sched_yield => waiting::give_way().await,
        SYS_nanosleep => waiting::sleep(process, CLOCK_MONOTONIC, 0, a).await,
        SYS_clock_nanosleep => waiting::sleep(process, a as i32, b as i32, c).await,

        SYS_getrandom => machine::random(process, a, b),
        SYS_sched_getaffinity => machine::processors(process, c),
        SYS_uname => machine::names(process, a),

        SYS_close => process.descriptors.close(a),
        SYS_fcntl => process.descriptors.control(a, b as i32),
        SYS_eventfd2 => epoll::create_event(process),
        SYS_epoll_create1 => epoll::create(process),
        SYS_epoll_ctl => epoll::control(process, a, b as i32, c, d),
        SYS_epoll_pwait | EPOLL_WAIT => epoll::wait(process, a, b, c as usize, d as i32).await,

        SYS_socket => socket::create(process, a as i32, b as i32),
        SYS_socketpair => socket::create_pair(process, d),
        SYS_bind => socket::bind(process, a, b),
        SYS_listen | SYS_setsockopt => done(),
        SYS_accept4 => socket::accept(process, a, b, c),
        SYS_connect => socket::connect(process, a, b),
        SYS_shutdown => socket::shut_down(process, a, b as i32),
        SYS_getsockname => socket::name(process, a, false, b, c),
        SYS_getpeername => socket::name(process, a, true, b, c),
        SYS_getsockopt => socket::option(process, a, (b as i32, c as i32), d, e),
        SYS_ioctl => socket::control(process, a, b, c),
        SYS_read => socket::read(process, a, &[(b, c)], 0),
        SYS_recvfrom => socket::read(process, a, &[(b, c)], d as i32),
        SYS_readv => socket::read(process, a, &process.memory.read_ranges(b, c)?, 0),
        SYS_write | SYS_sendto if is_simulated => socket::write(process, a, &[(b, c)]),
        SYS_writev if is_simulated => socket::write(process, a, &process.memory.read_ranges(b, c)?),
        SYS_sendmsg => {
            let header = process.memory.read_words(b, 4)?;
            socket::write(
                process,
                a,
                &process.memory.read_ranges(header[2], header[3])?,
            )
        }
        SYS_sendfile | SYS_copy_file_range => failure(ENOSYS),

        SYS_openat => file::open(process, call),
        SYS_statx => file::facts(process, call),
        SYS_statfs | SYS_fstatfs => file::space(process, b),
        SYS_utimensat => file::set_times(process, a, b, c),
        SYS_ftruncate => file::change(process, a, None, 0),
        SYS_fallocate => file::allocate(process, a, b as i32, c, d),
        SYS_write => file::write(process, a, &[(b, c)], None),
        SYS_pwrite64 => file::write(process, a, &[(b, c)], Some(d)),
        SYS_writev => file::write(process, a, &process.memory.read_ranges(b, c)?, None),
        SYS_pwritev | SYS_pwritev2 => {
            file::write(process, a, &process.memory.read_ranges(b, c)?, Some(d))
        }
        SYS_fsync | SYS_fdatasync => file::sync(process, Some(a)).await,
        SYS_syncfs => file::sync(process, None).await,

        _ => Ok(Answer::Pass),
    }
}

fn done() -> Outcome {
    Ok(Answer::Value(0))
}

fn failure<T>(number: i32) -> io::Result<T> {
    Err(io::Error::from_raw_os_error(number))
}
