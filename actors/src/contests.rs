//! The current contests, assembled from their records and this server's contest files.
//!
//! [`Registry::current`] returns an immutable set that includes every acknowledged write. A file
//! takes effect here at once, even while its changes cannot be stored: the broker may be down.

mod index;
mod registry;
mod taken_ids;
mod teams;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use contests::ContestFile;
use judging::ids::{ContestId, Timestamp};
use judging::records::{CLUSTER, RecordType};
use serde::{Deserialize, Serialize};

pub use self::index::Contests;
pub use self::registry::Registry;
pub use self::teams::KeepTeamsLoaded;

/// What this server found in its contest directories when it started.
#[derive(Clone, Debug, Default)]
pub struct LoadedContestFiles {
    /// When they were read.
    pub read_at: Timestamp,
    /// Whether the broken files of other gateways count too.
    pub is_in_cluster: bool,
    /// The valid files.
    pub valid: BTreeMap<ContestId, ContestFile>,
    /// Where each valid file is.
    pub paths: BTreeMap<ContestId, PathBuf>,
    /// The files that could not be loaded.
    pub broken: Vec<BrokenFile>,
    /// The contests whose files were removed since the previous start.
    pub removed: BTreeSet<ContestId>,
    /// The contests whose files it has had, and may still have: a directory is not readable or no
    /// longer configured, or another file is broken.
    pub uncertain: BTreeSet<ContestId>,
    /// Warnings about valid files.
    pub remarks: Vec<(ContestId, String)>,
}

/// The broken files that each gateway has reported to the others.
pub const BROKEN_FILES: RecordType<BrokenFile, 2> =
    RecordType::new(CLUSTER, "broken-file/{gateway}/{number}");

/// A contest file that could not be loaded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenFile {
    /// The file.
    pub path: PathBuf,
    /// Why it was not loaded.
    pub reason: String,
    /// The first start at which the file was broken.
    pub since: Timestamp,
    /// The contest that it defined at the previous start.
    pub contest: Option<ContestId>,
    /// The names of the tenant and the problems that it names or last named.
    pub words: BTreeSet<String>,
}
