//! Takes the steps of [`Migration`] that need the service layer.
//!
//! Each gateway takes every step, once it has caught up. A step changes replicated data only
//! through the stream, so all gateways end equal.

use std::sync::Arc;

use cluster::cursor::Cursor;
use cluster::outbound::REPLY_CURSOR;
use store::Migration;
use store::records::{Records, without_hook};

use crate::{Refusal, Service, ServiceDependencies};
use supervision::jobs::{Job, Next, PassError, Schedule};

pub(crate) struct MigrationParts {
    records: Records,
    /// Held during a step.
    stepping: tokio::sync::Mutex<()>,
}

impl MigrationParts {
    pub(crate) fn new(parts: &ServiceDependencies) -> Self {
        Self {
            records: parts.records.clone(),
            stepping: Default::default(),
        }
    }
}

/// Takes all steps as soon as that is possible.
#[derive(Clone)]
pub struct MigrationsJob(pub Arc<Service>);

impl Job for MigrationsJob {
    fn schedule(&self) -> Schedule {
        Schedule::on_demand()
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let last = Migration::ALL[Migration::ALL.len() - 1];
        self.0.migrate_through(last).await?;
        Ok(Next::WhenWorkArrives)
    }
}

/// Records what this start has found: the problems of contests, and versions without a record.
#[derive(Clone)]
pub struct StartupRecordsJob(pub Arc<Service>);

impl Job for StartupRecordsJob {
    fn schedule(&self) -> Schedule {
        Schedule::on_demand()
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let (bound, taken, adopted) = tokio::join!(
            self.0.prepare_identities(),
            self.0.record_taken_problems(),
            self.0.adopt_versions(),
        );
        bound.and(taken).and(adopted)?;
        Ok(Next::WhenWorkArrives)
    }
}

impl Service {
    /// Takes the steps up to `last` that are not complete.
    pub async fn migrate_through(&self, last: Migration) -> Result<(), Refusal> {
        let store = self.migrations.records.store();
        let next = || Ok::<_, Refusal>(store.next_migration()?.filter(|step| *step <= last));
        while next()?.is_some() {
            let _only = self.migrations.stepping.lock().await;
            self.access().wait_for_cluster_changes().await?;
            let Some(step) = next()? else { break };
            without_hook(Box::pin(self.take_step(step))).await?;
            store.complete_migration(step).await?;
            store.faults().crash_point("migration.step");
            tracing::debug!(?step, "completed a migration");
        }
        Ok(())
    }

    async fn take_step(&self, step: Migration) -> Result<(), Refusal> {
        match step {
            // The store has taken it when it opened.
            Migration::SkippedMessages => Ok(()),
            Migration::ProblemIdentities => self.record_reused_problem_ids().await,
            Migration::ReplyCursor => store_reply_cursor(&self.migrations.records).await,
            Migration::ScoringRules => self.store_rules_of_submitted_problems().await,
            Migration::UpcomingContests
            | Migration::DerivedFullScores
            | Migration::RequiredFullScores => self.upgrade_scoring_of_upcoming_contests().await,
            Migration::UploadVisibilities => self.decide_visibility_of_uploads().await,
            Migration::DecisionHistory => self.record_decision_history().await,
            Migration::WebhookSecrets => self.webhooks().store_derived_secrets().await.map(drop),
            Migration::ErasureNotices => self.add_notices_of_earlier_erasures().await,
            Migration::ErasedText => {
                let store = self.migrations.records.store();
                Ok(store.note_text_of_stored_erasures().await?)
            }
        }
    }
}

async fn store_reply_cursor(records: &Records) -> Result<(), Refusal> {
    let key = REPLY_CURSOR.key([]);
    if let Some(position) = records.store().reply_position_in_rows()?
        && records.get(&key)?.is_none()
    {
        records.set(&key, &Cursor::starting_after(position)).await?;
    }
    Ok(())
}
