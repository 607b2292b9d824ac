//! Starting the server, serving requests and shutting down.

use std::os::unix::net::UnixDatagram;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::common::feed::Feed;
use crate::common::http::{Response, get, post, post_bytes};
use crate::common::packages;
use crate::common::server::{Options, Server};

const SUBMISSIONS: &str = "/api/v1/submissions";

fn with_sum() -> (tempfile::TempDir, Server) {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    let options = Options {
        problems: vec![dir.path().to_owned()],
        ..Options::default()
    };
    (
        dir,
        Server::start(options.with("admission.user_bucket.burst=100")),
    )
}

fn body(source: &str) -> Value {
    json!({"problem": "sum", "language": "python3", "source": source})
}

fn id_of(response: &Response) -> String {
    assert_eq!(response.status, 202, "{response:?}");
    response.json()["id"].as_str().unwrap().to_owned()
}

#[test]
fn a_server_starts_answers_and_drains_on_sigterm() {
    let mut server = Server::start(Options::default());
    let health = get(server.url(), "/healthz");
    assert_eq!((health.status, health.text.as_str()), (200, "ok\n"));
    assert_eq!(health.header("x-content-type-options"), Some("nosniff"));
    assert!(server.terminate().success());
}

#[test]
fn systemd_is_told_of_readiness_liveness_and_the_stop() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("notify");
    let manager = UnixDatagram::bind(&path).unwrap();
    manager
        .set_read_timeout(Some(Duration::from_mins(2)))
        .unwrap();
    // The socket queues only a few messages, so it is read while the server starts.
    let (sender, received) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        let mut bytes = [0; 64];
        while let Ok(length) = manager.recv(&mut bytes) {
            let message = String::from_utf8_lossy(&bytes[..length]).trim().to_owned();
            let _ = sender.send(message);
        }
    });
    let wait_for = |state: &str| {
        let deadline = Instant::now() + Duration::from_secs(60);
        let next = || received.recv_timeout(deadline - Instant::now()).ok();
        assert!(std::iter::from_fn(next).any(|it| it == state), "no {state}");
    };
    let mut server = Server::start(Options {
        env: vec![
            ("NOTIFY_SOCKET".to_owned(), path.display().to_string()),
            ("WATCHDOG_USEC".to_owned(), "30000000".to_owned()),
        ],
        ..Options::default()
    });
    wait_for("READY=1");
    wait_for("WATCHDOG=1");
    assert!(server.terminate().success());
    wait_for("STOPPING=1");
}

/// Returns the name and niceness of each thread of a process whose niceness is not 0.
fn threads_with_niceness(pid: u32) -> Vec<String> {
    let tasks = std::fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    let stats =
        tasks.filter_map(|task| std::fs::read_to_string(task.ok()?.path().join("stat")).ok());
    stats
        .filter_map(|stat| {
            let (name, fields) = stat.split_once('(')?.1.rsplit_once(") ")?;
            let niceness = fields.split(' ').nth(16)?;
            (niceness != "0").then(|| format!("{name} {niceness}"))
        })
        .collect()
}

#[test]
fn only_the_store_thread_has_raised_priority() {
    let (_dir, server) = with_sum();
    let source =
        "import os\nprint(sum(map(int, input().split())) + os.getpriority(os.PRIO_PROCESS, 0))\n";
    let id = id_of(&post(server.url(), SUBMISSIONS, &body(source), &[]));
    let mut feed = Feed::connect(server.url());
    feed.follow_submission(&id, 0);
    let events = feed.until("verdict");
    assert_eq!(events.last().unwrap()["payload"]["verdict"], "AC");
    assert_eq!(threads_with_niceness(server.pid()), ["store -15"]);
}

#[test]
fn unknown_paths_get_the_standard_error_body() {
    let server = Server::start(Options::default());
    get(server.url(), "/api/v1/nothing").refused(404, "not_found");
    let response = post_bytes(
        server.url(),
        "/healthz",
        b"x",
        "text/plain",
        &[("x-request-id", "mine-7")],
    );
    assert_eq!(response.json()["requestId"], "mine-7");
}

#[test]
fn submissions_in_flight_at_sigterm_are_judged_after_a_restart() {
    let (_dir, mut server) = with_sum();
    let source = "import time\ntime.sleep(0.2)\nprint(sum(map(int, input().split())))\n";
    let ids: Vec<String> = (0..8)
        .map(|_| id_of(&post(server.url(), SUBMISSIONS, &body(source), &[])))
        .collect();
    assert!(server.terminate().success());
    server.start_again();
    for id in &ids {
        let mut feed = Feed::connect(server.url());
        feed.follow_submission(id, 0);
        let events = feed.until("verdict");
        assert_eq!(
            events.last().unwrap()["payload"]["verdict"],
            "AC",
            "{events:#?}"
        );
    }
}

#[test]
fn second_signal_exits_without_draining() {
    let (_dir, mut server) = with_sum();
    let endless = body("while True: pass\n");
    let id = id_of(&post(server.url(), SUBMISSIONS, &endless, &[]));
    let mut feed = Feed::connect(server.url());
    feed.follow_submission(&id, 0);
    feed.until("compiled");
    let began = Instant::now();
    server.signal(rustix::process::Signal::TERM);
    std::thread::sleep(Duration::from_millis(100));
    server.signal(rustix::process::Signal::TERM);
    assert!(!server.wait(Duration::from_secs(30)).success());
    assert!(
        began.elapsed() < Duration::from_secs(2),
        "it took {:?}",
        began.elapsed()
    );
}

#[test]
fn repeated_idempotency_key_creates_one_submission() {
    let (_dir, server) = with_sum();
    let send = |source: &str, user: &str| {
        let headers = [("idempotency-key", "once"), ("x-gavel-user", user)];
        post(server.url(), SUBMISSIONS, &body(source), &headers)
    };
    let first = id_of(&send("print(1)", "ada"));
    let again = send("print(1)", "ada");
    assert_eq!(
        (id_of(&again), again.json()["repeated"] == true),
        (first.clone(), true)
    );
    assert_ne!(
        id_of(&send("print(1)", "bob")),
        first,
        "keys of two users never meet"
    );
    send("print(2)", "ada").refused(409, "idempotency_conflict");
}

#[test]
fn contest_submission_can_be_retried_after_the_contest_ends() {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    let lasts = |duration: &str| {
        let contest = format!(
            "id: short\nstart_time: 2026-01-01T00:00:00Z\nduration: {duration}\nproblems:\n  - {{id: sum, label: A}}\n\
            teams:\n  - {{id: \"1\", name: Alpha}}\n"
        );
        std::fs::write(dir.path().join("short.yaml"), contest).unwrap();
    };
    lasts("900000:00:00");
    let mut server = Server::start(Options {
        problems: vec![dir.path().to_owned()],
        contests: vec![dir.path().to_owned()],
        ..Options::default()
    });
    let send = |server: &Server, key: &str| {
        let mut body = body("print(1)");
        body["contest"] = "short".into();
        body["team"] = "1".into();
        let headers = [("idempotency-key", key)];
        post(server.url(), SUBMISSIONS, &body, &headers)
    };
    let first = id_of(&send(&server, "once"));
    assert!(server.terminate().success());
    lasts("0:00:06");
    server.start_again();
    let again = send(&server, "once");
    assert_eq!(
        (id_of(&again), &again.json()["repeated"]),
        (first, &json!(true))
    );
    send(&server, "late").refused(403, "contest_over");
}

#[test]
fn allow_and_cors_headers_follow_http() {
    let server = Server::start(
        Options::default().with("http.allowed_origins=[\"https://contest.example.org\"]"),
    );
    let ask = |method: &str, path: &str, origin: &str| {
        let request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("{}{path}", server.url()))
            .header("origin", origin)
            .header("access-control-request-method", "POST")
            .header("access-control-request-headers", "content-type")
            .body(())
            .unwrap();
        let config = ureq::Agent::config_builder().http_status_as_error(false);
        let response = config.build().new_agent().run(request).unwrap();
        let header = |name| Some(response.headers().get(name)?.to_str().unwrap().to_owned());
        (
            response.status().as_u16(),
            header("allow"),
            header("access-control-allow-origin"),
        )
    };
    let page = "https://contest.example.org";
    let lets_in = Some(page.to_owned());
    assert_eq!(ask("HEAD", "/healthz", page), (200, None, lets_in.clone()));
    let (status, allow, _) = ask("DELETE", SUBMISSIONS, page);
    assert_eq!((status, allow.as_deref()), (405, Some("POST, GET, HEAD")));
    assert_eq!(ask("OPTIONS", SUBMISSIONS, page), (200, None, lets_in));
    let (_, _, foreign) = ask("OPTIONS", SUBMISSIONS, "https://evil.example");
    assert_eq!(foreign, None);
}

#[test]
fn submissions_are_listed_newest_first_page_by_page() {
    let (_dir, server) = with_sum();
    let ids: Vec<String> = (0..5)
        .map(|n| {
            id_of(&post(
                server.url(),
                SUBMISSIONS,
                &body(&format!("print({n})")),
                &[],
            ))
        })
        .collect();
    let mut listed = Vec::new();
    let mut query = format!("{SUBMISSIONS}?problem=sum&limit=2");
    loop {
        let page = get(server.url(), &query).json();
        let lines = page["submissions"].as_array().unwrap();
        assert!(lines.len() <= 2, "{page:#}");
        listed.extend(
            lines
                .iter()
                .map(|line| line["id"].as_str().unwrap().to_owned()),
        );
        match page["nextCursor"].as_str() {
            Some(next) => query = format!("{SUBMISSIONS}?problem=sum&limit=2&cursor={next}"),
            None => break,
        }
    }
    listed.reverse();
    assert_eq!(listed, ids);
    assert_eq!(
        get(server.url(), &format!("{SUBMISSIONS}?problem=other")).json()["submissions"],
        json!([])
    );
    let found = |query: &str| {
        let response = get(server.url(), &format!("{SUBMISSIONS}?{query}"));
        let page = response.json();
        (
            response.status,
            page["submissions"].as_array().map(Vec::len),
        )
    };
    for (query, expected) in [
        ("language=PY&_=17", Some(5)),
        ("team=otters", Some(0)),
        ("status=judging&verdict=AC", Some(0)),
    ] {
        assert_eq!(found(query), (200, expected), "{query}");
    }
    for query in ["status=accepted", "verdict=green", "problems=sum", "page=2"] {
        assert_eq!(found(query), (400, None), "{query}");
    }
    let source = get(server.url(), &format!("{SUBMISSIONS}/{}/source", ids[3])).json();
    assert_eq!(source["files"][0]["content"], "print(3)");
}

#[test]
fn openapi_metrics_and_readiness_are_served() {
    let (_dir, server) = with_sum();
    let document = get(server.url(), "/api/openapi.json").json();
    for path in [
        SUBMISSIONS,
        "/api/v1/contests/{id}/scoreboard",
        "/api/v1/system",
        "/readyz",
    ] {
        assert!(document["paths"][path].is_object(), "{path}");
    }
    let metrics = get(server.url(), "/metrics").text;
    assert!(
        metrics.contains("gavel_http_requests_total{class=\"2xx\"}"),
        "{metrics}"
    );
    assert_eq!(get(server.url(), "/readyz").status, 200);
}
