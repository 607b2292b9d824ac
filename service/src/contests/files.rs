//! Stores the changes of this server's contest files, so that every gateway has them.

use std::sync::Arc;

use judging::ids::ContestId;
use judging::records::Aggregate;
use store::records::without_hook;

use super::aggregates::Part;
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::{Caller, Refusal, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// Stores the changes of all files after the start.
#[derive(Clone)]
pub struct ContestFilesJob(pub Arc<Service>);

impl Job for ContestFilesJob {
    fn schedule(&self) -> Schedule {
        Schedule::on_demand()
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let service = &self.0;
        let registry = &service.contests.registry;
        let mut result = Ok(());
        // One file that cannot be stored must not hold up the others.
        for id in registry.contests_with_unstored_file_changes() {
            service.access().wait_for_cluster_changes().await?;
            let stored = service.store_file(&id).await;
            let step = format!("store the file of the contest {id}");
            result = result.and(stored.map_err(|error| PassError::in_step(&step, &error)));
        }
        result?;
        match registry.contests_with_unstored_file_changes().is_empty() {
            true => Ok(Next::WhenWorkArrives),
            false => Ok(Next::Interval),
        }
    }
}

impl Service {
    /// Stores the changes of one contest's file, if there are any.
    pub(super) async fn store_file(&self, id: &ContestId) -> Result<(), Refusal> {
        let registry = &self.contests.registry;
        if registry.writes_for_contest_file_changes(id)?.is_none() {
            return Ok(());
        }
        retrying(|| async {
            let aggregates = [Aggregate::contest(id), Part::Teams.of(id)];
            let mut tx = self.contests.records.begin(aggregates).await?;
            let Some(steps) = registry.writes_for_contest_file_changes(id)? else {
                return Ok(());
            };
            let detail = match registry.files().valid.get(id) {
                Some(file) => format!("applied the version {:.12}", file.hash()),
                None => "the file was removed".to_owned(),
            };
            let server = Caller::local_operator("server");
            audit::add(&mut tx, &server, Subject::Contest(id), "file", &detail);
            for step in steps {
                tx.write_all(step);
            }
            let all = registry.current();
            let states = [all.superseded.get(id), all.get(id), all.withheld.get(id)];
            self.write_taken_problems(&mut tx, states.into_iter().flatten().map(Arc::as_ref))?;
            drop(all);
            without_hook(tx.commit()).await?;
            // This marks the file as stored.
            registry.writes_for_contest_file_changes(id)?;
            Ok(())
        })
        .await
    }
}
