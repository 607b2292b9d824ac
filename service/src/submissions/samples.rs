//! Checks submissions that select their testcases: the samples only, or all for the jury.

use judging::codes::Code;
use judging::drafts;
use judging::packages::ProblemPackage;

use crate::Refusal;

/// Checks that a samples-only submission has something to be judged on.
pub(crate) fn check_samples(package: &ProblemPackage, args: Option<&str>) -> Result<(), Refusal> {
    let checked = match (args, &package.function) {
        (None, _) => Ok(()),
        (Some(args), Some(signature)) => signature.check_arguments(args.as_bytes()),
        (Some(_), None) => Err("args is only for function problems".to_owned()),
    };
    checked
        .map_err(|why| drafts::DraftError::new(Code::InvalidRequest, why).with_pointer("/args"))?;
    if package.sample_indexes().next().is_some() {
        return Ok(());
    }
    let refusal = drafts::DraftError::new(Code::InvalidRequest, "this problem has no samples");
    Err(refusal.with_pointer("/samplesOnly").into())
}
