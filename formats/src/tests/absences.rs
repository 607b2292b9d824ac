//! Removing a file that a problem's settings rely on is reported.

use std::fs;
use std::path::Path;

use judging::packages::report::{ImportOrigin, WaivedImportFindings};
use judging::packages::{self, PackageError};
use proptest::prelude::*;

use super::variants::{Files, files};
use crate::testing::{example, folder, import};

const INI: &str = "domjudge-problem.ini";
/// The ways in which a Kattis package asks for an output validator.
const VALIDATIONS: [&[(&str, &str)]; 5] = [
    &[("problem.yaml", "validation: custom")],
    &[(
        "problem.yaml",
        "problem_format_version: 2025-09\nvalidation: custom",
    )],
    &[(
        "problem.yaml",
        "problem_format_version: 2025-09\ntype: interactive",
    )],
    &[(
        "problem.yaml",
        "problem_format_version: 2025-09\nvalidator_convention: testlib",
    )],
    &[
        ("problem.yaml", "problem_format_version: 2025-09"),
        (INI, "special_compare='v'"),
    ],
];

/// The files of the examples that no settings name. Their formats use them if they are there, or
/// they replace another copy.
const OPTIONAL: [&str; 6] = [
    "cms/answers/cor/correttore.py",
    "cms/relay/sol/stub.c",
    "cms/twice/sol/twice.h",
    "tps/export/graders/stub.py",
    "tps/export/subtasks/01-small.json",
    "tps/twice/checker/testlib.h",
];

fn upload(dir: &Path) -> Result<(), PackageError> {
    ImportOrigin::of_package(&packages::load(dir)?)?
        .check_no_verdict_affecting_loss("p", &WaivedImportFindings::default())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn a_kattis_package_without_a_declared_file_is_refused(
        validation in 0..VALIDATIONS.len(),
        counts in prop::collection::vec(1..3_usize, 1..3),
        is_numbered: bool,
        removed: prop::sample::Index,
        with_answer: bool,
    ) {
        let mut listing = "data:\n secret:\n  data:\n".to_owned();
        let mut needed = vec!["output_validator/v.py".to_owned()];
        for (group, count) in counts.iter().enumerate() {
            let dash = if is_numbered { "- " } else { "" };
            listing += &format!("   {dash}g{group}: {{data: [t: {{generate: g, count: {count}}}]}}\n");
            for test in 0..*count {
                needed.extend(["in", "ans"].map(|it| format!("data/secret/g{group}/{test}.{it}")));
            }
        }
        let mut all = Vec::from_iter(needed.iter().map(|it| (it.as_str(), "")));
        all.extend([("data/sample/1.in", ""), ("data/sample/1.ans", "")]);
        all.push(("generators/generators.yaml", &listing));
        all.extend(VALIDATIONS[validation]);
        upload(folder(&all).path()).unwrap();
        let gone = removed.get(&needed);
        all.retain(|it| it.0 != gone && !(with_answer && it.0 == gone.replace(".in", ".ans")));
        prop_assert!(upload(folder(&all).path()).is_err(), "{}", gone);
    }
}

fn lfs_pointer() -> String {
    format!(
        "version https://git-lfs.example/spec/v1\noid sha256:{:064}",
        0
    )
}

#[test]
fn git_lfs_pointer_as_test_data_is_refused_in_plain_and_dmoj_packages() {
    let pointer = lfs_pointer();
    let dir = folder(&[("1.in", "1"), ("1.out", &pointer)]);
    let plain =
        packages::plain::convert_to_package(dir.path(), packages::plain::DEFAULT_TIME_LIMIT)
            .unwrap();
    let settings = (
        "init.yml",
        "test_cases: [{in: 1.in, out: 1.out, points: 1}]",
    );
    let dir = folder(&[("1.in", "1"), ("1.out", &pointer), settings]);
    for origin in [plain, import(dir.path()).unwrap().converted.origin] {
        let error = origin
            .check_no_verdict_affecting_loss("p", &WaivedImportFindings::default())
            .unwrap_err();
        assert!(
            error.to_string().contains("1.out (it is only a Git LFS"),
            "{error}"
        );
    }
}

#[test]
fn incomplete_kattis_package_is_refused_with_a_reason() {
    let pointer = lfs_pointer();
    for (file, expected) in [
        (("problem.yaml", "name: samples only"), ""),
        ((INI, "special_compare=compare\nmemlimit=2097152"), ""),
        ((INI, "special_run=guess"), "special_run"),
        ((INI, "memlimit=1024"), "the key memlimit"),
        (
            (INI, "special_compare_args=case_sensitive"),
            "the key special_compare_args",
        ),
        (("data/secret/.gitkeep", ""), "only the samples"),
        (("data/generate.sh", ""), "only the samples"),
        (
            ("data/secret/testdata.yaml", "on_reject: break"),
            "only the samples",
        ),
        (
            ("data/secret/g/testdata.yaml", ""),
            "data/secret/g (the group",
        ),
        (("data/sample/1.in", &pointer), "Git LFS"),
    ] {
        let dir = folder(&[("data/sample/1.in", ""), ("data/sample/1.ans", ""), file]);
        let message = upload(dir.path())
            .err()
            .map(|it| it.to_string())
            .unwrap_or_default();
        assert!(
            message.contains(expected) && message.is_empty() == expected.is_empty(),
            "{file:?}: {message}"
        );
    }
}

/// Returns what an import says or plans to build, and the files that decide verdicts.
fn outcome(dir: &Path) -> Result<(String, Files), PackageError> {
    let done = import(dir)?;
    let converted = &done.converted;
    let mut package = files(&done.root);
    converted
        .origin
        .check_no_verdict_affecting_loss("p", &WaivedImportFindings::default())?;
    let judging = ["data/secret", "output_validator", "include", "scoring"];
    package.retain(|path, _| judging.iter().any(|it| path.starts_with(it)));
    Ok((format!("{converted:?}"), package))
}

#[test]
fn removing_a_required_file_never_changes_the_import_silently() {
    let mut silent = Vec::new();
    for (problem, _) in crate::find_foreign_problems(&example("")) {
        let all = files(&problem);
        let dir = folder(&[]);
        let write = |name: &String| {
            fs::create_dir_all(dir.path().join(name).parent().unwrap()).unwrap();
            fs::write(dir.path().join(name), &all[name]).unwrap();
        };
        all.keys().for_each(write);
        let (said, package) = outcome(dir.path()).unwrap();
        for name in all.keys() {
            fs::remove_file(dir.path().join(name)).unwrap();
            if outcome(dir.path()).is_ok_and(|it| it.0 == said && it.1 != package) {
                silent.push(problem.join(name));
            }
            write(name);
        }
    }
    assert_eq!(silent, OPTIONAL.map(example));
}
