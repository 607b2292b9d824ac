//! Stores files that a client uploads once and then names in many runs.
//!
//! A file is split into records, so every gateway has it. The records expire after a few days, and
//! clients upload a missing file again.
//!
//! **Invariants**: a file is returned completely or not at all. A tenant's services and admins
//! share their files, and no user can read or replace those.

use std::time::Duration;

use actors::admission;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use judging::codes::Code;
use judging::records::{Aggregate, RUN_FILE, RecordType, TypedKey};
use judging::run_spec::MAX_TOTAL_FILE_BYTES;
use serde::{Deserialize, Serialize};

use super::Runs;
use crate::commands::retrying;
use crate::{Caller, Refusal, Role, Scope};

/// The uploaded files.
const RUN_FILES: RecordType<RunFile, 1> = RecordType::new(RUN_FILE, "file/{id hash}");
/// Their content in Base64.
const FILE_PARTS: RecordType<String, 2> = RecordType::new(RUN_FILE, "part/{content hash}/{number}");
/// The daily totals.
const UPLOADED_BYTES: RecordType<u64, 3> =
    RecordType::new(RUN_FILE, "usage/{day}/{group}/{tenant}");

/// In base64, a part fits into one record.
const PART_BYTES: usize = 45 << 10;
/// The least that an upload counts, which bounds the number of records.
const LEAST_CHARGE: u64 = 4 << 10;
const DAY_MS: i64 = 86_400_000;

/// An uploaded file, without its content.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub struct RunFile {
    pub bytes: usize,
    /// A hash of the owner and the content, which the keys of the parts contain.
    hash: String,
    /// The day of the upload, counted from 1970.
    day: i64,
}

impl RunFile {
    fn part_key(&self, index: usize) -> TypedKey<String> {
        FILE_PARTS.key([&self.hash, &index])
    }
}

impl Runs<'_> {
    /// Stores or replaces a file. A tenant's services may upload `daily_bytes` a day together, and
    /// so may its users.
    pub async fn put_run_file(
        &self,
        caller: &Caller,
        id: &str,
        content: &[u8],
        daily_bytes: u64,
    ) -> Result<(), Refusal> {
        caller.require_scope(Scope::Submit)?;
        if content.len() as u64 > MAX_TOTAL_FILE_BYTES {
            return Err(Refusal::invalid(format!(
                "a file can have at most {MAX_TOTAL_FILE_BYTES} bytes"
            )));
        }
        let records = &self.parts.records;
        let key = key_of(caller, id);
        let file = RunFile {
            bytes: content.len(),
            hash: hash_for(caller, content),
            day: self.service.now().0 / DAY_MS,
        };
        // Clients upload all files of a run if one of them is missing.
        if records.get(&key)?.as_ref() == Some(&file) && self.read_run_file(&file).await?.is_some()
        {
            return Ok(());
        }
        retrying(|| self.charge(caller, &file, daily_bytes)).await?;
        let parts = content.chunks(PART_BYTES).enumerate();
        let parts =
            parts.map(|(index, part)| file.part_key(index).to_write(&STANDARD.encode(part)));
        records.write_all(parts.collect()).await?;
        Ok(records.set(&key, &file).await?)
    }

    /// Looks up a file of the caller.
    pub fn run_file(&self, caller: &Caller, id: &str) -> Result<Option<RunFile>, Refusal> {
        caller.require_scope(Scope::Submit)?;
        Ok(self.parts.records.get(&key_of(caller, id))?)
    }

    /// Returns the content of a file, or `None` if it has expired.
    pub async fn read_run_file(&self, file: &RunFile) -> Result<Option<Vec<u8>>, Refusal> {
        let mut content = Vec::with_capacity(file.bytes);
        for index in 0..file.bytes.div_ceil(PART_BYTES) {
            let part: Option<String> = self.parts.records.get(&file.part_key(index))?;
            match part.and_then(|text| STANDARD.decode(text).ok()) {
                Some(part) => content.extend(part),
                None => return Ok(None),
            }
            tokio::task::yield_now().await;
        }
        Ok(Some(content))
    }

    /// Counts an upload.
    async fn charge(&self, caller: &Caller, file: &RunFile, max: u64) -> Result<(), Refusal> {
        let group = if is_user(caller) { "users" } else { "services" };
        let key = UPLOADED_BYTES.key([&file.day, &group, &caller.tenant.as_str()]);
        // Aggregates are permanent, and a tenant may be a user. Tenants therefore share 256.
        let shard = blake3::hash(caller.tenant.as_str().as_bytes()).as_bytes()[0].to_string();
        let totals = Aggregate::new("run-files", &shard);
        let mut tx = self.parts.records.begin([totals]).await?;
        let before: u64 = self.parts.records.get(&key)?.unwrap_or(0);
        let used = before + LEAST_CHARGE.max(file.bytes as u64);
        if used > max {
            let until_midnight = (DAY_MS - self.service.now().0 % DAY_MS).unsigned_abs();
            return Err(Refusal::NotNow(admission::AdmissionError {
                code: Code::QuotaDay,
                message: format!("at most {max} bytes of files can be uploaded in a day"),
                retry_after: Some(Duration::from_millis(until_midnight)),
            }));
        }
        tx.set(&key, &used);
        tx.commit().await?;
        Ok(())
    }
}

fn is_user(caller: &Caller) -> bool {
    caller.rights.role < Role::Service
}

fn key_of(caller: &Caller, id: &str) -> TypedKey<RunFile> {
    RUN_FILES.key([&hash_for(caller, id.as_bytes())])
}

/// Hashes `bytes` together with their owner.
fn hash_for(caller: &Caller, bytes: &[u8]) -> String {
    let user = is_user(caller).then(|| match caller.holder.incarnation {
        0 => caller.user.to_string(),
        later => format!("{}/{later}", caller.user),
    });
    let owner = format!("{}\0{}\0", caller.tenant.as_str(), user.unwrap_or_default());
    let mut hasher = blake3::Hasher::new();
    hasher.update(owner.as_bytes()).update(bytes);
    hasher.finalize().to_hex().to_string()
}
