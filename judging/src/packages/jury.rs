//! Reads the jury's submissions and their expected results from `submissions/`.

use std::collections::BTreeSet;
use std::path::Path;

use super::error::PackageError;
use super::expectations::{self, JuryRules, Place};
use super::lint_rules::LintRule;
use super::package::JurySubmission;
use super::package::ProgramSource;
use super::package::{ProblemKind, ProblemPackage};
use super::programs::{self};
use super::submissions_json;
use super::submissions_yaml::{Details, Entries};
use super::tree::{Entry, PackageTree};

/// Extensions of files that may appear next to submissions but are not submissions.
const NO_SUBMISSIONS: &str =
    "md txt yaml yml json pdf log out class o exe orig bak in ans h hh hpp hxx pyc html toml lock ";

/// How often the globs of `submissions.yaml` may be compared with the names of submissions, and
/// separately with those of testcases.
const MAX_COMPARISONS: usize = 10_000_000;

/// Every `submissions/<directory>/<file or directory>` (legacy and 2025-09, "Example submissions").
pub(super) fn read(
    tree: &PackageTree,
    rules: JuryRules,
) -> Result<Vec<JurySubmission>, PackageError> {
    let mut submissions = Vec::new();
    let Some(dir) = tree.find_dir(&tree.root_dir(), "submissions")? else {
        tree.warn(Path::new("submissions"), LintRule::Missing, "is missing");
        return Ok(submissions);
    };
    let entries = Entries::read(tree, &dir, rules.format)?;
    let details = submissions_json::read(tree, &dir)?;
    let patterns = entries.pattern_count();
    let mut comparisons = 0;
    for entry in tree.list(&dir)? {
        let Entry::Dir(directory, below) = entry else {
            if !matches!(entry.name(), "submissions.yaml" | "submissions.json") {
                tree.warn(
                    &dir.path.join(entry.name()),
                    LintRule::NoProgram,
                    "is not in a verdict directory such as accepted; it is ignored",
                );
            }
            continue;
        };
        let place = Place {
            directory: &directory,
            rules,
            entries: &entries,
        };
        let listed = tree.list(&below)?;
        comparisons += patterns * listed.len();
        if comparisons > MAX_COMPARISONS {
            let what = "pairs of a submission and a pattern in submissions.yaml";
            return Err(tree.limit_error(&dir.path, what, MAX_COMPARISONS as u64));
        }
        for entry in listed {
            let name = entry.name().to_owned();
            let Some(program) = program(tree, entry, rules.kind)? else {
                tree.warn(
                    &below.path.join(&name),
                    LintRule::NoProgram,
                    "is not a program; it is ignored",
                );
                continue;
            };
            let name = format!("{directory}/{name}");
            let expectation = expectations::of(tree, &place, &name, &program);
            let Details {
                language,
                entry_point,
                authors,
                model_solution,
            } = details
                .get(&name)
                .cloned()
                .unwrap_or_default()
                .under(entries.details(&name));
            tree.count_expanded(
                &below.path,
                (&expectation, &authors, &language, &entry_point),
            )?;
            submissions.push(JurySubmission {
                directory: directory.clone(),
                language: language.or_else(|| program.settings.language.clone()),
                entry_point: entry_point.or_else(|| program.settings.entry_point.clone()),
                program,
                expectation,
                authors,
                model_solution,
                name,
            });
        }
    }
    let names = BTreeSet::from_iter(submissions.iter().map(|found| found.name.as_str()));
    entries.warn_unused(tree, names.iter().copied());
    for name in details.keys() {
        if !names.contains(name.as_str()) {
            let message = format!("no submission matches \"{name}\"");
            tree.warn(Path::new("submissions.json"), LintRule::UnusedGlob, message);
        }
    }
    Ok(submissions)
}

/// Warns about expectations for testcases that do not exist, since no submission can violate them.
pub(super) fn warn_of_unused_scopes(tree: &PackageTree, package: &ProblemPackage) {
    let expected_results = package.submissions.iter().flat_map(|it| &it.expectation);
    let scopes = expected_results
        .flat_map(|it| &it.requirements)
        .flat_map(|it| &it.scope);
    let mut seen = BTreeSet::new();
    let mut comparisons = 0;
    for scope in scopes.filter(|scope| seen.insert(scope.text())) {
        comparisons += scope.pattern_count() * package.testcases.len();
        if comparisons > MAX_COMPARISONS {
            let message = "has too many patterns to check that each matches a testcase";
            let path = Path::new("submissions/submissions.yaml");
            return tree.warn(path, LintRule::Value, message);
        }
        if package.testcases_in(Some(scope)).is_empty() {
            let message = format!("no testcase matches \"{}\"", scope.text());
            tree.warn(
                Path::new("submissions/submissions.yaml"),
                LintRule::UnusedGlob,
                message,
            );
        }
    }
}

/// Reads one submission: "Every file or directory in these directories represents a separate
/// solution". Files that are clearly not solutions are skipped. In submit-answer problems every
/// file is a submission, whatever its name.
fn program(
    tree: &PackageTree,
    entry: Entry,
    kind: ProblemKind,
) -> Result<Option<ProgramSource>, PackageError> {
    match entry {
        Entry::File(name, file) => {
            let extension = name.rsplit_once('.').map(|(_, extension)| extension);
            let other = extension
                .is_none_or(|extension| NO_SUBMISSIONS.split(' ').any(|known| known == extension));
            if other && !kind.submit_answer && !file.executable {
                return Ok(None);
            }
            programs::collect(tree, name.clone(), vec![(name, file)]).map(Some)
        }
        Entry::Dir(name, dir) => {
            let program = programs::read_dir(tree, name, &dir)?;
            Ok((!program.files.is_empty()).then_some(program))
        }
    }
}
