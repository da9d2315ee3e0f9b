//! The calls on files. The kernel keeps the content. The host's disk decides durability, space and times.

use std::ffi::CString;
use std::fs;
use std::io;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{Outcome, done, failure, machine};
use crate::disk::CAPACITY_BYTES;
use crate::process::memory::Range;
use crate::process::seccomp::{Answer, Call};
use crate::process::{Process, file_with};

const BLOCK_BYTES: u64 = 4_096;

pub(super) fn open(process: &Process, call: &Call) -> Outcome {
    let [directory, path, flags, ..] = call.args;
    let path = process.memory.read_path(path)?;
    if let Some(content) = machine::file(process, &path) {
        let fd = process
            .supervisor
            .install(call, &file_with(content.as_bytes())?)?;
        return Ok(Answer::Value(fd));
    }
    if machine::is_hidden(&path) {
        return failure(libc::ENOENT);
    }
    let disk = &process.host.disk;
    let may_lack_space = flags as i32 & libc::O_CREAT != 0 && disk.free_bytes.get().is_some();
    if may_lack_space && !resolve(process, directory, &path).exists() {
        disk.allocate(BLOCK_BYTES)?;
    }
    Ok(Answer::Pass)
}

/// Without a position, the write is taken as an append.
pub(super) fn write(
    process: &Process,
    fd: u64,
    ranges: &[Range],
    position: Option<u64>,
) -> Outcome {
    let len = ranges.iter().map(|range| range.1).sum();
    match fd {
        1 => process.write_output(&process.memory.read(ranges)?),
        2 => process.write_error(&process.memory.read(ranges)?),
        _ => return change(process, fd, position, len),
    }
    Ok(Answer::Value(len))
}

pub(super) fn allocate(process: &Process, fd: u64, mode: i32, position: u64, len: u64) -> Outcome {
    let is_hole = mode & libc::FALLOC_FL_PUNCH_HOLE != 0;
    change(process, fd, Some(position), if is_hole { 0 } else { len })
}

/// Takes the space for `len` bytes, and sets the file's times.
pub(super) fn change(process: &Process, fd: u64, position: Option<u64>, len: u64) -> Outcome {
    let real = fs::metadata(link(process, fd))?;
    let (disk, now) = (&process.host.disk, process.host.wall_time());
    if len > 0 {
        let end = position.unwrap_or(real.len()) + len;
        let allocated = real
            .len()
            .max(real.blocks() * 512)
            .next_multiple_of(BLOCK_BYTES);
        disk.allocate(end.next_multiple_of(BLOCK_BYTES).saturating_sub(allocated))?;
    }
    disk.with_facts(real.ino(), now, |facts| {
        (facts.modified, facts.changed) = (now, now)
    });
    Ok(Answer::Pass)
}

pub(super) async fn sync(process: &Process, fd: Option<u64>) -> Outcome {
    let file = fd.map(|fd| link(process, fd));
    process.host.disk.sync(file.as_deref()).await?;
    done()
}

pub(super) fn set_times(process: &Process, directory: u64, path: u64, times: u64) -> Outcome {
    let path = match path {
        0 => PathBuf::new(),
        path => process.memory.read_path(path)?,
    };
    let (real, now) = (
        fs::metadata(resolve(process, directory, &path))?,
        process.host.wall_time(),
    );
    let modified = match times {
        0 => Some(now),
        times => match process.memory.read_words(times + 16, 2)?[..] {
            [_, nanos] if nanos == libc::UTIME_NOW as u64 => Some(now),
            [seconds, nanos] if nanos != libc::UTIME_OMIT as u64 => {
                Some(Duration::new(seconds, nanos as u32))
            }
            _ => None,
        },
    };
    process.host.disk.with_facts(real.ino(), now, |facts| {
        (facts.modified, facts.changed) = (modified.unwrap_or(facts.modified), now);
    });
    done()
}

pub(super) fn facts(process: &Process, call: &Call) -> Outcome {
    let [directory, path, flags, mask, address, _] = call.args;
    let path = process.memory.read_path(path)?;
    if machine::is_hidden(&path) {
        return failure(libc::ENOENT);
    }
    let flags = match path.as_os_str().is_empty() {
        true => 0,
        false => flags as i32,
    };
    let path = CString::new(
        resolve(process, directory, &path)
            .into_os_string()
            .into_vec(),
    )?;
    // SAFETY: the struct has only numbers.
    let mut found: libc::statx = unsafe { std::mem::zeroed() };
    // SAFETY: the path ends with a zero, and the kernel fills the struct.
    if unsafe {
        libc::statx(
            libc::AT_FDCWD,
            path.as_ptr(),
            flags,
            mask as u32,
            &mut found,
        )
    } != 0
    {
        return Err(io::Error::last_os_error());
    }
    let facts = process
        .host
        .disk
        .with_facts(found.stx_ino, process.host.wall_time(), |facts| *facts);
    for (field, time) in [
        (&mut found.stx_atime, facts.modified),
        (&mut found.stx_mtime, facts.modified),
        (&mut found.stx_ctime, facts.changed),
        (&mut found.stx_btime, facts.born),
    ] {
        (field.tv_sec, field.tv_nsec) = (time.as_secs().cast_signed(), time.subsec_nanos());
    }
    found.stx_mask |= libc::STATX_BTIME;
    (found.stx_ino, found.stx_mnt_id) = (facts.inode, 1);
    (found.stx_dev_major, found.stx_dev_minor) = (0, 1);
    // SAFETY: the struct was zeroed, and names its padding.
    let bytes =
        unsafe { std::slice::from_raw_parts((&raw const found).cast(), size_of_val(&found)) };
    process.memory.write_at(address, bytes)?;
    done()
}

/// Fills a `statfs`, whose fields are all words on 64-bit Linux.
pub(super) fn space(process: &Process, address: u64) -> Outcome {
    let free_bytes = process.host.disk.free_bytes.get().unwrap_or(CAPACITY_BYTES);
    let (blocks, free, inodes) = (
        CAPACITY_BYTES / BLOCK_BYTES,
        free_bytes / BLOCK_BYTES,
        1 << 20,
    );
    let kind = libc::TMPFS_MAGIC as u64;
    let words = [
        kind,
        BLOCK_BYTES,
        blocks,
        free,
        free,
        inodes,
        inodes,
        0,
        255,
        BLOCK_BYTES,
        0,
        0,
        0,
        0,
        0,
    ];
    process
        .memory
        .write_at(address, words.map(u64::to_ne_bytes).as_flattened())?;
    done()
}

fn link(process: &Process, fd: u64) -> PathBuf {
    format!("/proc/{}/fd/{}", process.id, fd as i32).into()
}

/// The path by which the simulator reaches a file that the process names.
fn resolve(process: &Process, directory: u64, path: &Path) -> PathBuf {
    if let Ok(own) = path.strip_prefix("/proc/self") {
        return Path::new("/proc").join(process.id.to_string()).join(own);
    }
    match (directory as i32, path.as_os_str().is_empty()) {
        (libc::AT_FDCWD, _) => process.host.directory.join(path),
        (_, true) => link(process, directory),
        (_, false) => link(process, directory).join(path),
    }
}
