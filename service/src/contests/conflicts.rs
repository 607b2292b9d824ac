//! Warns the author of a contest whose problems other contests show earlier.

use std::collections::BTreeSet;

use contests::{Contest, Phase};
use judging::ids::{ProblemId, Timestamp};

use crate::{Caller, Service};

impl Service {
    /// Returns a warning for each problem that this contest cannot hide, or that it reveals before
    /// the start of another contest.
    pub(super) fn conflict_warnings(&self, caller: &Caller, contest: &Contest) -> Vec<String> {
        let now = self.now();
        let mut all = Vec::new();
        let mut replayed = BTreeSet::new();
        for listed in &contest.problems {
            let id = self.listed_problem(contest, &listed.id);
            let mut later = self.contests_with(&id);
            if contest.phase(now) != Phase::Over && self.restricts(contest, &id) {
                let finished = later.iter().filter(|it| {
                    it.id != contest.id
                        && it.settings.virtual_participation
                        && it.phase(now) == Phase::Over
                        && caller.is_staff_of(it)
                });
                replayed.extend(finished.map(|it| it.id.clone()));
            }
            later.retain(|it| {
                caller.is_staff_of(it)
                    && it.hides_problems(now)
                    && is_earlier(contest, it, self.now())
            });
            let reveals = later.first().map(|it| {
                format!(
                    "is also in the later contest {}, whose teams may hear of it",
                    it.id
                )
            });
            let what = self.shown_earlier(caller, contest, &id).or(reveals);
            all.extend(what.map(|it| format!("problem {} ({}) {it}", listed.label, listed.id)));
        }
        all.extend(replayed.into_iter().map(|id| {
            format!(
                "nobody can start the contest {id} virtually until this one is over; its running \
                 virtual teams keep the problems, and can submit until this one starts"
            )
        }));
        all
    }

    /// Says which unfinished contest shows a problem of an upcoming one to its teams, if any does.
    pub(super) fn shown_earlier(
        &self,
        caller: &Caller,
        contest: &Contest,
        id: &ProblemId,
    ) -> Option<String> {
        if !contest.hides_problems(self.now()) {
            return None;
        }
        // Only the owner learns that other tenants use a problem.
        let earlier = self.contests_listing(id).into_iter().find(|it| {
            is_earlier(it, contest, self.now())
                && self.is_guaranteed(it, id)
                && (caller.is_staff_of(it) || caller.is_of(self.owner_of(id)))
        })?;
        let name = if caller.is_staff_of(&earlier) {
            earlier.id.as_str()
        } else {
            "of somebody else"
        };
        Some(format!(
            "is also in the earlier contest {name}, whose teams see it while that runs"
        ))
    }
}

/// Whether a contest is not over, and starts before some team of another one does.
fn is_earlier(one: &Contest, other: &Contest, now: Timestamp) -> bool {
    let last_start = match other.schedule.window {
        Some(_) => other.schedule.latest_deadline(),
        None => other.schedule.start,
    };
    one.id != other.id && one.phase(now) != Phase::Over && one.schedule.start < last_start
}
