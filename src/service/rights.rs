//! Who may see and do what. Pure: everything that decides is an argument.

use actors::store::Filter;
use judging::audiences::{Audience, Role};
use judging::contests::Contest;
use judging::ids::Timestamp;
use judging::submissions::Submission;

use super::views::sees;
use super::{Caller, Refusal};

/// How much of a submission a caller sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sight {
    pub(super) audience: Audience,
    /// It came after the freeze, so it seems to wait until the thaw.
    pub(super) frozen: bool,
}

impl Sight {
    /// Whether a list may have the submission because it fits a filter: not when that asks for what is hidden.
    pub(super) fn may_filter(self, filter: &Filter) -> bool {
        let tells_result = self.frozen && (filter.verdict.is_some() || filter.phase.is_some());
        !tells_result && (filter.user.is_none() || sees(self.audience, "", "user"))
    }
}

impl Caller {
    /// Whether it runs this server.
    pub(crate) fn is_operator(&self) -> bool {
        self.role == Role::Operator
    }

    /// The refusal of something that is beyond its rights.
    pub(super) fn may_not(&self, what: &str) -> Refusal {
        Refusal::Forbidden(format!("{} may not {what}", self.user))
    }

    /// How much it sees of a submission in this contest or in none; `None` when it must not know that there is one.
    pub(super) fn sight(
        &self,
        submission: &Submission,
        contest: Option<&Contest>,
        now: Timestamp,
    ) -> Option<Sight> {
        let audience = self.audience(submission, contest)?;
        let hides = |contest: &Contest| {
            let is_late = contest
                .freeze_at()
                .is_some_and(|at| submission.received_at >= at);
            is_late && contest.thaw.is_none_or(|thaw| now < thaw)
        };
        let frozen = audience == Audience::Public && contest.is_some_and(hides);
        Some(Sight { audience, frozen })
    }

    fn audience(&self, submission: &Submission, contest: Option<&Contest>) -> Option<Audience> {
        let is_own = self.tenant == submission.tenant && self.user == submission.user;
        match self.role {
            Role::Operator => Some(Audience::Staff),
            Role::User if is_own => Some(Audience::Owner),
            Role::User | Role::Public => contest.map(|_| Audience::Public),
        }
    }

    /// Whether it may cancel a submission. A team may not: it would see a testcase fail, and take back the penalty.
    pub(super) fn may_cancel(&self, submission: &Submission, sight: Sight) -> Result<(), Refusal> {
        match sight.audience {
            Audience::Staff => Ok(()),
            Audience::Owner if submission.contest.is_none() => Ok(()),
            Audience::Owner | Audience::Public => {
                Err(self.may_not("cancel a submission to a contest"))
            }
        }
    }
}
