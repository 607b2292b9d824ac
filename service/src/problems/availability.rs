//! Gives requests the package in use. A problem whose files are not here gets a short wait and then
//! 503, and never looks as if it did not exist.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use actors::problems::PackageUnavailable;
use contests::Contest;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use tokio::time::{Instant, timeout_at};

use super::ProblemError;
use crate::{Caller, Refusal, Service};

/// How long a request waits for files that are on their way.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(3);

impl Service {
    /// Repeats `read` for a short time while it fails because files are on their way.
    pub async fn retry_while_fetching_problem_files<T>(
        &self,
        read: impl Fn() -> Result<T, Refusal>,
    ) -> Result<T, Refusal> {
        match read() {
            Err(Refusal::Problem(ProblemError::Arriving)) => {}
            result => return result,
        }
        // Boxed, because every submission would otherwise carry this future.
        Box::pin(self.repeat_while_arriving(move || ready(read()))).await
    }

    /// Like [`Service::retry_while_fetching_problem_files`], for an asynchronous attempt.
    pub(super) async fn repeat_while_arriving<T, F: Future<Output = Result<T, Refusal>>>(
        &self,
        attempt: impl Fn() -> F,
    ) -> Result<T, Refusal> {
        let deadline = Instant::now() + ARRIVAL_TIMEOUT;
        loop {
            let changed = self.problems.library.wait_for_version_change();
            match attempt().await {
                Err(Refusal::Problem(ProblemError::Arriving)) if Instant::now() < deadline => {}
                result => return result,
            }
            let _ = timeout_at(deadline, changed).await;
        }
    }

    /// Returns a problem's package, or `None` unless the problem exists and the caller may see it.
    pub(crate) fn required_package(
        &self,
        caller: &Caller,
        id: &ProblemId,
    ) -> Result<Option<Arc<ProblemPackage>>, Refusal> {
        let found = self.problems.library.active_package(id).transpose();
        Ok(found.filter(|_| self.shows(caller, id)).transpose()?)
    }

    /// Like [`Service::required_package`], and waits briefly for the files.
    pub(crate) async fn await_package(
        &self,
        caller: &Caller,
        id: &ProblemId,
    ) -> Result<Option<Arc<ProblemPackage>>, Refusal> {
        self.retry_while_fetching_problem_files(|| self.required_package(caller, id))
            .await
    }

    /// Fails if a version exists and its files are not here after a short wait.
    pub(crate) async fn await_version(
        &self,
        id: &ProblemId,
        hash: ContentHash,
    ) -> Result<(), Refusal> {
        self.retry_while_fetching_problem_files(|| {
            Ok(self.problems.library.check_files(id, hash)?)
        })
        .await
    }

    /// Fails while a problem of a contest is on its way. A lost one does not block the others.
    pub(crate) fn check_arrived(&self, contest: &Contest) -> Result<(), Refusal> {
        for listed in &contest.problems {
            let id = self.listed_problem(contest, &listed.id);
            if let Err(why @ PackageUnavailable::Arriving) =
                self.problems.library.active_package(&id)
            {
                return Err(why.into());
            }
        }
        Ok(())
    }
}
