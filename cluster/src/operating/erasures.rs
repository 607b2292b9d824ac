//! Spreads the [deletion of compiled programs](CompiledProgramEraser) through announcements,
//! because judgehosts cannot read the stream.

use std::sync::Arc;
use std::time::Duration;

use actors::compile_cache::CompiledProgramEraser;
use store::retention::policy::Period;
use tokio::sync::Notify;

use crate::gateway::Members;
use crate::rules::presence::Role;

/// Interval between looks at the announcements.
const INTERVAL: Duration = Duration::from_millis(250);
const RETRY_DELAY: Duration = Duration::from_secs(10);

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

/// Follows the highest round of the gateways, and announces each change. Runs forever.
pub async fn delete_compiled_programs_after_erasures(
    programs: Arc<CompiledProgramEraser>,
    members: Arc<Members>,
    announce: Arc<Notify>,
) {
    let mut announced = programs.last_erasure_round();
    loop {
        let highest = announced_erasure_rounds(&members, Role::Gateway)
            .into_iter()
            .max();
        if let Err(error) = programs.erase_for_round(highest.unwrap_or(0)).await {
            tracing::warn!(%error, "failed to delete compiled programs after an erasure; retrying");
            tokio::time::sleep(RETRY_DELAY).await;
        }
        if std::mem::replace(&mut announced, programs.last_erasure_round()) != announced {
            announce.notify_one();
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
