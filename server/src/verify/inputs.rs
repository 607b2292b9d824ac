//! Runs a package's input validators and converts the results for clients.

use actors::judge::inputs::{BadInput, SkippedInputValidator, check_inputs};
use judging::packages::ProblemPackage;
use serde::Serialize;
use utoipa::ToSchema;

use crate::system::System;

/// An input that an input validator rejects.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct InvalidInput {
    /// Path below `data/`, without the extension: `secret/03`.
    pub testcase: String,
    /// The input validator.
    pub validator: String,
    /// The validator's exit status and output.
    pub reason: String,
}

impl From<BadInput> for InvalidInput {
    fn from(bad: BadInput) -> Self {
        Self {
            testcase: bad.testcase,
            validator: bad.validator,
            reason: bad.reason,
        }
    }
}

/// An input validator that was not run.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SkippedValidator {
    /// The input validator.
    pub validator: String,
    /// Why it was not run.
    pub reason: String,
}

impl From<SkippedInputValidator> for SkippedValidator {
    fn from(skipped: SkippedInputValidator) -> Self {
        Self {
            validator: skipped.validator,
            reason: skipped.reason,
        }
    }
}

/// The result of validating the inputs of one package.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Inputs {
    /// Inputs that an input validator rejects. Any such input fails verification.
    pub invalid_inputs: Vec<InvalidInput>,
    /// Input validators that were not run.
    pub skipped_input_validators: Vec<SkippedValidator>,
}

/// Runs the input validators of `package` on all of its inputs.
///
/// # Errors
/// When sandboxes fail or an input cannot be read.
pub(crate) async fn validate(system: &System, package: &ProblemPackage) -> anyhow::Result<Inputs> {
    let Some(judging) = system.judging() else {
        let skipped = package.input_validators.iter().map(|it| SkippedValidator {
            validator: it.name.clone(),
            reason: "a gateway runs no programs; run gavel verify on the package".to_owned(),
        });
        return Ok(Inputs {
            skipped_input_validators: skipped.collect(),
            ..Inputs::default()
        });
    };
    let report = check_inputs(&judging.environment, package).await;
    let report = report.map_err(|why| anyhow::anyhow!("failed to validate inputs: {why}"))?;
    let invalid = report.rejected.into_iter().map(InvalidInput::from);
    let skipped = report.not_run.into_iter().map(SkippedValidator::from);
    Ok(Inputs {
        invalid_inputs: invalid.collect(),
        skipped_input_validators: skipped.collect(),
    })
}
