//! Limits and full scores that a package does not state follow from its content.

use serde_json::{Value, json};

use crate::common::imports::write;
use crate::common::packages::zipped;
use crate::common::people::Caller;
use crate::common::server::{Options, Server};
use crate::submissions::answers::judged;

fn upload(server: &Server, files: &[(&str, &str)]) -> Value {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in files {
        write(dir.path(), name, text);
    }
    let made = Caller::default().post_zip(server.url(), "problems?id=p", &zipped(dir.path(), ""));
    assert_eq!(made.status, 201, "{made:?}");
    made.json()
}

fn submit(server: &Server, source: &str) -> Value {
    judged(
        server,
        &json!({"problem": "p", "language": "bash", "source": source}),
    )
}

#[test]
fn missing_output_limit_is_twice_the_largest_answer_also_after_an_edit() {
    let server = Server::start(Options::default());
    let answer = "1234567\n".repeat(9 << 17);
    upload(
        &server,
        &[
            ("problem.yaml", "name: T\nlimits: {time_limit: 10}\n"),
            ("data/secret/1.in", "1\n"),
            ("data/secret/1.ans", &answer),
        ],
    );
    let prints = format!("yes 1234567 | head -n {}", 9 << 17);
    assert_eq!(submit(&server, &prints)["verdict"], "AC");
    let anyone = Caller::default();
    let testcase = json!({"input": "2\n", "output": "2\n"});
    let added = anyone.send(server.url(), "POST /api/v1/problems/p/testcases", &testcase);
    assert_eq!(added.status, 200, "{added:?}");
    let problem = anyone.get(server.url(), "problems/p").json();
    assert_eq!(problem["outputLimitBytes"], 18 << 20);
}

#[test]
fn missing_full_score_is_the_sum_of_the_groups() {
    let server = Server::start(Options::default());
    let made = upload(
        &server,
        &[
            (
                "problem.yaml",
                "name: T\ntype: scoring\nlimits: {time_limit: 10}\n",
            ),
            (
                "data/secret/testdata.yaml",
                "on_reject: continue\ngrader_flags: accept_if_any_accepted\n",
            ),
            (
                "data/secret/a/testdata.yaml",
                "accept_score: 30\ngrader_flags: min\n",
            ),
            ("data/secret/a/1.in", "a\n"),
            ("data/secret/a/1.ans", "a\n"),
            (
                "data/secret/b/testdata.yaml",
                "accept_score: 70\ngrader_flags: min\n",
            ),
            ("data/secret/b/1.in", "b\n"),
            ("data/secret/b/1.ans", "b\n"),
        ],
    );
    assert!(
        !made["warnings"].to_string().contains("full score"),
        "{made}"
    );
    for (source, expected) in [
        ("cat", json!([100.0, 100.0, true])),
        ("echo a", json!([30.0, 100.0, false])),
    ] {
        let view = submit(&server, source);
        assert_eq!(
            json!([view["score"], view["maxScore"], view["solved"]]),
            expected
        );
    }
}

#[test]
fn measured_time_limit_changes_only_with_the_solutions_and_then_outdates_verdicts() {
    let mut server = Server::start(Options::default());
    let anyone = Caller::default();
    // Its time is random, so that a second measurement gives another limit.
    let noisy = "for ((i = 0; i < 20000 + RANDOM; i++)); do :; done; echo 3";
    let with_solution = |server: &Server, source| {
        let limits = "limits: {time_resolution: 0.001, time_multipliers: {ac_to_time_limit: 50}}";
        let settings = format!("problem_format_version: 2025-09\nname: T\n{limits}\n");
        let files = [
            ("problem.yaml", settings.as_str()),
            ("data/secret/1.in", "1 2\n"),
            ("data/secret/1.ans", "3\n"),
            ("submissions/accepted/a.sh", source),
        ];
        upload(server, &files)
    };
    let limit = |server: &Server| submit(server, "echo 3")["timeLimitMs"].as_f64().unwrap();
    let is_outdated = |server: &Server| {
        anyone.get(server.url(), "problems/p/outdated").json()["groups"] != json!([])
    };
    with_solution(&server, noisy);
    let first = limit(&server);
    for body in [json!({"statement": "Add."}), json!({"name": "New"})] {
        let edited = anyone.send(server.url(), "PATCH /api/v1/problems/p", &body);
        assert_eq!(edited.status, 200, "{edited:?}");
        server.terminate();
        server.start_again();
        assert!((limit(&server) - first).abs() < 0.5, "{body}");
        assert!(!is_outdated(&server));
    }
    let faster = with_solution(&server, "echo 3");
    assert!(
        faster["warnings"].to_string().contains("outdated"),
        "{faster}"
    );
    assert!(limit(&server) < first);
    assert!(is_outdated(&server));
}
