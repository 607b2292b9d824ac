//! Only timing tests are retried, and `.config/nextest.toml` names each of them exactly.
//!
//! The `tiers` stage of `deploy/test` also checks that each named test exists.

use std::fs;

use super::report;
use super::tree::{manifest, root, sources};

const CONFIG: &str = ".config/nextest.toml";

/// Test binaries for durability, isolation and cluster safety.
const PROTECTED_BINARIES: [&str; 2] = ["kill", "protocols"];

/// Modules of other binaries for durability, access control and isolation.
const PROTECTED_MODULES: [&str; 8] = [
    "access",
    "cluster",
    "crash",
    "full_disk",
    "hostile",
    "released",
    "store",
    "walls",
];

/// The words with which tests assert how a program or a judgement has ended.
const RESULT_WORDS: [&str; 9] = [
    "verdict",
    "Verdict",
    "RunStopReason",
    "Exit::",
    "killed_by(",
    "succeeds(",
    "bounded(",
    "\"outcome\"",
    "\"winner\"",
];

/// Whether a line of the filter names exactly one test that may be retried.
fn is_allowed(line: &str) -> bool {
    let parts = line
        .strip_prefix("| binary(=")
        .and_then(|rest| rest.strip_suffix(')')?.split_once(") & test("));
    let Some((binary, matcher)) = parts else {
        return false;
    };
    let case = matcher
        .strip_prefix("#*::")
        .filter(|_| binary == "conformance");
    let is_word =
        |word: &str| !word.is_empty() && word.chars().all(|it| it.is_alphanumeric() || it == '_');
    let is_allowed_name = |name: &str| {
        name.split("::")
            .all(|part| is_word(part) && !PROTECTED_MODULES.contains(&part))
    };
    is_word(binary)
        && !PROTECTED_BINARIES.contains(&binary)
        && matcher
            .strip_prefix('=')
            .or(case)
            .is_some_and(is_allowed_name)
}

#[test]
fn only_exactly_named_timing_tests_are_retried() {
    let mut breaches = Vec::new();
    let config = manifest(CONFIG);
    for (name, profile) in config["profile"].as_table().expect("there are profiles") {
        if profile.get("retries").is_some() {
            breaches.push(format!("{CONFIG}: profile {name} retries every test"));
        }
        let overrides = profile.get("overrides").and_then(toml::Value::as_array);
        for entry in overrides.into_iter().flatten() {
            if entry.get("retries").is_none() {
                continue;
            }
            let filter = entry.get("filter").and_then(toml::Value::as_str);
            let lines = filter.unwrap_or("all()").lines();
            let wrong = lines.filter(|line| !["", "none()"].contains(line) && !is_allowed(line));
            breaches.extend(wrong.map(|line| format!("{CONFIG}: {line}")));
        }
    }
    report(
        "a retry names one timing test per line: | binary(=BINARY) & test(=NAME)",
        &breaches,
    );
}

#[test]
fn retried_tests_assert_no_result() {
    let sources = sources();
    let config = fs::read_to_string(root().join(CONFIG)).expect("it exists");
    let mut breaches = Vec::new();
    for line in config.lines().filter(|line| is_allowed(line)) {
        let name = line.trim_end_matches(')').rsplit([':', '=']).next();
        let head = format!("fn {}(", name.expect("it has a name"));
        let function = sources.iter().find_map(|source| {
            let rest = &source.text[source.text.find(&head)?..];
            rest.split("\n}\n").next()
        });
        let function = function.unwrap_or_else(|| panic!("no test has `{head}`"));
        let words = RESULT_WORDS.iter().filter(|word| function.contains(**word));
        breaches.extend(words.map(|word| format!("{CONFIG}: {line} mentions {word}")));
    }
    report(
        "a retry must not hide a wrong result: assert it in a test that is not retried",
        &breaches,
    );
}

#[test]
fn retry_filters_with_patterns_or_protected_tests_are_refused() {
    let check = |line: &str, expected: bool| assert_eq!(is_allowed(line), expected, "{line}");
    check("| binary(=program) & test(=serving::is_fast)", true);
    check("| binary(=conformance) & test(#*::is_fast)", true);
    check("| binary(=program) & test(#*::is_fast)", false);
    check("| binary(=conformance) & test(#*::*)", false);
    check("| binary(=program) & test(~fast)", false);
    check("| binary(=program) & test(=a) | test(=b)", false);
    check("| binary(=program) & test(=crash::survives)", false);
    check(
        "| binary(=program) & test(=cluster::members::is_fast)",
        false,
    );
    check("package(gavel)", false);
}

#[test]
fn browser_tests_are_not_retried() {
    let config = fs::read_to_string(root().join("web/playwright.config.ts")).expect("it exists");
    let settings = config.lines().filter(|line| line.contains("retries"));
    assert_eq!(settings.map(str::trim).collect::<Vec<_>>(), ["retries: 0,"]);
}
