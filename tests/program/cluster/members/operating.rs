//! `gavel cluster`: the status, drains, removal, wrong secrets and duplicate names.

use serde_json::{Value, json};

use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::{delete, get, post};
use crate::common::people::gavel;
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;
use crate::common::workspaces;

/// Runs `gavel cluster`, and checks its exit code and that it prints `expected`.
#[track_caller]
pub(super) fn run(gateway: &Member, line: &str, code: i32, expected: &str) -> String {
    let output = gavel(&format!("cluster {line} --url {}", gateway.url()))
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(text.contains(expected), "{line}: {text}");
    text
}

fn status(gateway: &Member) -> Value {
    serde_json::from_str(&run(gateway, "status --json", 0, "members")).unwrap()
}

/// Waits until the status has this text.
fn shows(gateway: &Member, text: &str) {
    within(text, WAIT_TIMEOUT, || {
        get(gateway.url(), "/api/v1/system").text.contains(text)
    });
}

/// Waits until a field of a member has this value.
fn becomes(gateway: &Member, name: &str, field: &str, value: impl Into<Value>) {
    let value = value.into();
    within(
        &format!("{field} of {name} is {value}"),
        WAIT_TIMEOUT,
        || {
            let system = get(gateway.url(), "/api/v1/system").json();
            let mut members = system["cluster"]["members"].as_array().unwrap().iter();
            members.any(|it| it["name"] == name && it[field] == value)
        },
    );
}

fn fails_readiness(member: &Member, reason: &str) {
    within(reason, WAIT_TIMEOUT, || {
        let response = get(member.url(), "/readyz");
        response.status == 503 && response.text.contains(reason)
    });
}

fn progress(gateway: &Member, id: &str) -> Value {
    get(gateway.url(), &format!("/api/v1/submissions/{id}")).json()["status"].take()
}

#[test]
fn a_drain_lasts_until_it_is_resumed_and_only_an_absent_gateway_is_removed() {
    let fixture = Fixture::new();
    panic_after_start("self-check");
    let [mut first, mut second] = ["g1", "g2"].map(|name| fixture.gateway(name));
    let mut host = fixture.start(
        fixture
            .member("judgehost", "j1")
            .set("workspaces.host=true"),
    );
    becomes(&first, "j1", "state", "ready");
    run(&first, "drain j1 --role gateway", 2, "no such member");
    run(&first, "remove g2", 2, "gateway g2 is live");
    run(&first, "drain g2", 0, "gateway g2 fails /readyz");
    fails_readiness(&second, "drained");

    let running = fixture.submit(&Program::asleep("running", 3.0)).id;
    within("it runs", WAIT_TIMEOUT, || {
        progress(&first, &running) != "queued"
    });
    run(&second, "drain j1 --json", 0, r#""confirmed":true"#);
    second.kill();
    let waiting = client::submit(first.url(), &Program::right("waits"), None)
        .unwrap()
        .id();
    first.logs("a workspace host connected", WAIT_TIMEOUT);
    post(first.url(), "/api/v1/workspaces", &json!({}), &[]).refused(503, "workspaces_unavailable");
    assert_eq!(verdict(&first, &running, WAIT_TIMEOUT), "AC");
    becomes(&first, "j1", "state", "drained");
    run(&first, "status", 0, "every judgehost is drained");

    // A replacement learns of the drain from a gateway, and is no duplicate.
    host.kill();
    std::fs::remove_file(host.start.data.join("drained")).unwrap();
    host.start_again();
    fails_readiness(&host, "drained");
    becomes(&first, "j1", "state", "drained");
    assert!(!run(&first, "status", 0, "Languages of j1").contains("have this name"));
    // Without a gateway, the judgehost remembers it.
    first.kill();
    host.kill();
    host.start_again();
    fails_readiness(&host, "drained");
    first.start_again();
    first.ready();
    becomes(&first, "j1", "testing", false);
    let absent = json!([{"role": "gateway", "name": "g2", "drained": true}]);
    within("all members are heard", WAIT_TIMEOUT, || {
        status(&first)["absent"] == absent
    });
    run(&first, "remove g2", 0, "gateway g2 is removed");
    run(&first, "remove g2", 2, "no such gateway");
    assert_eq!(status(&first)["absent"], json!([]));
    assert_eq!(progress(&first, &waiting), "queued");
    run(&first, "resume j1", 0, "judgehost j1 is resumed");
    assert_eq!(verdict(&first, &waiting, WAIT_TIMEOUT), "AC");
    assert_eq!(status(&first)["warnings"], json!([]));

    let audit = get(first.url(), "/api/v1/admin/audit").json();
    let actions = audit["entries"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["action"]);
    let expected = ["resume", "remove", "drain", "drain"].map(|it| format!("cluster.{it}"));
    assert_eq!(json!(Vec::from_iter(actions)), json!(expected));
}

#[test]
fn wrong_secrets_and_duplicate_names_are_reported_and_harm_no_submission() {
    let fixture = Fixture::new();
    let with_secret = |role, name: &str| {
        let file = fixture.dir.join(format!("{name}.secret"));
        std::fs::write(&file, format!("a-secret-that-only-{name}-has")).unwrap();
        fixture.start(
            fixture
                .member(role, name)
                .set(&format!("cluster.secret_file={}", file.display())),
        )
    };
    let gateway = fixture.gateway("g1");
    let queued = fixture.submit(&Program::right("queued")).id;
    let wrong = [("judgehost", "j2"), ("gateway", "g2")].map(|(role, name)| {
        let member = with_secret(role, name);
        let advice = "correct cluster.secret_file";
        fails_readiness(&member, advice);
        member.logs(advice, WAIT_TIMEOUT);
        shows(&gateway, &format!("{role} {name}: the "));
        becomes(&gateway, name, "state", "unready");
        member
    });
    run(
        &gateway,
        "status",
        0,
        "judgehost j2: the cluster secret is wrong",
    );

    let host = |language: &str| {
        let mut start = fixture.member("judgehost", "j1");
        start.data = fixture.dir.join(language);
        start.log = start.data.with_extension("log");
        fixture.start(start.set(&format!("languages.only={language}")))
    };
    let hosts = ["bash", "python3"].map(host);
    shows(&gateway, "judgehost j1: 2 processes have this name");
    becomes(&gateway, "j1", "languages", ["bash"]);
    becomes(&gateway, "j1", "languages", ["python3"]);
    let python = Program {
        language: "python3",
        source: "print(sum(map(int, input().split())))".to_owned(),
        ..Program::right("")
    };
    let ids = [python, Program::right("bash")]
        .map(|it| client::submit(gateway.url(), &it, None).unwrap().id());
    for id in ids.iter().chain([&queued]) {
        assert_eq!(verdict(&gateway, id, WAIT_TIMEOUT), "AC");
    }
    assert!(!wrong[0].log().contains("a request to a gateway failed"));
    for member in hosts.iter().chain([&gateway]) {
        assert!(member.is_ready() && !member.log().contains("secret is wrong"));
    }
}

#[test]
fn a_judgehost_is_draining_while_it_has_a_workspace_and_is_unlisted_once_it_is_gone() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let mut second = fixture.gateway("g2");
    let start = fixture.member("judgehost", "j1");
    let mut host = fixture.start(start.set("workspaces.host=true"));
    gateway.logs("a workspace host connected", WAIT_TIMEOUT);
    // The host's connection can precede its first announcement.
    becomes(&gateway, "j1", "state", "ready");
    let id = workspaces::make(gateway.url(), &json!({}));
    run(&gateway, "drain j1 --json", 0, r#""confirmed":true"#);
    assert_eq!(status(&gateway)["members"][2]["state"], "draining");
    delete(gateway.url(), &format!("{}/{id}", workspaces::ALL));
    becomes(&gateway, "j1", "state", "drained");
    host.kill();
    second.terminate(WAIT_TIMEOUT);
    shows(&gateway, r#""stopped":true"#);
    let text = run(&gateway, "status", 0, "stopped");
    assert!(!text.contains("j1") && !text.contains("warning"), "{text}");
}
