//! Checks submissions that select their testcases: the samples only, or all for the jury.

use cluster::gateway::TESTCASE_SELECTION;
use judging::codes::Code;
use judging::drafts;
use judging::packages::ProblemPackage;

use crate::{Refusal, Service};

/// Checks that a samples-only submission has something to be judged on.
pub(crate) fn check_samples(package: &ProblemPackage, args: Option<&str>) -> Result<(), Refusal> {
    let checked = match (args, &package.function) {
        (None, _) => Ok(()),
        (Some(args), Some(signature)) => signature.check_arguments(args.as_bytes()),
        (Some(_), None) => Err("args is only for function problems".to_owned()),
    };
    checked.map_err(|why| drafts::DraftError::new(Code::InvalidRequest, why).at("/args"))?;
    if package.samples().next().is_some() {
        return Ok(());
    }
    let refusal = drafts::DraftError::new(Code::InvalidRequest, "this problem has no samples");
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
}
