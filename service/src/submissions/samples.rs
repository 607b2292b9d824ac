//! Checks submissions that select their testcases: the samples only, or all for the jury.

use std::time::Duration;

use cluster::gateway::TESTCASE_SELECTION;
use judging::drafts::{self, Code};
use judging::packages::ProblemPackage;

use crate::{Refusal, Service};

/// How long a request waits for a gateway that has just started to hear from all members.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(4);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Checks that a samples-only submission has something to be judged on.
pub(crate) fn check_samples(package: &ProblemPackage) -> Result<(), Refusal> {
    if package.samples().next().is_some() {
        return Ok(());
    }
    let refusal = drafts::Refusal::new(Code::InvalidRequest, "this problem has no samples");
    Err(refusal.at("/samplesOnly").into())
}

impl Service {
    /// Checks that all members of the cluster honour a selection of testcases. An older one would
    /// judge a samples-only submission on the secret data.
    pub(crate) async fn check_testcase_selection(&self) -> Result<(), Refusal> {
        let older = self.member_lacking(TESTCASE_SELECTION).await?;
        older.map_or(Ok(()), |member| {
            Err(Refusal::UpgradeUnfinished(format!(
                "{member} cannot judge only the samples or all testcases: upgrade it or stop it"
            )))
        })
    }

    /// Names a member of the cluster that does not announce an ability, if there is one.
    pub(crate) async fn member_lacking(&self, ability: &str) -> Result<Option<String>, Refusal> {
        let Some(members) = &self.parts.availability.members else {
            return Ok(None);
        };
        let known = tokio::time::timeout(MEMBERS_TIMEOUT, async {
            while !members.are_known() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        });
        known.await.map_err(|_| Refusal::Behind)?;
        let mut older = None;
        members.each(|member| {
            if !member.state.reads.iter().any(|it| it == ability) {
                older = Some(format!("{:?}", member.role).to_lowercase() + " " + member.name);
            }
        });
        Ok(older)
    }
}
