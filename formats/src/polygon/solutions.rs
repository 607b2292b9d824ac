//! Reads the jury's solutions, and turns their tags into expected results.

use judging::packages::{LintRule, PackageError};
use judging::verdicts::Verdict;
use judging::verdicts::Verdict::{Ac, Rte, Tle, Wa};

use super::Package;
use super::programs::Resources;
use super::xml::Element;
use crate::model::scoring::Scoring;
use crate::model::{ExpectedResult, Solution};

pub(super) fn read(
    package: &Package<'_>,
    resources: &Resources<'_>,
    scoring: &Scoring,
) -> Result<Vec<Solution>, PackageError> {
    let mut solutions = Vec::new();
    for element in package.root.all("assets/solutions/solution") {
        let tag = package.required(element, "tag")?;
        let path = element.first("source").and_then(|it| it.get("path"));
        let path = path.unwrap_or(package.descriptor);
        if resources.path(element).is_none() {
            package.source.warn_as(
                path,
                LintRule::Missing,
                "the solution is missing and is left out",
            );
        } else if tag != "do-not-run" {
            solutions.push(Solution {
                program: resources.solution(element)?,
                is_main: tag == "main",
                expected: expected(package, element, tag, scoring),
            });
        }
    }
    if solutions.iter().filter(|it| it.is_main).count() > 1 {
        return Err(package.error("more than one solution has the tag main"));
    }
    Ok(solutions)
}

/// An extra tag replaces the solution's tag for a testset or for one group.
fn expected(
    package: &Package<'_>,
    element: &Element,
    tag: &str,
    scoring: &Scoring,
) -> Vec<ExpectedResult> {
    let mut extra = element.all("extra-tags/extra-tag");
    extra.retain(|it| it.get("testset").is_none_or(|name| name == "tests"));
    let of_testset = extra.iter().find(|it| it.get("group").is_none());
    let mut whole = of_tag(
        package,
        of_testset.and_then(|it| it.get("tag")).unwrap_or(tag),
    );
    let mut all = Vec::new();
    for (group, tag) in extra
        .iter()
        .filter_map(|it| it.get("group").zip(it.get("tag")))
    {
        let mut own = of_tag(package, tag);
        if own.permitted.is_empty() || whole.permitted.is_empty() {
            whole.permitted.clear();
        } else {
            whole.permitted.extend(&own.permitted);
            whole.permitted.sort_unstable();
            whole.permitted.dedup();
        }
        if scoring.subtasks.iter().any(|it| it.name == group) {
            own.subtask = Some(group.to_owned());
            all.push(own);
        } else {
            package.warn(format!(
                "tags for group {group} are not checked, as it is not scored"
            ));
        }
    }
    all.insert(0, whole);
    // If only the checker knows the full score, a partial score looks like any accepted run.
    let mut members = scoring.subtasks.iter().flat_map(|it| &it.tests);
    if scoring.extra_points
        && members.all(|it| it.points == Some(0.0))
        && scoring
            .subtasks
            .iter()
            .all(|it| it.points.unwrap_or(0.0) == 0.0)
    {
        for expected in all.iter_mut().filter(|it| it.required.contains(&Wa)) {
            expected.required.clear();
            if expected.permitted.is_empty() {
                expected.permitted = vec![Ac, Wa, Tle, Rte];
            }
        }
    }
    all
}

/// RTE includes MLE. A program that runs out of memory may get either.
fn of_tag(package: &Package<'_>, tag: &str) -> ExpectedResult {
    let fails_by = |set: &[Verdict]| ExpectedResult::with_verdicts(&[&[Ac], set].concat(), set);
    match tag {
        "main" | "accepted" => ExpectedResult::accepted(),
        "wrong-answer" | "presentation-error" => fails_by(&[Wa]),
        "time-limit-exceeded" => fails_by(&[Tle]),
        "memory-limit-exceeded" | "runtime-error" => fails_by(&[Rte]),
        "time-limit-exceeded-or-memory-limit-exceeded" => fails_by(&[Tle, Rte]),
        "time-limit-exceeded-or-accepted" => ExpectedResult::with_verdicts(&[Ac, Tle], &[]),
        "rejected" | "failed" => ExpectedResult::with_verdicts(&[], &[Wa, Tle, Rte]),
        "do-not-run" => ExpectedResult::default(),
        _ => {
            package.warn(format!("the unknown solution tag {tag} is not checked"));
            ExpectedResult::default()
        }
    }
}
