//! Adds files and directory trees to a backup.
//!
//! A symbolic link is stored as a link, except where the server would follow it out of a
//! configured directory: directly in that directory, and into `paths.linked`. There the archive
//! gets the link's target, so that the restored packages are complete.
//!
//! A file with several names is stored once. Its other names become hard links.

use std::collections::HashMap;
use std::fs::{self, File, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use tar::{EntryType, Header};

use super::BackupError;
use super::archive::Writer;

/// Directories nested deeper than this are refused. It also ends cycles of links.
const MAX_DEPTH: usize = 64;
/// A file is stored again after this many links, because file systems limit their number.
const MAX_LINKS: u32 = 30_000;

/// The device, the inode and the modification time, because the number of an inode can be reused.
type FileId = (u64, u64, i64, i64);

/// Adds trees to an archive.
pub(super) struct Walker<'a, 'b> {
    writer: &'a mut Writer<'b>,
    /// The data directory, which is left out where a configured directory contains it.
    data: Option<PathBuf>,
    linked: Vec<PathBuf>,
    /// The name of each stored file that has others, and the number of links to it.
    stored: HashMap<FileId, (PathBuf, u32)>,
}

/// Which links are followed below a path.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Follow {
    None,
    /// Those that lead into `paths.linked`.
    Linked,
    /// This path if it is one, and all on the given number of levels below it.
    Levels(u8),
}

impl<'a, 'b> Walker<'a, 'b> {
    pub(super) fn new(writer: &'a mut Writer<'b>, data: &Path, linked: &[PathBuf]) -> Self {
        let linked = linked.iter().filter_map(|dir| dir.canonicalize().ok());
        Self {
            writer,
            data: data.canonicalize().ok(),
            linked: linked.collect(),
            stored: HashMap::new(),
        }
    }

    /// Adds a file or a tree of the data directory as `name`. One that does not exist is skipped.
    pub(super) fn add(&mut self, path: &Path, name: &Path) -> Result<(), BackupError> {
        self.walk(path, name, Follow::None)
    }

    /// Adds a directory of `paths.problems` or `paths.contests` as `name`.
    pub(super) fn add_configured(&mut self, path: &Path, name: &Path) -> Result<(), BackupError> {
        self.walk(path, name, Follow::Levels(1))
    }

    fn walk(&mut self, path: &Path, name: &Path, follow: Follow) -> Result<(), BackupError> {
        let failed = BackupError::reading(path);
        if name.components().count() > MAX_DEPTH {
            let error = io::Error::other(format!("it is more than {MAX_DEPTH} directories deep"));
            return Err(failed(error));
        }
        let metadata = match self.metadata(path, follow) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            metadata => metadata.map_err(&failed)?,
        };
        let mut header = Header::new_gnu();
        header.set_metadata(&metadata);
        let tar = &mut self.writer.tar;
        if metadata.is_symlink() {
            let target = fs::read_link(path).map_err(&failed)?;
            return tar
                .append_link(&mut header, name, target)
                .map_err(BackupError::Write);
        }
        if metadata.is_file() {
            return self.add_file(path, name);
        }
        if !metadata.is_dir() || path.canonicalize().ok() == self.data {
            return Ok(());
        }
        let appended = tar.append_data(&mut header, name, io::empty());
        appended.map_err(BackupError::Write)?;
        let below = match follow {
            Follow::Levels(0) => Follow::Linked,
            Follow::Levels(levels) => Follow::Levels(levels - 1),
            other => other,
        };
        for entry in fs::read_dir(path).map_err(&failed)? {
            let child = entry.map_err(&failed)?.file_name();
            self.walk(&path.join(&child), &name.join(&child), below)?;
        }
        Ok(())
    }

    /// The metadata of a link's target if the link is followed, and otherwise its own.
    fn metadata(&self, path: &Path, follow: Follow) -> io::Result<Metadata> {
        let own = path.symlink_metadata()?;
        let target = own.is_symlink().then(|| path.canonicalize().ok()).flatten();
        let is_followed = target.is_some_and(|target| match follow {
            Follow::None => false,
            Follow::Linked => self.linked.iter().any(|dir| target.starts_with(dir)),
            Follow::Levels(_) => true,
        });
        if is_followed {
            path.metadata()
        } else {
            Ok(own)
        }
    }

    /// The size is taken from the open file, because the server may replace the file meanwhile.
    fn add_file(&mut self, path: &Path, name: &Path) -> Result<(), BackupError> {
        let failed = BackupError::reading(path);
        let file = match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            file => file.map_err(&failed)?,
        };
        let metadata = file.metadata().map_err(&failed)?;
        let mut header = Header::new_gnu();
        header.set_metadata(&metadata);
        let id = (
            metadata.dev(),
            metadata.ino(),
            metadata.mtime(),
            metadata.mtime_nsec(),
        );
        if let Some((first, links)) = self.stored.get_mut(&id).filter(|it| it.1 < MAX_LINKS) {
            *links += 1;
            header.set_entry_type(EntryType::Link);
            header.set_size(0);
            let appended = self.writer.tar.append_link(&mut header, name, first);
            return appended.map_err(BackupError::Write);
        }
        if metadata.nlink() > 1 {
            self.stored.insert(id, (name.to_owned(), 0));
        }
        let mut content = file.take(metadata.len());
        let appended = self.writer.tar.append_data(&mut header, name, &mut content);
        appended.map_err(BackupError::Write)?;
        if content.limit() > 0 {
            return Err(failed(io::Error::other(
                "it became shorter while it was read",
            )));
        }
        Ok(())
    }
}
