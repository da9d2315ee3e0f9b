//! Reads a schema file and the files below a root folder that it refers to.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use model::schema::Format;

use super::{file, imports};

/// The registry's limits.
pub(super) const DEPTH_MAX: usize = 32;
pub(super) const FILES_MAX: usize = 1_000;
/// Entries of the root folder that are searched for Avro names and for each `$id`.
const ENTRIES_MAX: usize = 100_000;

pub(super) struct File {
    pub(super) path: PathBuf,
    pub(super) subject: String,
    pub(super) text: String,
    /// The name of each reference, and the place of its file in the list.
    pub(super) references: Vec<(String, usize)>,
}

struct Reader<'a> {
    root: PathBuf,
    format: Format,
    prefix: &'a str,
    /// By [`imports::identity`]. Filled at the first use.
    identities: Option<BTreeMap<String, Vec<PathBuf>>>,
    /// The files that are being read, each referred to by the one before.
    open: Vec<PathBuf>,
    files: Vec<File>,
}

/// Each file comes after those that it refers to, so `main` is the last one.
pub(super) fn read(
    root: &Path,
    main: &Path,
    subject: &str,
    prefix: &str,
    format: Format,
) -> Result<Vec<File>> {
    let real = root.canonicalize().ok().filter(|root| root.is_dir());
    let mut reader = Reader {
        root: real.with_context(|| format!("--root {} is no folder", root.display()))?,
        format,
        prefix,
        identities: None,
        open: Vec::new(),
        files: Vec::new(),
    };
    let path = main.canonicalize().with_context(|| {
        format!(
            "cannot read {}; the arguments are SUBJECT FILE",
            main.display()
        )
    })?;
    reader.add(path)?;
    if let Some(main) = reader.files.last_mut() {
        subject.clone_into(&mut main.subject);
    }
    Ok(reader.files)
}

impl Reader<'_> {
    fn add(&mut self, path: PathBuf) -> Result<usize> {
        if let Some(known) = self.files.iter().position(|file| file.path == path) {
            return Ok(known);
        }
        let shown = path
            .strip_prefix(&self.root)
            .unwrap_or(&path)
            .display()
            .to_string();
        ensure!(
            !self.open.contains(&path),
            "{shown} refers to itself through other files; move those definitions into one file"
        );
        ensure!(
            self.open.len() <= DEPTH_MAX && self.files.len() <= FILES_MAX,
            "a schema has at most {DEPTH_MAX} references in a row and {FILES_MAX} in all; {shown} is one more"
        );
        let text = file::text(&path)?;
        self.open.push(path.clone());
        let mut references = Vec::new();
        for name in imports::referred(self.format, &text) {
            let found = self
                .find(&name, &path)
                .with_context(|| format!("{shown} refers to {name}"))?;
            if let Some(found) = found.filter(|found| *found != path) {
                references.push((name, self.add(found)?));
            }
        }
        self.open.pop();
        let name = imports::identity(self.format, &text).filter(|_| self.format == Format::Avro);
        self.files.push(File {
            subject: format!("{}{}", self.prefix, name.unwrap_or(shown)),
            path,
            text,
            references,
        });
        Ok(self.files.len() - 1)
    }

    /// `None` for a name that needs no reference, or that the registry has to judge.
    fn find(&mut self, name: &str, holder: &Path) -> Result<Option<PathBuf>> {
        let candidate = match self.format {
            Format::Protobuf if ::schema::is_builtin(name) => return Ok(None),
            Format::Protobuf => self.root.join(name),
            Format::Json if !name.contains(':') => holder.with_file_name(name),
            Format::Json | Format::Avro => return self.identified(name),
        };
        match candidate.canonicalize() {
            Ok(real) if real.starts_with(&self.root) => Ok(Some(real)),
            Ok(_) => bail!(
                "that file is outside {}; give a wider --root",
                self.root.display()
            ),
            // It may be the `$id` of a subschema.
            Err(_) if self.format == Format::Json => self.identified(name),
            Err(_) => bail!(
                "{} has no such file; give the folder at which the imports start as --root",
                self.root.display()
            ),
        }
    }

    fn identified(&mut self, name: &str) -> Result<Option<PathBuf>> {
        if self.identities.is_none() {
            self.identities = Some(self.search()?);
        }
        match self
            .identities
            .as_ref()
            .and_then(|all| all.get(name))
            .map(Vec::as_slice)
        {
            Some([first, second, ..]) => bail!(
                "both {} and {} define it; remove one",
                first.display(),
                second.display()
            ),
            found => Ok(found.and_then(|paths| paths.first().cloned())),
        }
    }

    /// Follows no symbolic link, and skips hidden entries and files that cannot be read.
    fn search(&self) -> Result<BTreeMap<String, Vec<PathBuf>>> {
        let (mut all, mut folders, mut count) =
            (BTreeMap::<_, Vec<_>>::new(), vec![self.root.clone()], 0);
        while let Some(folder) = folders.pop() {
            for entry in folder
                .read_dir()
                .with_context(|| format!("cannot list {}", folder.display()))?
            {
                let entry = entry?;
                count += 1;
                ensure!(
                    count <= ENTRIES_MAX,
                    "--root has more than {ENTRIES_MAX} entries; give a narrower folder"
                );
                let (path, kind) = (entry.path(), entry.file_type()?);
                if entry.file_name().as_encoded_bytes().starts_with(b".") {
                    continue;
                }
                if kind.is_dir() {
                    folders.push(path);
                } else if kind.is_file()
                    && file::format_of(&path) == Some(self.format)
                    && let Some(name) = file::text(&path)
                        .ok()
                        .and_then(|text| imports::identity(self.format, &text))
                {
                    all.entry(name).or_default().push(path);
                }
            }
        }
        Ok(all)
    }
}
