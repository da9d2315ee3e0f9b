//! A directory of real files, and a record of what a power loss would leave of them.
//!
//! Content is durable from a sync of its file, and a name from a sync of its directory. Later changes may survive or not. Names
//! return to one moment since their sync, because a journal keeps their order. Content survives by sectors, or is cut at one.

mod recorder;
#[cfg(test)]
mod tests;
mod torn;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{DirEntryExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::rc::{Rc, Weak};

pub use recorder::{Loss, Recorder};

thread_local! {
    static MOUNTED: RefCell<Vec<Weak<Volume>>> = const { RefCell::new(Vec::new()) };
}

type Inode = u64;
type Names = BTreeMap<OsString, Inode>;

/// Draws a number below its argument.
pub type Draw = Box<dyn FnMut(u64) -> u64>;

/// The content of each file after a power loss. A directory has none. The default is an empty volume.
#[derive(Default, PartialEq, Eq)]
pub struct Remains(BTreeMap<PathBuf, Option<Vec<u8>>>);

/// Takes the syncs that its thread makes below its root.
pub struct Volume {
    root: PathBuf,
    ignores_syncs: bool,
    record: RefCell<Record>,
    pending: RefCell<Option<PendingLoss>>,
    struck: RefCell<Option<Remains>>,
}

#[derive(Default)]
struct Record {
    contents: BTreeMap<Inode, Vec<u8>>,
    /// The durable names of each directory, and then its later names, each with the moment at which they were seen.
    directories: BTreeMap<Inode, Vec<(u64, Names)>>,
    moment: u64,
}

struct PendingLoss {
    syncs_left: u64,
    draw: Draw,
    notify: Box<dyn FnOnce()>,
}

/// Returns whether a simulated volume or a recorder has taken the sync.
pub(crate) fn sync(file: &File) -> io::Result<bool> {
    let Some((link, path)) = locate(file)? else {
        return Ok(false);
    };
    match (volume_of(&path), recorder::of(&path)) {
        (Some(volume), _) => volume.sync(&link, &path).map(|()| true),
        (None, Some(recorder)) => recorder.sync(&link, &path).map(|()| true),
        (None, None) => Ok(false),
    }
}

/// Whether a simulated volume or a recorder takes the syncs of this file.
pub(crate) fn holds(file: &File) -> io::Result<bool> {
    let is_held = |path: &Path| volume_of(path).is_some() || recorder::of(path).is_some();
    Ok(locate(file)?.is_some_and(|(_, path)| is_held(&path)))
}

/// A link to the file, and its path. `None` while nothing is mounted.
fn locate(file: &File) -> io::Result<Option<(PathBuf, PathBuf)>> {
    if MOUNTED.with_borrow(Vec::is_empty) && !recorder::is_any_mounted() {
        return Ok(None);
    }
    // This link also reaches a file that has been renamed or removed.
    let link = PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()));
    fs::read_link(&link).map(|path| Some((link, path)))
}

fn volume_of(path: &Path) -> Option<Rc<Volume>> {
    MOUNTED.with_borrow(|all| {
        let mut volumes = all.iter().filter_map(Weak::upgrade);
        volumes.find(|volume| path.starts_with(&volume.root))
    })
}

impl Volume {
    /// Creates `root`. A volume that `ignores_syncs` is a planted fault.
    pub fn mount(root: &Path, ignores_syncs: bool) -> io::Result<Rc<Self>> {
        fs::create_dir_all(root)?;
        let volume = Rc::new(Self {
            root: root.canonicalize()?,
            ignores_syncs,
            record: RefCell::default(),
            pending: RefCell::default(),
            struck: RefCell::default(),
        });
        MOUNTED.with_borrow_mut(|all| {
            all.retain(|volume| volume.strong_count() > 0);
            all.push(Rc::downgrade(&volume));
        });
        Ok(volume)
    }

    /// What a power loss would leave now.
    pub fn remains(&self, draw: &mut Draw) -> io::Result<Remains> {
        let mut record = self.record.borrow_mut();
        let present = record.observe_tree(&self.root)?;
        let moment = match draw(4) {
            0 => 0,
            1 => {
                let later = record.directories.values().flat_map(|seen| &seen[1..]);
                let oldest = later.map(|(moment, _)| *moment).min();
                oldest.map_or(0, |oldest| oldest + draw(record.moment - oldest + 1))
            }
            _ => record.moment,
        };
        record.remains(&self.root, moment, |inode, synced| {
            Ok(match present.get(&inode) {
                Some(path) => torn::content(synced, fs::read(path)?, draw),
                None => synced.to_vec(),
            })
        })
    }

    /// Replaces all files by `remains`, durably. The process that used the volume must have ended.
    pub fn restore(&self, remains: Remains) -> io::Result<()> {
        fs::remove_dir_all(&self.root)?;
        fs::create_dir(&self.root)?;
        self.restore_in_place(remains)
    }

    /// As [`Self::restore`]. A file that has lost nothing keeps its inode and its times, so nobody may have it open.
    pub fn restore_in_place(&self, remains: Remains) -> io::Result<()> {
        self.cancel_loss();
        self.struck.take();
        remove_changed(&self.root, &remains)?;
        let mut record = Record::default();
        for (path, content) in remains.0 {
            match content {
                None => fs::create_dir_all(path)?,
                Some(content) => {
                    if !path.exists() {
                        fs::write(&path, &content)?;
                    }
                    record.contents.insert(fs::metadata(path)?.ino(), content);
                }
            }
        }
        record.observe_tree(&self.root)?;
        for seen in record.directories.values_mut() {
            seen.drain(..seen.len() - 1);
        }
        self.record.replace(record);
        Ok(())
    }

    /// The power fails after that many more syncs, just before the next one. `notify` is called from inside that sync.
    pub fn lose_power_after(&self, syncs: u64, draw: Draw, notify: impl FnOnce() + 'static) {
        self.pending.replace(Some(PendingLoss {
            syncs_left: syncs,
            draw,
            notify: Box::new(notify),
        }));
    }

    pub fn cancel_loss(&self) {
        self.pending.take();
    }

    /// The remains of a loss by [`Self::lose_power_after`], once it has come.
    pub fn take_struck(&self) -> Option<Remains> {
        self.struck.take()
    }

    fn sync(&self, link: &Path, path: &Path) -> io::Result<()> {
        match self.pending.take() {
            Some(mut loss) if loss.syncs_left == 0 => {
                self.struck.replace(Some(self.remains(&mut loss.draw)?));
                (loss.notify)();
            }
            Some(mut loss) => {
                loss.syncs_left -= 1;
                self.pending.replace(Some(loss));
            }
            None => {}
        }
        if self.ignores_syncs {
            return Ok(());
        }
        self.record.borrow_mut().sync(&self.root, link, path)
    }
}

/// Removes everything below `directory` that `remains` lacks or has with other content.
fn remove_changed(directory: &Path, remains: &Remains) -> io::Result<()> {
    for entry in fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()? {
        let path = entry.path();
        match (entry.file_type()?.is_dir(), remains.0.get(&path)) {
            (true, Some(None)) => remove_changed(&path, remains)?,
            (true, _) => fs::remove_dir_all(path)?,
            (false, Some(Some(content))) if fs::read(&path)? == *content => {}
            (false, _) => fs::remove_file(path)?,
        }
    }
    Ok(())
}

impl Record {
    fn sync(&mut self, root: &Path, link: &Path, path: &Path) -> io::Result<()> {
        let metadata = fs::metadata(link)?;
        if metadata.is_dir() {
            self.observe_tree(root)?;
            if let Some(seen) = self.directories.get_mut(&metadata.ino()) {
                seen.drain(..seen.len() - 1);
            }
        } else {
            self.contents.insert(metadata.ino(), fs::read(link)?);
            if let Some(parent) = path.parent().filter(|parent| parent.exists()) {
                self.moment += 1;
                self.observe(parent)?;
            }
        }
        Ok(())
    }

    /// The tree with the names of that moment. `survivor` gets the synced content of each file, and returns what is left of it.
    fn remains(
        &self,
        root: &Path,
        moment: u64,
        mut survivor: impl FnMut(Inode, &[u8]) -> io::Result<Vec<u8>>,
    ) -> io::Result<Remains> {
        let mut remains = Remains::default();
        let mut open = vec![(root.to_owned(), fs::metadata(root)?.ino())];
        while let Some((path, inode)) = open.pop() {
            let content = if let Some(seen) = self.directories.get(&inode) {
                let (_, names) = seen
                    .iter()
                    .rfind(|(at, _)| *at <= moment)
                    .unwrap_or(&seen[0]);
                open.extend(names.iter().map(|(name, inode)| (path.join(name), *inode)));
                None
            } else {
                let synced = self.contents.get(&inode).map_or(&[][..], Vec::as_slice);
                Some(survivor(inode, synced)?)
            };
            remains.0.insert(path, content);
        }
        Ok(remains)
    }

    /// Notes the present names in all directories, and returns the path of each file.
    fn observe_tree(&mut self, root: &Path) -> io::Result<BTreeMap<Inode, PathBuf>> {
        self.moment += 1;
        let (mut files, mut open) = (BTreeMap::new(), vec![root.to_owned()]);
        while let Some(directory) = open.pop() {
            for entry in self.observe(&directory)? {
                if entry.file_type()?.is_dir() {
                    open.push(entry.path());
                } else {
                    files.insert(entry.ino(), entry.path());
                }
            }
        }
        Ok(files)
    }

    fn observe(&mut self, directory: &Path) -> io::Result<Vec<fs::DirEntry>> {
        let entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
        let empty = || vec![(0, Names::new())];
        let mut names = Names::new();
        for entry in &entries {
            names.insert(entry.file_name(), entry.ino());
            if entry.file_type()?.is_dir() {
                self.directories.entry(entry.ino()).or_insert_with(empty);
            }
        }
        let inode = fs::metadata(directory)?.ino();
        let seen = self.directories.entry(inode).or_insert_with(empty);
        if seen.last().is_none_or(|(_, last)| *last != names) {
            seen.push((self.moment, names));
        }
        Ok(entries)
    }
}
