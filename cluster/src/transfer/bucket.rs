//! Problem versions in the object store. Each problem has a directory below `PREFIX/packages`,
//! named by the hash of its id, with `manifests/VERSION` and `files/HASH`.
//!
//! **Invariant**: a sweep removes no file of a version that is stored at the same time. Storing
//! writes the manifest and then looks for the sweep's marker. A sweep writes its marker and then
//! lists the manifests. At least one of them therefore sees the other.

mod sweeping;

use std::collections::HashSet;
use std::fs::{self, File};
use std::io;

use judging::ids::{ContentHash, ProblemId};
use judging::packages::{self, ProblemPackage};
use store::ObjectStoreTier;
use store::bucket::{Bucket, BucketError};

use super::assembly::Assembly;
use super::download::Counted;
use super::error::TransferError;
use super::fetch::Failure;
use super::manifest::{ListedFile, Manifest, ManifestStream};

/// The object among a problem's manifests that exists during a sweep.
const SWEEP_MARKER: &str = "sweeping";
/// Files up to this size are transferred in batches from memory. Larger ones are streamed.
const SMALL_FILE_BYTES: u64 = 1 << 20;
/// The files in a batch, which therefore needs at most 64 MiB.
const BATCH: usize = 64;

/// The part of a bucket that holds problem versions. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct PackageBucket {
    bucket: Bucket,
    root: String,
}

impl PackageBucket {
    /// Uses the bucket and the prefix of `tier`.
    #[must_use]
    pub fn new(tier: ObjectStoreTier) -> Self {
        let root = format!("{}/packages", tier.prefix.trim_end_matches('/'));
        Self {
            bucket: tier.bucket,
            root: root.trim_start_matches('/').to_owned(),
        }
    }

    fn manifests(&self, id: &ProblemId) -> String {
        format!("{}/{}/manifests", self.root, directory(id))
    }

    fn files(&self, id: &ProblemId) -> String {
        format!("{}/{}/files", self.root, directory(id))
    }

    fn key(&self, id: &ProblemId, file: &ListedFile) -> String {
        format!("{}/{}", self.files(id), file.content.hash)
    }

    fn get(&self, key: String) -> Result<Option<Vec<u8>>, BucketError> {
        Ok(self.bucket.get_all(vec![key])?.pop().flatten())
    }

    /// Stores the manifest of a version, and the files that the bucket lacks. Blocks.
    pub(super) fn store(&self, package: &ProblemPackage) -> Result<(), TransferError> {
        let id = &package.id;
        let unreadable = || TransferError::disk("read", &package.root);
        let text = manifest_text(package).map_err(unreadable())?;
        let manifest = Manifest::read(&text[..]).map_err(unreadable())?;
        let manifests = self.manifests(id);
        let object = (format!("{manifests}/{}", package.hash), text);
        self.bucket.put_all(vec![object.clone()])?;
        if self.get(format!("{manifests}/{SWEEP_MARKER}"))?.is_some() {
            let why = "deleted versions of this problem are being removed";
            return Err(TransferError::Bucket(why.to_owned()));
        }
        // A sweep that has just ended may have removed it, if this version was once deleted.
        self.bucket.put_all(vec![object])?;
        let mut stored =
            HashSet::<String>::from_iter(self.bucket.object_names_in(&self.files(id))?);
        let files = manifest.files.iter();
        let (small, large) =
            by_size(files.filter(|file| stored.insert(file.content.hash.to_string())));
        for batch in small.chunks(BATCH) {
            let objects: io::Result<_> = batch
                .iter()
                .map(|file| Ok((self.key(id, file), fs::read(package.root.join(&file.path))?)))
                .collect();
            self.bucket.put_all(objects.map_err(unreadable())?)?;
        }
        for file in large {
            let mut content = File::open(package.root.join(&file.path)).map_err(unreadable())?;
            let bytes = content.metadata().map_err(unreadable())?.len();
            let mut writer = self.bucket.writer(&self.key(id, file), bytes)?;
            io::copy(&mut content, &mut writer)
                .map_err(|error| TransferError::Bucket(error.to_string()))?;
            writer.finish()?;
        }
        Ok(())
    }

    /// Returns the manifest of a version, if the bucket has it. Blocks.
    pub(super) fn manifest(
        &self,
        id: &ProblemId,
        hash: ContentHash,
    ) -> Result<Option<Manifest>, TransferError> {
        let key = format!("{}/{hash}", self.manifests(id));
        let manifest = self
            .get(key.clone())?
            .map(|bytes| Manifest::read(&bytes[..]));
        let damaged = |error| TransferError::Bucket(format!("{key} is damaged: {error}"));
        manifest.transpose().map_err(damaged)
    }

    /// Downloads the files that `assembly` lacks. Blocks.
    pub(super) fn download(
        &self,
        id: &ProblemId,
        assembly: &mut Assembly<'_, '_>,
    ) -> Result<(), Failure> {
        let failed = |error: BucketError| Failure::Gateway(format!("failed: {error}"));
        let (small, large) = by_size(assembly.missing().into_iter());
        for batch in small.chunks(BATCH) {
            let keys = batch.iter().map(|file| self.key(id, file)).collect();
            for (file, content) in batch.iter().zip(self.bucket.get_all(keys).map_err(failed)?) {
                let lacks = || Failure::Gateway(format!("lacks {}", self.key(id, file)));
                assembly.add(file, Counted(&content.ok_or_else(lacks)?[..]))?;
            }
        }
        for file in large {
            let content = self.bucket.reader(&self.key(id, file)).map_err(failed)?;
            assembly.add(file, Counted(content))?;
        }
        Ok(())
    }
}

/// Names the directory of a problem. An id can have characters that a key cannot have.
fn directory(id: &ProblemId) -> String {
    ContentHash::of(id.as_str().as_bytes()).to_string()
}

fn by_size<'a>(
    files: impl Iterator<Item = &'a ListedFile>,
) -> (Vec<&'a ListedFile>, Vec<&'a ListedFile>) {
    files.partition(|file| file.content.bytes <= SMALL_FILE_BYTES)
}

/// Creates the manifest of an uploaded version. Damaged files must not replace a good copy.
fn manifest_text(package: &ProblemPackage) -> io::Result<Vec<u8>> {
    if packages::content_hash(&package.root).map_err(io::Error::other)? != package.hash {
        return Err(io::Error::other("the files do not match their hash"));
    }
    let members = packages::list_package_entries(&package.root, &package.leniency)
        .map_err(io::Error::other)?;
    let mut stream = ManifestStream::new(members);
    let mut text = Vec::new();
    while let Some(piece) = stream.next_chunk()? {
        text.extend(piece);
    }
    Ok(text)
}
