//! What a form needs to edit everything that it can create.

use super::*;
use crate::checkers::Protocol;

#[test]
fn programs_and_the_signature_read_back_and_the_function_can_be_removed() {
    let dir = tempfile::tempdir().unwrap();
    let mut body = grouped();
    body["tolerance"] = Value::Null;
    body["checker"] = json!({"language": "python3", "source": "print(1)", "convention": "cms"});
    body["function"] = json!({"name": "f", "parameters": [], "returns": "int"});
    let package = create(&dir.path().join("sum"), body.clone()).unwrap();
    let found = json!(Definition::of(&package));
    assert_eq!(
        found["checkerSource"],
        json!({"source": "print(1)", "convention": "cms"})
    );
    assert_eq!(found["solutionSources"], body["solutions"]);
    assert_eq!(found["function"], body["function"]);
    assert_eq!(found["plainTestcases"], true);
    let function = |change| edit(&package, &fields(change)).unwrap().function;
    assert!(function(json!({"function": null})).is_some());
    assert!(function(json!({"removeFunction": true})).is_none());
}

#[test]
fn every_checker_convention_applies_and_reads_back() {
    for protocol in Protocol::ALL {
        let dir = tempfile::tempdir().unwrap();
        let mut body = grouped();
        let name = protocol.name();
        body["tolerance"] = Value::Null;
        body["checker"] = json!({"language": "python3", "source": "", "convention": name});
        let package = create(&dir.path().join("sum"), body).unwrap();
        let OutputValidation::Custom { validators, .. } = &package.validation else {
            panic!("{name} has no checker");
        };
        assert_eq!(validators[0].convention.protocol(), protocol);
        assert!(!validators[0].convention.is_interactor(), "{name}");
        let found = json!(Definition::of(&package));
        assert_eq!(found["checkerSource"]["convention"], name);
    }
}

#[test]
fn every_scoring_and_fractional_points_read_back_without_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let mut package = create(&dir.path().join("sum"), grouped()).unwrap();
    for scoring in ["min", "all", "each"] {
        let groups = json!([{"name": "small", "points": 40.1, "scoring": scoring},
            {"name": "large", "points": 0.2, "scoring": "min"}]);
        package = edit(&package, &fields(json!({"groups": groups}))).unwrap();
        assert_eq!(package.warnings, []);
        let found = json!(Definition::of(&package));
        assert_eq!(found["groups"], groups);
        assert_eq!(found["plainTestcases"], true);
    }
}

#[test]
fn definition_omits_package_parts_that_it_cannot_represent() {
    for (file, content, field, expected) in [
        (
            "data/sample/0001.yaml",
            "hint: think",
            "plainTestcases",
            json!(false),
        ),
        (
            "data/secret/01-small/test_group.yaml",
            "max_score: 30\nscore_aggregation: sum\nfull_feedback: true",
            "plainTestcases",
            json!(false),
        ),
        (
            "submissions/wrong_answer/1-python3/more.py",
            "",
            "solutionSources",
            Value::Null,
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("sum");
        create(&root, grouped()).unwrap();
        std::fs::write(root.join(file), content).unwrap();
        let found = json!(Definition::of(&packages::load(&root).unwrap()));
        assert_eq!(found[field], expected, "{file}");
    }
}

#[test]
fn a_testcase_moves_between_samples_and_groups() {
    let dir = tempfile::tempdir().unwrap();
    let package = create(&dir.path().join("sum"), grouped()).unwrap();
    let change = |number, body| Edit::ReplaceTestcase(number, parse(body).unwrap());
    let moved = edit(&package, &change(1, json!({"group": "large"}))).unwrap();
    assert_eq!(inputs(&moved), ["s\n", "l\n", "x\n"]);
    let back = edit(&moved, &change(2, json!({"sample": true, "input": "m"}))).unwrap();
    assert_eq!(inputs(&back), ["m\n", "s\n", "x\n"]);
    assert!(back.testcases[0].is_sample);
    let refused = edit(&package, &change(2, json!({"group": "large"})));
    assert_eq!(
        refused.unwrap_err(),
        "group: small would have no testcase left"
    );
}

#[test]
fn the_last_testcase_of_a_subtask_cannot_be_removed() {
    let dir = tempfile::tempdir().unwrap();
    let package = create(&dir.path().join("sum"), grouped()).unwrap();
    let refusal = edit(&package, &Edit::RemoveTestcase(2)).unwrap_err();
    assert!(
        refusal.contains("the last testcase of the subtask small"),
        "{refusal}"
    );
    let second = parse(json!({"input": "t", "output": "", "group": "small"})).unwrap();
    let larger = edit(&package, &Edit::AddTestcase(second)).unwrap();
    let replaced = edit(&larger, &Edit::RemoveTestcase(2)).unwrap();
    assert_eq!(inputs(&replaced)[1], "t\n");
}
