//! Spreads the [deletion of compiled programs](CompiledProgramEraser) through announcements,
//! because judgehosts cannot read the stream.

use std::sync::Arc;
use std::time::Duration;

use actors::compile_cache::CompiledProgramEraser;
use store::retention::policy::Period;
use tokio::sync::Notify;

use crate::gateway::Members;
use crate::rules::presence::Role;
use supervision::jobs::{Job, Next, PassError, Schedule};

/// Interval between looks at the announcements.
const INTERVAL: Duration = Duration::from_millis(250);

/// Returns the rounds that the live members with a role announce.
#[must_use]
pub fn announced_erasure_rounds(members: &Members, role: Role) -> Vec<i64> {
    let mut all = Vec::new();
    members.for_each_member(|member| {
        let round = member.state.status.erasure_round;
        all.extend(round.filter(|_| member.role == role));
    });
    all
}

/// Returns the shortest retention period that a live gateway announces.
#[must_use]
pub fn shortest_retention(members: &Members) -> Option<Period> {
    let mut all = Vec::<Period>::new();
    members.for_each_member(|member| {
        let period = member.state.status.keep_programs.as_ref();
        let period = period.filter(|_| member.role == Role::Gateway);
        all.extend(period.and_then(|text| text.parse::<Period>().ok()));
    });
    all.into_iter().min()
}

/// Follows the highest round of the gateways, and announces each change.
#[derive(Clone)]
pub struct ErasedProgramsJob {
    programs: Arc<CompiledProgramEraser>,
    members: Arc<Members>,
    announce: Arc<Notify>,
    announced_round: i64,
}

impl ErasedProgramsJob {
    /// `announce` makes this process announce itself.
    pub fn new(
        programs: Arc<CompiledProgramEraser>,
        members: Arc<Members>,
        announce: Arc<Notify>,
    ) -> Self {
        Self {
            announced_round: programs.last_erasure_round(),
            programs,
            members,
            announce,
        }
    }
}

impl Job for ErasedProgramsJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let rounds = announced_erasure_rounds(&self.members, Role::Gateway);
        let highest = rounds.into_iter().max().unwrap_or(0);
        let erased = self.programs.erase_for_round(highest).await;
        erased.map_err(|error| PassError::in_step("delete compiled programs", &error))?;
        let round = self.programs.last_erasure_round();
        if std::mem::replace(&mut self.announced_round, round) != round {
            self.announce.notify_one();
        }
        Ok(Next::Interval)
    }
}
