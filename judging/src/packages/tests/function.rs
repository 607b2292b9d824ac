//! Tests the packages of function problems.

use super::Draft;

const SIGNATURE: &str =
    r#"{"name": "half", "parameters": [{"name": "n", "type": "int"}], "returns": "double"}"#;

fn draft(input: &str, answer: &str) -> Draft {
    Draft::minimal()
        .file("function.json", SIGNATURE)
        .file("data/secret/1.in", input)
        .file("data/secret/1.ans", answer)
}

#[test]
fn the_signature_is_checked_on_loading() {
    let check = |path, content: &str, expected: &str| {
        let error = draft("[1]", "0.5").file(path, content).load().unwrap_err();
        let expected = format!("hello/function.json: {expected}");
        assert!(error.to_string().starts_with(&expected), "{error}");
    };
    let changed = |from, to| SIGNATURE.replace(from, to);
    check("function.json", "{}", "missing field `name`");
    check("function.json", &changed("int", "byte"), "unknown type");
    check("function.json", &changed("half", "main"), "name: \"main\"");
    check(
        "problem.yaml",
        "problem_format_version: 2025-09\nname: A\ntype: submit-answer\n",
        "a function problem cannot be",
    );
}

#[test]
fn function_problem_with_an_output_file_is_refused() {
    let draft = draft("[1]", "0.5").file("problem.yaml", "name: A\noutput_file: out.txt\n");
    let error = draft.load().unwrap_err().to_string();
    assert!(error.contains("a function problem cannot have"), "{error}");
}

#[test]
fn testcases_are_checked_on_request() {
    let check = |draft: Draft, expected: &str| {
        let error = draft
            .load()
            .unwrap()
            .check_testcases_against_signature()
            .err();
        assert_eq!(error.map(|it| it.to_string()).unwrap_or_default(), expected);
    };
    check(draft("[1]\n", "0.5\n"), "");
    check(
        draft("[true]", "0.5"),
        "hello/data/secret/1.in: argument 1 (n): expected a 32-bit integer, found true",
    );
    check(
        draft("[1]", ""),
        "hello/data/secret/1.ans: the expected value: expected a finite number, found nothing",
    );
    let with_checker = draft("[1]", "")
        .file("problem.yaml", "name: A\nvalidation: custom\n")
        .file("output_validators/check.py", "exit(42)");
    check(with_checker, "");
}
