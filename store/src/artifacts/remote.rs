//! The artifacts of one data directory in an object store, at `PREFIX/artifacts/ID/SHARD/HASH`.
//! Reference counts are local, so each data directory has a random id and objects of its own.
//!
//! **Invariants**: the id is durable before any file is evicted. An object counts as lost only if
//! the marker object beside it can be read, so a wrong or empty bucket is an outage. Nothing is
//! deleted while a copy of the data directory, which has the same id, is known.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, UNIX_EPOCH};
use std::{fs, io};

use judging::ids::ContentHash;
use parking_lot::Mutex;
use uuid::Uuid;

use super::files::write_durably;
use crate::StoreError;
use crate::bucket::{Bucket, BucketError};

/// The file with the id, in the artifact directory.
const ID_FILE: &str = "object-store-id";
const MARKER: &str = "marker";

/// Where and when sources and outputs are moved.
#[derive(Clone, Debug)]
pub struct ObjectStoreTier {
    /// The bucket.
    pub bucket: Bucket,
    /// The start of all keys. It may be empty.
    pub prefix: String,
    /// How long files stay on disk after their verdict.
    pub keep_local: Duration,
}

pub(super) struct Remote {
    pub(super) tier: Option<ObjectStoreTier>,
    id_file: PathBuf,
    id: OnceLock<Uuid>,
    /// The name of this copy of the data directory, once the bucket knows it.
    user: OnceLock<String>,
    /// Why the last probe failed. Reads then fail at once instead of waiting for a timeout.
    outage: Mutex<Option<BucketError>>,
}

impl ObjectStoreTier {
    fn key(&self, id: Uuid, name: &str) -> String {
        let key = format!(
            "{}/artifacts/{id}/{name}",
            self.prefix.trim_end_matches('/')
        );
        key.trim_start_matches('/').to_owned()
    }

    fn directory(&self, id: Uuid) -> String {
        self.key(id, "").trim_end_matches('/').to_owned()
    }

    fn key_of(&self, id: Uuid, hash: &ContentHash) -> String {
        self.key(id, &format!("{:02x}/{hash}", hash.0[0]))
    }
}

impl Remote {
    pub(super) fn open(dir: &Path, tier: Option<ObjectStoreTier>) -> Result<Self, StoreError> {
        let id_file = dir.join(ID_FILE);
        let parse = |text: String| Uuid::parse_str(text.trim()).map_err(io::Error::other);
        let id = match fs::read_to_string(&id_file).and_then(parse) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => OnceLock::new(),
            id => OnceLock::from(id.map_err(StoreError::file(&id_file))?),
        };
        Ok(Self {
            tier,
            id_file,
            id,
            user: OnceLock::new(),
            outage: Mutex::default(),
        })
    }

    /// Whether files may have been evicted.
    pub(super) fn is_in_use(&self) -> bool {
        self.id.get().is_some()
    }

    fn location(&self) -> Result<(&ObjectStoreTier, Uuid), BucketError> {
        let unset = "the data directory has files there, but object_store.bucket is not set";
        let location = self.tier.as_ref().zip(self.id.get().copied());
        location.ok_or_else(|| BucketError(unset.to_owned()))
    }

    /// Returns the URL below which the objects are.
    pub(super) fn url(&self) -> Option<String> {
        let (tier, id) = self.location().ok()?;
        Some(tier.bucket.url(&tier.key(id, "")))
    }

    /// Checks that the object store works and is the right one. On first use, creates the id.
    pub(super) fn probe(&self) -> Result<(), StoreError> {
        if let Some(tier) = self.tier.as_ref().filter(|_| !self.is_in_use()) {
            let id = Uuid::new_v4();
            let line = format!("{id}\n").into_bytes();
            tier.bucket
                .put_all(vec![(tier.key(id, MARKER), line.clone())])?;
            write_durably(&self.id_file, &self.id_file.with_extension("new"), &line)
                .map_err(StoreError::file(&self.id_file))?;
            self.id.get_or_init(|| id);
        }
        let checked = self.check_marker();
        *self.outage.lock() = checked.clone().err();
        checked?;
        if self.user.get().is_none() {
            let (tier, id) = self.location()?;
            let user = copy_name(&self.id_file).map_err(StoreError::file(&self.id_file))?;
            // A full bucket takes no object, and must still allow deletions.
            if tier
                .bucket
                .object_names_in(&tier.key(id, "users"))?
                .iter()
                .all(|name| *name != user)
            {
                tier.bucket
                    .register_directory_user(&tier.directory(id), &user)?;
            }
            self.user.get_or_init(|| user);
        }
        Ok(())
    }

    fn check_marker(&self) -> Result<(), BucketError> {
        let (tier, id) = self.location()?;
        let key = tier.key(id, MARKER);
        match tier.bucket.get_all(vec![key.clone()])?.pop().flatten() {
            Some(line) if line.trim_ascii() == id.to_string().as_bytes() => Ok(()),
            _ => Err(BucketError(format!(
                "{} is missing or was changed; check object_store.endpoint, bucket and prefix",
                tier.bucket.url(&key)
            ))),
        }
    }

    /// Downloads artifacts. An object that is missing or does not match its hash is `None`.
    pub(super) fn get(&self, hashes: &[ContentHash]) -> Result<Vec<Option<Vec<u8>>>, BucketError> {
        if let Some(outage) = self.outage.lock().clone() {
            return Err(outage);
        }
        let (tier, id) = self.location()?;
        let keys = hashes.iter().map(|hash| tier.key_of(id, hash));
        let mut contents = tier.bucket.get_all(keys.collect())?;
        for (content, hash) in contents.iter_mut().zip(hashes) {
            content.take_if(|content| ContentHash::of(content) != *hash);
        }
        if contents.contains(&None) {
            self.check_marker()?;
        }
        metrics::counter!("gavel_object_store_downloads_total").increment(hashes.len() as u64);
        Ok(contents)
    }

    pub(super) fn put(&self, files: Vec<(ContentHash, Vec<u8>)>) -> Result<(), BucketError> {
        let (tier, id) = self.location()?;
        let count = files.len();
        let object = |(hash, content)| (tier.key_of(id, &hash), content);
        tier.bucket
            .put_all(files.into_iter().map(object).collect())?;
        metrics::counter!("gavel_object_store_uploads_total").increment(count as u64);
        Ok(())
    }

    pub(super) fn delete(&self, hashes: &[ContentHash]) -> Result<(), BucketError> {
        let (tier, id) = self.location()?;
        if !hashes.is_empty() {
            let user = self.user.get().map_or("", String::as_str);
            tier.bucket.check_sole_directory_user(
                &tier.directory(id),
                user,
                "a copy of this data directory",
            )?;
        }
        let keys = hashes.iter().map(|hash| tier.key_of(id, hash));
        tier.bucket.delete_all(keys.collect())?;
        metrics::counter!("gavel_object_store_deletions_total").increment(hashes.len() as u64);
        Ok(())
    }

    pub(super) fn list(&self, shard: u8) -> Result<Vec<ContentHash>, BucketError> {
        let (tier, id) = self.location()?;
        let names = tier
            .bucket
            .object_names_in(&tier.key(id, &format!("{shard:02x}")))?;
        Ok(names.iter().filter_map(|name| name.parse().ok()).collect())
    }
}

/// Returns a name that stays when a file is renamed, and differs for a copy of it.
fn copy_name(file: &Path) -> io::Result<String> {
    let file = fs::metadata(file)?;
    let created = file
        .created()
        .ok()
        .and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    Ok(created
        .map_or(u128::from(file.ino()), |since_epoch| since_epoch.as_nanos())
        .to_string())
}
