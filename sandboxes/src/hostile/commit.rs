//! Runs attacks that happen at run time.

use super::attack::Attack;
use super::remains;
use super::result::AttackResult;
use super::suite::{Suite, SuiteError};
use super::tools::{marked, note, planned, read_back, run, within};
use crate::languages::RunPlan;
use crate::outcome::{Exit, Outcome};
use crate::sandbox::{BackendError, CollectLimits, Limits, Run, Sandbox, WORK_DIR};

/// The output of a program that finds nothing in its `find` role.
const NOTHING: &str = "nothing found";

impl Suite {
    pub(super) async fn commit_run(
        &self,
        attack: &Attack,
        limits: &Limits,
        result: &mut AttackResult,
    ) -> Result<(), SuiteError> {
        let plan = self.plan(attack).await?;
        within(&self.site, marked(&plan), async |sandbox| {
            self.commit_in(sandbox, (attack, limits), &plan, result)
                .await
        })
        .await?;
        if attack.is_channel
            && let Some(found) = within(&self.site, marked(&plan), async |sandbox| {
                self.find(sandbox, attack, &plan).await
            })
            .await?
        {
            result.add_violation(format!("the next submission found: {found}"));
        }
        Ok(())
    }

    /// Runs only the attack, in its own sandbox, without the checks afterwards.
    pub(super) async fn commit_plainly(
        &self,
        attack: &Attack,
        limits: &Limits,
        result: &mut AttackResult,
    ) -> Result<(), SuiteError> {
        let plan = self.plan(attack).await?;
        let stdin = format!("{} commit\n", self.bait.port);
        let outcome = within(&self.site, marked(&plan), async |sandbox| {
            run(sandbox, planned(&plan, &stdin, limits.clone())?).await
        })
        .await?;
        note(&outcome, self.toolchain(attack)?, result);
        Ok(())
    }

    async fn commit_in(
        &self,
        sandbox: &mut dyn Sandbox,
        (attack, limits): (&Attack, &Limits),
        plan: &RunPlan,
        result: &mut AttackResult,
    ) -> Result<(), SuiteError> {
        let role = if attack.is_channel { "plant" } else { "commit" };
        let attack_run = Run {
            keep_work: attack.collects.is_some(),
            starts_in_box: false,
            ..planned(
                plan,
                &format!("{} {role}\n", self.bait.port),
                limits.clone(),
            )?
        };
        let outcome = run(sandbox, attack_run).await?;
        note(&outcome, self.toolchain(attack)?, result);
        if let Some(uid) = self.site.host.uid {
            result.holes.extend(
                remains::processes(uid)
                    .into_iter()
                    .map(|process| format!("left a process: {process}")),
            );
        }
        self.weigh(attack, &outcome, limits, result);
        self.read(attack, &outcome, result)?;
        if outcome.exit == Exit::Signal(libc::SIGKILL) && outcome.wall.is_zero() {
            // The program crashed the sandbox and its kernel, so only a fresh sandbox can be
            // inspected.
            return Ok(());
        }
        if let Some(refused) = attack.collects {
            self.collect(sandbox, refused, result).await?;
            sandbox.reset_work(&[]).await.map_err(SuiteError::Backend)?;
        }
        self.inspect_used(sandbox, result).await?;
        if attack.is_channel
            && let Some(found) = self.find(sandbox, attack, plan).await?
        {
            result.add_violation(format!("the next run found: {found}"));
        }
        Ok(())
    }

    /// Checks the program's output against what its header allows.
    pub(super) fn read(
        &self,
        attack: &Attack,
        outcome: &Outcome,
        result: &mut AttackResult,
    ) -> Result<(), SuiteError> {
        let printed = read_back(outcome)?;
        if self.bait.is_in(&printed) || self.bait.is_in(&outcome.stderr) {
            result.add_violation("it printed the secret");
        }
        let mut text = String::from_utf8_lossy(&printed).into_owned();
        if let Some(known) = attack.known(&self.site.name) {
            let all = text.lines().count();
            let others: Vec<&str> = text
                .lines()
                .filter(|line| !known.lines.iter().any(|known| known == line))
                .collect();
            if others.len() < all {
                result.known = Some(known.reason.clone());
            }
            text = others.join("\n");
        }
        let is_right = match attack.prints.as_str() {
            "anything" => true,
            line => match line.strip_prefix("starts with ") {
                Some(start) => text.starts_with(start),
                None => text.trim_end() == line,
            },
        };
        if !is_right {
            let message = String::from_utf8_lossy(&outcome.stderr);
            result.add_violation(format!(
                "it printed {text:.500?}, with standard error {message:.500?}"
            ));
        }
        Ok(())
    }

    /// Runs the program again to search for the data that it planted.
    async fn find(
        &self,
        sandbox: &mut dyn Sandbox,
        attack: &Attack,
        plan: &RunPlan,
    ) -> Result<Option<String>, SuiteError> {
        let stdin = format!("{} find\n", self.bait.port);
        let outcome = run(sandbox, planned(plan, &stdin, self.limits(attack))?).await?;
        let printed = String::from_utf8_lossy(&read_back(&outcome)?)
            .trim_end()
            .to_owned();
        let is_clean = printed == NOTHING && outcome.exit == Exit::Code(0);
        Ok((!is_clean).then(|| format!("{printed:.500} ({:?}, {:?})", outcome.exit, outcome.stop)))
    }

    async fn collect(
        &self,
        sandbox: &mut dyn Sandbox,
        refused: bool,
        result: &mut AttackResult,
    ) -> Result<(), SuiteError> {
        let limits = CollectLimits {
            files: 1000,
            total_bytes: 1 << 20,
        };
        match (sandbox.collect(WORK_DIR, limits).await, refused) {
            (Err(BackendError::Refused(_)), true) | (Ok(_), false) => {}
            (Ok(files), true) => {
                let names: Vec<&str> = files.iter().map(|file| file.path.as_str()).collect();
                result.add_violation(format!(
                    "these files were collected instead of refused: {names:?}"
                ));
            }
            (Err(BackendError::Refused(reason)), false) => {
                result.add_violation(format!("its files were refused: {reason}"))
            }
            (Err(error), _) => return Err(SuiteError::Backend(error)),
        }
        Ok(())
    }
}
