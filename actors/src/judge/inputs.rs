//! Runs input validators (legacy and 2025-09, "Input validators"). Each one must accept every
//! input. This is part of verifying a package, not of judging.

use std::sync::Arc;

use judging::checkers::TestlibRole;
use judging::evidence::{Evidence, Exit};
use judging::packages::{FUNCTION_SPEC_FILE, ProblemPackage, Testcase};
use judging::validators::ACCEPT_CODE;
use sandboxes::excerpt::excerpt;
use sandboxes::outcome::Outcome;
use sandboxes::sandbox::{BackendError, Sandbox, format_error_chain};

use super::environment::JudgeEnvironment;
use super::errors::{AttemptError, JudgingFailure};
use super::evidence::evidence;
use super::function::sized;
use super::jury::{self, JuryProgram};
use super::prepared::input_files;
use super::repeats::run_jury_program;
use crate::pool::{SlotLease, Urgency};
use crate::sandbox::SandboxHandle;

/// How much of a validator's output is kept.
const OUTPUT_BYTES: u64 = 4 << 10;

/// An input that an input validator does not accept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadInput {
    /// The testcase: `secret/group1/03`.
    pub testcase: String,
    /// The input validator.
    pub validator: String,
    /// How the validator ended, and its output.
    pub reason: String,
}

/// An input validator that could not be run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SkippedInputValidator {
    /// The input validator.
    pub validator: String,
    /// Why it could not be run.
    pub reason: String,
}

/// What the input validators of a package found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InputReport {
    /// Inputs that a validator does not accept.
    pub rejected: Vec<BadInput>,
    /// Validators that could not be run.
    pub not_run: Vec<SkippedInputValidator>,
}

/// Runs every input validator of `package` on every input. Each validator leases a slot when no
/// submission needs one.
///
/// # Errors
/// If sandboxes fail or a file cannot be read.
pub async fn check_inputs(
    env: &JudgeEnvironment,
    package: &ProblemPackage,
) -> Result<InputReport, String> {
    let mut report = InputReport::default();
    check_signature(package, &mut report.rejected).await?;
    for name in &package.unsupported_input_validators {
        report.not_run.push(SkippedInputValidator {
            validator: name.clone(),
            reason: "checktestdata and VIVA scripts are not supported".to_owned(),
        });
    }
    for source in &package.input_validators {
        let lease = env
            .pools
            .internal_work_pool()
            .lease(Urgency::Background)
            .await;
        let lease = lease.map_err(|closed| closed.to_string())?;
        let checked = match jury::program(env, package, "the input validator", source, &lease).await
        {
            Ok(program) => check_with(env, package, &program, &lease, &mut report.rejected).await,
            Err(trouble) => Err(trouble),
        };
        match checked {
            Ok(()) => {}
            Err(JudgingFailure::Attempt(error)) => return Err(error.to_string()),
            Err(JudgingFailure::Permanent(reason)) => report.not_run.push(SkippedInputValidator {
                validator: source.name.clone(),
                reason,
            }),
        }
    }
    Ok(report)
}

/// Checks the testcases of a function problem against its signature.
async fn check_signature(
    package: &ProblemPackage,
    found: &mut Vec<BadInput>,
) -> Result<(), String> {
    for testcase in &package.testcases {
        let Some(check) = package.signature_check_for(testcase) else {
            continue;
        };
        let bytes = testcase.input_bytes + testcase.answer_bytes;
        let checked = sized(bytes, move || check.run()).await;
        if let Err(error) = checked.map_err(|error| error.to_string())? {
            found.push(BadInput {
                testcase: testcase.name.clone(),
                validator: FUNCTION_SPEC_FILE.to_owned(),
                reason: format!("rejects {}", format_error_chain(&error)),
            });
        }
    }
    Ok(())
}

async fn check_with(
    env: &JudgeEnvironment,
    package: &ProblemPackage,
    validator: &JuryProgram,
    lease: &SlotLease,
    found: &mut Vec<BadInput>,
) -> Result<(), JudgingFailure> {
    let backend = |error| JudgingFailure::Attempt(AttemptError::Backend(error));
    let memory = lease
        .pool()
        .memory_of(&[validator.limits.memory_bytes], false);
    let _memory = lease.reserve_memory(memory).await;
    let mut sandbox = lease.sandbox().await.map_err(backend)?;
    let files = validator.program.files();
    if !files.is_empty() {
        sandbox.place(files).await.map_err(backend)?;
    }
    for (index, testcase) in package.testcases.iter().enumerate() {
        if testcase.static_validation.is_some() {
            continue;
        }
        let opened = env
            .library
            .testcase_cache()
            .get_or_open(package, index)
            .await;
        let opened = opened.map_err(AttemptError::Package)?;
        let input = Arc::clone(&opened.input);
        let outcome = run(&mut sandbox, validator, testcase, input).await;
        if let Some(reason) = refusal(validator, outcome).map_err(backend)? {
            found.push(BadInput {
                testcase: testcase.name.clone(),
                validator: validator.name.clone(),
                reason,
            });
        }
    }
    Ok(())
}

/// Runs a validator on one input, in a directory with the testcase's files. Its "arguments are the
/// input_validator_args followed by the args of the testcase being validated".
async fn run(
    sandbox: &mut SandboxHandle,
    validator: &JuryProgram,
    testcase: &Testcase,
    input: Arc<std::fs::File>,
) -> Result<Outcome, BackendError> {
    let own = testcase.input_validator_args.for_validator(&validator.name);
    let args: Vec<String> = own.iter().chain(&testcase.args).cloned().collect();
    if !testcase.files.is_empty() {
        let files = input_files(testcase)
            .await
            .map_err(|source| BackendError::Step {
                step: "open the files of a testcase",
                source,
            })?;
        sandbox.populate_dir(files, true).await?;
    }
    let limits = validator.limits.clone();
    let run = validator.program.run(&args, Some(input), limits, false);
    run_jury_program(sandbox, run).await
}

/// Returns why an input was rejected, or `None` if it was accepted. A testlib validator accepts
/// with exit code 0, all others with 42.
fn refusal(
    validator: &JuryProgram,
    outcome: Result<Outcome, BackendError>,
) -> Result<Option<String>, BackendError> {
    let outcome = match outcome {
        Ok(outcome) => outcome,
        Err(error @ BackendError::NotExecutable { .. }) => {
            return Ok(Some(format_error_chain(&error)));
        }
        Err(error) => return Err(error),
    };
    let Some(evidence) = evidence(&outcome) else {
        return Err(BackendError::Lost(
            "an input validator was cancelled".to_owned(),
        ));
    };
    let accepts = match validator.convention.testlib_role() {
        Some(TestlibRole::Validator) => 0,
        _ => ACCEPT_CODE,
    };
    let stopped = evidence.stop.is_some() || evidence.oom_kills > 0;
    if !stopped && evidence.exit == Exit::Code(accepts) {
        return Ok(None);
    }
    let mut message = excerpt(&outcome.stderr, OUTPUT_BYTES as usize);
    if message.is_empty() {
        message = outcome.stdout.read_prefix(OUTPUT_BYTES).unwrap_or_default();
    }
    let message = String::from_utf8_lossy(&message);
    let reason = ended(&evidence, accepts);
    Ok(Some(match message.trim() {
        "" => reason,
        message => format!("{reason}: {message}"),
    }))
}

fn ended(evidence: &Evidence, accepts: i32) -> String {
    match (evidence.stop, evidence.exit) {
        _ if evidence.oom_kills > 0 => "exceeded its memory limit".to_owned(),
        (Some(stop), _) => format!("was stopped ({stop:?})"),
        (None, Exit::Code(code)) => format!("exited with code {code} instead of {accepts}"),
        (None, Exit::Signal(signal)) => format!("was killed by signal {signal}"),
    }
}
