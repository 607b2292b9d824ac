//! Moves upcoming contests to the newest scoring rules, once all gateways have them. A contest that
//! has started keeps its version until an organiser changes it.

use std::time::Duration;

use contests::{Contest, Phase, Settings};

use super::views::ContestForm;
use crate::{Caller, Refusal, Service};

const INTERVAL: Duration = Duration::from_secs(5);

impl Service {
    /// Upgrades the upcoming contests. In a cluster it never returns, because an older gateway can
    /// join and create more.
    pub async fn upgrade_scoring_of_upcoming_contests(&self) {
        loop {
            match self.upgrade_upcoming().await {
                Ok(()) if !self.is_replica() => return,
                Ok(()) => {}
                Err(error) => tracing::debug!(%error, "the scoring rules are not upgraded yet"),
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    async fn upgrade_upcoming(&self) -> Result<(), Refusal> {
        let is_due = |it: &Contest| {
            it.settings.scoring_version < Settings::SCORING_VERSION
                && it.phase(self.now()) == Phase::Before
        };
        let all = self.contests.registry.current();
        let server = Caller::local_operator("server");
        for contest in Vec::from_iter(all.by_id.values().filter(|it| is_due(it))) {
            self.check_scoring_support(Settings::SCORING_VERSION)?;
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
