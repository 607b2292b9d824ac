//! Changes contests and their teams.
//!
//! Edits at one gateway take turns, so `If-Match` is exact there. Between gateways, the later of
//! two simultaneous edits of one record wins, and the audit log has both.

use std::sync::Arc;

use contests::records::{Write, writes};
use contests::{Contest, ContestBody, Phase, TeamBody};
use judging::codes::Code;
use judging::drafts;
use judging::ids::{ContestId, TeamId};
use judging::tenants::OPERATOR;
use tokio::sync::{Mutex, MutexGuard, Semaphore};

use super::views::ContestView;
use super::{changes, version};
use crate::views::times;
use crate::{Caller, Refusal, Service};

/// Makes the work on contests at this gateway take turns.
pub(crate) struct Turns {
    pub(super) editing: Mutex<()>,
    /// Keeps the counts of clarifications exact.
    pub(super) asking: Mutex<()>,
    /// Computing a past scoreboard takes time linear in the submissions, and anyone may ask for it.
    pub(crate) past_scoreboards: Arc<Semaphore>,
}

/// The entity tags of `If-Match`, without quotes. `None` matches every version.
#[derive(Clone, Debug, Default)]
pub struct Precondition(pub Option<Vec<String>>);

/// A contest that only the holder can change at this gateway.
pub(crate) struct Editing<'a> {
    pub(crate) old: Arc<Contest>,
    /// The copy to change.
    pub(crate) new: Contest,
    _turn: MutexGuard<'a, ()>,
}

impl Default for Turns {
    fn default() -> Self {
        Self {
            editing: Mutex::default(),
            asking: Mutex::default(),
            past_scoreboards: Arc::new(Semaphore::new(1)),
        }
    }
}

impl Service {
    /// Changes the given fields of a contest.
    pub async fn edit_contest(
        &self,
        caller: &Caller,
        id: &ContestId,
        expected: &Precondition,
        body: ContestBody,
    ) -> Result<ContestView, Refusal> {
        let mut edit = self.begin_edit(caller, id, expected).await?;
        let (old, now) = (Arc::clone(&edit.old), times::now());
        let is_other_id = |it: &String| *it != old.id.0 && old.external_id.as_ref() != Some(it);
        if body.id.as_ref().is_some_and(is_other_id)
            || body.tenant.as_ref().is_some_and(|it| *it != old.tenant)
        {
            let sentence = "the id and the tenant of a contest cannot be changed";
            return Err(Refusal::invalid(sentence));
        }
        body.apply(&mut edit.new, now)?;
        if edit.new.schedule.start != old.schedule.start
            && old.phase(now) != Phase::Before
            && self.contests.boards.inspect(id, |it| it.has_submissions()) != Some(false)
        {
            let sentence = "the start cannot be moved, because teams have submitted";
            return Err(Refusal::Conflict(sentence.to_owned()));
        }
        self.check_references(caller, Some(&old), &mut edit.new)?;
        self.finish_edit(caller, edit, "edit").await
    }

    /// Adds a team.
    pub async fn add_team(
        &self,
        caller: &Caller,
        id: &ContestId,
        expected: &Precondition,
        body: TeamBody,
    ) -> Result<ContestView, Refusal> {
        let mut edit = self.begin_edit(caller, id, expected).await?;
        let team = body.clone().over(&edit.old.teams, 0, "")?.id;
        if edit.old.teams.get(&team).is_some() {
            return Err(Refusal::Conflict(format!("there is a team {team} already")));
        }
        TeamBody::apply_all(vec![body], &mut edit.new.teams)?;
        self.finish_edit(caller, edit, "team.add").await
    }

    /// Changes the given fields of a team.
    pub async fn edit_team(
        &self,
        caller: &Caller,
        (id, team): (&ContestId, &TeamId),
        expected: &Precondition,
        mut body: TeamBody,
    ) -> Result<ContestView, Refusal> {
        let mut edit = self.begin_edit(caller, id, expected).await?;
        edit.old.teams.get(team).ok_or(Refusal::NoSuch("team"))?;
        if *body.id.get_or_insert_with(|| team.0.clone()) != team.0 {
            return Err(Refusal::invalid("the id of a team cannot be changed"));
        }
        edit.new.teams.put(body.over(&edit.old.teams, 0, "")?);
        self.finish_edit(caller, edit, "team.edit").await
    }

    /// Removes a team. Its submissions are kept, and count again if it is added again.
    pub async fn remove_team(
        &self,
        caller: &Caller,
        (id, team): (&ContestId, &TeamId),
        expected: &Precondition,
    ) -> Result<ContestView, Refusal> {
        let mut edit = self.begin_edit(caller, id, expected).await?;
        if !edit.new.teams.remove(team) {
            return Err(Refusal::NoSuch("team"));
        }
        self.finish_edit(caller, edit, "team.remove").await
    }

    /// Starts to change a contest whose results are not final.
    pub(crate) async fn begin_edit(
        &self,
        caller: &Caller,
        id: &ContestId,
        expected: &Precondition,
    ) -> Result<Editing<'_>, Refusal> {
        let edit = self.lock_contest(caller, id, expected).await?;
        check_provisional(&edit.old)?;
        Ok(edit)
    }

    /// Like [`Service::begin_edit`], also for a contest whose results are final.
    pub(crate) async fn lock_contest(
        &self,
        caller: &Caller,
        id: &ContestId,
        expected: &Precondition,
    ) -> Result<Editing<'_>, Refusal> {
        self.may_organise(caller)?;
        self.organised(caller, id)?;
        let turn = self.contests.turns.editing.lock().await;
        self.store_file(id).await?;
        let old = self.organised(caller, id)?;
        if let Precondition(Some(tags)) = expected {
            let current = version(&self.contest_view(caller, &old)).to_hex();
            let is_current = |tag: &String| tag.len() >= 32 && current.starts_with(tag.as_str());
            tags.iter()
                .find(|it| is_current(it))
                .ok_or(Refusal::Changed)?;
        }
        Ok(Editing {
            new: Contest::clone(&old),
            old,
            _turn: turn,
        })
    }

    /// Audits and stores what has changed, and returns the contest.
    pub(crate) async fn finish_edit(
        &self,
        caller: &Caller,
        edit: Editing<'_>,
        action: &str,
    ) -> Result<ContestView, Refusal> {
        let (id, steps) = (&edit.old.id, writes(Some(&edit.old), &edit.new));
        if steps.iter().any(|step| !step.is_empty()) {
            let detail = changes::describe(&edit.old, &edit.new);
            self.audit(caller, id, action, &detail).await?;
            self.write_contest(steps).await?;
            self.delete_unused_logos(&edit).await?;
        }
        let stored = self.find_contest(id).ok_or(Refusal::NoContest)?;
        Ok(self.contest_view(caller, &stored))
    }

    pub(super) async fn write_contest(&self, steps: [Vec<Write>; 2]) -> Result<(), Refusal> {
        for step in steps {
            self.contests.records.write_all(step).await?;
        }
        Ok(())
    }

    /// Checks the problems and languages that are new in a contest, and gives them their usual ids.
    pub(super) fn check_references(
        &self,
        caller: &Caller,
        old: Option<&Contest>,
        new: &mut Contest,
    ) -> Result<(), Refusal> {
        for (index, listed) in new.problems.iter_mut().enumerate() {
            if old.is_some_and(|old| old.lists(&listed.id)) {
                continue;
            }
            let id = self.resolve_for(&new.tenant, &listed.id);
            let exists =
                self.contests.library.get(&id).is_some() || self.contests.library.expects(&id);
            if !exists || !self.shows(caller, &id) {
                let sentence = format!("problems[{index}].id: there is no problem {}", listed.id);
                return Err(drafts::DraftError::new(Code::UnknownProblem, sentence).into());
            }
            if listed
                .id
                .split()
                .is_some_and(|(owner, _)| owner == OPERATOR)
            {
                if self.resolve_for(&new.tenant, &id) != id {
                    let sentence = format!("problems[{index}].id: your own problem {id} hides it");
                    return Err(Refusal::invalid(sentence));
                }
                listed.id = id;
            }
            listed.is_granted = caller.is_operator();
        }
        if let Some(twice) = (1..new.problems.len()).find(|index| {
            let (before, rest) = new.problems.split_at(*index);
            before.iter().any(|it| it.id == rest[0].id)
        }) {
            return Err(Refusal::invalid(format!(
                "problems[{twice}].id is used twice"
            )));
        }
        for name in &mut new.settings.languages {
            match self
                .contests
                .catalogue
                .get(name)
                .filter(|it| !it.internal && !it.runs_tests())
            {
                Some(language) => name.clone_from(&language.id),
                None if old.is_some_and(|old| old.settings.languages.contains(name)) => {}
                None => {
                    let sentence = format!("languages: there is no language {name:?}");
                    return Err(drafts::DraftError::new(Code::UnknownLanguage, sentence).into());
                }
            }
        }
        Ok(())
    }
}

/// Fails if the results of a contest are final.
pub(crate) fn check_provisional(contest: &Contest) -> Result<(), Refusal> {
    match contest.schedule.finalised {
        None => Ok(()),
        Some(_) => Err(Refusal::Conflict(
            "the results of the contest are final; reopen it first".to_owned(),
        )),
    }
}
