//! Keeps problems without a full score out of contests with ICPC rules, where nobody could solve
//! them.
//!
//! **Invariant**: whichever comes second is refused, the change of the contest or that of the
//! problem. A contest file and a stored contest pass neither check, so submissions are checked too.

use actors::usage::ObjectUses;
use contests::{Contest, ContestProblem, Phase, Scoring};
use judging::ids::ProblemId;
use judging::packages::ProblemPackage;
use judging::records::Aggregate;
use store::records::Transaction;

use crate::{Caller, Refusal, Service};

/// The cause and the remedy, to follow the name of a problem.
pub(super) const NO_FULL_SCORE: &str = "has no full score, so nobody could solve it under ICPC \
    rules; give its test groups a max_score (a range in a legacy package), or give the contest \
    rules with points, such as ioi";

/// A contest before a change, unless it is new, and afterwards.
type Change<'a> = (Option<&'a Contest>, &'a Contest);

impl Service {
    /// Fails if a change puts a problem without a full score under ICPC rules. The `replaced`
    /// problems get a new version with the change, and are left out.
    pub(super) fn check_full_scores(
        &self,
        caller: &Caller,
        change: Change<'_>,
        replaced: &[ProblemId],
    ) -> Result<(), Refusal> {
        for (listed, id) in self.newly_under_icpc_rules(change) {
            let mut names = replaced
                .iter()
                .map(|id| id.name_seen_by_tenant(&change.1.tenant));
            let is_replaced = names.any(|name| name == listed.id.as_str());
            let is_checked = !is_replaced && self.version_in_use(caller, &id).is_some();
            if is_checked && self.lacks_full_score(&id) == Some(true) {
                let name = &listed.id;
                return Err(Refusal::invalid(format!("problem {name} {NO_FULL_SCORE}")));
            }
        }
        Ok(())
    }

    /// Like [`Service::check_full_scores`]. The transaction conflicts with a change of a problem.
    pub(super) fn require_full_scores(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        change: Change<'_>,
        replaced: &[ProblemId],
    ) -> Result<(), Refusal> {
        for (_, id) in self.newly_under_icpc_rules(change) {
            tx.add_read_dependency(Aggregate::problem(&id))?;
            tx.add_write_dependency(Aggregate::problem_usage_shard(&id, &change.1.tenant))?;
        }
        self.check_full_scores(caller, change, replaced)
    }

    /// Fails if a new version has no full score, and an upcoming or running contest needs one. The
    /// transaction then conflicts with any new use.
    pub(crate) fn check_contests_keep_full_score(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        id: &ProblemId,
        version: &ProblemPackage,
    ) -> Result<(), Refusal> {
        if !version.score_scale().lacks_full_score() {
            return Ok(());
        }
        for aggregate in Aggregate::all_problem_usage_shards(id) {
            tx.add_read_dependency(aggregate)?;
        }
        let mut contests = self.contests_listing(id);
        contests.retain(|contest| {
            contest.phase(self.now()) != Phase::Over
                && self.is_guaranteed(contest, id)
                && self.refuses_unbounded_version(contest, id)
        });
        if contests.is_empty() {
            return Ok(());
        }
        let uses = ObjectUses {
            contests,
            ..ObjectUses::default()
        };
        let users = self.describe_uses(caller, &uses);
        Err(Refusal::Conflict(format!(
            "this problem is used by {users}, and its new version {NO_FULL_SCORE}"
        )))
    }

    /// Whether a problem of a contest cannot get a version without a full score. Under older rules,
    /// one that has none already can still be corrected.
    pub(super) fn refuses_unbounded_version(&self, contest: &Contest, id: &ProblemId) -> bool {
        let settings = &contest.settings;
        settings.requires_full_scores()
            || settings.scoring == Scoring::Icpc && self.lacks_full_score(id) == Some(false)
    }

    /// Fails if no submission to a problem could count in a contest.
    pub(super) fn check_solvable(&self, contest: &Contest, id: &ProblemId) -> Result<(), Refusal> {
        if contest.settings.requires_full_scores() && self.lacks_full_score(id) == Some(true) {
            return Err(Refusal::Conflict(format!(
                "tell the organiser that this problem {NO_FULL_SCORE}"
            )));
        }
        Ok(())
    }

    /// Returns the problems that a change adds to a contest with ICPC rules, or all of them if it
    /// brings these rules or their need for a full score.
    fn newly_under_icpc_rules<'a>(
        &self,
        (old, new): Change<'a>,
    ) -> Vec<(&'a ContestProblem, ProblemId)> {
        if new.settings.scoring != Scoring::Icpc {
            return Vec::new();
        }
        let with_same_rules = old.filter(|old| {
            old.settings.scoring == Scoring::Icpc
                && old.settings.requires_full_scores() == new.settings.requires_full_scores()
        });
        let newly_listed = new.problems.iter().filter_map(|listed| {
            let id = self.listed_problem(new, &listed.id);
            let was_listed = with_same_rules.is_some_and(|old| {
                old.has_problem(&listed.id) && self.listed_problem(old, &listed.id) == id
            });
            (!was_listed).then_some((listed, id))
        });
        newly_listed.collect()
    }

    /// Asks the version in use, whose files need not be here. Returns `None` without one.
    fn lacks_full_score(&self, id: &ProblemId) -> Option<bool> {
        let library = &self.contests.library;
        let scale = match library.get(id) {
            Some(package) => package.score_scale(),
            None => {
                let version = library.active_version(id)?;
                library.exact_scoring_rules(id, version)?.scale
            }
        };
        Some(scale.lacks_full_score())
    }
}
