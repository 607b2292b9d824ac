//! Examines the files of a database before sled opens them, and changes nothing.
//!
//! The log is read from sled's snapshot on, as sled will read it. Damage in older parts of the log
//! is found when they are read, by a backup or by `gavel admin check`.
//!
//! **Invariant**: what a crash or a power cut leaves is not damage. That is an incomplete end of
//! sled's log whose commits the redo files still have, or an incomplete last redo entry.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use crate::StoreError;
use crate::database::checkpoint::{Checkpoint, Commit};
use crate::database::free_segments;
use crate::database::redo::{self, RedoContents};
use crate::database::sled_files::{Log, SEGMENT_BYTES, Snapshot, first_bad_blob};
use crate::database::tables::Writes;
use crate::recovery::damage;
use crate::schema::codec::CodecError;

/// The damage of a snapshot with which sled would not get the pages that the log has.
pub(crate) const WRONG_SNAPSHOT: &str = "the file `snap.*` is missing or does not match the log";

/// A log that takes seconds to replay is announced.
const LONG_LOG_BYTES: u64 = 512 << 20;

/// What the files of a database show.
pub(crate) struct Inspection {
    /// `None` if the file is missing or unreadable. A database need not have one.
    pub(crate) checkpoint: Option<Checkpoint>,
    pub(crate) has_unreadable_checkpoint: bool,
    pub(crate) redo: RedoContents,
    pub(crate) log: Arc<Log>,
    /// The position where sled's log ends, or `u64::MAX` if sled would end it too early.
    pub(crate) end: u64,
    /// sled's snapshot, or `None` if it is damaged, outdated or known to omit messages.
    pub(crate) snapshot: Option<Snapshot>,
    /// Why a server has found the database damaged.
    pub(crate) noted: Option<String>,
    /// One sentence for each kind of damage to the other files.
    pub(crate) damage: Vec<String>,
    /// Whether there is something that only reading the whole database can tell from damage.
    pub(crate) needs_full_check: bool,
}

impl Inspection {
    pub(crate) fn of(dir: &Path) -> Result<Self, StoreError> {
        let failed = StoreError::file(dir);
        let checkpoint = Checkpoint::read(dir).map_err(&failed)?;
        if let Some(Err(CodecError::Version(version))) = checkpoint {
            return Err(CodecError::Version(version).into());
        }
        let mut inspection = Self {
            has_unreadable_checkpoint: matches!(checkpoint, Some(Err(_))),
            checkpoint: checkpoint.and_then(Result::ok),
            redo: redo::read(dir)?,
            log: Arc::new(Log::open(dir).map_err(&failed)?),
            end: u64::MAX,
            snapshot: None,
            noted: damage::noted(dir),
            damage: Vec::new(),
            needs_full_check: false,
        };
        inspection.examine(dir).map_err(failed)?;
        Ok(inspection)
    }

    fn examine(&mut self, dir: &Path) -> io::Result<()> {
        if self.redo.has_gap {
            self.found("a redo file has an unreadable entry before later ones");
        }
        if !is_conf_intact(dir)? {
            self.found("the file `conf` does not match its checksum");
        }
        let expected = self.checkpoint.map_or(0, |checkpoint| checkpoint.snapshot);
        self.snapshot = self.usable_snapshot(dir, expected)?;
        let snapshot = self.snapshot.as_ref();
        let snapshot = snapshot.map_or(expected, |snapshot| snapshot.position);
        let (end, continues) = self.read_log(snapshot)?;
        let is_complete = match self.checkpoint {
            // Otherwise sled has opened the log since, and the commit may be before the snapshot.
            Some(checkpoint) if checkpoint.snapshot == snapshot => {
                let reached = self.last_commit(checkpoint.commit.database, snapshot, end)?;
                reached.is_some_and(|reached| self.replay(Some(reached)).is_ok())
            }
            Some(_) => true,
            None => !continues || self.redo.has_rows(),
        };
        if is_complete && end >= snapshot {
            self.end = end;
        } else {
            self.found("the database ends before the last commit");
        }
        // sled itself shortens the file when the last segment is free, and blanks a torn segment.
        let has_shrunk = self
            .checkpoint
            .is_some_and(|checkpoint| self.log.bytes < checkpoint.log_bytes);
        self.needs_full_check |= has_shrunk || !free_segments::explain_blanks(dir, &self.log);
        self.needs_full_check |= self
            .checkpoint
            .is_some_and(|checkpoint| checkpoint.doubts_snapshot);
        Ok(())
    }

    /// The checkpoint vouches for a snapshot up to the position `expected`. A crash can leave a
    /// later one, whose remainder is compared with the log.
    fn usable_snapshot(&self, dir: &Path, expected: u64) -> io::Result<Option<Snapshot>> {
        let Some(snapshot) = Snapshot::newest(dir)? else {
            return Ok(None);
        };
        let is_usable = match snapshot.position.cmp(&expected) {
            Ordering::Less => false,
            Ordering::Equal => true,
            Ordering::Greater => !snapshot.omits_messages(&self.log, expected)?,
        };
        Ok(is_usable.then_some(snapshot))
    }

    /// Describes the first damage that was found.
    pub(crate) fn first_damage(&self) -> Option<String> {
        let known = self.noted.iter().chain(&self.damage).next().cloned();
        known.or_else(|| self.snapshot.is_none().then(|| WRONG_SNAPSHOT.to_owned()))
    }

    fn found(&mut self, damage: &str) {
        self.damage.push(damage.to_owned());
    }

    /// Reads the log from `snapshot` on. Returns the position where sled will end it, and whether
    /// there are readable messages after that.
    fn read_log(&mut self, snapshot: u64) -> io::Result<(u64, bool)> {
        let log = &self.log;
        let bytes = log.segments.range(snapshot / SEGMENT_BYTES..).count() as u64 * SEGMENT_BYTES;
        if bytes >= LONG_LOG_BYTES {
            let megabytes = bytes / 1_000_000;
            tracing::info!("the store has {megabytes} MB of log, which a start reads twice");
        }
        // From this segment on, sled takes the first flaw or missing segment for the end.
        let mut expected = snapshot.max(log.stable) / SEGMENT_BYTES;
        let mut missing_blobs = HashSet::new();
        let mut has_bad_blob = false;
        let mut end = None;
        let mut continues = false;
        for (&number, &segment) in log.segments.range(snapshot / SEGMENT_BYTES..) {
            if end.is_some() || number > expected {
                continues = true;
                break;
            }
            let contents = log.contents(number, segment)?;
            let bad_blob = first_bad_blob(log, &contents, &mut missing_blobs)?;
            if number < expected {
                has_bad_blob |= bad_blob.is_some();
                self.needs_full_check |= contents.first_flaw.is_some();
            } else if let Some(flaw) = bad_blob.or(contents.first_flaw) {
                end = Some(number * SEGMENT_BYTES + flaw as u64);
                continues = contents.has_message_from(flaw);
            } else {
                expected += 1;
            }
        }
        if has_bad_blob || !missing_blobs.is_empty() {
            self.found("a file in `blobs` is missing or does not match its checksum");
        }
        Ok((end.unwrap_or(expected * SEGMENT_BYTES), continues))
    }

    /// The last value of the row `meta/commit` in the log between two positions.
    fn last_commit(&self, database: [u8; 16], from: u64, end: u64) -> io::Result<Option<Commit>> {
        let numbers = from.min(end) / SEGMENT_BYTES..=end / SEGMENT_BYTES;
        for (&number, &segment) in self.log.segments.range(numbers).rev() {
            let mut bytes = self.log.contents(number, segment)?.bytes;
            bytes.truncate(usize::try_from(end - number * SEGMENT_BYTES).unwrap_or(usize::MAX));
            if let Some(at) = bytes.windows(16).rposition(|window| window == database) {
                return Ok(Commit::from_bytes(&bytes[at..]));
            }
        }
        Ok(None)
    }

    /// The writes of the redo files that must be applied to a database whose last commit is
    /// `stored`. Returns a description of the damage if commits are missing.
    pub(crate) fn replay(&self, stored: Option<Commit>) -> Result<Writes, String> {
        let mut reached = stored.map_or(0, |commit| commit.number);
        let mut writes = Writes::new();
        for entry in &self.redo.entries {
            match Commit::of(entry) {
                Some(commit) if commit.number <= reached => continue,
                Some(commit) if commit.number > reached + 1 => {
                    return Err(missing_commits(commit.number - reached - 1));
                }
                Some(commit) => reached = commit.number,
                None => {}
            }
            writes.extend(entry.clone());
        }
        match (self.checkpoint.map(|checkpoint| checkpoint.commit), stored) {
            (Some(expected), Some(stored)) if expected.database != stored.database => {
                Err("the checkpoint belongs to another database".to_owned())
            }
            (Some(expected), _) if expected.number > reached => {
                Err(missing_commits(expected.number - reached))
            }
            _ => Ok(writes),
        }
    }
}

fn missing_commits(count: u64) -> String {
    format!("the database lacks {count} of the acknowledged commits")
}

/// sled recreates a missing or empty `conf`, and only logs a checksum that does not match.
fn is_conf_intact(dir: &Path) -> io::Result<bool> {
    let bytes = match fs::read(dir.join("conf")) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
        bytes => bytes?,
    };
    let parts = bytes.split_last_chunk().filter(|_| bytes.len() > 8);
    Ok(parts.is_none_or(|(text, checksum)| crc32fast::hash(text).to_le_bytes() == *checksum))
}
