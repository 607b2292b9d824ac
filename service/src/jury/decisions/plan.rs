//! A decision that is checked and ready to be committed, or to be previewed.

use std::sync::Arc;

use contests::scoreboards::ScoreboardEvent;
use judging::amendments::{Action, Amendment};
use judging::ids::ContestId;
use store::records::Transaction;

use crate::contests::previews::{ContestPreview, UNKNOWN_EFFECT};
use crate::jury::views::decisions::DecisionView;
use crate::{Caller, Refusal, Scope, Service};

pub(super) struct Plan {
    /// `None` if an earlier request has made the decision.
    pub(super) tx: Option<Transaction>,
    pub(super) view: DecisionView,
    /// What the transaction does to the scoreboard. Without one, what would take the decision back.
    pub(super) changes: Vec<ScoreboardEvent>,
    /// The amendment in the transaction. The store drops it if its submission is gone by then.
    pub(super) amendment: Option<Amendment>,
}

impl Plan {
    pub(super) fn new(
        tx: Option<Transaction>,
        view: DecisionView,
        changes: Vec<ScoreboardEvent>,
    ) -> Self {
        Self {
            tx,
            view,
            changes,
            amendment: None,
        }
    }
}

/// Returns an amendment that would undo a decision.
pub(super) fn reversal(of: &Amendment) -> Amendment {
    Amendment {
        id: format!("{}.undo", of.id),
        action: Action::Undo { of: of.id.clone() },
        ..of.clone()
    }
}

impl Service {
    pub(super) async fn carry_out(
        &self,
        caller: &Caller,
        plan: Plan,
    ) -> Result<DecisionView, Refusal> {
        let effects = self
            .effects(caller, &plan.view, plan.changes, plan.tx.is_none())
            .await;
        let warnings = effects.map_or_else(|_| vec![UNKNOWN_EFFECT.to_owned()], |it| it.warnings);
        if let Some(tx) = plan.tx {
            tx.commit().await?;
        }
        if let Some(new) = plan.amendment
            && self
                .jury
                .store
                .amendments(new.submission)?
                .iter()
                .all(|it| it.id != new.id)
        {
            return Err(Refusal::Unconfirmed);
        }
        Ok(DecisionView {
            warnings,
            ..plan.view
        })
    }

    pub(super) async fn preview_plan(
        &self,
        caller: &Caller,
        contest: &ContestId,
        plan: Plan,
    ) -> Result<ContestPreview, Refusal> {
        drop(plan.tx);
        self.staffed(caller, contest, Scope::Judge)?;
        if plan.view.contest.as_ref() != Some(&contest.0) {
            return Err(Refusal::invalid("the decision is not about this contest"));
        }
        self.effects(caller, &plan.view, plan.changes, false).await
    }

    async fn effects(
        &self,
        caller: &Caller,
        view: &DecisionView,
        changes: Vec<ScoreboardEvent>,
        is_reversal: bool,
    ) -> Result<ContestPreview, Refusal> {
        let contest = view
            .contest
            .as_deref()
            .and_then(|id| self.find_contest(&id.into()));
        let may_read = caller.require_scope(Scope::Read).is_ok();
        let Some(contest) =
            contest.filter(|it| may_read && caller.is_staff_of(it) && !changes.is_empty())
        else {
            return Ok(ContestPreview::default());
        };
        let mut rows = self
            .rows_around([Arc::clone(&contest), Arc::clone(&contest)], changes)
            .await?;
        if is_reversal {
            rows.reverse();
        }
        Ok(ContestPreview::between(&contest.id, &rows))
    }
}
