//! Definitions and edits, checked by loading the packages that they write.

use std::assert_matches;
use std::path::Path;

use serde_json::{Value, json};

mod forms;
mod patches;
mod texts;
mod undoing;

use super::*;
use crate::packages::{self, OutputValidation, ProblemPackage};

fn source_name(language: &str) -> Option<(String, String)> {
    (language == "python3").then(|| (language.to_owned(), "main.py".to_owned()))
}

fn create(root: &Path, body: Value) -> Result<ProblemPackage, String> {
    let body = read_json(body.to_string().as_bytes()).unwrap().value;
    let written = parse(body).and_then(|body| Editor::create(root, body, &source_name));
    written.map_err(|error| error.to_string())?;
    Ok(packages::load(root).unwrap())
}

/// Edits a linked copy, and checks that the original keeps its content.
fn edit(package: &ProblemPackage, edit: &Edit) -> Result<ProblemPackage, String> {
    let root = package
        .root
        .with_file_name(uuid::Uuid::now_v7().to_string());
    let members = packages::list_package_entries(&package.root, &package.leniency).unwrap();
    Editor::copy(&members, &root, true).unwrap();
    let edited = Editor::edit(&root, package, edit, &source_name);
    assert_eq!(packages::content_hash(&package.root).unwrap(), package.hash);
    edited.map_err(|error| error.to_string())?;
    Ok(packages::load(&root).unwrap())
}

fn fields(body: Value) -> Edit {
    Edit::Fields(parse(body).unwrap())
}

fn inputs(package: &ProblemPackage) -> Vec<String> {
    let read = |it: &packages::Testcase| std::fs::read_to_string(&it.input).unwrap();
    package.testcases.iter().map(read).collect()
}

fn grouped() -> Value {
    json!({"id": "sum", "name": "No: 1.10", "timeLimitMs": 1500, "memoryLimitBytes": 64 << 20,
        "statement": "Add $a+b$.", "tolerance": 1e-4,
        "groups": [{"name": "small", "points": 30, "scoring": "all"},
            {"name": "large", "points": 70, "scoring": "each"}],
        "testcases": [{"input": "l", "output": "", "group": "large"},
            {"input": "s", "output": "", "group": "small"},
            {"input": "x", "output": "", "sample": true}],
        "solutions": [{"language": "python3", "source": "", "verdict": "WA"}]})
}

#[test]
fn a_definition_reads_back_as_it_was_written() {
    let dir = tempfile::tempdir().unwrap();
    let package = create(&dir.path().join("sum"), grouped()).unwrap();
    assert_eq!(package.warnings, []);
    assert_eq!(inputs(&package), ["x\n", "s\n", "l\n"]);
    assert!(package.kind.scoring);
    assert!(
        package
            .testcases
            .iter()
            .all(|it| it.flags.case_sensitive && it.flags.compares_numbers())
    );
    assert_eq!(package.submissions[0].language.as_deref(), Some("python3"));
    let found = json!(Definition::of(&package));
    for field in [
        "name",
        "timeLimitMs",
        "memoryLimitBytes",
        "statement",
        "tolerance",
    ] {
        assert_eq!(found[field], grouped()[field], "{field}");
    }
    assert_eq!(
        found["groups"][1],
        json!({"name": "large", "points": 70.0, "scoring": "each"})
    );
    assert_eq!(found["solutions"], json!(["wrong_answer/1-python3"]));
}

#[test]
fn testcases_keep_their_order_through_edits() {
    let dir = tempfile::tempdir().unwrap();
    let body = |n: usize| json!({"input": n.to_string(), "output": ""});
    let all = Vec::from_iter((1..=11).map(body));
    let mut package = create(&dir.path().join("sum"), json!({"testcases": all})).unwrap();
    for change in [
        Edit::RemoveTestcase(2),
        Edit::AddTestcase(parse(body(12)).unwrap()),
        Edit::ReplaceTestcase(1, parse(json!({"input": "0"})).unwrap()),
        fields(json!({"timeLimitMs": 5})),
    ] {
        package = edit(&package, &change).unwrap();
    }
    let joined = inputs(&package).concat().replace('\n', " ");
    assert_eq!(joined, "0 3 4 5 6 7 8 9 10 11 12 ");
    assert!(edit(&package, &Edit::RemoveTestcase(0)).is_err());
}

#[test]
fn a_testcase_is_added_last_whatever_the_others_are_called() {
    let dir = tempfile::tempdir().unwrap();
    for last in ["9", "huge"] {
        let root = dir.path().join(last);
        std::fs::create_dir_all(root.join("data/secret")).unwrap();
        std::fs::write(root.join("problem.yaml"), "name: Legacy").unwrap();
        for extension in ["in", "ans"] {
            std::fs::write(root.join(format!("data/secret/{last}.{extension}")), "a").unwrap();
        }
        let mut package = packages::load(&root).unwrap();
        for input in ["b", "c"] {
            let body = parse(json!({"input": input, "output": ""})).unwrap();
            package = edit(&package, &Edit::AddTestcase(body)).unwrap();
        }
        assert_eq!(inputs(&package), ["a", "b\n", "c\n"]);
        let refused = edit(&package, &fields(json!({"comparison": "exact"}))).unwrap_err();
        assert!(
            refused.starts_with("comparison: can be changed only"),
            "{refused}"
        );
    }
}

#[test]
fn checker_and_comparison_replace_each_other_and_point_edits_keep_testcases() {
    let dir = tempfile::tempdir().unwrap();
    let package = create(&dir.path().join("sum"), grouped()).unwrap();
    let checker = fields(json!({"checker": {"language": "python3", "source": "print('ok')"}}));
    let package = edit(&package, &checker).unwrap();
    assert_matches!(package.validation, OutputValidation::Custom { .. });
    assert!(
        package
            .testcases
            .iter()
            .all(|it| it.validator_flags.is_empty())
    );
    let groups = json!([{"name": "small", "points": 1}, {"name": "large", "points": 2}]);
    let package = edit(
        &package,
        &fields(json!({"comparison": "exact", "groups": groups})),
    )
    .unwrap();
    let found = json!(Definition::of(&package));
    assert_eq!(
        [&found["comparison"], &found["groups"][1]["points"]],
        [&json!("exact"), &json!(2.0)]
    );
    assert_eq!(inputs(&package), ["x\n", "s\n", "l\n"]);
}

#[test]
fn every_error_names_its_field() {
    let dir = tempfile::tempdir().unwrap();
    let one = |group: &str| json!({"input": "", "output": "", "group": group});
    let cases = [
        ("timeLimitMs", json!("1s"), "timeLimitMs: invalid type"),
        ("timeLimitMs", json!(1.5), "timeLimitMs: invalid type"),
        ("timeLimitMs", json!(0), "timeLimitMs: must be"),
        ("timelimit", json!(1), "timelimit: unknown field"),
        ("memoryLimitBytes", json!(256), "memoryLimitBytes: must be"),
        ("name", json!("a\nb"), "name: must be"),
        ("comparison", json!("exact"), "tolerance: cannot"),
        ("testcases", json!([]), "testcases: there must"),
        (
            "testcases",
            json!([one("small"), {"input": 1}]),
            "testcases[1].input: invalid type",
        ),
        (
            "testcases",
            json!([{"input": "", "sample": true}]),
            "testcases[0].output: is missing",
        ),
        (
            "testcases",
            json!([{"input": "", "expected": "", "sample": true}]),
            "testcases[0].expected: is only for a problem with a function; use output",
        ),
        (
            "testcases",
            json!([one("../x")]),
            "testcases[0].group: there is no",
        ),
        ("testcases", json!([one("small")]), "groups: large has no"),
        (
            "groups",
            json!([{"name": "../x", "points": 1}]),
            "groups[0].name: must be",
        ),
        (
            "solutions",
            json!([{"language": "x", "source": ""}]),
            "solutions[0].language: unknown",
        ),
    ];
    for (number, (field, value, expected)) in cases.into_iter().enumerate() {
        let mut body = grouped();
        body[field] = value;
        let error = create(&dir.path().join(number.to_string()), body).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
}
