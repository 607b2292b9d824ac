//! A zip archive inside a problem. It has the same bounds as an uploaded archive.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::sync::{Arc, Mutex, PoisonError};
use std::{fmt, fs};

use judging::packages::archives::ArchiveLimits;
use judging::packages::tree::File;
use judging::zips;
use judging::zips::OpenError;
use zip::ZipArchive;

use super::{Content, parts};

/// The files of an archive by their paths, which have `/` between their parts.
#[derive(Clone, Debug, Default)]
pub struct Archive {
    members: BTreeMap<String, Content>,
    order: Vec<String>,
}

/// One file of an archive.
pub(super) struct Member {
    zip: Arc<Mutex<ZipArchive<fs::File>>>,
    index: usize,
}

impl Archive {
    pub(super) fn open(file: &File) -> Result<Self, String> {
        let bounds = ArchiveLimits::default();
        let invalid = |cause| format!("is not a valid zip file: {cause}");
        let opened = fs::File::open(&file.real).map_err(|it| format!("cannot be read: {it}"))?;
        let zip = zips::open(opened, bounds.entries).map_err(|error| match error {
            OpenError::TooManyEntries => format!("has more than {} entries", bounds.entries),
            OpenError::Invalid(cause) => invalid(cause),
        })?;
        let shared = Arc::new(Mutex::new(zip));
        let mut zip = shared.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(conflict) =
            zips::find_duplicate_or_overlapping_entries(&mut zip).map_err(invalid)?
        {
            return Err(format!("has {conflict}"));
        }
        let max = bounds.max_unpacked_bytes(file.bytes);
        let mut members = BTreeMap::new();
        let mut total = 0u64;
        let mut order = Vec::new();
        for entry in zips::entries(&mut zip).map_err(invalid)? {
            let raw = &entry.path;
            let index = entry.index;
            let parts = parts(raw).map_err(|why| format!("the entry \"{raw:.200}\" {why}"))?;
            if entry.is_dir() || entry.is_macos_metadata() {
                continue;
            }
            total = total.saturating_add(entry.declared_bytes);
            if total > max {
                return Err(format!("has more than {max} unpacked bytes"));
            }
            let name = parts.join("/");
            let zip = Arc::clone(&shared);
            let path = format!("{}/{name}", file.path.display());
            let content = Content::of_member(path, entry.declared_bytes, Member { zip, index });
            order.push(name.clone());
            if members.insert(name, content).is_some() {
                return Err(format!("the entry \"{raw}\" appears more than once"));
            }
        }
        Ok(Self { members, order })
    }

    /// Returns the paths of its files, in the order in which they are stored.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.order.iter().map(String::as_str)
    }

    /// Returns the file `path` if it exists.
    #[must_use]
    pub fn find(&self, path: &str) -> Option<Content> {
        self.members.get(&parts(path).ok()?.join("/")).cloned()
    }
}

impl Member {
    /// Calls `read` with the unpacked bytes, and fails if they exceed the declared `size`.
    pub(super) fn read_with<T>(
        &self,
        size: u64,
        read: impl FnOnce(&mut dyn Read) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut zip = self.zip.lock().unwrap_or_else(PoisonError::into_inner);
        let entry = zip.by_index(self.index).map_err(io::Error::other)?;
        let mut bounded = entry.take(size.saturating_add(1));
        let result = read(&mut bounded)?;
        if bounded.limit() == 0 {
            return Err(io::Error::other("it is larger than the archive declares"));
        }
        Ok(result)
    }
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Member({})", self.index)
    }
}
