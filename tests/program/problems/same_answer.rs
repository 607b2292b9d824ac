//! An upload, `gavel lint` and `gavel verify` accept and refuse the same packages.
//!
//! `gavel verify` also fails if a submission gets an unexpected verdict, or if there is none to
//! judge. That is no answer about the package, so only its refusals are compared.

use std::path::Path;

use serde_json::Value;

use crate::common::imports::write;
use crate::common::packages::zipped;
use crate::common::people::{Caller, gavel};
use crate::common::server::{Options, Server};

type Files<'a> = &'a [(&'a str, &'a str)];

const SETTINGS: &str = "problem_format_version: 2025-09-gavel.1\nlimits: {time_limit: 2}\n";
const VALIDATOR: &str = "output_validator/check.sh";
const RIGHT: (&str, &str) = ("submissions/accepted/a.sh", "read n; echo $((n + 1))");
const WRONG: (&str, &str) = ("submissions/wrong_answer/w.sh", "read n; echo 2");

/// A package, and a part of its refusal unless it is accepted.
struct Case {
    files: Vec<(String, String)>,
    refusal: Option<&'static str>,
}

/// Returns a package whose answer is its input plus 1, with more `settings` and other `files`.
fn case(settings: &str, files: Files<'_>, refusal: Option<&'static str>) -> Case {
    let settings = format!("{SETTINGS}{settings}");
    let usual = [
        ("problem.yaml", settings.as_str()),
        ("data/secret/1.in", "1\n"),
        ("data/secret/1.ans", "2\n"),
        ("data/secret/2.in", "5\n"),
        ("data/secret/2.ans", "6\n"),
    ];
    let owned = |(path, text): &(&str, &str)| ((*path).to_owned(), (*text).to_owned());
    Case {
        files: usual.iter().chain(files).map(owned).collect(),
        refusal,
    }
}

/// Runs a command on all packages, and returns its lines of JSON.
fn run(line: &str, dir: &Path, ids: &[String]) -> Vec<Value> {
    let mut command = gavel(line);
    command.args(ids).current_dir(dir);
    command.env("GAVEL_LANGUAGES_ONLY", "bash");
    command.env("XDG_CACHE_HOME", dir.join("cache"));
    let output = String::from_utf8(command.output().unwrap().stdout).unwrap();
    let lines = output.lines();
    lines
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

fn refusal_by_verify(summary: &Value, id: &str) -> Option<String> {
    let find = |list: &str| {
        let mut all = summary[list].as_array().into_iter().flatten();
        all.find(|entry| entry["problem"] == id)
    };
    if let Some(broken) = find("broken") {
        return Some(broken["message"].to_string());
    }
    let warnings = find("margins").unwrap()["warnings"].to_string();
    warnings.contains("would refuse it").then_some(warnings)
}

fn check(cases: &[Case]) {
    let dir = tempfile::tempdir().unwrap();
    let ids = Vec::from_iter((0..cases.len()).map(|number| format!("p{number}")));
    for (id, case) in ids.iter().zip(cases) {
        for (path, text) in &case.files {
            write(&dir.path().join(id), path, text);
        }
    }
    let linted = run("lint --json", dir.path(), &ids);
    let summary = run("verify --json", dir.path(), &ids).pop().unwrap();
    let server = Server::start(Options::default().with("languages.only=bash"));
    for (id, case) in ids.iter().zip(cases) {
        let archive = zipped(&dir.path().join(id), "");
        // With a setting, the server edits the package before the gate sees it.
        let path = format!("problems?id={id}&name=Other");
        let uploaded = Caller::default().post_zip(server.url(), &path, &archive);
        let mut lines = linted.iter();
        let line = lines.find(|line| line["problem"] == *id && line["refused"] == true);
        for (way, refusal) in [
            ("upload", (uploaded.status != 201).then_some(uploaded.text)),
            ("lint", line.map(Value::to_string)),
            ("verify", refusal_by_verify(&summary, id)),
        ] {
            let is_right = match (&refusal, case.refusal) {
                (Some(found), Some(expected)) => found.contains(expected),
                (found, expected) => found.is_none() && expected.is_none(),
            };
            assert!(
                is_right,
                "{way} of {id}: {refusal:?}, not {:?}",
                case.refusal
            );
        }
    }
}

#[test]
fn settings_and_exceptions_get_one_answer() {
    let unlimited = ("problem.yaml", "name: T\n");
    let mislabelled = (RIGHT.0, WRONG.1);
    let exceptions = |text| [RIGHT, ("gavel.yaml", text)];
    check(&[
        case("", &[RIGHT, WRONG], None),
        case("", &[mislabelled], None),
        case("", &[unlimited, RIGHT], None),
        case("", &[unlimited, WRONG], Some("no time limit")),
        case("", &[unlimited, mislabelled], Some("no time limit")),
        case("", &exceptions("keep_bytes: [data/secret]"), None),
        case("", &exceptions("keep_bytes: [secret]"), Some("keep_bytes")),
        case("", &exceptions("waive: [check.cpp]"), Some("waive")),
        case("", &[RIGHT, (VALIDATOR, "exit 42")], Some("accepts an")),
    ]);
}

#[test]
fn checker_that_needs_no_answer_is_accepted_unless_it_is_broken() {
    let adds = "read n < $1; grep -qx $((n + 1)) && exit 42; exit 43";
    let with = |word, checker, more: Files<'_>, refusal| {
        let answers = [("data/secret/1.ans", word), ("data/secret/2.ans", word)];
        let files = [&answers, more, &[(VALIDATOR, checker)]].concat();
        case("", &files, refusal)
    };
    let sample = [("data/sample/1.in", "3\n"), ("data/sample/1.ans", "4\n")];
    let another_word = [sample[0], sample[1], ("data/secret/2.ans", "last\n")];
    check(&[
        with("whatever\n", adds, &[], None),
        with("first\n", adds, &another_word, None),
        with("whatever\n", "exit 42", &[], Some("accepts an")),
        with("whatever\n", "exit 1", &[], Some("the checker fails")),
        with("whatever\n", "exit 43", &sample, Some("rejects the jury's")),
        with("whatever\n", "exit 43", &[RIGHT], Some("pass no accepted")),
        with("YES\n", "exit 43", &[], Some("rejects the jury's")),
    ]);
}

/// Checks a kind of problem with validators that are right, that accept all and that reject all.
fn check_dialogue(settings: &str, [right, lenient, strict]: [&str; 3]) {
    let with =
        |validator, refusal| case(settings, &[RIGHT, WRONG, (VALIDATOR, validator)], refusal);
    check(&[
        with(right, None),
        with(lenient, Some("w.sh gets AC on every testcase")),
        with(strict, Some("a.sh gets WA on secret/1")),
    ]);
}

#[test]
fn interactor_is_tried_with_the_solutions() {
    let ends = [
        "[ \"$m\" = $((n + 1)) ] && exit 42",
        "[[ $m =~ ^[0-9]+$ ]] && exit 42",
        "true",
    ];
    let all = ends.map(|end| format!("read n < $1; echo $n; read m; {end}; exit 43"));
    check_dialogue("type: interactive", all.each_ref().map(String::as_str));
}

#[test]
fn validator_of_several_passes_is_tried_with_the_solutions() {
    let right = "read n < $1; grep -qx $((n + 1)) || exit 43
        [ $n = 9 ] || echo 9 > $3/nextpass.in; exit 42";
    check_dialogue("type: multi-pass", [right, "exit 42", "exit 43"]);
}

#[test]
fn manager_is_tried_with_the_solutions() {
    let scores = ["$((m == n + 1))", "1", "0"];
    let talk = "exec 4> $2 3< $1; read n; echo $n >&4; read m <&3";
    let all = scores.map(|score| format!("{talk}; echo {score}"));
    let settings = "communication: {io: stdio}";
    check_dialogue(settings, all.each_ref().map(String::as_str));
}
