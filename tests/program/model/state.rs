//! What exists and who was given what, according to the manual. It uses none of the server's rules.
//!
//! An object's identity is its index. Nothing is removed from the lists, so no index is reused.

use std::collections::{BTreeMap, BTreeSet};

use judging::ids::{ContestId, ProblemId, SubmissionId};
use serde_json::Value;

pub(super) type Name = &'static str;

pub(super) const OPERATOR: Name = "operator";
/// The index of a tenant is also that of its admin in [`State::people`].
pub(super) const TENANTS: [Name; 3] = [OPERATOR, "acme", "birch"];
pub(super) const TEAMS: [Name; 2] = ["red", "blue"];
/// The name of the accounts that are judges.
pub(super) const JUDGE: Name = "jo";

#[derive(Clone, Default)]
pub(super) struct State {
    pub(super) people: Vec<Person>,
    pub(super) problems: Vec<Problem>,
    pub(super) contests: Vec<Contest>,
    pub(super) submissions: Vec<Submission>,
    pub(super) open_rejudgings: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Person {
    /// Empty for an anonymous user.
    pub(super) tenant: Name,
    /// Empty without an account.
    pub(super) name: Name,
    pub(super) token: Option<String>,
    /// The team for all contests in which the account is no member.
    pub(super) team: Option<Name>,
    pub(super) judge_of: Option<usize>,
    pub(super) is_removed: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Problem {
    pub(super) owner: Name,
    pub(super) name: Name,
    pub(super) visibility: Name,
    pub(super) shows_failed_testcase: bool,
    /// The versions that it has ever had.
    pub(super) hashes: Vec<Value>,
    pub(super) is_deleted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    Upcoming,
    Running,
    Over,
    Final,
    Deleted,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Contest {
    pub(super) id: ContestId,
    pub(super) tenant: Name,
    pub(super) phase: Phase,
    pub(super) is_public: bool,
    pub(super) listings: Vec<Listing>,
    pub(super) teams: BTreeSet<Name>,
    pub(super) members: BTreeMap<usize, Name>,
    /// The scoreboard at the time of finalising.
    pub(super) final_rows: Value,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Listing {
    pub(super) problem: usize,
    pub(super) right: Right,
}

/// What a contest may do with a problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Right {
    /// The owner or the operator listed it, so the contest decides who sees it.
    Controls,
    Borrows,
    /// The owner withdrew it while the contest was not running.
    Lost,
}

#[derive(Clone, Debug)]
pub(super) struct Submission {
    pub(super) id: SubmissionId,
    pub(super) author: usize,
    pub(super) problem: usize,
    /// The contest and the team.
    pub(super) entry: Option<(usize, Name)>,
    /// Whether it was erased or has expired.
    pub(super) is_gone: bool,
}

pub(super) fn admin_of(tenant: &str) -> usize {
    TENANTS.iter().position(|it| *it == tenant).unwrap()
}

pub(super) fn manages(who: usize, tenant: &str) -> bool {
    who == admin_of(OPERATOR) || who == admin_of(tenant)
}

/// Returns the identities of the objects that meet a condition.
pub(super) fn those<T>(all: &[T], condition: impl Fn(&T) -> bool) -> Vec<usize> {
    (0..all.len()).filter(|it| condition(&all[*it])).collect()
}

impl Person {
    pub(super) fn has_account(&self) -> bool {
        !self.name.is_empty() && !self.is_removed
    }

    pub(super) fn login(&self) -> String {
        format!("{}/{}", self.tenant, self.name)
    }
}

impl Problem {
    pub(super) fn long_id(&self) -> ProblemId {
        ProblemId(format!("{}~{}", self.owner, self.name))
    }

    /// Returns its id in the contests of a tenant.
    pub(super) fn id_in(&self, tenant: &str) -> String {
        match self.owner == OPERATOR || self.owner == tenant {
            true => self.name.to_owned(),
            false => self.long_id().0,
        }
    }
}

impl State {
    pub(super) fn live_problems(&self) -> Vec<usize> {
        those(&self.problems, |it| !it.is_deleted)
    }

    pub(super) fn live_contests(&self) -> Vec<usize> {
        those(&self.contests, |it| it.phase != Phase::Deleted)
    }

    /// Whether nothing has changed that decides who sees a problem.
    pub(super) fn has_same_grants(&self, other: &Self) -> bool {
        let grant = |it: &Problem| (it.visibility, it.is_deleted);
        (&self.people, &self.contests) == (&other.people, &other.contests)
            && self
                .problems
                .iter()
                .map(grant)
                .eq(other.problems.iter().map(grant))
    }

    /// Returns the problem that a tenant means by an id now.
    pub(super) fn resolve(&self, tenant: &str, id: &str) -> Option<usize> {
        let ids = [
            id.to_owned(),
            format!("{tenant}~{id}"),
            format!("{OPERATOR}~{id}"),
        ];
        ids.iter().find_map(|id| {
            self.problems
                .iter()
                .position(|it| !it.is_deleted && it.long_id().0 == *id)
        })
    }

    /// Returns the contests that list a problem with this right.
    pub(super) fn contests_that(&self, right: Right, problem: usize) -> Vec<usize> {
        let lists = |it: &Listing| it.problem == problem && it.right == right;
        those(&self.contests, |it| {
            it.phase != Phase::Deleted && it.listings.iter().any(lists)
        })
    }

    pub(super) fn is_staff(&self, who: usize, contest: usize) -> bool {
        manages(who, self.contests[contest].tenant) || self.people[who].judge_of == Some(contest)
    }

    pub(super) fn sees_contest(&self, who: usize, contest: usize) -> bool {
        self.contests[contest].is_public || self.is_staff(who, contest) || self.plays(who, contest)
    }

    /// The team may have been removed from the contest.
    pub(super) fn team_of(&self, who: usize, contest: usize) -> Option<Name> {
        let person = &self.people[who];
        let contest = &self.contests[contest];
        let team = contest.members.get(&who).copied().or(person.team);
        team.filter(|_| person.tenant == contest.tenant && !person.is_removed)
    }

    pub(super) fn plays(&self, who: usize, contest: usize) -> bool {
        self.team_of(who, contest)
            .is_some_and(|it| self.contests[contest].teams.contains(it))
    }

    pub(super) fn sees_problem(&self, who: usize, problem: usize) -> bool {
        let contests = [Right::Controls, Right::Borrows].map(|it| self.contests_that(it, problem));
        let needs_it = |it: usize| {
            self.contests[it].phase == Phase::Running
                && (self.plays(who, it) || self.is_staff(who, it))
        };
        self.was_given(who, problem) || contests.into_iter().flatten().any(needs_it)
    }

    /// Whether somebody may use a problem outside of their own running contests.
    pub(super) fn was_given(&self, who: usize, problem: usize) -> bool {
        let Problem {
            owner, visibility, ..
        } = self.problems[problem];
        let mut contests = self.contests_that(Right::Controls, problem);
        let earliest = contests.iter().map(|it| self.contests[*it].phase).min();
        let earliest = earliest.unwrap_or(Phase::Over);
        contests.retain(|it| earliest >= Phase::Over || self.contests[*it].phase < Phase::Over);
        let by_owner = match visibility {
            "public" => self.people[who].token.is_some(),
            "tenant" => self.people[who].tenant == owner,
            _ => false,
        };
        let by_contest = contests
            .iter()
            .any(|it| self.plays(who, *it) || by_owner && self.sees_contest(who, *it));
        manages(who, owner)
            || contests.iter().any(|it| self.is_staff(who, *it))
            || by_contest && earliest >= Phase::Running
            || by_owner && earliest >= Phase::Over
    }

    pub(super) fn sees_source(&self, who: usize, submission: &Submission) -> bool {
        let by_contest = submission.entry.is_some_and(|(contest, team)| {
            self.contests[contest].phase != Phase::Deleted
                && self.sees_contest(who, contest)
                && (self.is_staff(who, contest) || self.team_of(who, contest) == Some(team))
        });
        let is_admin = manages(who, self.people[submission.author].tenant);
        !submission.is_gone && (who == submission.author || is_admin || by_contest)
    }

    /// An upper bound: the server also hides them while a later contest has the problem.
    pub(super) fn may_see_testcases(&self, who: usize, problem: usize) -> bool {
        let contests = self.contests_that(Right::Controls, problem);
        let Problem {
            owner, is_deleted, ..
        } = self.problems[problem];
        !is_deleted && (manages(who, owner) || contests.iter().any(|it| self.is_staff(who, *it)))
    }

    /// Whether somebody may see the testcase that a submission has failed.
    pub(super) fn sees_failed_testcase(&self, who: usize, submission: &Submission) -> bool {
        let problem = &self.problems[submission.problem];
        let is_in_use = |contest: &Contest| {
            let mut listings = contest.listings.iter();
            contest.phase < Phase::Over && listings.any(|it| it.problem == submission.problem)
        };
        problem.shows_failed_testcase
            && !problem.is_deleted
            && submission.entry.is_none()
            && self.sees_source(who, submission)
            && self.sees_problem(who, submission.problem)
            && !self.contests.iter().any(is_in_use)
    }

    /// Decides again whether a contest may use another owner's problem.
    pub(super) fn set_loan(&mut self, contest: usize, problem: usize, is_lent: bool) {
        for listing in &mut self.contests[contest].listings {
            if listing.problem == problem && listing.right != Right::Controls {
                listing.right = if is_lent { Right::Borrows } else { Right::Lost };
            }
        }
    }
}
