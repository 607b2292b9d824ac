//! Workspaces on judgehosts, reached through any gateway.

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::{ask, delete, get, post};
use crate::common::receiver::Receiver;
use crate::common::waiting::within;
use crate::common::workspaces::{ALL, TerminalClient, make, visit, when};

#[test]
fn workspaces_are_reachable_from_any_gateway_and_end_with_their_judgehost() {
    let fixture = Fixture::new();
    let mut gateways = ["g1", "g2"].map(|name| fixture.gateway(name));
    // No host can reach this gateway, so it knows workspaces only from their records.
    let closed = Receiver::down();
    let apart = unreachable_gateway(&fixture, &closed);
    post(gateways[0].url(), ALL, &json!({}), &[]).refused(503, "workspaces_unavailable");
    let mut hosts = ["j1", "j2"].map(|name| {
        let start = fixture.member("judgehost", name);
        fixture.start(start.set("workspaces.host=true").set("languages.only=bash"))
    });
    within("all tunnels stand", WAIT_TIMEOUT, || {
        gateways
            .iter()
            .all(|it| it.log().matches("a workspace host connected").count() == 2)
    });
    let large = "0123456789".repeat(300_000);
    let apps = gateways.each_ref().map(|it| {
        make(
            it.url(),
            &json!({"files": [{"name": "index.html", "content": large}]}),
        )
    });
    let shell = make(gateways[0].url(), &json!({"sharedInput": true}));
    assert!(get(apart.url(), ALL).text.contains(&shell));
    for (gateway, count) in gateways.iter().zip(["1", "2"]) {
        for app in &apps {
            assert!(
                visit(
                    &when(gateway.url(), app, "ready"),
                    "GET /",
                    &[],
                    &Value::Null
                )
                .text
                    == large
            );
        }
        let mut seat = TerminalClient::at(gateway.url(), &shell);
        seat.sees("$");
        assert_eq!(seat.runs("echo $((++n))"), count);
        transfers_files(gateway.url(), &shell, count);
        assert!(
            get(gateway.url(), &format!("{ALL}/{shell}/recording"))
                .text
                .contains("BEGIN")
        );
    }
    a_refused_extension_keeps_its_key(&apart, &gateways[0], &shell);
    assert_eq!(
        delete(gateways[1].url(), &format!("{ALL}/{shell}")).json()["reason"],
        "cancelled"
    );
    let seen = get(apart.url(), &format!("{ALL}/{shell}"));
    assert_eq!(seen.json()["reason"], "cancelled");

    one_key_creates_one_workspace(&gateways);
    a_judgehost_dies(&mut gateways, &mut hosts, &apps);
    a_lost_app_has_its_files_until_it_is_destroyed(&gateways, &mut hosts, &apps[0]);
}

fn a_lost_app_has_its_files_until_it_is_destroyed(
    gateways: &[Member; 2],
    hosts: &mut [Member],
    id: &str,
) {
    let [first, second] = gateways.each_ref().map(|it| it.url());
    let path = format!("{ALL}/{id}");
    delete(first, &path).refused(503, "workspaces_unavailable");
    let host = &mut hosts[usize::from(get(first, &path).json()["host"] == "j2")];
    host.start_again();
    host.logs("a workspace has ended", WAIT_TIMEOUT);
    let list = format!("curl --noproxy '*' -fs {second}{path}/files | tar -tz ./index.html");
    within("its files are served", WAIT_TIMEOUT, || {
        let output = std::process::Command::new("sh")
            .args(["-c", &list])
            .output();
        output.unwrap().status.success()
    });
    within("it is destroyed", WAIT_TIMEOUT, || {
        delete(first, &path).status == 200
    });
    assert_eq!(get(second, &path).json()["destroyed"], true);
    get(second, &format!("{path}/files")).refused(409, "conflict");
}

fn a_refused_extension_keeps_its_key(apart: &Member, connected: &Member, id: &str) {
    when(apart.url(), id, "ready");
    let path = format!("{ALL}/{id}/extend");
    let key = [("idempotency-key", "longer")];
    let statuses = [apart, connected].map(|it| post(it.url(), &path, &json!({}), &key).status);
    assert_eq!(statuses, [503, 200]);
}

#[test]
fn unanswered_workspace_command_is_not_sent_again() {
    let fixture = Fixture::new();
    let model = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let model_url = format!("apps.model_url=http://{}/v1/", model.local_addr().unwrap());
    let gateway = fixture.start(fixture.member("gateway", "g1").set(&model_url));
    gateway.ready();
    let start = fixture.member("judgehost", "j1").set(&model_url);
    let start = start.set("workspaces.host=true").set("pools.judging=false");
    let host = fixture.start(start.set("languages.only=bash"));
    gateway.logs("a workspace host connected", WAIT_TIMEOUT);
    let url = gateway.url();
    let files = json!([{"name": "index.html", "content": "a"}]);
    let id = make(url, &json!({"profile": "openai", "files": files}));
    when(url, &id, "ready");

    host.signal(Signal::STOP);
    std::thread::scope(|scope| {
        for (order, body) in [("change", json!({"prompt": "more"})), ("extend", json!({}))] {
            let path = format!("{ALL}/{id}/{order}");
            scope.spawn(move || {
                let send = || post(url, &path, &body, &[("idempotency-key", order)]);
                let first = send();
                assert_eq!(first.status, 503, "{}", first.text);
                send().refused(409, "already_executed");
            });
        }
    });
    host.signal(Signal::CONT);
}

#[test]
fn an_app_waits_for_a_judgehost_that_was_shut_down() {
    let fixture = Fixture::new();
    let mut gateways = ["g1", "g2"].map(|name| fixture.gateway(name));
    let start = fixture
        .member("judgehost", "j1")
        .set("workspaces.host=true");
    let mut host = fixture.start(start.set("pools.judging=false").set("languages.only=bash"));
    within("all tunnels stand", WAIT_TIMEOUT, || {
        gateways
            .iter()
            .all(|it| it.log().contains("a workspace host connected"))
    });
    let id = make(
        gateways[0].url(),
        &json!({"files": [{"name": "index.html", "content": "kept"}]}),
    );
    let views = gateways.each_ref().map(|it| when(it.url(), &id, "ready"));
    let unwanted = make(gateways[0].url(), &json!({"prompt": "another"}));
    when(gateways[0].url(), &unwanted, "ready");
    assert!(host.terminate(WAIT_TIMEOUT).success());
    gateways[1].kill();
    gateways[1].start_again();
    // A host that is away for 15 seconds without notice counts as lost.
    std::thread::sleep(std::time::Duration::from_secs(19));
    let ended = delete(gateways[0].url(), &format!("{ALL}/{unwanted}"));
    assert_eq!(ended.json()["reason"], "cancelled");
    host.start_again();
    for view in &views {
        within("it runs again", WAIT_TIMEOUT, || {
            visit(view, "GET /", &[], &Value::Null).text == "kept"
        });
    }
}

fn one_key_creates_one_workspace(gateways: &[Member; 2]) {
    let create = |url| post(url, ALL, &json!({}), &[("idempotency-key", "once")]).json();
    let [first, second] = std::thread::scope(|scope| {
        let threads = gateways
            .each_ref()
            .map(|it| scope.spawn(move || create(it.url())));
        threads.map(|it| it.join().unwrap())
    });
    assert_eq!(first["id"], second["id"], "{first} {second}");
    let path = format!("{ALL}/{}", first["id"].as_str().unwrap());
    assert_eq!(delete(gateways[0].url(), &path).status, 200);
}

/// Starts a gateway that announces the address of `closed`.
fn unreachable_gateway(fixture: &Fixture, closed: &Receiver) -> Member {
    let advertise = format!("cluster.advertise={}", closed.url());
    let apart = fixture.start(fixture.member("gateway", "g3").set(&advertise));
    apart.ready();
    apart
}

fn transfers_files(base: &str, id: &str, text: &str) {
    let body = json!({"files": [{"name": "note", "content": text}]});
    assert_eq!(
        ask(base, &format!("PATCH {ALL}/{id}/files"), &[], &body).status,
        200
    );
    let script = format!("curl --noproxy '*' -fs {base}{ALL}/{id}/files | tar -xzO ./note");
    // A finished download must not count towards the limit of two.
    for _ in 0..3 {
        let output = std::process::Command::new("sh")
            .args(["-c", &script])
            .output()
            .unwrap();
        assert_eq!(output.stdout, text.as_bytes(), "{output:?}");
    }
}

fn a_judgehost_dies(gateways: &mut [Member], hosts: &mut [Member], apps: &[String; 2]) {
    let [doomed, spared] = apps
        .each_ref()
        .map(|it| when(gateways[1].url(), it, "ready"));
    assert_ne!(doomed["host"], spared["host"]);
    let mut seat = TerminalClient::at(gateways[1].url(), &apps[0]);
    hosts[usize::from(doomed["host"] == "j2")].kill();
    gateways[0].kill();
    gateways[0].start_again();
    assert_eq!(
        seat.feed.until("error").pop().unwrap()["payload"]["message"],
        "its host was lost"
    );
    assert_eq!(visit(&doomed, "GET /", &[], &Value::Null).status, 410);
    for gateway in gateways {
        assert_eq!(when(gateway.url(), &apps[0], "ended")["reason"], "failed");
        assert_eq!(
            visit(
                &when(gateway.url(), &apps[1], "ready"),
                "GET /",
                &[],
                &Value::Null
            )
            .status,
            200
        );
    }
}

#[test]
fn a_host_that_only_runs_workspaces_offers_no_pool() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let mut start = fixture.member("judgehost", "w1");
    for setting in [
        "workspaces.host=true",
        "pools.judging=false",
        "languages.only=bash",
    ] {
        start
            .arguments
            .extend(["--set", setting].map(str::to_owned));
    }
    let _host = fixture.start(start);
    within(
        "the host is connected and serves no pool",
        WAIT_TIMEOUT,
        || {
            let system = get(gateway.url(), "/api/v1/system").json();
            let mut members = system["cluster"]["members"].as_array().unwrap().iter();
            members.any(|it| it["name"] == "w1" && it["serves"] == json!([]))
                && gateway.log().contains("a workspace host connected")
        },
    );
    when(gateway.url(), &make(gateway.url(), &json!({})), "ready");
}
