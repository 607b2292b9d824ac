//! Backups in an object store, named `s3://BUCKET/KEY`.

use std::path::Path;

use anyhow::{Context, ensure};
use gavel_config::model::Config;
use gavel_service::operations::backup::Archive;
use store::bucket;
use store::bucket::{Bucket, ObjectWriter};

use super::archive_file::{dated_name, is_dated};
use super::client::ServerOptions;

/// The parts of an archive are much larger than sources and outputs.
const TIMEOUT_FACTOR: u32 = 10;

/// An archive or a directory of archives in a bucket.
pub(super) struct Location {
    bucket: Bucket,
    key: String,
}

/// Opens a file, an object, or the newest backup in a directory of a bucket.
pub(super) fn open(target: &Path, server: &ServerOptions) -> anyhow::Result<Archive> {
    let Some(location) = Location::parse(target, server)? else {
        return Ok(Archive::open(target)?);
    };
    let failed = || format!("failed to read {}", target.display());
    let key = match location.is_directory() {
        true => location.dated_keys().with_context(failed)?.pop(),
        false => Some(location.key),
    };
    let key = key.with_context(|| format!("{} has no backups", target.display()))?;
    let reader = location.bucket.reader(&key).with_context(failed)?;
    Ok(Archive::new(location.bucket.url(&key).into(), reader))
}

impl Location {
    /// Returns `None` if `target` is a local path.
    pub(super) fn parse(target: &Path, server: &ServerOptions) -> anyhow::Result<Option<Self>> {
        let Some(rest) = target.to_str().and_then(|it| it.strip_prefix("s3://")) else {
            return Ok(None);
        };
        let (name, key) = rest.split_once('/').unwrap_or((rest, ""));
        ensure!(
            bucket::is_bucket_or_region_name(name) && bucket::is_object_key(key),
            "expected s3://BUCKET/FILE or s3://BUCKET/DIRECTORY/, with a path of up to 512 bytes"
        );
        let mut endpoint = server.config()?.object_store.endpoint().context(
            "object_store.endpoint is not set: name the server's configuration file with --config",
        )?;
        endpoint.timeout *= TIMEOUT_FACTOR;
        Ok(Some(Self {
            bucket: Bucket::new(&endpoint, name)?,
            key: key.to_owned(),
        }))
    }

    pub(super) fn is_directory(&self) -> bool {
        self.key.is_empty() || self.key.ends_with('/')
    }

    /// Starts the archive, which is named by the time in a directory. Returns it with its URL.
    pub(super) fn create(&self, config: &Config) -> anyhow::Result<(ObjectWriter, String)> {
        let key = match self.is_directory() {
            true => format!("{}{}", self.key, dated_name()),
            false => self.key.clone(),
        };
        let writer = self.bucket.writer(&key, max_archive_bytes(config));
        let url = self.bucket.url(&key);
        Ok((
            writer.with_context(|| format!("failed to create {url}"))?,
            url,
        ))
    }

    /// Deletes the dated backups, except the one at the URL `newest` and the `keep - 1` latest
    /// others.
    pub(super) fn prune(&self, newest: &Path, keep: usize) -> anyhow::Result<()> {
        let mut others = self.dated_keys()?;
        others.retain(|key| Path::new(&self.bucket.url(key)) != newest);
        others.truncate((others.len() + 1).saturating_sub(keep));
        Ok(self.bucket.delete_all(others)?)
    }

    /// Lists the dated backups of the directory, oldest first.
    fn dated_keys(&self) -> anyhow::Result<Vec<String>> {
        let mut names = self.bucket.object_names_in(&self.key)?;
        names.sort();
        let dated = names.iter().filter(|name| is_dated(name));
        Ok(dated.map(|name| format!("{}{name}", self.key)).collect())
    }
}

/// Returns an upper bound for the size of a backup, from the used space of its file systems.
fn max_archive_bytes(config: &Config) -> u64 {
    /// A file system may compress its files.
    const MARGIN: u64 = 4;
    // The size of the sources and outputs in a bucket is not known.
    if !config.object_store.bucket.is_empty() {
        return u64::MAX;
    }
    let paths = &config.paths;
    let directories = [&paths.problems, &paths.contests, &paths.linked]
        .into_iter()
        .flatten();
    let systems = directories
        .chain([&paths.data])
        .filter_map(|it| rustix::fs::statvfs(it).ok());
    let used = systems.map(|it| {
        it.f_blocks
            .saturating_sub(it.f_bfree)
            .saturating_mul(it.f_frsize)
    });
    used.max().unwrap_or(0).saturating_mul(MARGIN)
}
