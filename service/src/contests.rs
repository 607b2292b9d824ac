//! Access to contests.

use std::sync::Arc;

use actors::scoreboard::View;
use judging::contests::Contest;
use judging::ids::ContestId;

use super::views::standings::{BrokenContest, ContestList, ContestView, ContestWarning};
use super::{Caller, Refusal, Scope, Service};

impl Service {
    /// Lists the contests visible to the caller. Operators also get errors and warnings about the
    /// contest files.
    pub fn contests(&self, caller: &Caller) -> Result<ContestList, Refusal> {
        caller.needs(Scope::Read)?;
        let all = self.parts.contests.by_id.values();
        let all = all.filter(|contest| caller.watches(contest));
        let mut list = ContestList {
            contests: all.map(|contest| self.contest_view(contest)).collect(),
            broken: Vec::new(),
            warnings: Vec::new(),
        };
        if caller.is_operator() {
            let (contests, problems) = (&self.parts.contests, &self.parts.problems);
            for (path, message) in &contests.broken {
                let file = path.file_name().unwrap_or_default().display().to_string();
                let message = message.clone();
                list.broken.push(BrokenContest { file, message });
            }
            for (contest, message) in contests.warnings(|id| problems.get(id).is_some()) {
                let contest = contest.to_string();
                list.warnings.push(ContestWarning { contest, message });
            }
        }
        Ok(list)
    }

    /// Returns one contest.
    pub fn contest(&self, caller: &Caller, id: &ContestId) -> Result<ContestView, Refusal> {
        Ok(self.contest_view(self.watched(caller, id, View::Public)?))
    }

    fn contest_view(&self, contest: &Contest) -> ContestView {
        let mut view = ContestView::from(contest);
        for listed in &contest.problems {
            let id = self.resolve_for(&contest.tenant, &listed.id);
            view.problem_ids
                .insert(listed.id.0.clone(), self.absolute_id(&id));
        }
        view
    }

    /// Returns a contest if the caller may see the given view of its scoreboard.
    pub(super) fn watched(
        &self,
        caller: &Caller,
        id: &ContestId,
        view: View,
    ) -> Result<&Arc<Contest>, Refusal> {
        caller.needs(Scope::Read)?;
        let contest = self.parts.contests.by_id.get(id);
        let contest = contest.filter(|contest| caller.watches(contest));
        let contest = contest.ok_or(Refusal::NoContest)?;
        if view == View::Jury && !caller.is_staff_of(contest) {
            return Err(caller.may_not("see the jury's scoreboard"));
        }
        Ok(contest)
    }
}
