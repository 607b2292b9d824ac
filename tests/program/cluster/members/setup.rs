//! A wrong set-up is refused or named, and the advice corrects it.

use std::net::TcpListener;

use serde_json::{Value, json};

use super::looks::{get, system};
use crate::cluster::fixture::clock::Clock;
use crate::cluster::fixture::member::{Member, Start};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::post;
use crate::common::people::{Caller, gavel};
use crate::common::process::command;
use crate::common::receiver::{OK, Receiver};
use crate::common::waiting::within;

fn warnings(gateway: &Member) -> Value {
    system(gateway)["cluster"]["warnings"].take()
}

/// Waits until the status has this text, and the metrics count one fault of its kind.
fn reports(gateway: &Member, kind: &str, text: &str) {
    let series = format!("gavel_cluster_faults{{kind=\"{kind}\"}} 1\n");
    within(text, WAIT_TIMEOUT, || {
        warnings(gateway).to_string().contains(text)
            && get(gateway, "/metrics").text.contains(&series)
    });
}

fn reports_nothing(gateway: &Member) {
    within("the warnings end", WAIT_TIMEOUT, || {
        warnings(gateway) == json!([]) && gateway.metric("gavel_cluster_faults") == 0.0
    });
}

#[test]
fn a_gateway_does_not_announce_a_wildcard_address() {
    let fixture = Fixture::new();
    for (setting, advice) in [
        (
            "cluster.listen=0.0.0.0:8081",
            "set cluster.advertise to https://HOST:8081",
        ),
        (
            "cluster.listen=[::]:0",
            "set cluster.listen to an address of this machine",
        ),
        (
            "cluster.advertise=http://0.0.0.0:8081",
            "not a wildcard address",
        ),
    ] {
        let start = fixture.member("gateway", "g1").set(setting);
        let mut gateway = command(&start.program, start.role, &start.data);
        let output = gateway.args(&start.arguments).output().unwrap();
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && message.contains(advice),
            "{message}"
        );
    }
}

/// Returns the options of a member that has no setting of `[cluster]`.
fn without_settings(fixture: &Fixture, role: &'static str, name: &str) -> Start {
    let mut start = fixture.member(role, name);
    let pairs = start.arguments.chunks(2);
    let kept = pairs.filter(|pair| !pair[1].starts_with("cluster."));
    start.arguments = kept.flatten().cloned().collect();
    start
}

#[test]
fn only_a_sole_gateway_that_judges_starts_without_a_listener() {
    let fixture = Fixture::new();
    let idle = without_settings(&fixture, "serve", "s0").set("pools.judging=false");
    for start in [without_settings(&fixture, "gateway", "g1"), idle] {
        let log = start.expect_failure();
        assert!(log.contains("cluster.listen (default;"), "{log}");
    }

    let start = without_settings(&fixture, "serve", "s1");
    let server = fixture.start(start.set("webhooks.allow=127.0.0.1"));
    server.ready();
    let testcases = json!([{"input": "1\n", "output": "0\n"}]);
    let problem = json!({"id": "new", "timeLimitMs": 5000, "testcases": testcases});
    let created = post(server.url(), "/api/v1/problems", &problem, &[]);
    assert_eq!(created.status, 201, "{created:?}");
    let receiver = Receiver::with(OK);
    let order = json!({"problem": "new", "webhook": {"url": receiver.url()}});
    let id = Caller::default().submit(server.url(), &order);
    assert_eq!(verdict(&server, &id, WAIT_TIMEOUT), "AC");
    let secret = get(&server, "/api/v1/webhooks/secret").json()["secret"].take();
    assert!(receiver.wait_for_requests(OK, 1)[0].is_signed_with(secret.as_str().unwrap()));
    reports_nothing(&server);

    let log = without_settings(&fixture, "serve", "s2").expect_failure();
    assert!(log.contains("gateway s1 could not fetch"), "{log}");
    assert!(server.is_ready());
}

#[test]
fn gateway_with_a_wrong_advertised_url_is_reported_and_confirms_no_upload() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let announced_url = || system(&first)["cluster"]["members"][0]["url"].clone();
    within("it has announced its listener", WAIT_TIMEOUT, || {
        announced_url().is_string()
    });
    let own_url = announced_url();
    let start = |url: &str| {
        let start = fixture.member("gateway", "g2");
        let member = fixture.start(start.set(&format!("cluster.advertise={url}")));
        member.ready();
        member
    };
    let mut second = start(own_url.as_str().unwrap());
    reports(&first, "listener", "(gateway g1 answers at that address)");
    let testcases = json!([{"input": "1\n", "output": "1\n"}]);
    let problem = json!({"id": "new", "timeLimitMs": 1000, "testcases": testcases});
    let created = post(first.url(), "/api/v1/problems", &problem, &[]);
    assert_eq!(created.status, 201, "{created:?}");
    assert!(created.text.contains("one gateway only"), "{created:?}");

    // This port takes connections and never answers, like an address behind a firewall.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}", silent.local_addr().unwrap());
    assert!(second.terminate(WAIT_TIMEOUT).success());
    let mut second = start(&url);
    let warning = format!("gateway g2: g1 cannot reach its listener at {url}");
    reports(&first, "listener", &warning);
    reports(&second, "listener", &warning);

    assert!(second.terminate(WAIT_TIMEOUT).success());
    let second = fixture.gateway("g2");
    reports_nothing(&second);
    reports_nothing(&first);
}

#[test]
fn differing_clocks_directories_and_settings_are_named_until_they_are_corrected() {
    let fixture = Fixture::new();
    let mut start = fixture.member("gateway", "g1");
    let clock = Clock::install(&mut start);
    let first = fixture.start(start);
    let host = fixture.member("judgehost", "workspaces");
    let _host = fixture.start(host.set("pools.judging=false").set("workspaces.host=true"));
    let answer = fixture.dir.join("problems/slow/data/sample/1.ans");
    std::fs::write(&answer, "2\n").unwrap();
    let start = fixture.member("gateway", "g2");
    let mut second = fixture.start(start.set("retention.keep_days=30"));
    clock.skew(&first, -30);
    for gateway in [&first, &second] {
        reports(gateway, "clock", "gateway g1: its clock is 30 s behind");
        reports(gateway, "problems", "differ in slow (g1 versus g2)");
        reports(
            gateway,
            "settings",
            "retention.keep_days differs between the gateways",
        );
    }
    within(
        "both have announced that they are ready",
        WAIT_TIMEOUT,
        || !warnings(&first).to_string().contains("behind the others"),
    );
    let status = gavel(&format!("cluster status --url {}", first.url())).output();
    let status = String::from_utf8(status.unwrap().stdout).unwrap();
    assert_eq!(status.matches("warning: ").count(), 3, "{status}");
    assert!(status.contains("(judging is off)"), "{status}");
    assert!(!system(&first).to_string().contains(r#""testing":true"#));

    clock.skew(&first, 0);
    assert!(second.terminate(WAIT_TIMEOUT).success());
    std::fs::write(&answer, "1\n").unwrap();
    let second = fixture.gateway("g2");
    reports_nothing(&second);
    reports_nothing(&first);
}

#[test]
fn stray_consumers_of_the_leader_and_intake_queues_are_reported() {
    let fixture = Fixture::new();
    let mut gateway = fixture.gateway("g1");
    gateway.logs("leads", WAIT_TIMEOUT);
    let client = fixture.wire();
    let queue = fixture.topology.intake_queue();
    let consumers = [&fixture.topology.leader_queue(), &queue].map(|queue| client.occupy(queue));
    gateway.kill();
    gateway.start_again();
    gateway.ready();
    reports(&gateway, "leader", "no gateway leads");
    let surplus = format!("the queue {queue} has more consumers than there are gateways (1 more)");
    reports(&gateway, "consumer", &surplus);
    drop(consumers);
    reports_nothing(&gateway);
}
