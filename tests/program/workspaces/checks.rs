//! A contender wins only with tests that Gavel has seen pass.

use serde_json::{Value, json};

use super::builders::{own_cpu, race};
use super::{WorkspaceFixture, shell};
use crate::common::http::post;

/// The project's test passes once `answer` has been corrected.
fn fixture(contenders: &[(&str, &str)]) -> WorkspaceFixture {
    let profiles = Vec::from_iter(contenders.iter().map(|(name, script)| {
        let keys = if script.contains(r"\a") {
            "after_bell = '1s'"
        } else {
            "finish = 'exit'"
        };
        (
            format!("profiles/{name}.toml"),
            format!("command = {}\n{keys}", json!(["sh", "-c", script])),
        )
    }));
    let files = Vec::from_iter(profiles.iter().map(|it| (&*it.0, &*it.1)));
    let fixture = WorkspaceFixture::with(&files, &[&own_cpu()]);
    commit(
        &fixture,
        r"printf 'all:\ntest:\n\tsh tests/a.sh\n' >Makefile
        mkdir tests; echo 'grep 42 answer' >tests/a.sh; echo 41 >answer",
    );
    fixture
}

fn commit(fixture: &WorkspaceFixture, script: &str) {
    shell(
        fixture.repository().as_ref(),
        &format!("{script}; git add .; git commit -qm next"),
    );
}

/// Returns the first places, and the check of each contender.
fn summary(job: &Value) -> String {
    let checks = job["results"].as_array().unwrap().iter();
    let checks = Vec::from_iter(checks.map(|it| it["check"].as_str().unwrap_or("-")));
    format!(
        "{} {}: {}",
        job["winner"].as_str().unwrap_or("nobody"),
        job["tied"],
        checks.join(" ")
    )
}

#[test]
fn a_finished_contender_is_verified_with_the_tests_of_the_original_commit() {
    let contenders = [
        ("claims", "printf started >$GAVEL_TESTS_FILE"),
        ("rings", r"printf '\a'; sleep 99"),
        ("edits", "echo >tests/a.sh; git add ."),
        ("deletes", "rm -r Makefile tests"),
        ("shadows", "echo true >build.sh"),
        ("works", "sleep 1; echo 42 >answer"),
    ];
    let workspace_fixture = fixture(&contenders);
    let job = race(
        &workspace_fixture,
        json!({"contenders": contenders.map(|it| it.0)}),
    );
    assert_eq!(
        summary(&job),
        "works []: failed failed failed failed failed passed"
    );
    assert_eq!(job["walkover"], false);

    let job = race(
        &workspace_fixture,
        json!({"contenders": ["claims", "works"], "check": "grep 41 answer"}),
    );
    assert_eq!(summary(&job), "claims []: passed failed");
    let job = race(
        &workspace_fixture,
        json!({"contenders": ["claims"], "check": "sleep 99", "timeout": 2}),
    );
    assert_eq!(summary(&job), "nobody []: failed");

    commit(&workspace_fixture, "echo 'sleep 1' >tests/a.sh");
    let job = race(&workspace_fixture, json!({"contenders": ["claims"]}));
    assert!(
        job["results"][0]["countedSeconds"].as_f64() > Some(0.9),
        "{job}"
    );
    commit(&workspace_fixture, "echo 'sleep 99' >tests/a.sh");
    let job = race(
        &workspace_fixture,
        json!({"contenders": ["standard"], "timeout": 2}),
    );
    assert_eq!(summary(&job), "nobody []: failed");
    for mut body in [
        json!({"check": " "}),
        json!({"check": "a".repeat(4097)}),
        json!({"instructions": {"absent": "a"}}),
        json!({"instructions": {"standard": "a"}}),
    ] {
        body["repositoryUrl"] = json!(workspace_fixture.repository());
        post(workspace_fixture.url(), "/api/jobs", &body, &[]).refused(400, "invalid_request");
    }
}

#[test]
fn a_custom_check_counts_its_duration_and_ignores_added_test_settings() {
    let contenders = [
        ("idles", "true"),
        ("builds", "touch built"),
        ("skips", "touch built skipped tests/conftest.py"),
    ];
    let workspace_fixture = fixture(&contenders);
    let check = "[ -e built ] || sleep 5; [ ! -e skipped ] || [ -e tests/conftest.py ]";
    let job = race(
        &workspace_fixture,
        json!({"contenders": contenders.map(|it| it.0), "check": check}),
    );
    assert_eq!(summary(&job), "builds []: passed passed failed");
}

#[test]
fn a_build_without_tests_beats_no_rival_that_ran_some() {
    let workspace_fixture = fixture(&[]);
    commit(
        &workspace_fixture,
        r#"echo '{"workspaces": ["p"], "scripts": {"build": "true"}}' >package.json
        mkdir p; echo '{"name": "p"}' >p/package.json"#,
    );
    let body = json!({"contenders": ["npm", "standard"]});
    assert_eq!(
        summary(&race(&workspace_fixture, body.clone())),
        "nobody []: untested failed"
    );
    commit(&workspace_fixture, "echo 'sleep 3' >tests/a.sh");
    assert_eq!(
        summary(&race(&workspace_fixture, body)),
        "standard []: untested passed"
    );
}
