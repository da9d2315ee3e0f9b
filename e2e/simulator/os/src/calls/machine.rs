//! The facts that a process learns about its machine. Each host has 4 GiB, whatever the real machine has.

use std::path::Path;

use super::{Outcome, done};
use crate::process::Process;
use crate::process::seccomp::Answer;
use crate::random;

/// The length of each field of `utsname`.
const NAME_BYTES: usize = 65;

pub(super) fn random(process: &Process, address: u64, len: u64) -> Outcome {
    let mut bytes = vec![0; len as usize];
    random::fill(&mut bytes);
    process.memory.write_at(address, &bytes)?;
    Ok(Answer::Value(len))
}

pub(super) fn processors(process: &Process, mask: u64) -> Outcome {
    let bits = (1_u64 << process.host.processors.get()) - 1;
    process.memory.write_at(mask, &bits.to_ne_bytes())?;
    Ok(Answer::Value(8))
}

pub(super) fn names(process: &Process, address: u64) -> Outcome {
    let fields = [
        "Linux",
        &process.host.name,
        "6.1.0",
        "",
        std::env::consts::ARCH,
        "",
    ];
    let padded = fields.map(|field| format!("{field:\0<NAME_BYTES$}"));
    process
        .memory
        .write_at(address, padded.concat().as_bytes())?;
    done()
}

/// The simulated content of a file of the kernel.
pub(super) fn file(process: &Process, path: &Path) -> Option<String> {
    Some(match path.to_str()? {
        "/proc/meminfo" => "MemTotal: 4194304 kB\nMemAvailable: 3145728 kB\n".to_owned(),
        "/proc/self/status" => "VmRSS:\t65536 kB\nRssAnon:\t32768 kB\n".to_owned(),
        "/proc/sys/kernel/random/boot_id" => format!("{:x}\n", process.host.boot_id.get()),
        _ => return None,
    })
}

/// The files that would tell about the real machine.
pub(super) fn is_hidden(path: &Path) -> bool {
    let is_own = path.starts_with("/proc/self/fd") || path == Path::new("/proc/self/maps");
    let folders = [
        "/sys",
        "/proc",
        "/dev/random",
        "/dev/urandom",
        "/etc/ssl",
        "/etc/localtime",
    ];
    !is_own && folders.iter().any(|folder| path.starts_with(folder))
}
