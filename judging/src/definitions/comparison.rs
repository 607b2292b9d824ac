//! Combines a request's `comparison`, `tolerance` and `ignoreCase` with the stored flags of the
//! default validator.

use std::collections::BTreeMap;

use super::body::{Comparison, ProblemBody};
use super::error::{DefinitionError, invalid};
use super::reading::comparison;
use crate::packages::{OutputValidation, ProblemPackage};
use crate::validation::{Flags, Tolerance};

const DEFAULT_TOLERANCE: f64 = 1e-6;

/// Returns the new flags for the samples, or for the other testcases.
pub(super) fn flags(
    body: &ProblemBody,
    stored: Option<&ProblemPackage>,
    of_samples: bool,
) -> Result<Vec<String>, DefinitionError> {
    let refuse = |reason| Err(invalid("tolerance", reason));
    let old = stored.and_then(|it| majority_flags(it, of_samples));
    let mut new = old.cloned().unwrap_or_default();
    let given = body.tolerance.flatten();
    if let Some(wanted) = body.comparison {
        // `tokens` and `tolerance` differ only in the tolerance, and `exact` allows none.
        let is_excluded = wanted == Comparison::Exact
            || (wanted == Comparison::Tokens && comparison(&new) == Comparison::Tolerance);
        if is_excluded || body.tolerance.is_some() {
            (new.absolute, new.relative) = (None, None);
        }
        let becomes_exact = wanted == Comparison::Exact && !new.space_change_sensitive;
        new.case_sensitive |= old.is_none() || becomes_exact;
        new.line_sensitive = wanted == Comparison::Lines;
        new.space_change_sensitive = wanted == Comparison::Exact;
    } else if old.is_none() {
        let field = given.map_or("ignoreCase", |_| "tolerance");
        let reason = "does not apply to this problem's checker; add comparison to replace it";
        return Err(invalid(field, reason));
    }
    if let Some(ignores_case) = body.ignore_case {
        new.case_sensitive = !ignores_case;
    }
    if given.is_some_and(|it| it < 0.0) {
        return refuse("must be at least 0");
    }
    if given.is_some() && new.space_change_sensitive && !new.compares_numbers() {
        return refuse("cannot be combined with the comparison exact");
    }
    let default = (body.comparison == Some(Comparison::Tolerance)).then_some(DEFAULT_TOLERANCE);
    let [absolute, relative] =
        [&new.absolute, &new.relative].map(|own| match new.compares_numbers() {
            true => own
                .as_ref()
                .map(Tolerance::value)
                .map(|it| given.unwrap_or(it)),
            false => given.or(default),
        });
    Ok(words(&new, absolute, relative))
}

/// Returns the flags that most samples, or most other testcases, have. `None` if a checker or the
/// comparison of another judge decides.
fn majority_flags(package: &ProblemPackage, of_samples: bool) -> Option<&Flags> {
    let mut counts = BTreeMap::new();
    for testcase in &package.testcases {
        let (count, _) = counts
            .entry(&testcase.validator_flags)
            .or_insert((0, &testcase.flags));
        *count += usize::from(testcase.is_sample == of_samples);
    }
    let (_, flags) = counts.into_values().max_by_key(|(count, _)| *count)?;
    (matches!(package.validation, OutputValidation::Default(_)) && flags.preset.is_none())
        .then_some(flags)
}

fn words(flags: &Flags, absolute: Option<f64>, relative: Option<f64>) -> Vec<String> {
    let switches = [
        ("case_sensitive", flags.case_sensitive),
        ("line_sensitive", flags.line_sensitive),
        ("space_change_sensitive", flags.space_change_sensitive),
    ];
    let tolerances = match absolute == relative {
        true => vec![("float_tolerance", absolute)],
        false => vec![
            ("float_absolute_tolerance", absolute),
            ("float_relative_tolerance", relative),
        ],
    };
    let switches = switches
        .into_iter()
        .filter(|it| it.1)
        .map(|it| it.0.to_owned());
    let tolerances = tolerances
        .into_iter()
        .filter_map(|(name, error)| Some([name.to_owned(), format!("{:e}", error?)]));
    switches.chain(tolerances.flatten()).collect()
}
