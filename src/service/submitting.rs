//! Taking drafts in.

use std::time::Duration;

use actors::admission::{self, Client, Receipt, RefusalKind, Standing};
use actors::judge::ANSWERS;
use cluster::messages::Envelope;
use judging::drafts::{self, Code};
use judging::ids::{LanguageId, ProblemId, SubmissionId};
use judging::packages::ProblemPackage;
use judging::submissions::Submission;

use super::{Caller, Draft, Refusal, Scope, Service};

/// When a package that is on its way may have come.
const ARRIVAL: Duration = Duration::from_secs(1);

/// A submission that is on disk and will be judged.
pub(crate) struct Taken {
    pub(crate) problem: ProblemId,
    pub(crate) language: LanguageId,
    pub(crate) receipt: Receipt,
}

impl Service {
    /// Takes a draft in: when the answer comes, it is on disk and will be judged.
    ///
    /// # Errors
    /// The [`Refusal`] for who asks.
    pub(crate) async fn submit(&self, caller: &Caller, draft: Draft) -> Result<Taken, Refusal> {
        let package = self.package(caller, &draft.body.problem);
        let submission = self.submission(caller, draft, package.as_deref())?;
        let (problem, language) = (submission.problem.clone(), submission.language.clone());
        let receipt = match self.may_be_new(caller, &submission, package.as_deref()) {
            Ok(()) => self.take(caller, submission).await?,
            // What was taken before the contest ended is repeated after it.
            Err(refusal) => self.parts.reception.earlier(&submission)?.ok_or(refusal)?,
        };
        Ok(Taken {
            problem,
            language,
            receipt,
        })
    }

    /// Takes a draft in that may have come before under the same id, here or at another gateway.
    pub(crate) async fn submit_by_id(
        &self,
        caller: &Caller,
        draft: Draft,
    ) -> Result<Receipt, Refusal> {
        let package = self.package(caller, &draft.body.problem);
        let submission = self.submission(caller, draft, package.as_deref())?;
        let own = Envelope::pack((*submission).clone()).0;
        if let Some(receipt) = self.under_the_id_of(&own)? {
            return Ok(Receipt {
                repeated: true,
                ..receipt
            });
        }
        self.may_be_new(caller, &submission, package.as_deref())?;
        let receipt = self.take(caller, submission).await?;
        // Another gateway may have taken a copy of it a moment before, or another content under this id.
        Ok(self.under_the_id_of(&own)?.unwrap_or(receipt))
    }

    /// Takes in a program of a package's jury. Its files are held to the rules of packages, which allow folders and any size.
    pub(crate) async fn submit_of_jury(
        &self,
        caller: &Caller,
        draft: Draft,
    ) -> Result<Receipt, Refusal> {
        caller.operates(Scope::Upload)?;
        let package = self.package(caller, &draft.body.problem);
        let mut language = self.spoken(&draft, package.as_deref())?;
        if draft.body.language.as_deref() == Some(ANSWERS) {
            // By this name a judge tells answers from a program of the jury that prints them.
            language.id = ANSWERS.into();
        }
        let submission = draft.into_submission(caller, language);
        self.take(caller, Box::new(submission)).await
    }

    /// Takes many in at once, in as few commits as can be; their answers in order.
    pub(crate) async fn together<F: Future>(
        &self,
        each: impl IntoIterator<Item = F>,
    ) -> Vec<F::Output> {
        // The first poll takes each as far as the writer's queue.
        let mut all = std::pin::pin!(tokio::task::unconstrained(futures_util::future::join_all(
            each
        )));
        match self
            .parts
            .store
            .together(|| futures_util::FutureExt::now_or_never(&mut all))
        {
            Some(refused) => refused,
            None => all.await,
        }
    }

    /// What is left of each limit on a caller's submissions.
    pub(crate) fn allowances(&self, caller: &Caller) -> Vec<Standing> {
        let gate = self.parts.reception.gate();
        gate.standings(&caller.tenant, &caller.user, &caller.limits)
    }

    /// Whether the disk has room for more submissions.
    pub(crate) fn has_room(&self) -> bool {
        self.parts.store.has_room()
    }

    /// Whether an id is surely new, so that a draft with it needs room.
    pub(crate) fn is_new(&self, id: SubmissionId) -> bool {
        matches!(self.parts.store.has_submission(id), Ok(false))
    }

    fn under_the_id_of(&self, own: &Envelope) -> Result<Option<Receipt>, Refusal> {
        let (store, id) = (&self.parts.store, own.id());
        let Some(known) = store.submission(id)? else {
            return Ok(None);
        };
        let repeated = known.received_at != own.head().received_at;
        if !Envelope::pack(known).0.repeats(own) {
            return Err(Refusal::NotNow(admission::Refusal {
                code: "id_conflict",
                kind: RefusalKind::Conflict,
                message: format!("submission {id} has another content"),
                retry_after: None,
            }));
        }
        Ok(Some(Receipt {
            submission: id,
            seq: store.view(id)?.map_or(0, |view| view.seq),
            repeated,
        }))
    }

    /// The submission comes boxed: each future on its way would hold a copy.
    pub(super) async fn take(
        &self,
        caller: &Caller,
        submission: Box<Submission>,
    ) -> Result<Receipt, Refusal> {
        if submission.is_snippet() || submission.extras.webhook.is_some() {
            Box::pin(self.get_ready_for(&submission)).await?;
        }
        let client = Client {
            pools_back_in: self.pools_back_in(&submission),
            is_run: submission.is_awaited(),
            ..caller.limits.clone()
        };
        Ok(self.parts.reception.accept(submission, &client).await?)
    }

    /// An older gateway would lose the extras of a submission, and hand a run to judgehosts that know none.
    async fn get_ready_for(&self, submission: &Submission) -> Result<(), Refusal> {
        let members = self.parts.speakers.members.as_ref();
        if let Some(name) = members.and_then(|all| all.passing_over(judging::records::WEBHOOK)) {
            return Err(Refusal::UpgradeUnfinished(format!(
                "gateway {name} knows neither runs nor webhooks: upgrade it or stop it"
            )));
        }
        if submission.extras.webhook.is_some() {
            self.begin_delivering().await?;
        }
        Ok(())
    }

    /// Whether a submission may be taken now: its problem exists, somebody has its language, and its team may take part. What was taken before
    /// stays taken.
    fn may_be_new(
        &self,
        caller: &Caller,
        submission: &Submission,
        package: Option<&ProblemPackage>,
    ) -> Result<(), Refusal> {
        let problem = &submission.problem;
        let Some(package) = package else {
            // Its teams know that it has the problem, and are told why it is too early.
            if submission.contest.is_some() && self.parts.problems.get(problem).is_some() {
                self.may_take_part(caller, submission)?;
            }
            return Err(self.unknown(problem));
        };
        if !package.kind.submit_answer {
            self.parts.speakers.check(&submission.language)?;
        }
        self.may_take_part(caller, submission)
    }

    fn may_take_part(&self, caller: &Caller, submission: &Submission) -> Result<(), Refusal> {
        let problem = &submission.problem;
        let (Some(contest), Some(team)) = (&submission.contest, &submission.team) else {
            let mut contests = self.contests_with(problem);
            return contests.try_for_each(|one| caller.may_practise(one, submission.received_at));
        };
        let found = self.parts.contests.by_id.get(contest);
        let Some(found) = found.filter(|found| caller.watches(found)) else {
            let sentence = Refusal::NoContest.to_string();
            return Err(drafts::Refusal::new(Code::UnknownContest, sentence).into());
        };
        caller.may_enter(found, team)?;
        let admitted = found.admits(team, problem, submission.received_at);
        admitted.map_err(|refusal| drafts::Refusal::from(refusal).into())
    }

    fn unknown(&self, problem: &ProblemId) -> Refusal {
        if self.parts.problems.expects(problem) {
            return Refusal::NotNow(admission::Refusal {
                code: "busy",
                kind: RefusalKind::Unavailable,
                message: "the package of this problem is on its way from another gateway"
                    .to_owned(),
                retry_after: Some(ARRIVAL),
            });
        }
        let sentence = "there is no problem with this id; see /api/v1/problems";
        drafts::Refusal::new(Code::UnknownProblem, sentence).into()
    }
}
