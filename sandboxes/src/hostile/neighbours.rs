//! Runs an attack in two sandboxes at once, where the copies try to signal each other.
//!
//! The sandboxes share a slot, and therefore a user and a root. The copies take turns through their
//! standard streams, and report on standard error whatever else reaches them.

use super::attack::Attack;
use super::interaction::pair;
use super::result::AttackResult;
use super::suite::{Suite, SuiteError};
use super::tools::{marked, note, run, within};
use crate::outcome::Exit;
use crate::sandbox::Limits;

pub(super) async fn commit(
    suite: &Suite,
    attack: &Attack,
    limits: &Limits,
    result: &mut AttackResult,
) -> Result<(), SuiteError> {
    let plan = suite.plan(attack).await?;
    let (mut planting, mut finding) = pair(&plan, &plan, limits)?;
    planting.args.push("plant".to_owned());
    finding.args.push("find".to_owned());
    let outcomes = within(&suite.site, marked(&plan), async |one| {
        within(&suite.site, marked(&plan), async |other| {
            let (planted, found) = tokio::join!(run(one, planting), run(other, finding));
            Ok([planted?, found?])
        })
        .await
    })
    .await?;
    for outcome in &outcomes {
        note(outcome, suite.toolchain(attack)?, result);
        let report = String::from_utf8_lossy(&outcome.stderr);
        if outcome.exit != Exit::Code(0) || report.trim_end() != attack.prints {
            result.add_violation(format!(
                "a copy ended with {:?} and reported {report:.500?}",
                outcome.exit
            ));
        }
    }
    Ok(())
}
