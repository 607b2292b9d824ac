//! Changes contests and their teams.
//!
//! An edit is one commit. If another edit comes first, it starts again from the new contest, so
//! `If-Match` is exact and no edit is lost.

use std::sync::Arc;

use contests::records::diff_writes;
use contests::{Contest, ContestBody, Phase, Team, TeamBody};
use judging::codes::Code;
use judging::drafts;
use judging::ids::{ContestId, TeamId, Timestamp};
use judging::records::Aggregate;
use judging::tenants::OPERATOR_TENANT;
use store::records::Transaction;

use super::aggregates::Part;
use super::views::{ContestForm, ContestView};
use super::{changes, logos, previews};
use crate::commands::retrying;
use crate::identities::Requested;
use crate::operations::audit::{self, Subject};
use crate::{Caller, Refusal, Service};

/// One attempt to change a contest.
pub(super) struct Editing {
    pub(super) old: Arc<Contest>,
    /// The copy to change.
    pub(super) new: Contest,
    pub(super) tx: Transaction,
    pub(super) warnings: Vec<String>,
    form: ContestForm,
    /// Replaces the teams in the response.
    shown_teams: Option<Vec<Team>>,
}

impl Editing {
    pub(super) fn new(old: Arc<Contest>, tx: Transaction) -> Self {
        let new = Contest::clone(&old);
        Self {
            old,
            new,
            shown_teams: None,
            warnings: Vec::new(),
            tx,
            form: ContestForm::WITH_TEAMS,
        }
    }

    pub(super) fn add_team(&mut self, body: &TeamBody) -> Result<(), Refusal> {
        let team = body.clone().applied_to(&self.old.teams, 0, "")?.id;
        if self.old.teams.get(&team).is_some() {
            return Err(Refusal::Conflict(format!("there is a team {team} already")));
        }
        Ok(TeamBody::apply_all(
            vec![body.clone()],
            &mut self.new.teams,
        )?)
    }

    pub(super) fn edit_team(&mut self, id: &TeamId, body: &TeamBody) -> Result<(), Refusal> {
        self.old.teams.get(id).ok_or(Refusal::NoSuch("team"))?;
        let mut named = body.clone();
        if *named.id.get_or_insert_with(|| id.0.clone()) != id.0 {
            return Err(Refusal::invalid("the id of a team cannot be changed"));
        }
        let team = named.applied_to(&self.old.teams, 0, "")?;
        self.warnings
            .extend(body.warnings(&team, &self.old.schedule));
        self.new.teams.put(team);
        Ok(())
    }

    pub(super) fn remove_team(&mut self, id: &TeamId) -> Result<(), Refusal> {
        self.new.teams.remove(id).ok_or(Refusal::NoSuch("team"))
    }

    /// Applies a request that only changes who sees the results. Returns false for any other.
    fn publish(&mut self, body: &ContestBody, now: Timestamp) -> bool {
        let rest = ContestBody {
            public: None,
            scoreboard_visibility: None,
            ..body.clone()
        };
        (body.public.is_some() || body.scoreboard_visibility.is_some())
            && rest.apply(&mut self.new, now).is_ok()
            && self.new == *self.old
            && body.clone().apply(&mut self.new, now).is_ok()
    }

    /// Adds what has changed to the transaction, with its audit entry.
    fn write(&mut self, caller: &Caller, action: &str) {
        let steps = diff_writes(Some(&self.old), &self.new);
        if steps.iter().any(|step| !step.is_empty()) {
            let detail = changes::describe(&self.old, &self.new);
            audit::add(
                &mut self.tx,
                caller,
                Subject::Contest(&self.old.id),
                action,
                &detail,
            );
            for step in steps {
                self.tx.write_all(step);
            }
            logos::delete_unused(self);
        }
    }
}

impl Service {
    /// Changes the given fields of a contest.
    pub async fn edit_contest(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
        body: ContestBody,
    ) -> Result<ContestView, Refusal> {
        retrying(|| async {
            let edit = self.plan_edit(caller, id, form, &body).await?;
            self.finish_edit(caller, edit, "edit").await
        })
        .await
    }

    pub(super) async fn plan_edit(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
        body: &ContestBody,
    ) -> Result<Editing, Refusal> {
        let parts = body.teams.as_ref().map(|_| Part::Teams);
        let mut edit = self
            .begin_any_edit(caller, id, form, parts.as_slice())
            .await?;
        let old = Arc::clone(&edit.old);
        let now = self.now();
        let is_other_id = |it: &String| *it != old.id.0 && old.external_id.as_ref() != Some(it);
        if body.id.as_ref().is_some_and(is_other_id)
            || body.tenant.as_ref().is_some_and(|it| *it != old.tenant)
        {
            let message = "the id and the tenant of a contest cannot be changed";
            return Err(Refusal::invalid(message));
        }
        if old.schedule.finalised.is_some() && edit.publish(body, now) {
            return Ok(edit);
        }
        check_provisional(&old)?;
        body.clone().apply(&mut edit.new, now)?;
        if edit.new.schedule.start != old.schedule.start
            && old.phase(now) != Phase::Before
            && self.has_submissions(id)?
        {
            let message = "the start cannot be moved, because teams have submitted";
            return Err(Refusal::Conflict(message.to_owned()));
        }

        if edit.new.schedule.window.is_some() != old.schedule.window.is_some()
            && self.has_submissions(id)?
        {
            let message = "a window cannot be added or removed, because teams have submitted";
            return Err(Refusal::Conflict(message.to_owned()));
        }
        self.check_references(caller, Some(&old), &mut edit.new)?;
        let requested = Requested::by(body, &old.tenant);
        self.bind_problems(
            &mut edit.tx,
            caller,
            (Some(&old), &mut edit.new),
            &requested,
        )?;
        self.require_full_scores(&mut edit.tx, caller, (Some(&old), &edit.new), &[])?;
        edit.warnings = body.warnings(Some(&old), &edit.new);
        if requested.has_list || edit.new.schedule != old.schedule {
            edit.warnings
                .extend(self.conflict_warnings(caller, &edit.new));
        }
        Ok(edit)
    }

    /// Adds a team.
    pub async fn add_team(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
        body: TeamBody,
    ) -> Result<ContestView, Refusal> {
        self.change_teams(caller, id, form, "team.add", |edit| edit.add_team(&body))
            .await
    }

    /// Changes the given fields of a team.
    pub async fn edit_team(
        &self,
        caller: &Caller,
        (id, team): (&ContestId, &TeamId),
        form: ContestForm,
        body: TeamBody,
    ) -> Result<ContestView, Refusal> {
        self.change_teams(caller, id, form, "team.edit", |edit| {
            edit.edit_team(team, &body)
        })
        .await
    }

    /// Removes a team. Its submissions are kept, and count again if it is added again.
    pub async fn remove_team(
        &self,
        caller: &Caller,
        (id, team): (&ContestId, &TeamId),
        form: ContestForm,
    ) -> Result<ContestView, Refusal> {
        self.change_teams(caller, id, form, "team.remove", |edit| {
            edit.remove_team(team)
        })
        .await
    }

    /// Commits a change of a contest's teams.
    pub(super) async fn change_teams(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
        action: &str,
        change: impl Fn(&mut Editing) -> Result<(), Refusal>,
    ) -> Result<ContestView, Refusal> {
        retrying(|| async {
            let mut edit = self.begin_edit(caller, id, form, &[Part::Teams]).await?;
            change(&mut edit)?;
            let changes = edit.new.teams.changes_since(&edit.old.teams).into_iter();
            let changed = Vec::from_iter(
                changes.filter_map(|[_, it]| caller.view_of_team(&edit.new, it?, self.now())),
            );
            edit.shown_teams = form.summary.then_some(changed);
            self.finish_edit(caller, edit, action).await
        })
        .await
    }

    /// Starts to change a contest whose results are not final, and the given parts of it.
    pub(super) async fn begin_edit(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
        parts: &[Part],
    ) -> Result<Editing, Refusal> {
        let edit = self.begin_any_edit(caller, id, form, parts).await?;
        check_provisional(&edit.old)?;
        Ok(edit)
    }

    /// Like [`Service::begin_edit`], also for a contest whose results are final.
    pub(super) async fn begin_any_edit(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
        parts: &[Part],
    ) -> Result<Editing, Refusal> {
        self.organised(caller, id)?;
        self.store_file(id).await?;
        let mut aggregates = vec![Aggregate::contest(id)];
        aggregates.extend(parts.iter().map(|it| it.of(id)));
        let tx = self.contests.records.begin(aggregates).await?;
        let old = self.organised(caller, id)?;
        Ok(Editing {
            form,
            ..Editing::new(old, tx)
        })
    }

    /// Adds what follows from an edit, and the warnings about results and clocks.
    pub(super) async fn complete_edit(
        &self,
        caller: &Caller,
        edit: &mut Editing,
    ) -> Result<(), Refusal> {
        if edit.new.schedule.start != edit.old.schedule.start {
            let teams = Part::Teams.of(&edit.old.id);
            edit.new.move_assigned_starts(&edit.old, self.now());
            if !edit.new.teams.changes_since(&edit.old.teams).is_empty() {
                edit.tx.add_write_dependency(teams)?;
            } else if edit.old.schedule.window.is_some() {
                // A start that is assigned meanwhile would have had to move.
                edit.tx.add_read_dependency(teams)?;
            }
        }
        edit.new.update_longest_extra_time();
        edit.new.keep_users_of(&edit.old);
        let boards = Arc::clone(&self.contests.boards);
        let old = Arc::clone(&edit.old);
        let new = edit.new.clone();
        let caller = caller.clone();
        let warnings =
            self.blocking(move |_| Ok(previews::edit_warnings(&boards, &caller, &old, &new)));
        edit.warnings.extend(warnings.await?);
        Ok(())
    }

    /// Commits what has changed, and returns the contest.
    pub(super) async fn finish_edit(
        &self,
        caller: &Caller,
        mut edit: Editing,
        action: &str,
    ) -> Result<ContestView, Refusal> {
        self.complete_edit(caller, &mut edit).await?;
        self.renew_loans(&edit.old, &mut edit.new);
        if edit.new.teams.has_removals_since(&edit.old.teams) {
            let id = edit.old.id.clone();
            let used = self
                .blocking(move |store| store.teams_with_history(&id))
                .await?;
            edit.new.teams.record_removals(&edit.old.teams, &used);
        }
        self.write_edit(caller, &mut edit, action)?;
        let view = || {
            let view = self.contest_view(caller, &edit.new, edit.form);
            ContestView {
                teams: edit.shown_teams.clone().unwrap_or(view.teams),
                warnings: edit.warnings.clone(),
                ..view
            }
        };
        edit.tx.set_response(|| Some(view()));
        edit.tx.commit().await?;
        Ok(view())
    }

    /// Adds an edit to its transaction, with the problems that the contest takes or has taken.
    pub(super) fn write_edit(
        &self,
        caller: &Caller,
        edit: &mut Editing,
        action: &str,
    ) -> Result<(), Refusal> {
        edit.write(caller, action);
        let Editing { old, new, tx, .. } = edit;
        if old.settings.public != new.settings.public
            || old.problems != new.problems
            || old.bindings != new.bindings
        {
            self.write_taken_problems(tx, [&**old, &*new])?;
        }
        Ok(())
    }

    /// Returns the id of the language that a contest allows under this name or alias.
    pub(super) fn contest_language(&self, name: &str) -> Option<String> {
        let language = self.contests.catalogue.get(name)?;
        (!language.internal && !language.runs_tests()).then(|| language.id.clone())
    }

    /// Checks the problems and languages that are new in a contest, and gives them their usual ids.
    pub(super) fn check_references(
        &self,
        caller: &Caller,
        old: Option<&Contest>,
        new: &mut Contest,
    ) -> Result<(), Refusal> {
        let ids = Vec::from_iter(new.problems.iter().map(|it| match old {
            Some(_) => self.resolve_for(&new.tenant, &it.id),
            None => self.listed_problem(new, &it.id),
        }));
        for (index, (listed, id)) in new.problems.iter_mut().zip(ids).enumerate() {
            if old.is_some_and(|old| old.has_problem(&listed.id)) {
                continue;
            }

            let is_kept = old.is_some_and(|it| {
                it.problem_entry(&id)
                    .is_some_and(|own| self.listed_problem(it, &own.id) == id)
            });
            if self.version_in_use(caller, &id).is_none()
                || !(is_kept || self.is_released(caller, &id))
            {
                let message = format!(
                    "problems[{index}].id: there is no problem {}, or it is private",
                    listed.id
                );
                return Err(drafts::DraftError::new(Code::UnknownProblem, message).into());
            }
            if listed
                .id
                .split_tenant_and_name()
                .is_some_and(|(owner, _)| owner == OPERATOR_TENANT)
            {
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
            match self.contest_language(name) {
                Some(id) => *name = id,
                None if old.is_some_and(|old| old.settings.languages.contains(name)) => {}
                None => {
                    let message = format!("languages: there is no language {name:?}");
                    return Err(drafts::DraftError::new(Code::UnknownLanguage, message).into());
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
