//! The memory limit that a problem shows applies, or everybody is told why it cannot.

use serde_json::{Value, json};

use super::{result, submit_source};
use crate::common::http::{get, post};
use crate::common::packages::Package;
use crate::common::server::{Options, Server};

fn holding(mib: u32) -> String {
    format!("held = b'x' * ({mib} << 20)\nprint(42)\n")
}

fn create(server: &Server, id: &str, memory_mib: Option<u64>) -> Value {
    let mut body = json!({"id": id, "name": id, "timeLimitMs": 10_000,
        "testcases": [{"input": "1\n", "output": "42\n"}]});
    if let Some(mib) = memory_mib {
        body["memoryLimitBytes"] = json!(mib << 20);
    }
    let created = post(server.url(), "/api/v1/problems", &body, &[]);
    assert_eq!(created.status, 201, "{created:?}");
    created.json()
}

fn judge(server: &Server, problem: &str, mib: u32) -> Value {
    result(
        server,
        &submit_source(server, problem, "python3", &holding(mib)),
    )
}

#[test]
fn a_host_with_too_little_memory_warns_and_gives_je_instead_of_mle() {
    const CAUSE: &str = "only 200 MiB, because pools.container.memory_budget";
    let dir = tempfile::tempdir().unwrap();
    Package::new(dir.path(), "installed", 512).testcase("secret/1", "1\n", "42\n");
    let options = Options {
        problems: vec![dir.path().to_owned()],
        ..Options::default()
    };
    let server = Server::start(options.with("pools.container.memory_budget=200MiB"));
    let warned = server.log();
    let warned = Vec::from_iter(warned.lines().filter(|line| line.contains(CAUSE)));
    assert!(warned[0].contains("2048 MiB") && warned[1].contains("installed"));

    for (id, memory_mib) in [("default", None), ("stated", Some(1024))] {
        let created = create(&server, id, memory_mib);
        assert!(created["warnings"].to_string().contains(CAUSE), "{created}");
        assert_eq!(judge(&server, id, 50)["verdict"], "AC");
        let large = judge(&server, id, 300);
        assert_eq!(large["verdict"], "JE", "{large}");
        assert!(large["staffMessage"].as_str().unwrap().contains(CAUSE));
    }
    let created = create(&server, "small", Some(128));
    assert!(!created["warnings"].to_string().contains("memory"));
    assert_eq!(judge(&server, "small", 300)["verdict"], "MLE");

    let contest = json!({"id": "c", "name": "C", "startTime": "2099-01-01T00:00:00Z",
        "duration": "1:00:00", "problems": [{"id": "stated"}, {"id": "small"}]});
    let created = post(server.url(), "/api/v1/contests", &contest, &[]);
    assert_eq!(created.status, 201, "{created:?}");
    let check = get(server.url(), "/api/v1/contests/c/check").text;
    assert_eq!(check.matches("memory_limit_too_high").count(), 1, "{check}");

    let run = json!({"language": "python3", "source": holding(300)});
    let run = post(server.url(), "/api/v1/runs", &run, &[]).json();
    let run = result(
        &server,
        &format!("/api/v1/runs/{}", run["id"].as_str().unwrap()),
    );
    assert_eq!(run["outcome"], "MLE");
    assert_eq!(run["memoryLimitBytes"], 200 << 20);
}

#[test]
fn the_configured_default_memory_limit_is_shown_and_enforced() {
    let server = Server::start(Options::default().with("pools.container.run_memory=128MiB"));
    create(&server, "default", None);
    let shown = get(server.url(), "/api/v1/problems/default").json();
    assert_eq!(shown["memoryLimitBytes"], 128 << 20);
    assert_eq!(judge(&server, "default", 200)["verdict"], "MLE");
}
