//! Paginated submission lists: checks the candidates that the index finds for a filter.

use crate::index::search::{Search, Step};
use crate::queries::views::{SubmissionFilter, SubmissionListPage};
use crate::schema::layouts::SubmissionRecord;
use crate::{Store, StoreError};

/// Maximum number of records scanned per page. This bounds the cost of a filter that rarely
/// matches.
const MAX_SCANNED_PER_PAGE: usize = 5000;

impl Store {
    /// Returns one page of submissions, newest first in log order. `before` is the previous page's
    /// `next`.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn list_submissions(
        &self,
        filter: &SubmissionFilter,
        before: Option<u64>,
        limit: usize,
    ) -> Result<SubmissionListPage, StoreError> {
        let newest = self.shared.last_seq();
        self.shared.with(|db| {
            let before = before.unwrap_or(u64::MAX).min(newest + 1);
            let mut search = Search::new(db, filter, before)?;
            let mut items = Vec::new();
            let next = loop {
                let reached = search.before;
                if search.scanned >= MAX_SCANNED_PER_PAGE {
                    break Some(reached);
                }
                let id = match search.step()? {
                    Step::End => break None,
                    Step::Skipped => continue,
                    Step::Candidate(_) if items.len() >= limit => break Some(reached),
                    Step::Candidate(id) => id,
                };
                let fits = |record: &SubmissionRecord| filter.fits_record(record);
                let Some(view) = self.view_if(db, id, newest, fits)? else {
                    continue;
                };
                let samples_only = view.submission.extras.samples_only;
                if filter.fits_state(&view.state)
                    && filter
                        .samples_only
                        .is_none_or(|wanted| wanted == samples_only)
                {
                    items.push(view);
                }
            };
            let scanned = search.scanned;
            Ok(SubmissionListPage {
                items,
                next,
                scanned,
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use judging::events::Event;

    use super::*;
    use crate::event_log::EventLog;
    use crate::samples::submission;
    use crate::tests::temporary;

    /// Over HTTP each user is a tenant, and other services can have users with the same names.
    #[tokio::test]
    async fn listing_a_user_reads_few_rows_however_many_others_submit() {
        let (_dir, store) = temporary();
        let by = |n: u64, tenant: &str, user: &str| {
            let mut one = submission(n, user);
            one.tenant = tenant.into();
            Event::SubmissionAccepted(Box::new(one))
        };
        let others = 3..=10 + MAX_SCANNED_PER_PAGE as u64;
        let mut events = vec![by(1, "ada", "ada"), by(2, "school", "ada")];
        events.extend(others.map(|n| by(n, &format!("t{}", n % 7), "bob")));
        events.push(by(9_000, "school", "adam"));
        events.push(by(9_001, "ada", "ada"));
        for group in events.chunks(500) {
            let log = store.event_log();
            log.append(group.to_vec()).await.expect("it appends");
        }
        let mut found = Vec::new();
        let mut before = None;
        let filter = SubmissionFilter {
            user: Some("ada".into()),
            ..SubmissionFilter::default()
        };
        loop {
            let page = store
                .list_submissions(&filter, before, 2)
                .expect("it lists");
            found.extend(
                page.items
                    .iter()
                    .map(|view| view.submission.tenant.0.clone()),
            );
            assert!(!page.items.is_empty() || page.next.is_none());
            match page.next {
                None => break,
                next => before = next,
            }
        }
        assert_eq!(found, ["ada", "school", "ada"]);
    }
}
