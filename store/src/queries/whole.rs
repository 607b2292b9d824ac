//! Makes a read of several rows and files of one submission see all of it or nothing. A deletion is
//! atomic, but it can fall between two of those reads.

use judging::ids::SubmissionId;

use crate::database::Database;
use crate::database::rows::deletions;
use crate::database::tables::Table;
use crate::schema::keys;
use crate::{Store, StoreError};

/// How often a read is repeated that has missed a file. Outputs expire before their submission.
const RETRIES: usize = 2;

impl Database {
    /// Returns the result of `read`, or `None` if the submission was deleted meanwhile.
    pub(crate) fn unless_deleted<T>(
        &self,
        id: SubmissionId,
        read: impl Fn() -> Result<Option<T>, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        let key = || keys::submission(id);
        let is_stored = || Ok(self.get(Table::Submissions, &key())?.is_some());
        unless_deleted(is_stored, read)
    }
}

impl Store {
    /// Returns the result of `read`, or `None` if the submission was deleted meanwhile.
    ///
    /// # Errors
    /// Those of `read`, unless the deletion may have caused them.
    pub fn unless_deleted<T>(
        &self,
        id: SubmissionId,
        read: impl Fn() -> Result<Option<T>, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        unless_deleted(|| self.has_submission(id), read)
    }
}

fn unless_deleted<T>(
    is_stored: impl Fn() -> Result<bool, StoreError>,
    read: impl Fn() -> Result<Option<T>, StoreError>,
) -> Result<Option<T>, StoreError> {
    for _ in 0..RETRIES {
        let before = deletions();
        let found = read();
        if deletions() == before {
            return found;
        }
        if !is_stored()? {
            return Ok(None);
        }
        if !found
            .as_ref()
            .is_err_and(StoreError::affects_only_one_record)
        {
            return found;
        }
    }
    read()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

    use judging::events::Event;
    use judging::ids::Timestamp;
    use judging::verdicts::Verdict;

    use crate::event_log::EventLog;
    use crate::samples::{first_judgement_id, nth_submission_id, report, run, submission};
    use crate::tests::temporary;
    use crate::{Store, SubmissionFilter, SubmissionState};

    const RUNS: u32 = 40;

    /// Its source and its messages are stored as files.
    fn judged(n: u64) -> Vec<Event> {
        let mut one = submission(n, "user");
        one.files[0].content = format!("{n:5000}").into_bytes();
        let mut verdict = report(n, Verdict::Wa);
        verdict.message = format!("{n:6000}");
        verdict.runs = (1..=RUNS).map(|at| run(at, Verdict::Ac)).collect();
        vec![
            Event::SubmissionAccepted(Box::new(one)),
            Event::Judged(Box::new(verdict)),
        ]
    }

    /// Makes one kind of read, and asserts that it finds everything or nothing.
    fn assert_whole(store: &Store, n: u64, kind: u64) {
        let id = nth_submission_id(n);
        let judgement = first_judgement_id(n);
        let is_judged = |state: &SubmissionState| matches!(state, SubmissionState::Judged(_));
        let all_runs = RUNS as usize;
        let is_whole = match kind {
            0 => store.submission(id).is_ok(),
            1 => (store.submission_view(id).unwrap()).is_none_or(|view| is_judged(&view.state)),
            2 => (store.judgement(judgement).unwrap()).is_none_or(|it| it.runs.len() == all_runs),
            3 => (store.run_verdicts(judgement, 99).unwrap()).is_none_or(|it| it.len() == all_runs),
            4 => (store.submission_head(id).unwrap()).is_none_or(|head| head.result.is_some()),
            5 => {
                let history = store.submission_history(id, u64::MAX).unwrap();
                history.is_none_or(|history| history.generations[0].runs.len() == all_runs)
            }
            6 => match &store.events_of(id, 0, 99).unwrap()[..] {
                [] => true,
                [.., last] => matches!(&last.event, Event::Judged(it) if it.runs.len() == all_runs),
            },
            _ => {
                let page = store.list_submissions(&SubmissionFilter::default(), None, 9);
                page.unwrap().items.iter().all(|one| is_judged(&one.state))
            }
        };
        assert!(is_whole, "read {kind} has found a part of submission {n}");
    }

    #[tokio::test]
    async fn a_read_during_a_deletion_finds_the_whole_submission_or_nothing() {
        let (_dir, store) = temporary();
        let current = AtomicU64::new(0);
        let is_done = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let runtime = tokio::runtime::Builder::new_current_thread().build();
                runtime.unwrap().block_on(async {
                    for n in 1..=400 {
                        store.event_log().append(judged(n)).await.unwrap();
                        current.store(n, Ordering::Release);
                        assert_eq!(store.delete_before(Timestamp(i64::MAX), 1).await, 1);
                    }
                });
                is_done.store(true, Ordering::Release);
            });
            while !is_done.load(Ordering::Acquire) {
                let n = current.load(Ordering::Acquire);
                assert_whole(&store, n, n % 8);
            }
        });
    }
}
