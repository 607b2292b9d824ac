//! Finds the databases that may know more than a backup, and reads their records.
//!
//! **Invariant**: they are only read, and a damaged one is read as far as possible.

use std::io;
use std::path::{Path, PathBuf};

use judging::records::RecordSet;

use super::installing::{SET_ASIDE, entry_names, is_of_database};
use super::progress::Progress;
use crate::StoreError;
use crate::database::checkpoint::Checkpoint;
use crate::recovery::audit;
use crate::recovery::offline::OfflineDatabase;
use crate::schema::layouts::add_to_digest;
use supervision::format_error_chain;

/// Data that was set aside can contain a database that a gateway had set aside.
const MAX_DEPTH: usize = 3;

/// A database that no server of this data directory uses.
pub struct OldDatabase {
    /// Its directory.
    pub path: PathBuf,
}

impl OldDatabase {
    /// Returns the databases in a data directory, the most recent first. Those in the directories
    /// `NAME.*` beside it follow, because an operator may have moved it there.
    ///
    /// # Errors
    /// [`StoreError`] if one of these directories cannot be listed.
    pub fn all_around(data: &Path) -> Result<Vec<Self>, StoreError> {
        let mut found = Vec::new();
        for dir in [data.to_owned()].into_iter().chain(moved_copies(data)) {
            collect(&dir, MAX_DEPTH, &mut found).map_err(StoreError::file(&dir))?;
        }
        Ok(found)
    }

    /// Passes each readable record to `visit`. Returns why others may be missing, if any may be.
    ///
    /// # Errors
    /// Those of `visit`, and [`StoreError::File`] if this user may not read the database.
    pub fn read_records(
        &self,
        progress: &dyn Progress,
        mut visit: impl FnMut(RecordSet) -> Result<(), StoreError>,
    ) -> Result<Option<String>, StoreError> {
        let database = match OfflineDatabase::read(&self.path, progress) {
            Ok(database) => database,
            Err(error) if is_forbidden(&error) => return Err(error),
            Err(error) => return Ok(Some(format_error_chain(&error))),
        };
        let mut digest = [0; 32];
        // The digest shows whether an unreadable page had records.
        for record in audit::readable_records(&database).flatten() {
            add_to_digest(&mut digest, &record);
            visit(record)?;
        }
        let is_known_complete = audit::records_digest(&database).is_ok_and(|all| all == digest)
            && (database.checkpoint.is_some() || !database.has_unreadable_parts);
        let reason = database.damage.first().cloned();
        let reason = reason.unwrap_or_else(|| "some of its records are unreadable".to_owned());
        Ok((!is_known_complete).then_some(reason))
    }
}

fn is_forbidden(error: &StoreError) -> bool {
    match error {
        StoreError::File { source, .. } => source.kind() == io::ErrorKind::PermissionDenied,
        _ => false,
    }
}

fn moved_copies(data: &Path) -> Vec<PathBuf> {
    let data = std::path::absolute(data).unwrap_or_default();
    let Some((parent, name)) = data.parent().zip(data.file_name()) else {
        return Vec::new();
    };
    let prefix = format!("{}.", name.display());
    // A server's user need not be allowed to list the parent.
    let mut names = entry_names(parent).unwrap_or_else(|_| vec![format!("{prefix}old")]);
    names.retain(|name| name.starts_with(&prefix));
    let paths = names.iter().rev().map(|name| parent.join(name));
    paths.filter(|path| path.is_dir()).collect()
}

fn collect(dir: &Path, depth: usize, found: &mut Vec<OldDatabase>) -> io::Result<()> {
    let mut names = entry_names(dir)?;
    // A checkpoint without its database shows that the database is lost.
    let store = dir.join("store");
    if Checkpoint::path(&store).exists() && !store.exists() {
        found.push(OldDatabase { path: store });
    }
    names.retain(|name| is_of_database(name));
    names.reverse();
    names.sort_by_key(|name| (name != "store", name.starts_with(SET_ASIDE)));
    for name in names {
        let path = dir.join(&name);
        if !path.is_dir() {
            continue;
        }
        if name == "store" || path.join("db").exists() {
            found.push(OldDatabase { path });
        } else if depth > 1 {
            collect(&path, depth - 1, found)?;
        }
    }
    Ok(())
}
