//! Tells the operator what a handover has set aside, and which restrictions it has repeated.

use std::path::PathBuf;

use judging::records::{PACKAGE, RecordSet};
use store::Store;

use super::{Detached, blocking};

/// The number of changes that a report lists.
const MAX_LISTED: usize = 100_000;

/// What only the old store has in the end.
#[derive(Default)]
pub(super) struct Report {
    /// Whether the operator has gone back to a backup since the old store's history.
    pub(super) is_restore: bool,
    /// A line for each repeated restriction.
    pub(super) repeated: Vec<String>,
    /// The number of commits that were set aside.
    pub(super) commits: u64,
    count: u64,
    lines: Vec<String>,
    /// The records of package versions, whose copies on disk must not be adopted.
    packages: Vec<RecordSet>,
}

impl Report {
    pub(super) fn set_aside(&mut self, line: String) {
        self.count += 1;
        if self.lines.len() < MAX_LISTED {
            self.lines.push(line);
        }
    }

    /// Notes a write that the history does not have.
    pub(super) fn note_undone(&mut self, set: RecordSet) {
        if set.kind == PACKAGE {
            self.packages.push(set);
        }
    }

    /// Deletes the old store in `dir`, or keeps it with this report.
    pub(super) async fn finish(self, store: &Store, dir: PathBuf) -> Result<(), Detached> {
        for restriction in &self.repeated {
            tracing::warn!(restriction, "repeated a restriction of the old store");
        }
        store.note_undone_package_records(self.packages).await?;
        if self.count == 0 {
            return Ok(blocking(store, move |store| store.discard_previous_store(&dir)).await?);
        }
        let cause = if self.is_restore {
            "the cluster was restored from an older backup"
        } else {
            "the cluster has conflicting changes"
        };
        let count = self.count;
        let lines = self.lines.join("\n");
        let mut text =
            format!("{count} changes were not handed over, because {cause}.\n\n{lines}\n");
        if !self.repeated.is_empty() {
            let repeated = self.repeated.join("\n");
            text +=
                &format!("\nThese restrictions were repeated, and are in force:\n\n{repeated}\n");
        }
        let report = blocking(store, move |store| {
            store.set_aside_previous_store(&dir, &text)
        })
        .await?;
        metrics::counter!("gavel_commits_undone_total").increment(self.commits);
        tracing::error!(
            count,
            report = %report.display(),
            "a change was undone, because {cause}: repeat what you need of the report, and delete \
             its directory"
        );
        Ok(())
    }
}
