//! Determines which program of an interaction decides the verdict. The precedence follows the
//! reference implementations: a validator that failed, then a validator that rejected before it
//! could notice the submission's end, then a failure of the submission, and last the validator's
//! decision.

use judging::rules::RunVerdict;
use judging::validators::Decision;

/// The program that determines the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DecidingProgram {
    /// The validator's decision.
    Validator,
    /// How the submission ended.
    Submission,
}

/// Determines which program decides. `failed` is the submission's verdict if its run failed.
pub(super) fn who_decides(
    validator: &Decision,
    validator_first: bool,
    failed: Option<&RunVerdict>,
) -> DecidingProgram {
    match (validator, failed) {
        (Decision::JudgeError(_), _) | (_, None) => DecidingProgram::Validator,
        // The validator's exit may have caused the submission's failure, through a broken pipe or a
        // missing response.
        (Decision::Reject, Some(_)) if validator_first => DecidingProgram::Validator,
        (Decision::Accept | Decision::Reject, Some(_)) => DecidingProgram::Submission,
    }
}

#[cfg(test)]
mod tests {
    use judging::rules::Cause;
    use judging::verdicts::Verdict;

    use super::*;

    fn check(validator: &Decision, validator_first: bool, fails: bool, expected: DecidingProgram) {
        let failed = RunVerdict {
            verdict: Verdict::Tle,
            cause: Cause::CpuTime,
            message: String::new(),
        };
        let decides = who_decides(validator, validator_first, fails.then_some(&failed));
        assert_eq!(
            decides, expected,
            "{validator:?} first: {validator_first}, fails: {fails}"
        );
    }

    #[test]
    fn exit_order_and_validator_result_select_who_decides_the_verdict() {
        let error = Decision::JudgeError("exited with code 1".to_owned());
        for first in [false, true] {
            check(&error, first, true, DecidingProgram::Validator);
            check(&error, first, false, DecidingProgram::Validator);
            check(&Decision::Accept, first, false, DecidingProgram::Validator);
            check(&Decision::Accept, first, true, DecidingProgram::Submission);
            check(&Decision::Reject, first, false, DecidingProgram::Validator);
        }
        check(&Decision::Reject, true, true, DecidingProgram::Validator);
        check(&Decision::Reject, false, true, DecidingProgram::Submission);
    }
}
