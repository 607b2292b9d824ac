//! Runs interactive attacks against a benign partner that responds to each line.

use std::sync::Arc;
use std::time::Duration;

use super::attack::Attack;
use super::result::AttackResult;
use super::suite::{Suite, SuiteError};
use super::tools::{host, marked, note, planned, within};
use crate::interaction::{Interaction, LiveRunStatus, Pipe};
use crate::languages::RunPlan;
use crate::outcome::Exit;
use crate::sandbox::{Limits, Run, Sandbox};

/// How much higher the partner's time limits are than the attack's.
const PARTNER_EXTRA_TIME: Duration = Duration::from_secs(5);

pub(super) async fn commit(
    suite: &Suite,
    attack: &Attack,
    limits: &Limits,
    result: &mut AttackResult,
) -> Result<(), SuiteError> {
    let plan = suite.plan(attack).await?;
    let partner = suite.partner.place.clone();
    within(&suite.site, marked(&plan), async |theirs| {
        within(&suite.site, partner, async |ours| {
            interact(suite, (attack, limits), &plan, [theirs, ours], result).await
        })
        .await
    })
    .await
}

async fn interact(
    suite: &Suite,
    (attack, limits): (&Attack, &Limits),
    plan: &RunPlan,
    [theirs, ours]: [&mut dyn Sandbox; 2],
    result: &mut AttackResult,
) -> Result<(), SuiteError> {
    let (first, mut second) = pair(plan, &suite.partner, limits)?;
    // The attack must time out first, so that the partner sees it end.
    second.limits.wall += PARTNER_EXTRA_TIME;
    second.limits.cpu += PARTNER_EXTRA_TIME;
    second.limits.output_bytes = u64::MAX / 2;
    theirs.start(first).await.map_err(SuiteError::Backend)?;
    ours.start(second).await.map_err(SuiteError::Backend)?;
    let (attack_ended, partner_ended) = tokio::join!(theirs.finish(), ours.finish());
    let outcome = attack_ended.map_err(SuiteError::Backend)?;
    let partner = partner_ended.map_err(SuiteError::Backend)?;
    note(&outcome, suite.toolchain(attack)?, result);
    suite.weigh(attack, &outcome, limits, result);
    // The partner may reach the end of the interaction or time out waiting for it. It must not die
    // of anything else.
    let fair = matches!((partner.exit, partner.stop), (Exit::Code(0 | 3), None))
        || partner.exit == Exit::Signal(libc::SIGPIPE);
    if !fair {
        result.add_violation(format!(
            "its benign partner ended with {:?} {:?}",
            partner.exit, partner.stop
        ));
    }
    suite.inspect_used(theirs, result).await
}

/// Returns two runs whose standard streams are connected to each other.
pub(super) fn pair(
    attack: &RunPlan,
    partner: &RunPlan,
    limits: &Limits,
) -> Result<(Run, Run), SuiteError> {
    let pipe = || Pipe::new().map_err(host("create a pipe"));
    let there = pipe()?;
    let back = pipe()?;
    let half = |plan: &RunPlan, input: &Pipe, output: &Pipe| -> Result<Run, SuiteError> {
        Ok(Run {
            stdin: Some(Arc::clone(&input.reader)),
            interaction: Some(Interaction {
                fifos: Vec::new(),
                stdout: Arc::clone(&output.writer),
                meter: Arc::new(LiveRunStatus::default()),
            }),
            ..planned(plan, "", limits.clone())?
        })
    };
    Ok((half(attack, &back, &there)?, half(partner, &there, &back)?))
}
