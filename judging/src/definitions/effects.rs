//! Compares the settings of a request with the package that it made, and warns of those that have
//! no effect or that changed something else.

use super::body::{Comparison, ProblemBody};
use super::editor::SourceNameLookup;
use super::reading;
use crate::packages::{OutputValidation, ProblemPackage};
use crate::validation::{Flags, Tolerance};

/// The settings of a request, without its testcases and programs.
#[derive(Default)]
pub struct RequestedSettings {
    settings: ProblemBody,
    /// The names of the images that it adds.
    new_images: Vec<String>,
}

impl RequestedSettings {
    /// Copies the settings of a body.
    #[must_use]
    pub fn of(body: &ProblemBody) -> Self {
        let images = body.statement_images.iter().flatten();
        let new_images = images.filter(|image| image.content_base64.is_some());
        Self {
            settings: ProblemBody {
                time_limit_ms: body.time_limit_ms,
                memory_limit_bytes: body.memory_limit_bytes,
                output_limit_bytes: body.output_limit_bytes,
                comparison: body.comparison,
                tolerance: body.tolerance,
                ignore_case: body.ignore_case,
                language_factors: body.language_factors.clone(),
                languages: body.languages.clone(),
                fork_server: body.fork_server,
                ..ProblemBody::default()
            },
            new_images: new_images.map(|image| image.name.clone()).collect(),
        }
    }

    /// Returns the warnings about the `new` package. `old` is the version that was edited.
    #[must_use]
    pub fn warnings(
        &self,
        old: Option<&ProblemPackage>,
        new: &ProblemPackage,
        source_name: SourceNameLookup<'_>,
    ) -> Vec<String> {
        let mut all = self.of_runs(new);
        all.extend(self.of_comparison(old, new));
        all.extend(self.of_images(new));
        let drivers = new.function.iter().flat_map(|it| it.drivers.keys());
        let unknown = drivers.filter(|it| source_name(it).is_none());
        all.extend(unknown.map(|it| format!("function.drivers: this server does not know {it}")));
        let languages = self.settings.languages.iter().flatten();
        let unknown = languages.filter(|it| source_name(it).is_none());
        all.extend(unknown.map(|it| format!("languages: this server does not know {it}")));
        all
    }

    fn of_images(&self, new: &ProblemPackage) -> Vec<String> {
        if self.new_images.is_empty() {
            return Vec::new();
        }
        let mut unused = Vec::from_iter(&self.new_images);
        for text in new
            .statements
            .iter()
            .filter_map(|it| reading::source_text(&it.path))
        {
            // A statement may leave out the extension.
            unused.retain(|name| !text.contains(name.rsplit_once('.').unwrap_or_default().0));
        }
        let warning = |name| format!("statementImages: no statement refers to {name}");
        unused.into_iter().map(warning).collect()
    }

    fn of_runs(&self, new: &ProblemPackage) -> Vec<String> {
        let body = &self.settings;
        if new.kind.submit_answer {
            let fields = applying([
                (body.time_limit_ms.is_some(), "timeLimitMs"),
                (body.memory_limit_bytes.is_some(), "memoryLimitBytes"),
                (
                    body.language_factors.iter().flatten().next().is_some(),
                    "languageFactors",
                ),
                (body.fork_server == Some(true), "forkServer"),
            ]);
            let warning = |it| format!("{it}: has no effect, because this problem runs no program");
            return fields.iter().map(warning).collect();
        }
        let output = new.limits.output_bytes;
        let asked = body.output_limit_bytes;
        let own = || new.testcase_limits.iter();
        applying([
            (
                body.time_limit_ms.is_some() && own().any(|it| it.time.is_some()),
                "timeLimitMs: has no effect on the testcases that have their own limit",
            ),
            (
                body.memory_limit_bytes.is_some() && own().any(|it| it.memory_bytes.is_some()),
                "memoryLimitBytes: has no effect on the testcases that have their own limit",
            ),
            (
                asked.is_some_and(|it| output.saturating_sub(it) >= 1 << 20),
                "outputLimitBytes: was raised to twice the largest answer",
            ),
            (
                asked.is_some() && new.testcases.iter().any(|it| it.answer_bytes > output),
                "outputLimitBytes: is less than the largest answer",
            ),
        ])
    }

    fn of_comparison(&self, old: Option<&ProblemPackage>, new: &ProblemPackage) -> Vec<String> {
        let wanted = self.settings.comparison;
        let tolerance = self.settings.tolerance;
        let ignore_case = self.settings.ignore_case;
        let is_in_force = |flags: &Flags| {
            let own = flags.absolute.as_ref().or(flags.relative.as_ref());
            let is_wanted = |it| {
                flags.preset.is_none()
                    && flags.line_sensitive == (it == Comparison::Lines)
                    && flags.space_change_sensitive == (it == Comparison::Exact)
                    && (own.is_some() || it != Comparison::Tolerance)
            };
            wanted.is_none_or(is_wanted)
                && ignore_case.is_none_or(|ignores| flags.case_sensitive != ignores)
                && tolerance
                    .flatten()
                    .is_none_or(|it| own.map(Tolerance::value) == Some(it))
        };
        let has_tolerance = |package: &ProblemPackage| {
            package
                .testcases
                .iter()
                .any(|it| it.flags.compares_numbers())
        };
        let ignores_case = |package: &ProblemPackage| {
            matches!(package.validation, OutputValidation::Default(_))
                && package.testcases.iter().any(|testcase| {
                    !testcase.flags.case_sensitive && testcase.flags.preset.is_none()
                })
        };
        let replaced = old.filter(|_| wanted.is_some());
        let mut judged = new
            .testcases
            .iter()
            .filter(|it| it.static_validation.is_none());
        applying([
            (
                matches!(new.validation, OutputValidation::Default(_))
                    && judged.any(|it| !is_in_force(&it.flags)),
                "comparison, tolerance, ignoreCase: have no effect where a testcase or group has \
                 its own flags",
            ),
            (
                new.function.is_some()
                    && matches!(wanted, Some(Comparison::Lines | Comparison::Exact)),
                "comparison: has no effect, because a function problem compares values",
            ),
            (
                new.function
                    .as_ref()
                    .is_some_and(|it| it.ignore_order.is_some())
                    && matches!(new.validation, OutputValidation::Custom { .. }),
                "function.ignoreOrder: has no effect, because the checker decides",
            ),
            (
                replaced.is_some_and(|it| matches!(it.validation, OutputValidation::Custom { .. })),
                "comparison: replaces the checker",
            ),
            (
                tolerance.is_none() && replaced.is_some_and(has_tolerance) && !has_tolerance(new),
                "comparison: removes the tolerance",
            ),
            (
                ignore_case.is_none() && replaced.is_some_and(ignores_case) && !ignores_case(new),
                "comparison: letter case matters now",
            ),
            (
                tolerance.is_none() && wanted == Some(Comparison::Tokens) && has_tolerance(new),
                "comparison: the tolerance stays; add \"tolerance\": null to remove it",
            ),
        ])
    }
}

fn applying<const N: usize>(all: [(bool, &str); N]) -> Vec<String> {
    all.into_iter()
        .filter(|it| it.0)
        .map(|it| it.1.to_owned())
        .collect()
}
