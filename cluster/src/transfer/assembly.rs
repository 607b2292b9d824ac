//! Builds a package in the cache from its manifest: first from the files of other versions of the
//! same problem on this machine, and then from downloaded contents.
//!
//! **Invariants**: a local file is hashed before it is used, so damage does not spread to a new
//! version. A file in a configured directory can change, so it is copied and never linked.

use std::collections::{HashMap, HashSet};
use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use actors::problems::ProblemLibrary;
use judging::ids::ProblemId;
use judging::packages::{self, AllowedDeviations, PackageEntryKind};

use super::cache::{Cache, Reservation};
use super::entry::Inode;
use super::error::TransferError;
use super::fetch::Failure;
use super::manifest::{Content, ListedFile, Manifest};
use super::unpack::{self, FILE_COST};

/// How many recent versions are searched, in the cache and in the library.
const SEARCHED_VERSIONS: usize = 3;
/// The disk space of a directory entry, which every version needs even for a shared file.
const NAME_COST: u64 = 256;

/// A package that is being built.
pub(super) struct Assembly<'a, 'm> {
    reservation: Reservation<'a>,
    /// The files that do not exist yet. Each list has at least one.
    missing: HashMap<Content, Vec<&'m ListedFile>>,
}

impl<'a, 'm> Assembly<'a, 'm> {
    /// Creates the directories, and all files whose content is on this machine.
    pub(super) fn begin(
        cache: &'a Cache,
        library: Option<&ProblemLibrary>,
        id: &ProblemId,
        manifest: &'m Manifest,
    ) -> Result<Self, Failure> {
        let mut missing = HashMap::<Content, Vec<_>>::new();
        for file in &manifest.files {
            missing.entry(file.content).or_default().push(file);
        }
        let overhead =
            manifest.directories.len() as u64 * FILE_COST + manifest.files.len() as u64 * NAME_COST;
        let costs = missing.keys().map(|content| content.cost());
        cache.check_size(costs.fold(overhead, u64::saturating_add))?;
        let mut reservation = cache.reserve()?;
        reservation.take(overhead)?;
        unpack::make_dir(&reservation.files())?;
        for directory in &manifest.directories {
            unpack::make_dir(&reservation.files().join(directory))?;
        }
        let mut assembly = Self {
            reservation,
            missing,
        };
        assembly.search(cache, library, id)?;
        // Files that were linked from the library are new to the cache.
        assembly.reservation.take(0)?;
        Ok(assembly)
    }

    fn search(
        &mut self,
        cache: &Cache,
        library: Option<&ProblemLibrary>,
        id: &ProblemId,
    ) -> Result<(), Failure> {
        let mut seen = HashSet::new();
        let cached = cache.versions_of(id, SEARCHED_VERSIONS).into_iter();
        for root in cached.chain(
            library
                .into_iter()
                .flat_map(|library| uploaded(library, id)),
        ) {
            self.reuse(&root, &AllowedDeviations::for_imported(), true, &mut seen)?;
        }
        match library.and_then(|library| library.get(id)) {
            Some(active) => self.reuse(&active.root, &active.leniency, false, &mut seen),
            None => Ok(()),
        }
    }

    /// Takes missing contents from the package in `root`, which may be removed at any time.
    fn reuse(
        &mut self,
        root: &Path,
        leniency: &AllowedDeviations,
        may_link: bool,
        seen: &mut HashSet<(u64, u64)>,
    ) -> Result<(), Failure> {
        let sizes: HashSet<u64> = self.missing.keys().map(|content| content.bytes).collect();
        for member in packages::list_package_entries(root, leniency).unwrap_or_default() {
            if let PackageEntryKind::File { real, bytes, .. } = member.kind
                && sizes.contains(&bytes)
                && let Ok(file) = File::open(&real)
                && let Ok(metadata) = file.metadata()
                && seen.insert((metadata.dev(), metadata.ino()))
                && let Ok(content) = Content::of(&real)
                && let Some(first) = self.missing.get(&content).map(|all| all[0])
            {
                if may_link && self.link(&real, first) {
                    self.reservation.share(Inode::of(&metadata));
                    self.complete(first)?;
                } else {
                    self.add(first, file)?;
                }
            }
        }
        Ok(())
    }

    /// Returns one file for each missing content, in the order of the manifest.
    pub(super) fn missing(&self) -> Vec<&'m ListedFile> {
        let mut files = Vec::from_iter(self.missing.values().map(|all| all[0]));
        files.sort_unstable_by_key(|file| file.index);
        files
    }

    /// Reads the content of one of the [missing](Self::missing) files.
    pub(super) fn add(&mut self, file: &ListedFile, content: impl Read) -> Result<(), Failure> {
        self.write(file, content)?;
        self.complete(file)
    }

    /// Returns the package, which the caller must verify.
    pub(super) fn finish(self) -> Reservation<'a> {
        self.reservation
    }

    /// Creates the other files with the content of `first`.
    fn complete(&mut self, first: &ListedFile) -> Result<(), Failure> {
        let all = self.missing.remove(&first.content).unwrap_or_default();
        let from = self.path(first);
        for file in all.into_iter().skip(1) {
            if !self.link(&from, file) {
                let content = File::open(&from).map_err(TransferError::disk("read", &from))?;
                self.write(file, content)?;
            }
        }
        Ok(())
    }

    /// Tries to create a hard link. Links share their permissions, so these must match.
    fn link(&self, from: &Path, file: &ListedFile) -> bool {
        fs::metadata(from)
            .is_ok_and(|metadata| metadata.mode() & 0o777 == unpack::mode(file.executable))
            && fs::hard_link(from, self.path(file)).is_ok()
    }

    fn write(&mut self, file: &ListedFile, mut content: impl Read) -> Result<(), Failure> {
        self.reservation.take(file.content.cost())?;
        let bytes = file.content.bytes;
        let path = self.path(file);
        Ok(unpack::write(&mut content, bytes, &path, file.executable)?)
    }

    fn path(&self, file: &ListedFile) -> PathBuf {
        self.reservation.files().join(&file.path)
    }
}

/// Returns the directories of the newest uploaded versions of a problem on this disk.
fn uploaded(library: &ProblemLibrary, id: &ProblemId) -> Vec<PathBuf> {
    let versions = library
        .inventory()
        .map(|inventory| inventory.borrow().versions(id));
    let versions = versions.unwrap_or_default().into_iter();
    versions
        .filter_map(|hash| library.version_dir(id, hash))
        .filter(|dir| dir.exists())
        .take(SEARCHED_VERSIONS)
        .collect()
}
