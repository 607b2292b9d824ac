//! A spare interpreter starts a lone run with the result of a plain start, and holds nothing of the
//! run before it.

mod hostile;

use std::assert_matches;
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process};
use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use serde_json::{Value, json};

use super::isolation::{SEARCH, process};
use super::results::{BEHAVIOURS, IMPORTS};
use super::{count, finished, forks, run};
use crate::common::http::post;
use crate::common::server::{Options, Server};
use crate::common::waiting::{until, within};

/// These tests also run in an emulated machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Starts a server, and waits for its last self-test, which would take the slot from a spare.
fn server(policy: &str) -> Server {
    // A canary would take the slot too.
    let options = super::options(policy).with("canary.interval=0s");
    let server = with_one_slot(options.with("admission.user_bucket.burst=10000"));
    within("all languages are tested", WAIT_TIMEOUT, || {
        server.log().contains(r#""language":"scripts""#)
    });
    server
}

/// Starts a server on one CPU, because a run on a busy host would go to whichever is less used. Its
/// own threads then get the other CPUs back, so that they do not compete with the programs.
fn with_one_slot(options: Options) -> Server {
    let all = sched_getaffinity(None).unwrap();
    let mut one = CpuSet::new();
    one.set(sched_getcpu());
    sched_setaffinity(None, &one).unwrap();
    let server = Server::start(options);
    sched_setaffinity(None, &all).unwrap();
    for thread in std::fs::read_dir(format!("/proc/{}/task", server.pid())).unwrap() {
        let id = thread.unwrap().file_name().into_string().unwrap();
        let moved = sched_setaffinity(Pid::from_raw(id.parse().unwrap()), &all);
        assert_matches!(moved, Ok(()) | Err(Errno::SRCH));
    }
    server
}

/// Runs `work`, and waits for the spare interpreter that follows it. Returns whether it was forked.
fn followed_by_spare<T>(server: &Server, work: impl FnOnce() -> T) -> (T, bool) {
    let spares = || count(server, "gavel_spare_interpreters_total");
    let before = (spares(), forks(server));
    let result = work();
    within("a spare interpreter waits", WAIT_TIMEOUT, || {
        spares() > before.0
    });
    (result, forks(server) > before.1)
}

fn lone(server: &Server, head: &str, input: &str, fields: &Value) -> (Value, bool) {
    followed_by_spare(server, || {
        run(server, head, &[input], fields.clone()).each.remove(0)
    })
}

#[test]
fn a_lone_run_behaves_the_same_with_a_spare_interpreter() {
    let (forking, plain) = (server("runs"), server("never"));
    let fields = json!({"args": ["a b"]});
    assert!(!lone(&forking, "", "", &fields).1);
    for input in BEHAVIOURS {
        let (on, is_forked) = lone(&forking, IMPORTS, input, &fields);
        let off = &run(&plain, IMPORTS, &[input], fields.clone()).each[0];
        assert!(is_forked, "{input}");
        for field in ["outcome", "exitCode", "signal", "stdout", "stderr"] {
            assert_eq!(on[field], off[field], "{field} of {input}");
        }
    }
    assert_eq!(count(&plain, "gavel_spare_interpreters_total"), 0);
}

#[test]
fn a_run_starts_plainly_if_it_could_notice_a_fork_or_has_other_arguments() {
    let server = server("runs");
    let fields = json!({"args": ["a b"]});
    lone(&server, "", "", &fields);
    assert!(lone(&server, "", "", &fields).1);
    assert!(!lone(&server, "# settrace", "", &fields).1);
    assert!(!lone(&server, "", "", &json!({"args": ["other"]})).1);
}

#[test]
fn a_run_that_fails_without_output_leaves_a_spare_interpreter() {
    let server = server("runs");
    let outcome = |source: &str| {
        let body = json!({"language": "python3", "source": source});
        followed_by_spare(&server, || {
            let created = post(server.url(), "/api/v1/runs", &body, &[]);
            finished(&server, &created.json())["outcome"].take()
        })
    };
    assert_eq!(outcome("1 / 0"), (json!("RTE"), false));
    assert_eq!(outcome("print("), (json!("CE"), true));
    assert_eq!(outcome("print()"), (json!("OK"), true));
}

#[test]
fn a_run_finds_nothing_of_the_one_before_it() {
    let server = server("runs");
    let search = format!(
        "{SEARCH}
files = [f'{{at}}/{{it}}' for top in ('/tmp', '/box') for at, _, all in os.walk(top) for it in all]
print(files, os.listdir('/proc/self/fd'), sum(map(str.isdigit, os.listdir('/proc'))))"
    );
    let mark = "mark = 'earlier-1234'";
    let leave = format!(
        "{mark}\nprint(mark); print(mark, file=sys.stderr); open('/tmp/left', 'w').write(mark)"
    );
    let none = json!({});
    let (control, _) = lone(&server, mark, &search, &none);
    assert!(
        control["stdout"].as_str().unwrap().starts_with("True"),
        "{control}"
    );
    let files = json!({"files": [{"name": "data.txt", "content": mark}]});
    lone(&server, mark, &leave, &files);
    let (found, is_forked) = lone(&server, "", &search, &none);
    let nothing = "False\n['/tmp/here/main.py'] ['0', '1', '2', '3'] 1\n";
    assert_eq!((&found["stdout"], is_forked), (&json!(nothing), true));
}

#[test]
fn a_run_starts_plainly_if_its_spare_interpreter_has_crashed_or_is_stuck() {
    let mut server = server("runs");
    lone(&server, "", "", &json!({}));
    for signal in [Signal::KILL, Signal::STOP] {
        kill_process(process(&server, "python").unwrap(), signal).unwrap();
        let (ran, is_forked) = lone(&server, "", "print(1)", &json!({}));
        assert_eq!((&ran["stdout"], is_forked), (&json!("1\n"), false));
    }
    let spare = process(&server, "python").unwrap();
    assert!(server.terminate().success());
    until("the interpreter has ended", || {
        rustix::process::test_kill_process(spare).is_err()
    });
}

#[test]
fn every_api_for_runs_takes_a_spare_interpreter() {
    let server = server("runs");
    for (route, template) in [
        (
            "/api/v1/runs?wait=60",
            json!({"language": "python3", "source": "SOURCE"}),
        ),
        (
            "/judge0/submissions?wait=true",
            json!({"language_id": 71, "source_code": "SOURCE"}),
        ),
        (
            "/piston/api/v2/execute",
            json!({"language": "python", "version": "*", "files": [{"content": "SOURCE"}]}),
        ),
        (
            "/sandboxfusion/run_code",
            json!({"language": "python", "code": "SOURCE"}),
        ),
    ] {
        for number in 0..2 {
            let source = format!("print(4711 * 1{number})");
            let body =
                serde_json::from_str(&template.to_string().replace("SOURCE", &source)).unwrap();
            let (response, is_forked) =
                followed_by_spare(&server, || post(server.url(), route, &body, &[]));
            assert!(
                response.text.contains(&(4711 * (10 + number)).to_string()),
                "{response:?}"
            );
            assert!(is_forked || number == 0, "{route}");
        }
    }
}
