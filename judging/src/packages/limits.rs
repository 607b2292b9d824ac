//! Reads `limits` in `problem.yaml` (legacy and 2025-09, "Limits") and applies the typical system
//! defaults.

use std::time::Duration;

use serde_json::Value;

use super::error::PackageError;
use super::fields::Fields;
use super::lint_rules::LintRule;
use super::named_files::MAX_IO_FILES_BYTES;
use super::package::{Format, PackageLimits, ProblemKind, ProblemPackage};
use super::time_limits::TimeLimitInference;
use super::tree::PackageTree;

const MIB: f64 = 1_048_576.0;
pub(super) const DEFAULT_OUTPUT_MIB: u64 = 8;

/// Gavel's extension for problems of judges that do not limit standard error.
pub(super) const STDERR_KEY: &str = "output_includes_stderr";

type Limits = (PackageLimits, Option<Duration>, TimeLimitInference);

/// Reads the limits. Sizes are capped at one tebibyte and times at one day, so that nothing
/// overflows.
pub(super) fn read(
    tree: &PackageTree,
    fields: Option<&Fields<'_>>,
    format: Format,
    kind: ProblemKind,
) -> Result<Limits, PackageError> {
    let none = Fields::of(tree, "problem.yaml".into(), serde_json::Map::new());
    let fields = fields.unwrap_or(&none);
    let bytes = |key, unit: f64, default: f64| -> Result<u64, PackageError> {
        let amount = fields.positive(key, 1_048_576.0)?.unwrap_or(default);
        Ok((amount * unit).round() as u64)
    };
    let seconds = |key| -> Result<Option<Duration>, PackageError> {
        Ok(fields.positive(key, 86_400.0)?.map(Duration::from_secs_f64))
    };
    let minute = Duration::from_secs(60);
    let package_limits = PackageLimits {
        memory_bytes: bytes("memory", MIB, 2048.0)?,
        memory_given: fields.value("memory").is_some(),
        output_bytes: bytes("output", MIB, DEFAULT_OUTPUT_MIB as f64)?,
        output_given: fields.value("output").is_some(),
        output_includes_stderr: fields.flag(STDERR_KEY)?.unwrap_or(!format.is_legacy()),
        code_bytes: bytes("code", 1024.0, 128.0)?,
        code_given: fields.value("code").is_some(),
        compilation_time: seconds("compilation_time")?.unwrap_or(minute),
        compilation_memory_bytes: bytes("compilation_memory", MIB, 2048.0)?,
        validation_time: seconds("validation_time")?.unwrap_or(minute),
        validation_memory_bytes: bytes("validation_memory", MIB, 2048.0)?,
        validation_output_bytes: bytes("validation_output", MIB, 8.0)?,
        validation_passes: passes(fields, kind)?,
    };
    let time_limit = seconds("time_limit")?;
    let inference = inference(fields, format, seconds("time_resolution")?)?;
    fields.warn_unknown();
    Ok((package_limits, time_limit, inference))
}

/// Returns the output limit in MiB that suits a problem whose largest answer has this many bytes.
/// A correct output may have more white space or more digits than the answer.
#[must_use]
pub fn output_mib_for_answer(answer_bytes: u64) -> u64 {
    let doubled = answer_bytes.saturating_mul(2);
    doubled.div_ceil(1 << 20).max(DEFAULT_OUTPUT_MIB)
}

/// Raises an output limit that the package does not state, so that it suits the answers.
pub(super) fn derive_output_limit(package: &mut ProblemPackage) {
    if package.limits.output_given {
        return;
    }
    let testcases = || package.testcases.iter();
    let answer_bytes = testcases().map(|it| it.answer_bytes).max().unwrap_or(0);
    let mut bytes = output_mib_for_answer(answer_bytes).saturating_mul(1 << 20);
    if package.output_file.is_some() || package.file_output {
        let inputs = testcases().filter(|_| package.input_file.is_some());
        let input_bytes = inputs.map(|it| it.input_bytes).max().unwrap_or(0);
        bytes = bytes.min(MAX_IO_FILES_BYTES.saturating_sub(input_bytes));
    }
    package.limits.output_bytes = package.limits.output_bytes.max(bytes);
}

/// Reads `validation_passes`, which must be at least 2 and applies only to multi-pass problems.
fn passes(fields: &Fields<'_>, kind: ProblemKind) -> Result<u32, PackageError> {
    match fields.number("validation_passes")? {
        None => Ok(2),
        Some(_) if !kind.multi_pass => {
            fields.warn_ignored(
                LintRule::UnusedKey,
                "validation_passes",
                "validation_passes has no effect, as the problem is not multi-pass",
                "validation_passes needs \"type: multi-pass\"",
            );
            Ok(2)
        }
        Some(passes) if passes.fract() == 0.0 && (2.0..=10_000.0).contains(&passes) => {
            Ok(passes as u32)
        }
        Some(_) => Err(fields.wrong("validation_passes", "a whole number of at least 2")),
    }
}

/// Reads the settings for inferring the time limit. `time_multipliers` is a map (2025-09), which
/// the drafts named `time_multiplier`. In the legacy formats, `time_multiplier` and
/// `time_safety_margin` are numbers. All of these are accepted in every format.
fn inference(
    fields: &Fields<'_>,
    format: Format,
    resolution: Option<Duration>,
) -> Result<TimeLimitInference, PackageError> {
    let draft = matches!(fields.value("time_multiplier"), Some(Value::Object(_)));
    let map = match draft {
        true => fields.map("time_multiplier")?,
        false => fields.map("time_multipliers")?,
    };
    let of = |key| -> Result<Option<f64>, PackageError> {
        let given = map.as_ref().map(|map| map.positive(key, 1e6)).transpose()?;
        Ok(given.flatten())
    };
    let mut multiplier = of("ac_to_time_limit")?;
    let mut margin = of("time_limit_to_tle")?;
    if let Some(map) = &map {
        map.warn_unknown();
    }
    if !draft {
        multiplier = multiplier.or(fields.positive("time_multiplier", 1e6)?);
    }
    margin = margin.or(fields.positive("time_safety_margin", 1e6)?);
    if format.is_legacy() {
        return Ok(TimeLimitInference::Legacy {
            multiplier: multiplier.unwrap_or(5.0),
            safety_margin: margin.unwrap_or(2.0),
        });
    }
    for (value, key) in [
        (multiplier, "ac_to_time_limit"),
        (margin, "time_limit_to_tle"),
    ] {
        if value.is_some_and(|value| value < 1.0) {
            fields.warn(
                LintRule::Value,
                &format!("time_multipliers.{key} is less than 1"),
            );
        }
    }
    Ok(TimeLimitInference::Multiple {
        ac_to_time_limit: multiplier.unwrap_or(2.0),
        time_limit_to_tle: margin.unwrap_or(1.5),
        resolution: resolution.unwrap_or(Duration::from_secs(1)),
    })
}
