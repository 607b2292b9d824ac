//! Moves upcoming contests to the newest scoring rules. A contest that has started keeps its
//! version until an organiser changes it.

use contests::{Contest, Phase, Settings};

use super::views::ContestForm;
use crate::{Caller, Refusal, Service};

impl Service {
    pub(crate) async fn upgrade_scoring_of_upcoming_contests(&self) -> Result<(), Refusal> {
        let is_due = |it: &Contest| {
            it.settings.scoring_version < Settings::SCORING_VERSION
                && it.phase(self.now()) == Phase::Before
        };
        let all = self.contests.registry.current();
        let server = Caller::local_operator("server");
        for contest in Vec::from_iter(all.by_id.values().filter(|it| is_due(it))) {
            let form = ContestForm { summary: true };
            let mut edit = self.begin_edit(&server, &contest.id, form, &[]).await?;
            if is_due(&edit.old) {
                edit.new.settings.scoring_version = Settings::SCORING_VERSION;
                self.finish_edit(&server, edit, "edit").await?;
            }
        }
        Ok(())
    }
}
