//! Says what a correction would change. A preview takes the same steps as the correction, and
//! drops the transaction. The correction itself reports the same differences as warnings.

mod views;

use std::sync::Arc;

use actors::scoreboard::Boards;
use contests::scoreboards::{Row, ScoreboardEvent};
use contests::{Contest, ContestBody, ScheduleAction, TeamBody};
use judging::ids::{ContestId, TeamId};
use judging::times::parse_human_duration;
use serde::Deserialize;
use utoipa::ToSchema;

pub use self::views::{ClockChange, ClockSpan, ContestPreview, TeamResult};
pub(super) use self::views::{name_and_id, warning};
use super::aggregates::Part;
use super::editing::Editing;
use super::views::ContestForm;
use crate::jury::views::decisions::DecisionBody;
use crate::{Caller, Refusal, Scope, Service};

/// A correction goes ahead without its scoreboard, because it may be what repairs that.
pub(crate) const UNKNOWN_EFFECT: &str =
    "the scoreboard is unavailable, so the effect on results is unknown";

/// One correction. Exactly one field is required, apart from `by`.
#[derive(Default, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PreviewBody {
    /// An edit of the contest.
    contest: Option<ContestBody>,
    /// An edit of the team with this `id`.
    team: Option<TeamBody>,
    /// A team to add.
    add_team: Option<TeamBody>,
    /// The id of a team to remove.
    remove_team: Option<String>,
    /// The name of an action, such as `extend`, `end` or `reopen`.
    action: Option<String>,
    /// The length for `extend`.
    by: Option<String>,
    /// A decision of the jury.
    decision: Option<DecisionBody>,
    /// The id of a decision to undo.
    undo: Option<String>,
}

impl PreviewBody {
    fn check(&self) -> Result<(), Refusal> {
        let given = [
            self.contest.is_some(),
            self.team.is_some(),
            self.add_team.is_some(),
            self.remove_team.is_some(),
            self.action.is_some(),
            self.decision.is_some(),
            self.undo.is_some(),
        ];
        if given.into_iter().filter(|it| *it).count() != 1 {
            return Err(Refusal::invalid(
                "give one of contest, team, addTeam, removeTeam, action, decision and undo",
            ));
        }
        let is_valid = match self.action.as_deref() {
            Some("extend") => self.by.as_deref().and_then(parse_human_duration).is_some(),
            _ => self.by.is_none(),
        };
        is_valid.ok_or_else(|| {
            Refusal::invalid("by belongs to the action extend, and must be like 15m")
        })
    }
}

impl Service {
    /// Lists whose results and clocks a correction would change. It is refused like the correction,
    /// and also unless the caller may read results.
    pub async fn preview_correction(
        &self,
        caller: &Caller,
        id: &ContestId,
        body: PreviewBody,
    ) -> Result<ContestPreview, Refusal> {
        self.visible_contest(caller, id)?;
        caller.require_scope(Scope::Read)?;
        body.check()?;
        if let Some(decision) = &body.decision {
            return self.preview_decision(caller, id, decision).await;
        }
        if let Some(decision) = &body.undo {
            return self.preview_undo(caller, id, decision).await;
        }
        let mut edit = self.plan_correction(caller, id, body).await?;
        self.complete_edit(caller, &mut edit).await?;
        drop(edit.tx);
        let (old, new) = (edit.old, Arc::new(edit.new));
        let rows = self
            .rows_around([Arc::clone(&old), Arc::clone(&new)], Vec::new())
            .await?;
        Ok(ContestPreview {
            clocks: views::clock_changes(&old, &new, |_| true),
            warnings: edit.warnings,
            ..ContestPreview::between(id, &rows)
        })
    }

    async fn plan_correction(
        &self,
        caller: &Caller,
        id: &ContestId,
        body: PreviewBody,
    ) -> Result<Editing, Refusal> {
        let form = ContestForm::WITH_TEAMS;
        if let Some(contest) = &body.contest {
            return self.plan_edit(caller, id, form, contest).await;
        }
        if let Some(name) = &body.action {
            let action =
                ScheduleAction::from_name(name, body.by.as_deref().and_then(parse_human_duration));
            let action = action.ok_or_else(|| Refusal::invalid("there is no such action"))?;
            return self.plan_action(caller, id, form, action).await;
        }
        let mut edit = self.begin_edit(caller, id, form, &[Part::Teams]).await?;
        if let Some(team) = &body.team {
            let id = team
                .id
                .clone()
                .ok_or_else(|| Refusal::invalid("team.id is missing"))?;
            edit.edit_team(&TeamId(id), team)?;
        } else if let Some(team) = &body.add_team {
            edit.add_team(team)?;
        } else if let Some(team) = body.remove_team {
            edit.remove_team(&TeamId(team))?;
        }
        Ok(edit)
    }

    /// Returns the jury's rows under the first version of a contest, and under the second one after
    /// `changes`.
    pub(crate) async fn rows_around(
        &self,
        versions: [Arc<Contest>; 2],
        changes: Vec<ScoreboardEvent>,
    ) -> Result<[Vec<Row>; 2], Refusal> {
        let boards = Arc::clone(&self.contests.boards);
        let id = versions[0].id.clone();
        let rows = self.blocking(move |_| Ok(rows_around(&boards, versions, &changes)));
        rows.await?.ok_or_else(|| self.no_board(&id))
    }
}

/// Says whose personal clocks an edit changes, and whose results if the caller may read them.
/// Blocks.
pub(super) fn edit_warnings(
    boards: &Boards,
    caller: &Caller,
    old: &Contest,
    new: &Contest,
) -> Vec<String> {
    let results = || {
        if caller.require_scope(Scope::Read).is_err()
            || !old.may_score_differently(new)
            || !boards.with_scoreboard(&old.id, |it| it.inputs().is_affected_by_edit(old, new))?
        {
            return Some(Vec::new());
        }
        let rows = rows_around(boards, [old, new].map(|it| Arc::new(it.clone())), &[])?;
        Some(ContestPreview::between(&old.id, &rows).warnings)
    };
    let mut all = results().unwrap_or_else(|| vec![UNKNOWN_EFFECT.to_owned()]);
    all.extend(views::clock_warning(old, new));
    all
}

fn rows_around(
    boards: &Boards,
    [old, new]: [Arc<Contest>; 2],
    changes: &[ScoreboardEvent],
) -> Option<[Vec<Row>; 2]> {
    let history = boards.with_scoreboard(&old.id, |it| it.inputs().clone())?;
    Some([
        history.clone().rows_after_changes(old, &[]),
        history.rows_after_changes(new, changes),
    ])
}
