//! Keeps loaded packages on disk, so that an unchanged package is not read again.
//!
//! Each package directory has one file: a checksum, followed by the encoded [`ProblemPackage`].
//!
//! **Invariant**: the checksum also covers the package's fingerprint and the identity of the
//! executable. An entry that is outdated, damaged or from another build is therefore never decoded,
//! and the encoding needs no version. A failure of the cache only causes the package to be read.

use std::collections::HashSet;
use std::ffi::OsString;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use bincode::config::{self, Configuration, Fixint, LittleEndian};

use super::contents::KnownFiles;
use super::error::PackageError;
use super::fingerprint::Fingerprint;
use super::load::{load_knowing, load_with};
use super::package::ProblemPackage;
use super::tree::AllowedDeviations;

const ENCODING: Configuration<LittleEndian, Fixint> = config::legacy();

/// A directory of loaded packages.
#[derive(Debug)]
pub struct PackageCache {
    dir: PathBuf,
    /// Identifies the executable, because another build may read packages differently. Without it,
    /// nothing is cached.
    build: Option<String>,
    /// The entries that this process has used.
    used: Mutex<HashSet<OsString>>,
}

impl PackageCache {
    /// Uses the directory `dir`, which is created when the first entry is written.
    #[must_use]
    pub fn new(dir: PathBuf) -> Self {
        let executable = fs::metadata("/proc/self/exe").ok();
        let version = env!("CARGO_PKG_VERSION");
        let identify = |it: fs::Metadata| {
            format!("{version} {} {}.{}", it.size(), it.mtime(), it.mtime_nsec())
        };
        Self {
            dir,
            build: executable.map(identify),
            used: Mutex::default(),
        }
    }

    /// Like [`load_with`], but opens no file of a package that is unchanged since it was loaded.
    ///
    /// # Errors
    /// [`PackageError`] naming the file and the rule it breaks.
    pub fn load(
        &self,
        root: &Path,
        leniency: &AllowedDeviations,
    ) -> Result<ProblemPackage, PackageError> {
        self.load_checked(root, leniency, |_| Ok(()))
    }

    /// Like [`PackageCache::load`], but a package is only remembered if `check` accepts it. That is
    /// not repeated until the package changes.
    ///
    /// # Errors
    /// [`PackageError`] naming the file and the rule it breaks.
    pub fn load_checked(
        &self,
        root: &Path,
        leniency: &AllowedDeviations,
        check: impl FnOnce(&ProblemPackage) -> Result<(), PackageError>,
    ) -> Result<ProblemPackage, PackageError> {
        let entry = self.entry(root);
        let fingerprint = Fingerprint::take(root, leniency).ok();
        if let Some(package) = fingerprint.as_ref().and_then(|it| self.read(&entry, it)) {
            return Ok(package);
        }
        self.renew(&entry, fingerprint, || {
            let package = load_with(root, leniency)?;
            check(&package).map(|()| package)
        })
    }

    /// Reads a package except for the `known` files, and replaces its entry.
    ///
    /// # Errors
    /// [`PackageError`] naming the file and the rule it breaks.
    pub fn reload(
        &self,
        root: &Path,
        leniency: &AllowedDeviations,
        known: &KnownFiles,
    ) -> Result<ProblemPackage, PackageError> {
        let fingerprint = Fingerprint::take(root, leniency).ok();
        self.renew(&self.entry(root), fingerprint, || {
            load_knowing(root, leniency, known)
        })
    }

    /// Removes the entry of a package.
    pub fn forget(&self, root: &Path) {
        let name = entry_name(root);
        let _ = fs::remove_file(self.dir.join(&name));
        self.used().remove(&name);
    }

    /// Removes all entries that this process has not used.
    pub fn prune(&self) {
        let used = self.used();
        for entry in fs::read_dir(&self.dir).into_iter().flatten().flatten() {
            if !used.contains(&entry.file_name()) {
                let _ = fs::remove_file(entry.path());
            }
        }
    }

    fn used(&self) -> std::sync::MutexGuard<'_, HashSet<OsString>> {
        self.used.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn entry(&self, root: &Path) -> PathBuf {
        let name = entry_name(root);
        let path = self.dir.join(&name);
        self.used().insert(name);
        path
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "the checksum shows that this executable encoded the entry"
    )]
    fn read(&self, entry: &Path, fingerprint: &Fingerprint) -> Option<ProblemPackage> {
        let bytes = fs::read(entry).ok()?;
        let (checksum, encoded) = bytes.split_first_chunk()?;
        if self.checksum(fingerprint, encoded)? != *checksum {
            return None;
        }
        Some(bincode::decode_from_slice(encoded, ENCODING).ok()?.0)
    }

    /// The fingerprint precedes the loading, so a change during it invalidates the entry.
    fn renew(
        &self,
        entry: &Path,
        fingerprint: Option<Fingerprint>,
        load: impl FnOnce() -> Result<ProblemPackage, PackageError>,
    ) -> Result<ProblemPackage, PackageError> {
        let fingerprint = fingerprint.filter(Fingerprint::settle);
        let _ = fs::remove_file(entry);
        let package = load()?;
        if let Some(fingerprint) = fingerprint {
            let _ = self.write(entry, &fingerprint, &package);
        }
        Ok(package)
    }

    /// The write is neither atomic nor synced, because a partial entry fails its checksum.
    fn write(
        &self,
        entry: &Path,
        fingerprint: &Fingerprint,
        package: &ProblemPackage,
    ) -> io::Result<()> {
        let encoded = bincode::encode_to_vec(package, ENCODING).map_err(io::Error::other)?;
        let Some(checksum) = self.checksum(fingerprint, &encoded) else {
            return Ok(());
        };
        if let Some(parent) = self.dir.parent() {
            fs::create_dir_all(parent)?;
        }
        // Entries hold hints and the names of secret testcases.
        let mut private = DirBuilder::new();
        private.recursive(true).mode(0o700).create(&self.dir)?;
        fs::write(entry, [&checksum[..], &encoded].concat())
    }

    fn checksum(&self, fingerprint: &Fingerprint, encoded: &[u8]) -> Option<[u8; 32]> {
        let mut hasher = blake3::Hasher::new();
        for part in [self.build.as_ref()?.as_bytes(), &fingerprint.bytes, encoded] {
            hasher.update(&part.len().to_le_bytes()).update(part);
        }
        Some(hasher.finalize().into())
    }
}

fn entry_name(root: &Path) -> OsString {
    let hash = blake3::hash(root.as_os_str().as_encoded_bytes());
    hash.to_hex().as_str().into()
}
