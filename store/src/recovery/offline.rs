//! A read-only view of a database that no server has open, which also works if it is damaged.
//!
//! The rows are those that can be read from sled's log, with the commits of the redo files on top.
//! A server would get its rows through sled's snapshot, so a snapshot that differs is damage.

use std::path::Path;

use crate::StoreError;
use crate::backup::progress::Progress;
use crate::database::checkpoint::{Checkpoint, Commit};
use crate::database::inspection::{Inspection, WRONG_SNAPSHOT};
use crate::database::sled_files::{Pages, Tree};
use crate::database::tables::{Table, Writes};
use crate::schema::packs::{self, expanded};

/// A key with its table, and its value.
pub(crate) type Row = (Vec<u8>, Vec<u8>);

/// The readable rows of a database.
pub(crate) struct OfflineDatabase<'a> {
    dir: &'a Path,
    tree: Tree,
    /// The commits that sled does not have.
    newer: Writes,
    pub(crate) checkpoint: Option<Checkpoint>,
    /// One sentence for each kind of damage to the files.
    pub(crate) damage: Vec<String>,
    /// Whether pages or commits are missing, and not only corrected.
    pub(crate) has_unreadable_parts: bool,
    /// Whether the log and the redo files are intact, and sled's snapshot does not match them.
    pub(crate) has_only_wrong_snapshot: bool,
}

impl<'a> OfflineDatabase<'a> {
    /// Reads the whole log of the database in `dir`.
    pub(crate) fn read(dir: &'a Path, progress: &dyn Progress) -> Result<Self, StoreError> {
        let failed = StoreError::file(dir);
        let mut inspection = Inspection::of(dir)?;
        let report = |done, total| progress.report("Reading the database", done, Some(total));
        let pages = Pages::read(&inspection.log, inspection.end, report);
        let pages = pages.map_err(&failed)?;
        let mut damage = std::mem::take(&mut inspection.damage);
        if let offsets @ [first, ..] = &pages.damaged_offsets()[..] {
            let count = offsets.len();
            damage.push(format!(
                "the file `db` does not match its checksums in {count} of its segments, first at \
                 byte {first}"
            ));
        }
        let lacks_messages = pages.lacks_messages();
        let tree = Tree::new(pages).map_err(&failed)?;
        if tree.broken_links > 0 {
            let count = tree.broken_links;
            damage.push(format!("the file `db` lacks {count} of its pages"));
        }
        let mut database = Self {
            dir,
            has_unreadable_parts: lacks_messages
                || tree.broken_links > 0
                || inspection.redo.has_gap,
            has_only_wrong_snapshot: false,
            tree,
            newer: Writes::new(),
            checkpoint: inspection.checkpoint,
            damage,
        };
        let stored = database.commit()?;
        database.newer = inspection.replay(stored).unwrap_or_else(|missing| {
            database.damage.push(missing);
            database.has_unreadable_parts = true;
            inspection
                .redo
                .salvage(stored.map_or(0, |commit| commit.number))
        });
        let is_log_intact = database.damage.is_empty();
        let is_wrong = match &inspection.snapshot {
            None => true,
            // A damaged log differs from a snapshot that was right.
            Some(_) if !is_log_intact => false,
            Some(snapshot) => snapshot
                .differs_from(&inspection.log, inspection.end)
                .map_err(failed)?,
        };
        database.has_only_wrong_snapshot = is_wrong && is_log_intact;
        let wrong_snapshot = is_wrong.then(|| WRONG_SNAPSHOT.to_owned());
        database.damage.extend(wrong_snapshot);
        database.damage.extend(inspection.noted);
        Ok(database)
    }

    /// The last commit that was found.
    pub(crate) fn commit(&self) -> Result<Option<Commit>, StoreError> {
        Ok(self
            .get(&Commit::key())?
            .as_deref()
            .and_then(Commit::from_bytes))
    }

    /// The value of a key with its table. Bundled and packed rows are not found this way.
    pub(crate) fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let found = self.between(key.to_vec(), [key, &[0]].concat()).next();
        Ok(found.transpose()?.map(|(_, value)| value))
    }

    /// The rows of a table, in no particular order. A submission may occur twice.
    pub(crate) fn table(&self, table: Table) -> impl Iterator<Item = Result<Row, StoreError>> {
        let bundles = (table == Table::Submissions).then_some(Table::Bundles);
        let packs = packs::TABLES
            .iter()
            .find(|packed| packed.0 == table)
            .map(|_| Table::Packs);
        let tables = [table].into_iter().chain(bundles).chain(packs);
        let rows = tables.flat_map(|table| self.between(table.key(&[]), table.end()));
        rows.filter(move |row| !matches!(row, Ok((key, _)) if key.first() != Some(&(table as u8))))
    }

    /// All rows, in no particular order. A submission may occur twice.
    pub(crate) fn all(&self) -> impl Iterator<Item = Result<Row, StoreError>> {
        self.between(Vec::new(), vec![u8::MAX])
    }

    fn between(
        &self,
        first: Vec<u8>,
        end: Vec<u8>,
    ) -> impl Iterator<Item = Result<Row, StoreError>> + use<'_, 'a> {
        let newer = self.newer.range(first.clone()..end.clone());
        let newer = newer.filter_map(|(key, value)| Some(Ok((key.clone(), value.clone()?))));
        let stored = self.tree.rows(first, end).flat_map(|row| match row {
            Ok(row) => {
                let rows = expanded(row).into_iter();
                let current = rows.filter(|(key, _): &Row| !self.newer.contains_key(key));
                current.map(Ok).collect()
            }
            Err(error) => vec![Err(StoreError::file(self.dir)(error))],
        });
        stored.chain(newer)
    }
}
