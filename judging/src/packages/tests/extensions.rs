//! Extensions that work without the extended format version.

use super::*;

fn check(path: &str, text: &str, expected: Option<&str>) {
    let draft = Draft::minimal()
        .file("problem.yaml", "validation: custom\n")
        .file("output_validators/check/check.py", "exit(42)\n")
        .file(path, text);
    let package = draft.load().unwrap();
    assert_eq!(package.unversioned_extension(), expected, "{text}");
}

#[test]
fn extensions_that_the_first_release_ignores_are_named() {
    for (key, value, is_named) in [
        ("input_file", "a.in", true),
        ("output_file", "a.out", true),
        ("validator_convention", "cms", true),
        ("validator_convention", "testlib", true),
        ("validator_convention", "kattis", false),
        ("fork_server", "true", false),
    ] {
        let yaml = format!("validation: custom\n{key}: {value}\n");
        check("problem.yaml", &yaml, is_named.then_some(key));
    }
    let signature =
        r#"{"name": "twice", "parameters": [{"name": "value", "type": "int"}], "returns": "int"}"#;
    check("function.json", signature, Some("function.json"));
}
