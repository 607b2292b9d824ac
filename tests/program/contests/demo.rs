//! `gavel demo`, and the past submissions that make its history.

use serde_json::{Value, json};

use crate::common::http::{get, post};
use crate::common::packages;
use crate::common::people::gavel;
use crate::common::server::{Options, Server};
use crate::common::waiting::until;

#[test]
fn the_demo_creates_one_contest_with_a_judged_history() {
    let dir = tempfile::tempdir().unwrap();
    let [problems, contests] = ["problems", "contests"].map(|name| dir.path().join(name));
    packages::sum(&problems);
    packages::contest(&contests);
    let server = Server::start(Options {
        problems: vec![problems.clone()],
        contests: vec![contests],
        ..Options::default()
    });
    let url = server.url();
    let shown = problems.display();
    let list = || get(url, "/api/v1/contests").json()["contests"].take();
    for _ in 0..2 {
        let line = format!("demo --every 1ms --url {url} --problems {shown}");
        let output = gavel(&line).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    assert_eq!(list().as_array().unwrap().len(), 2);
    let path = format!("/api/v1/contests/{}", list()[1]["id"].as_str().unwrap());
    until("most teams solved it in the first hour", || {
        let rows = get(url, &format!("{path}/scoreboard")).json()["rows"].take();
        let is_early = |row: &&Value| {
            row["problems"][0]["time"]
                .as_u64()
                .is_some_and(|it| it < 60)
        };
        rows.as_array().unwrap().iter().filter(is_early).count() > 20
    });

    let body =
        json!({"problem": "sum", "language": "bash", "source": "", "contest": "demo", "team": "1"});
    for (path, at) in [
        ("/api/v1/contests/demo", &json!("2999-01-01T00:00:00Z")),
        ("/api/v1/contests/demo", &json!("2001-01-01T00:00:00Z")),
        (&path, &list()[1]["startTime"]),
    ] {
        let path = format!("{path}/past-submissions?at={}", at.as_str().unwrap());
        post(url, &path, &body, &[]).refused(400, "invalid_request");
    }
}
