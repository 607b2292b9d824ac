//! Runs and webhooks over several processes.

use std::path::Path;

use serde_json::{Value, json};

use crate::cluster::fixture::Fixture;
use crate::cluster::fixture::member::Member;
use crate::common::environments::{env, module_folder};
use crate::common::http::{ask, get, post};
use crate::common::receiver::{FAILS, OK, Receiver};
use crate::common::waiting::within;

/// Submits a run that echoes its input, and returns its id.
pub(super) fn submit_run(gateway: &Member, stdin: &str) -> String {
    let response = post(
        gateway.url(),
        "/api/v1/runs",
        &json!({"language": "bash", "source": "cat", "stdin": stdin}),
        &[],
    );
    assert_eq!(response.status, 202, "{response:?}");
    response.json()["id"].as_str().unwrap().to_owned()
}

pub(super) fn stdout(gateway: &Member, id: &str) -> Value {
    get(
        gateway.url(),
        &format!("/api/v1/runs/{id}?wait=25&min_offset=1"),
    )
    .json()["stdout"]
        .take()
}

#[test]
fn a_jobe_file_from_one_gateway_is_used_at_another() {
    let fixture = Fixture::new();
    let [first, second] = ["g1", "g2"].map(|name| fixture.start(fixture.member("gateway", name)));
    let _host = fixture.judgehost("j1");
    first.ready();
    second.ready();
    let file = json!({"file_contents": "YWJj".repeat(100_000)});
    let put = ask(
        first.url(),
        "PUT /jobe/index.php/restapi/files/abcd1234",
        &[],
        &file,
    );
    assert_eq!(put.status, 204, "{put:?}");
    let spec = json!({"language_id": "python3", "sourcecode": "print(len(open('f').read()))",
        "file_list": [["abcd1234", "f"]]});
    let ran = post(
        second.url(),
        "/jobe/index.php/restapi/runs",
        &json!({"run_spec": spec}),
        &[],
    );
    assert_eq!(ran.json()["stdout"], "300000\n", "{ran:?}");
}

#[test]
fn runs_have_their_own_queues_and_the_next_leader_delivers_their_webhooks() {
    let (fixture, receiver) = (Fixture::new(), Receiver::with(FAILS));
    let gateway = |name| {
        let mut start = fixture.member("gateway", name);
        start
            .arguments
            .extend(["--set", "webhooks.allow=127.0.0.1"].map(str::to_owned));
        let member = fixture.start(start);
        member.ready();
        member
    };
    let mut first = gateway("g1");
    first.logs("leads", crate::cluster::fixture::WAIT_TIMEOUT);
    let second = gateway("g2");
    assert_eq!(
        post(
            first.url(),
            "/api/v1/webhooks",
            &json!({"url": receiver.url(), "fields": ["outcome"]}),
            &[]
        )
        .status,
        201
    );
    let large = "\0".repeat(1 << 20);
    let id = submit_run(&first, &large);
    assert_eq!(
        fixture
            .wire()
            .ready(&fixture.topology.job_queue("container", "run.normal")),
        Some(1)
    );
    let _host = fixture.judgehost("j1");
    assert!(stdout(&second, &id) == large);
    let text = post(
        second.url(),
        "/judge0/submissions?wait=true",
        &json!({"language_id": 43, "source_code": "text"}),
        &[],
    );
    assert_eq!(text.json()["stdout"], "text", "{text:?}");
    receiver.heard(FAILS, 2);
    first.kill();
    receiver.answers(OK);
    assert!(
        receiver
            .heard(OK, 2)
            .iter()
            .any(|it| it.body["data"] == json!({"id": id, "outcome": "OK"}))
    );
}

#[test]
fn a_run_goes_to_the_judgehost_that_has_built_its_environment() {
    let (fixture, dir) = (Fixture::new(), module_folder(7));
    // This gateway judges too, but must not run what it has only learned.
    let gateway = fixture.start(fixture.member("serve", "s1"));
    gateway.ready();
    let host = fixture.judgehost("j1");
    let gavel = |data: &Path, line| env(dir.path(), data, line).unwrap();
    gavel(Path::new("first"), "add lib -l python3 --path modules");
    let exported = gavel(Path::new("first"), "export");
    std::fs::write(dir.path().join("lock.toml"), &exported).unwrap();
    gavel(&host.start.data, "add --file lock.toml");
    assert_eq!(gavel(&host.start.data, "export"), exported);
    within(
        "the environment is announced",
        crate::cluster::fixture::WAIT_TIMEOUT,
        || {
            let listed = get(gateway.url(), "/api/v1/languages").json();
            let mut all = listed["languages"].as_array().unwrap().iter();
            all.any(|it| it["id"] == "lib" && it["state"] == "on")
        },
    );
    let body = json!({"language": "lib", "source": "import answer; print(answer.VALUE)"});
    for round in 0..4 {
        if round == 3 {
            gavel(&gateway.start.data, "add --file lock.toml --no-build");
        }
        let ran = post(gateway.url(), "/api/v1/runs?wait=25", &body, &[]);
        assert_eq!(ran.json()["stdout"], "7\n", "{ran:?}");
    }
}

#[test]
fn a_program_that_hangs_is_overtaken_although_queues_keep_their_order() {
    let fixture = Fixture::new();
    let (gateway, _host) = (fixture.gateway("g1"), fixture.judgehost("j1"));
    let hangs = json!({"language": "bash", "source": "sleep 50", "wallTimeLimitMs": 1000});
    let batch = json!({"items": vec![hangs; 60]});
    let hanging = post(gateway.url(), "/api/v1/runs/batch", &batch, &[]).json();
    for id in [(); 4].map(|()| submit_run(&gateway, "a")) {
        assert_eq!(stdout(&gateway, &id), "a");
    }
    let last = hanging["items"][59]["id"].as_str().unwrap();
    let last = get(gateway.url(), &format!("/api/v1/runs/{last}")).json();
    assert_eq!(last["status"], "queued");
}
