//! Unpacks `.zip` and `.kpp` packages (legacy and 2025-09, "General requirements") into a
//! directory, which is then loaded like any other. Archives are untrusted, so limits are checked
//! before resources are used.
//!
//! **Invariants**: Nothing is written outside the given directory. All files are written before any
//! link is created, so no write follows a link. Sizes are counted during unpacking instead of taken
//! from the archive. Names that the format ignores (those starting with a dot or dash) are not
//! written, except `.timelimit` and Polygon's statements. Their directories are, so the result does
//! not depend on whether the archive has entries for directories.

pub mod foreign;
mod layout;

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Read, Seek};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use zip::CompressionMethod;
use zip::read::{ZipArchive, ZipFile};

use self::foreign::problem_id_from_base_name;
pub use self::layout::Layout;
use self::layout::{Foreign, inside, place, visible_directory};
use crate::reserve::{self, DiskSpaceCheckedFile};
use crate::zips::{self, OpenError};

/// Size limits for an archive.
#[derive(Clone, Copy, Debug)]
pub struct ArchiveLimits {
    /// The maximum number of files, directories and links.
    pub entries: usize,
    /// The maximum total size of the unpacked files.
    pub bytes: u64,
    /// The maximum number of unpacked bytes per byte of the archive, beyond
    /// [`ArchiveLimits::free_bytes`]. Testcases that repeat one character compress a thousandfold,
    /// so small packages are exempt.
    pub ratio: u64,
    /// The number of unpacked bytes that is allowed regardless of the ratio.
    pub free_bytes: u64,
}

impl Default for ArchiveLimits {
    fn default() -> Self {
        Self {
            entries: 50_000,
            bytes: 4 << 30,
            ratio: 200,
            free_bytes: 256 << 20,
        }
    }
}

impl ArchiveLimits {
    /// Returns how many bytes an archive of `packed` bytes may unpack to.
    pub fn max_unpacked_bytes(self, packed: u64) -> u64 {
        let by_ratio = packed.saturating_mul(self.ratio);
        self.bytes.min(self.free_bytes.saturating_add(by_ratio))
    }
}

/// The maximum directory depth, which is the same as for an unpacked package.
const MAX_DEPTH: usize = 32;
/// The maximum length of a link target in bytes.
const MAX_TARGET: u64 = 4096;

/// The reason why an archive cannot be unpacked. `entry` is a name in the archive.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// The file is not a zip archive, or is damaged.
    #[error("the archive is not a valid zip file: {0}")]
    Invalid(zip::result::ZipError),
    /// An entry that breaks a rule.
    #[error("{entry}: {rule}")]
    Entry {
        /// The name of the entry.
        entry: String,
        /// The rule.
        rule: &'static str,
    },
    /// The archive exceeds one of the [`ArchiveLimits`].
    #[error("the archive has more than {limit} {what}")]
    TooMuch {
        /// The quantity that is exceeded: `entries` or `unpacked bytes`.
        what: &'static str,
        /// How many are allowed.
        limit: u64,
    },
    /// The archive has duplicate names or overlapping entries, which only malicious archives have.
    #[error("the archive has {0}")]
    Deceitful(&'static str),
    /// The archive or the directory cannot be read or written.
    #[error("failed to unpack {path}", path = .path.display())]
    Disk {
        /// The path that was being read or written.
        path: PathBuf,
        /// The I/O error.
        #[source]
        source: io::Error,
    },
}

impl ArchiveError {
    /// A stable code for clients.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::Invalid(_) => "package_archive_invalid",
            Self::Entry { .. } => "package_archive_entry",
            Self::TooMuch { .. } => "package_archive_too_large",
            Self::Deceitful(_) => "package_archive_deceitful",
            Self::Disk { .. } => "package_archive_unreadable",
        }
    }
}

/// Returns whether a path has the extension of a package archive.
#[must_use]
pub fn is_archive(path: &Path) -> bool {
    let extension = path.extension().and_then(|extension| extension.to_str());
    extension
        .is_some_and(|extension| ["zip", "kpp"].contains(&extension.to_ascii_lowercase().as_str()))
}

/// Unpacks the archive at `path` into a directory with its base name below `above`, and returns
/// that directory. This call blocks.
///
/// # Errors
/// [`ArchiveError`]. Files that were already written are not removed.
pub fn unpack_file(
    path: &Path,
    above: &Path,
    bounds: ArchiveLimits,
) -> Result<PathBuf, ArchiveError> {
    let failed = |source| ArchiveError::Disk {
        path: path.to_owned(),
        source,
    };
    let name = path.file_stem().unwrap_or_default();
    let into = above.join(
        name.to_str()
            .map_or(name, |it| problem_id_from_base_name(it).as_ref()),
    );
    unpack(File::open(path).map_err(failed)?, &into, bounds)?;
    Ok(into)
}

/// Unpacks an archive into the directory `into`, which is created if necessary and must be empty.
/// This call blocks.
///
/// If the package is in a subdirectory of the archive, only the contents of that subdirectory are
/// unpacked, directly into `into`.
///
/// # Errors
/// [`ArchiveError`]. The caller must remove the files that were already written.
pub fn unpack(
    archive: impl Read + Seek,
    into: &Path,
    bounds: ArchiveLimits,
) -> Result<Layout, ArchiveError> {
    unpack_part(archive, into, bounds, place)
}

/// Like [`unpack`], for an archive that may contain several packages. All of it is unpacked.
///
/// # Errors
/// As [`unpack`].
pub fn unpack_all(
    archive: impl Read + Seek,
    into: &Path,
    bounds: ArchiveLimits,
) -> Result<(), ArchiveError> {
    unpack_part(archive, into, bounds, |_| Ok(None)).map(drop)
}

/// Unpacks the directory that `place` chooses, given all names.
fn unpack_part(
    mut archive: impl Read + Seek,
    into: &Path,
    bounds: ArchiveLimits,
    place: impl FnOnce(&[String]) -> Result<Option<String>, ArchiveError>,
) -> Result<Layout, ArchiveError> {
    let packed = archive
        .seek(io::SeekFrom::End(0))
        .map_err(|source| ArchiveError::Disk {
            path: "the archive".into(),
            source,
        })?;
    let mut archive = zips::open(archive, bounds.entries).map_err(|error| match error {
        OpenError::TooManyEntries => ArchiveError::TooMuch {
            what: "entries",
            limit: bounds.entries as u64,
        },
        OpenError::Invalid(error) => ArchiveError::Invalid(error),
    })?;
    if let Some(conflict) =
        zips::find_duplicate_or_overlapping_entries(&mut archive).map_err(ArchiveError::Invalid)?
    {
        return Err(ArchiveError::Deceitful(conflict));
    }
    let names = names(&mut archive)?;
    let top = place(&names)?;
    let layout = Layout::new(&names, top.as_deref());
    let max = bounds.max_unpacked_bytes(packed);
    let names = Vec::from_iter(names.iter().map(|name| inside(name, top.as_deref())));
    let foreign = Foreign::among(names.iter().flatten());
    let mut unpacking = Unpacking {
        foreign: &foreign,
        into,
        left: max,
        max_bytes: max,
        links: Vec::new(),
        written: BTreeSet::new(),
    };
    fs::create_dir_all(into).map_err(|source| unpacking.failed("", source))?;
    for (index, name) in names.iter().enumerate() {
        let Some(name) = name else {
            continue;
        };
        if !foreign.keeps(name) {
            unpacking.directory(visible_directory(name))?;
            continue;
        }
        let entry = archive.by_index(index).map_err(ArchiveError::Invalid)?;
        unpacking.entry(entry, name)?;
    }
    unpacking.make_links()?;
    Ok(layout)
}

/// Returns the names of all entries, after checking that none escapes the target directory.
fn names<R: Read + Seek>(archive: &mut ZipArchive<R>) -> Result<Vec<String>, ArchiveError> {
    let mut names = Vec::with_capacity(archive.len());
    for entry in zips::entries(archive).map_err(ArchiveError::Invalid)? {
        let name = entry.path;
        let broken = |rule| {
            Err(ArchiveError::Entry {
                entry: name.clone(),
                rule,
            })
        };
        if name.starts_with('/')
            || name.contains('\0')
            || name.contains(':') && name.len() > 1 && name.as_bytes()[1] == b':'
        {
            return broken("its name is an absolute path, or contains a drive letter or NUL byte");
        }
        if name.split('/').any(|part| part == "..") {
            return broken("its name leads out of the package");
        }
        if name.split('/').count() > MAX_DEPTH || name.split('/').any(|part| part.len() > 255) {
            return broken("its name is too long or too deep");
        }
        names.push(name);
    }
    Ok(names)
}

/// An archive being unpacked.
struct Unpacking<'a> {
    into: &'a Path,
    foreign: &'a Foreign,
    /// The number of bytes that may still be written. `most` is its initial value.
    left: u64,
    max_bytes: u64,
    links: Vec<(String, String)>,
    written: BTreeSet<String>,
}

impl Unpacking<'_> {
    fn entry<R: Read>(&mut self, entry: ZipFile<'_, R>, name: &str) -> Result<(), ArchiveError> {
        let broken = |rule| {
            Err(ArchiveError::Entry {
                entry: name.to_owned(),
                rule,
            })
        };
        if entry.encrypted() {
            return broken("is encrypted");
        }
        if !matches!(
            entry.compression(),
            CompressionMethod::Stored | CompressionMethod::Deflated
        ) {
            return broken("uses an unsupported compression method; use deflate");
        }
        if !self.written.insert(name.to_owned()) && !entry.is_dir() {
            return broken("appears more than once");
        }
        let mode = entry.unix_mode().unwrap_or(0o644);
        // The file type: directory, link, regular file, or a type that packages must not contain.
        match mode & 0o170_000 {
            _ if entry.is_dir() => self.directory(name),
            0o120_000 => self.link(entry, name),
            0 | 0o100_000 => self.file(entry, name, mode),
            _ => broken("is neither a file nor a directory nor a link"),
        }
    }

    fn directory(&self, name: &str) -> Result<(), ArchiveError> {
        reserve::require_disk_space(self.into, 0)
            .and_then(|()| fs::create_dir_all(self.into.join(name)))
            .map_err(|source| self.failed(name, source))
    }

    fn file(&mut self, mut entry: impl Read, name: &str, mode: u32) -> Result<(), ArchiveError> {
        if let Some((above, _)) = name.rsplit_once('/') {
            self.directory(above)?;
        }
        let script = name.ends_with("/build") || name.ends_with("/run");
        let mode = if mode & 0o111 != 0 || script {
            0o755
        } else {
            0o644
        };
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(self.into.join(name))
            .map_err(|source| self.failed(name, source))?;
        // Override the umask, because submissions run as other users and may reopen their input.
        file.set_permissions(Permissions::from_mode(mode))
            .map_err(|source| self.failed(name, source))?;
        let mut file = DiskSpaceCheckedFile::new(file, self.into);
        let mut bounded = (&mut entry).take(self.left.saturating_add(1));
        let bytes =
            io::copy(&mut bounded, &mut file).map_err(|source| self.failed(name, source))?;
        self.left = self.left.checked_sub(bytes).ok_or(ArchiveError::TooMuch {
            what: "unpacked bytes",
            limit: self.max_bytes,
        })?;
        Ok(())
    }

    /// Records a link for later creation, if its target is inside the package.
    fn link<R: Read>(&mut self, entry: ZipFile<'_, R>, name: &str) -> Result<(), ArchiveError> {
        let mut target = String::new();
        let read = entry.take(MAX_TARGET).read_to_string(&mut target);
        read.map_err(|source| self.failed(name, source))?;
        if foreign::is_echo_generator_link(name, &target) {
            return self.file(foreign::ECHO_GENERATOR.as_bytes(), name, 0o644);
        }
        let mut depth = name.split('/').count() - 1;
        for part in target.split('/') {
            match part {
                "" | "." => {}
                ".." if depth == 0 && self.foreign.can_omit(name) => return Ok(()),
                ".." if depth == 0 => return escapes(name),
                ".." => depth -= 1,
                _ => depth += 1,
            }
        }
        if target.is_empty() || target.starts_with('/') || target.contains('\0') {
            return escapes(name);
        }
        self.links.push((name.to_owned(), target));
        Ok(())
    }

    fn make_links(&self) -> Result<(), ArchiveError> {
        for (name, _) in &self.links {
            if let Some((above, _)) = name.rsplit_once('/') {
                self.directory(above)?;
            }
        }
        for (name, target) in &self.links {
            symlink(target, self.into.join(name)).map_err(|source| self.failed(name, source))?;
        }
        Ok(())
    }

    fn failed(&self, name: &str, source: io::Error) -> ArchiveError {
        ArchiveError::Disk {
            path: self.into.join(name),
            source,
        }
    }
}

fn escapes(name: &str) -> Result<(), ArchiveError> {
    Err(ArchiveError::Entry {
        entry: name.to_owned(),
        rule: "is a symbolic link out of the package",
    })
}
