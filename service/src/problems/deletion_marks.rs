//! Orders the deletion of a problem and a simultaneous submission to it. A submission is no commit,
//! so the two cannot conflict by themselves.
//!
//! **Invariant**: a deletion stores a mark and then looks for submissions. A submission is stored
//! and then looks for the mark. At least one of them therefore sees the other. The submission
//! removes the mark, which makes the deletion start again, unless the problem is already gone.

use judging::ids::ProblemId;
use judging::records::{Aggregate, CLUSTER, RecordType};
use store::records::without_hook;

use crate::commands::retrying;
use crate::{Refusal, Service};

/// Exists from just before a deletion until the next submission to a problem with that id.
const MARKS: RecordType<bool, 1> = RecordType::new(CLUSTER, "deleting/{problem}");

/// The aggregate of a problem's mark.
pub(super) fn mark_of(id: &ProblemId) -> Aggregate {
    Aggregate::new("deleting", id)
}

impl Service {
    pub(crate) fn has_deletion_mark(&self, id: &ProblemId) -> Result<bool, Refusal> {
        Ok(self.problems.records.get(&MARKS.key([id]))?.is_some())
    }

    pub(super) async fn set_deletion_mark(&self, id: &ProblemId) -> Result<(), Refusal> {
        let mut tx = self.problems.records.begin([mark_of(id)]).await?;
        tx.set(&MARKS.key([id]), &true);
        Ok(without_hook(tx.commit()).await?)
    }

    /// Makes a deletion in progress start again. Returns whether the problem still exists.
    pub(crate) async fn interrupt_deletion(&self, id: &ProblemId) -> Result<bool, Refusal> {
        retrying(|| async {
            let mut tx = self.problems.records.begin([mark_of(id)]).await?;
            let exists = self.problems.library.active_version(id).is_some();
            if exists && self.has_deletion_mark(id)? {
                tx.delete(&MARKS.key([id]));
            }
            without_hook(tx.commit()).await?;
            Ok(exists)
        })
        .await
    }
}
