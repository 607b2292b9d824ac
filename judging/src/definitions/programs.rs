//! Writes the comparison or checker of a problem, and its reference solutions.

use serde_json::{Map, json};

use super::body::{Comparison, ExpectedVerdict, ProblemBody, Solution};
use super::comparison::flags;
use super::editor::Editor;
use super::error::{DefinitionError, invalid};
use crate::checkers::Protocol;
use crate::packages::{self, FUNCTION_SPEC_FILE, OutputValidation, ProblemPackage};

pub(super) const MAX_SOLUTIONS: usize = 64;
/// The maximum size of a checker's source, which may include testlib.
const MAX_CHECKER_BYTES: usize = 1 << 20;
/// The default code limit of the package format.
pub(super) const MAX_SOLUTION_BYTES: usize = 128 << 10;

impl Editor<'_> {
    pub(super) fn set_validation(
        &mut self,
        body: &ProblemBody,
        stored: Option<&ProblemPackage>,
    ) -> Result<(), DefinitionError> {
        let ignores_case = body.ignore_case == Some(true);
        if ignores_case && self.path(FUNCTION_SPEC_FILE).exists() {
            let reason =
                "does not apply, because a function problem compares values; use a checker";
            return Err(invalid("ignoreCase", reason));
        }
        let has_tolerance = body.tolerance.flatten().is_some();
        let compares = body.comparison.is_some() || has_tolerance || ignores_case;
        let has_validator =
            stored.is_some_and(|it| matches!(it.validation, OutputValidation::Custom { .. }));
        let field = match &body.checker {
            Some(_) if compares => {
                return Err(invalid(
                    "checker",
                    "cannot be combined with comparison, tolerance or ignoreCase",
                ));
            }
            Some(_) => "checker",
            None if body.comparison.is_some() || has_tolerance => "comparison",
            None if ignores_case || body.ignore_case.is_some() && !has_validator => "ignoreCase",
            None => return Ok(()),
        };
        if body.checker.is_none()
            && self.is_legacy
            && !has_validator
            && !packages::has_problem_config_file(&self.path(""))
        {
            // Such a folder gets the same rules as with the options of `gavel verify`.
            let default = match has_tolerance {
                true => Comparison::Tolerance,
                false => Comparison::Tokens,
            };
            let body = ProblemBody {
                comparison: body.comparison.or(Some(default)),
                tolerance: body.tolerance,
                ignore_case: body.ignore_case,
                ..ProblemBody::default()
            };
            let flags = flags(&body, None, false)?.join(" ");
            self.metadata.insert("validator_flags".into(), flags.into());
            return Ok(());
        }
        self.needs_new_format(field)?;
        let convention = body.checker.as_ref().and_then(|it| it.convention);
        if convention.is_none() && stored.is_some_and(|it| it.kind.interactive) {
            let reason = "would replace the interactor; to do so, send a checker with a convention";
            return Err(invalid(field, reason));
        }
        self.remove("output_validator")?;
        self.remove("output_validators")?;
        self.metadata.remove("validator_convention");
        self.metadata.remove("validator_convention_assumed");
        self.metadata.remove("validator_flags");
        let Some(checker) = &body.checker else {
            return self.set_flags(&flags(body, stored, true)?, &flags(body, stored, false)?);
        };
        if checker.source.len() > MAX_CHECKER_BYTES {
            return Err(invalid("checker.source", "must be at most 1 MiB"));
        }
        let (_, file) = self.source("checker", &checker.language)?;
        self.write(&format!("output_validator/{file}"), &checker.source)?;
        let convention = convention.unwrap_or(Protocol::Testlib);
        self.metadata
            .insert("validator_convention".into(), json!(convention));
        if checker.convention.is_none() {
            self.metadata
                .insert("validator_convention_assumed".into(), true.into());
        }
        self.set_flags(&[], &[])
    }

    /// Replaces all reference solutions.
    pub(super) fn set_solutions(&self, solutions: &[Solution]) -> Result<(), DefinitionError> {
        if solutions.len() > MAX_SOLUTIONS {
            return Err(invalid(
                "solutions",
                format!("there can be at most {MAX_SOLUTIONS}"),
            ));
        }
        self.remove("submissions")?;
        let mut languages = Map::new();
        for (index, solution) in solutions.iter().enumerate() {
            let field = format!("solutions[{index}]");
            if solution.source.len() > MAX_SOLUTION_BYTES {
                return Err(invalid(
                    format!("{field}.source"),
                    "must be at most 128 KiB",
                ));
            }
            let (language, file) = self.source(&field, &solution.language)?;
            let dir = solution.verdict.unwrap_or(ExpectedVerdict::Ac).directory();
            let name = format!("{dir}/{}-{language}", index + 1);
            self.write(&format!("submissions/{name}/{file}"), &solution.source)?;
            languages.insert(name, json!({"language": solution.language}));
        }
        Ok(self.update_yaml("submissions/submissions.yaml", |all| *all = languages)?)
    }

    fn source(&self, field: &str, language: &str) -> Result<(String, String), DefinitionError> {
        (self.source_name)(language).ok_or_else(|| {
            invalid(
                format!("{field}.language"),
                format!("unknown language {language:.64}"),
            )
        })
    }

    /// Sets the validator's arguments for the samples and for the other testcases.
    fn set_flags(&self, samples: &[String], others: &[String]) -> Result<(), DefinitionError> {
        const KEY: &str = "output_validator_args";
        for (dir, flags) in [("data/sample", samples), ("data/secret", others)] {
            self.update_yaml(&format!("{dir}/test_group.yaml"), |settings| {
                settings.remove(KEY);
                settings.extend((!flags.is_empty()).then(|| (KEY.into(), json!(flags))));
            })?;
        }
        Ok(())
    }
}
