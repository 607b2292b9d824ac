//! Which changes on a server a new version of a folder undoes.

use super::*;

fn base() -> Value {
    json!({"id": "sum", "timeLimitMs": 2000, "statement": "Add.",
        "testcases": [{"input": "1", "output": "1"}, {"input": "2", "output": "2"}]})
}

fn hashes(package: &ProblemPackage) -> PartHashes {
    let members = packages::list_package_entries(&package.root, &package.leniency).unwrap();
    PartHashes::of(package, &members).unwrap()
}

/// Edits the base as a server does, and writes it anew with the fields of `in_folder`. `expected`
/// names the dropped parts and all undone ones.
#[track_caller]
fn check(on_server: &Edit, in_folder: &Value, expected: [&str; 2]) {
    let dir = tempfile::tempdir().unwrap();
    let first = create(&dir.path().join("first"), base()).unwrap();
    let current = edit(&first, on_server).unwrap();
    let mut body = base();
    let changes = in_folder.as_object().unwrap().clone();
    body.as_object_mut().unwrap().extend(changes);
    let new = create(&dir.path().join("new"), body).unwrap();
    let undone = UndoneChanges::of(&hashes(&first), &hashes(&current), &hashes(&new));
    assert_eq!([&undone.dropped, &undone.all].map(Part::list), expected);
}

#[test]
fn each_edit_is_undone_unless_the_folder_has_it_too() {
    let tests = json!([{"input": "1", "output": "3"}, {"input": "2", "output": "2"}]);
    let solutions = json!([{"language": "python3", "source": "print(1)"}]);
    for (body, part) in [
        (json!({"timeLimitMs": 3000}), "the time limit"),
        (json!({"memoryLimitBytes": 64 << 20}), "the memory limit"),
        (json!({"outputLimitBytes": 64 << 20}), "the output limit"),
        (json!({"statement": "Subtract."}), "the statement"),
        (json!({"translations": {"de": "Addiere."}}), "the statement"),
        (json!({"tolerance": 0.5}), "the comparison"),
        (json!({"testcases": tests}), "the testcases"),
        (json!({"solutions": solutions}), "the solutions"),
        (json!({"name": "Sum"}), "the name"),
        (json!({"inputFile": "sum.in"}), "other settings"),
    ] {
        check(&fields(body.clone()), &json!({}), [part, part]);
        check(&fields(body.clone()), &body, ["", ""]);
    }
}

#[test]
fn checker_is_recognised_whatever_its_line_endings() {
    let checker = |source: &str| json!({"checker": {"language": "python3", "source": source}});
    let edit = fields(checker("import sys\nsys.exit(0)\n"));
    check(&edit, &checker("import sys\r\nsys.exit(0)"), ["", ""]);
    check(&edit, &checker("pass"), ["the checker", "the checker"]);
    let both = "the checker, the comparison";
    check(&edit, &json!({}), ["the checker", both]);
}

#[test]
fn change_of_the_folder_alone_undoes_nothing() {
    let name = json!({"name": "Sum"});
    let more = json!({"name": "Sum", "timeLimitMs": 500, "statement": "", "comparison": "lines"});
    check(&fields(name), &more, ["", ""]);
}

#[test]
fn third_value_drops_the_one_of_the_server() {
    let edit = fields(json!({"timeLimitMs": 3000}));
    check(&edit, &json!({"timeLimitMs": 4000}), ["the time limit"; 2]);
}

#[test]
fn default_that_an_edit_has_only_spelled_out_is_not_dropped() {
    let edit = fields(json!({"outputLimitBytes": 8 << 20}));
    check(&edit, &json!({"name": "Sum"}), ["", ""]);
}

#[test]
fn removed_testcase_must_not_return_under_any_number() {
    let removal = Edit::RemoveTestcase(1);
    let tests = |inputs: [&str; 2]| json!({"testcases": inputs.map(|input| json!({"input": input, "output": input}))});
    check(&removal, &tests(["2", "1"]), ["", "the testcases"]);
    check(&removal, &tests(["3", "2"]), ["", ""]);
}
