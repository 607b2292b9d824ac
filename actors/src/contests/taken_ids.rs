//! Keeps a contest file from taking the id, and thereby the submissions, of another contest.

use contests::records::{APPLIED_FILE_VERSION_RECORDS, CONTEST_HEAD_RECORDS, ContestHead};
use contests::{ContestFile, FileState};
use judging::records::CONTEST;
use store::{Store, StoreError};

use super::{BrokenFile, LoadedContestFiles};

/// Counts the files whose ids are taken as broken, which reports them and hides their problems.
pub(super) fn reject_files(
    store: &Store,
    files: &mut LoadedContestFiles,
) -> Result<(), StoreError> {
    for (id, mut file) in std::mem::take(&mut files.valid) {
        let Some(whose) = why_taken(store, &file)? else {
            // A contest that was played can have submissions and no records.
            if store.contest_has_submissions(&id)? {
                file.contest.settings.scoring_version = 1;
            }
            files.valid.insert(id, file);
            continue;
        };
        let path = files.paths.remove(&id).unwrap_or_default();
        let reason = format!("the id {id} belongs to {whose}; choose another one");
        tracing::warn!(file = %path.display(), reason, "not a contest");
        let problems = file.contest.problems.into_iter().map(|it| it.id.0);
        files.broken.push(BrokenFile {
            path,
            reason,
            since: files.read_at,
            contest: None,
            words: problems.chain([file.contest.tenant]).collect(),
        });
    }
    Ok(())
}

/// Describes the other contest that has the id of a file, if there is one.
pub(super) fn why_taken(
    store: &Store,
    file: &ContestFile,
) -> Result<Option<&'static str>, StoreError> {
    let id = &file.contest.id;
    // A stored contest can have submissions and no records.
    let Some(head) = store.record(CONTEST, &CONTEST_HEAD_RECORDS.key([id]).text)? else {
        return Ok(None);
    };
    let applied = store.record(CONTEST, &APPLIED_FILE_VERSION_RECORDS.key([id]).text)?;
    let applied = applied.and_then(|it| serde_json::from_str::<FileState>(&it.value).ok());
    if let Ok(head) = serde_json::from_str::<ContestHead>(&head.value) {
        let is_foreign = applied.is_none() && head.tenant != file.contest.tenant;
        return Ok(is_foreign.then_some("a contest of another tenant"));
    }
    let has_history =
        file.needs_applying(applied.as_ref(), false) && store.contest_has_submissions(id)?;
    Ok(has_history.then_some("a deleted contest that has submissions"))
}
