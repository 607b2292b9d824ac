//! Decides which unused files of a problem are reported, and which of them need a waiver.

use judging::packages::leftovers::UnusedFile;
use judging::packages::leftovers::names::{KnownNames, misread_file};
use judging::packages::report::{Absent, Resemblance, Unused};
use judging::packages::{PackageError, PackageWarning};

use crate::model::{Answer, Input, Problem};
use crate::source::ProblemDir;
use crate::{Options, SourceFormat};

/// The places of statements, solutions and generators. Their leftovers need no waiver.
const MATERIALS: &str = "statement statements statement-sections testo att attachments public \
    editorial solution solutions std gen validator";

/// Returns the paths that a format reads although no setting names them.
fn known_names(format: SourceFormat) -> &'static KnownNames {
    use Resemblance::{Checker, Part, Settings, Tests};
    match format {
        SourceFormat::Polygon => &[(Part, "statements/|statement-sections/")],
        SourceFormat::Cms => &[
            (Settings, "task.yaml task.yaml.orig gen/GEN|gen/cases.gen"),
            (Tests, "input/"),
            (
                Checker,
                "check/checker.* check/manager.* cor/correttore.* cor/manager.* sol/grader.* \
                sol/stub.* check/|cor/",
            ),
            (Part, "output/ gen/ sol/ att/ statement/|testo/"),
        ],
        SourceFormat::Tps => &[
            (
                Settings,
                "subtasks.json|subtasks/ gen/data tests/mapping solutions.json",
            ),
            (Tests, "tests/"),
            (
                Checker,
                "checker/checker.* checker/ grader/|graders/ grader/manager.* graders/manager.*",
            ),
            (
                Part,
                "solution/|solutions/ statement/|statements/ public/|attachments/ public/files \
                validator/ gen/",
            ),
        ],
        SourceFormat::Dmoj => &[(Settings, "init.yml")],
        SourceFormat::Hydro => &[
            (Settings, "problem.yaml config.yaml|testdata/config.yaml"),
            (Tests, "testdata/"),
            (Part, "std/ additional_file/"),
        ],
        SourceFormat::Fps | SourceFormat::Qduoj | SourceFormat::Pcms => &[],
    }
}

/// Returns what a leftover of this problem could be a missing part of. Explicit settings outrank
/// the name of a file.
pub(crate) fn possible_losses(
    source: &ProblemDir,
    format: SourceFormat,
    problem: &Problem,
) -> Vec<Resemblance> {
    let judging = &problem.judging;
    let has_checker =
        judging.checker.is_some() || judging.interactor.is_some() || problem.manager.is_some();
    // Inputs beside a list of commands are from an earlier build.
    let is_built = problem
        .tests
        .iter()
        .any(|it| matches!(it.input, Input::Generated(_)));
    let explicit = source.explicit.borrow();
    let lists_everything = matches!(format, SourceFormat::Dmoj | SourceFormat::Polygon);
    let mut possible = Vec::from_iter((!lists_everything).then_some(Resemblance::Settings));
    possible.extend((!has_checker).then_some(Resemblance::Checker));
    possible.extend((!is_built).then_some(Resemblance::Tests));
    possible.retain(|it| !explicit.contains(it));
    possible
}

/// Returns the unused files, once the package has been written.
pub(crate) fn find(
    source: &ProblemDir,
    format: SourceFormat,
    possible: &[Resemblance],
) -> Result<Vec<Unused>, PackageError> {
    let mut found = source.leftovers()?;
    found.retain(|file| !is_tooling(format, file));
    let known = known_names(format);
    let reported = found.iter().map(|file| {
        let is_suspect = !is_explained(format, file) && !source.is_excused(&file.path);
        let role = file.likely_role();
        let role = role.filter(|it| is_suspect && possible.contains(it));
        file.to_report_entry_among(role, known, source.path())
    });
    let mut reported = Vec::from_iter(reported);
    if format == SourceFormat::Cms {
        // A misnamed grader is taken for a solution.
        let paths = source.files("sol")?.into_iter();
        let paths = paths.map(|it| format!("sol/{}", it.name));
        let used = paths.filter(|path| found.iter().all(|it| it.path != *path));
        reported.extend(used.filter_map(|path| misread_file(path, known, source.path())));
    }
    Ok(reported)
}

/// Lets a limit that the import replaces be ignored without a waiver.
pub(crate) fn accept_replaced_limits(warnings: &mut [PackageWarning], options: &Options) {
    for warning in warnings {
        let is_replaced = match warning.name.as_deref() {
            Some("time_limit") => options.time_limit.is_some(),
            Some("memory_limit") => options.memory_bytes.is_some(),
            _ => false,
        };
        warning.remedy.take_if(|_| is_replaced);
    }
}

/// Returns whether the original system puts a file into every problem for its own use.
fn is_tooling(format: SourceFormat, file: &UnusedFile) -> bool {
    match format {
        SourceFormat::Polygon => {
            const FILES: &str = "scripts doall.sh doall.bat wipe.sh wipe.bat files/olymp.sty \
                files/problem.tex files/tutorial.tex files/statements.ftl files/tests \
                files/towin.exe statements statement-sections stresses tags";
            file.is_under_any_of(FILES)
                || file.is_under_any_of("solutions") && file.path.ends_with(".desc")
        }
        SourceFormat::Tps => file.is_under_any_of("scripts tests/gen_summary"),
        _ => false,
    }
}

/// Returns whether the format explains why a file is not used.
fn is_explained(format: SourceFormat, file: &UnusedFile) -> bool {
    file.is_under_any_of(MATERIALS)
        || match format {
            // `problem.xml` lists every program and testset, and a package has many copies of them.
            SourceFormat::Polygon => !file.is_under_any_of("tests"),
            // task-maker writes `task.yaml` from the other settings.
            SourceFormat::Cms => {
                file.is_under_any_of("sol bin gradergen task.yaml task.toml gen.toml")
            }
            // The template of a task has these programs, and `problem.json` turns them off.
            SourceFormat::Tps => {
                file.is_under_any_of("checker grader graders sandbox logs solutions.json")
            }
            // The directories of `tests/` hold solutions.
            SourceFormat::Dmoj => {
                file.is_under_any_of("tests") && file.likely_role() != Some(Resemblance::Tests)
            }
            _ => false,
        }
}

/// Returns the inputs and answers whose content Git LFS has not downloaded.
pub(crate) fn lfs_pointers(problem: &Problem) -> Vec<Absent> {
    let mut files = Vec::from_iter(
        problem
            .samples
            .iter()
            .flat_map(|it| [&it.input, &it.answer]),
    );
    for test in &problem.tests {
        if let Input::Given(file) = &test.input {
            files.push(file);
        }
        if let Answer::Given(file) = &test.answer {
            files.push(file);
        }
    }
    files
        .iter()
        .filter_map(|it| Absent::if_lfs_pointer(it.path(), it.size(), || it.read_prefix(it.size())))
        .collect()
}
