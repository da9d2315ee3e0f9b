//! Why the log could not do what it was asked.

use std::{io, path::PathBuf};

use model::{Offset, batch};

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The disk refused; the log is as it was before the call.
    #[error("{doing} {path}", path = .path.display())]
    Io {
        doing: &'static str,
        path: PathBuf,
        source: io::Error,
    },
    /// A truncation failed half way, or a sync failed and its data may be lost although the system says
    /// otherwise. Nothing more is accepted until the log is mended ([`crate::Log::mend`]) or opened anew.
    #[error("log is closed after a failed sync or truncation")]
    Poisoned,
    /// Bytes that were synced are not a batch any more. Nothing was cut.
    #[error("log is damaged at offset {offset} ({path}, byte {position})", path = .path.display())]
    Corrupt {
        path: PathBuf,
        position: u64,
        offset: Offset,
        source: batch::Invalid,
    },
    /// A segment file was removed, and not by the log. Nothing was cut.
    #[error("log is damaged: the segment {path} is missing", path = .path.display())]
    MissingSegment { path: PathBuf },
    /// The batch given to append is not one.
    #[error("not a record batch")]
    Invalid(#[from] batch::Invalid),
    #[error("batch begins at offset {given}, the log ends at {end}")]
    NotNext { given: Offset, end: Offset },
    #[error("offset {asked} is outside [{start}, {end}]")]
    OutOfRange {
        asked: Offset,
        start: Offset,
        end: Offset,
    },
}

impl Error {
    /// The file system has no room or no quota left: it may have again.
    pub fn is_out_of_space(&self) -> bool {
        let kind = match self {
            Self::Io { source, .. } => source.kind(),
            _ => return false,
        };
        matches!(
            kind,
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
        )
    }

    /// The process or the system has reached its limit on open files. That ends when others are closed.
    pub fn is_out_of_descriptors(&self) -> bool {
        use rustix::io::Errno;
        matches!(self, Self::Io { source, .. }
            if matches!(Errno::from_io_error(source), Some(Errno::MFILE | Errno::NFILE)))
    }

    /// Stored bytes have changed, or the disk cannot read them.
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Corrupt { .. } | Self::MissingSegment { .. } => true,
            Self::Io { doing, .. } => *doing == "read" && crate::reader::is_unreadable(self),
            _ => false,
        }
    }

    /// For an operation on a file that the disk refused.
    pub fn io(doing: &'static str, path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| Self::Io {
            doing,
            path,
            source,
        }
    }
}
