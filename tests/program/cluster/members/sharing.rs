//! What one member knows must reach the others: keys, pauses, deletions and broken contest files.

use std::time::Duration;

use serde_json::{Value, json};

use super::looks::{system, view};
use super::uploads::upload;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::{delete, get, post};
use crate::common::people::{Caller, admin};
use crate::common::receiver::{OK, Receiver};
use crate::common::rejudging::{Jury, RIGHT, text};
use crate::common::server::{Options, Server};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

const ALLOW: &str = "webhooks.allow=127.0.0.1";

fn default_secret(url: &str) -> Value {
    get(url, "/api/v1/webhooks/secret").json()["secret"].take()
}

fn add_webhook(url: &str) -> (Receiver, String) {
    let receiver = Receiver::with(OK);
    let body = json!({"url": receiver.url(), "events": ["accepted"]});
    let secret = text(&post(url, "/api/v1/webhooks", &body, &[]).json()["secret"]);
    (receiver, secret)
}

/// Submits, and checks that each webhook gets that submission with its own signature.
fn assert_signed(url: &str, webhooks: &[(Receiver, String)]) {
    let id = Caller::default().submit(url, &json!({}));
    for (receiver, secret) in webhooks {
        within("the webhook arrives", WAIT_TIMEOUT, || {
            let received = receiver.wait_for_requests(OK, 1);
            received
                .iter()
                .any(|it| format!("{it:?}").contains(&id) && it.is_signed_with(secret))
        });
    }
}

fn gateway(fixture: &Fixture, name: &str, setting: &str) -> Member {
    let gateway = fixture.start(fixture.member("gateway", name).set(setting));
    gateway.ready();
    gateway
}

#[test]
fn webhook_secrets_survive_moves_between_server_and_cluster_until_renewed() {
    let fixture = Fixture::new();
    let single = |name: &str| {
        let options = Options {
            data: Some(fixture.dir.join(name)),
            problems: vec![fixture.dir.join("problems")],
            ..Options::default()
        };
        Server::start(options.with(ALLOW))
    };
    let mut server = single("g1");
    let default = default_secret(server.url());
    let mut webhooks = vec![add_webhook(server.url())];
    server.terminate();

    let [mut first, second] = ["g1", "g2"].map(|name| gateway(&fixture, name, ALLOW));
    first.kill();
    webhooks.push(add_webhook(second.url()));
    assert_signed(second.url(), &webhooks);
    assert_eq!(default_secret(second.url()), default);

    let file = fixture.dir.join("backup.tar").display().to_string();
    admin(&second.start.data, &format!("backup {file}"));
    admin(&fixture.dir.join("alone"), &format!("restore {file}"));
    let server = single("alone");
    assert_signed(server.url(), &webhooks);
    assert_eq!(default_secret(server.url()), default);

    let third = gateway(&fixture, "g3", ALLOW);
    let renewed = post(
        third.url(),
        "/api/v1/webhooks/secret/renew",
        &json!({}),
        &[],
    );
    assert_eq!(default_secret(second.url()), renewed.json()["secret"]);
    assert_ne!(default_secret(second.url()), default);
    assert_eq!(default_secret(second.url()), default_secret(third.url()));
}

#[test]
fn a_pause_holds_queued_jobs_and_they_get_the_corrected_problem() {
    for is_pulled_during_pause in [true, false] {
        let fixture = Fixture::new();
        let gateway = fixture.gateway("g1");
        let url = gateway.url();
        let jury = Jury::new(Caller::default(), url);
        let id = jury.submit(url, "otters", RIGHT);
        let pause = json!({"type": "pause", "contest": jury.contest, "problem": "own"});
        let pause = jury.decide(url, pause);
        let host = is_pulled_during_pause.then(|| {
            let host = fixture.judgehost("j1");
            within("the gateway holds the job", WAIT_TIMEOUT, || {
                system(&gateway)["cluster"]["members"][0]["resting"]
                    .to_string()
                    .contains(&id)
            });
            host
        });
        jury.correct(url);
        assert_eq!(view(&gateway, &id)["status"], "queued");
        jury.undo(url, &pause);
        let _host = host.unwrap_or_else(|| fixture.judgehost("j1"));
        assert_eq!(verdict(&gateway, &id, WAIT_TIMEOUT), "AC");
    }
}

#[test]
fn a_deletion_and_a_simultaneous_submission_never_both_succeed() {
    let fixture = Fixture::new();
    let gateways = ["g1", "g2"].map(|name| {
        fixture.start(
            fixture
                .member("gateway", name)
                .set("admission.user_bucket.burst=1000"),
        )
    });
    gateways.iter().for_each(Member::ready);
    let urls = gateways.each_ref().map(|it| it.url());
    for round in 0..30_u8 {
        let id = format!("p{round}");
        upload(&fixture, &gateways[0], &id, "42");
        let (deleted, submitted) = std::thread::scope(|scope| {
            let deleted = scope.spawn(|| delete(urls[0], &format!("/api/v1/problems/{id}")));
            // Each round meets another step of the deletion.
            std::thread::sleep(Duration::from_millis(round.into()));
            let url = urls[usize::from(round % 2)];
            let submitted = Caller::default().offer(url, &json!({"problem": id}));
            (deleted.join().unwrap(), submitted)
        });
        match deleted.status {
            204 => assert_eq!(submitted.json()["code"], "unknown_problem"),
            status => assert_eq!([status, submitted.status], [409, 202]),
        }
    }
}

#[test]
fn a_contest_file_broken_at_one_gateway_is_listed_as_broken_at_the_others() {
    const VALID: &str = "id: cup\nstart_time: now+1:00:00\nduration: 2h\nteams: [{id: a}]\n\
        problems: [{id: slow}]\n";
    let fixture = Fixture::new();
    let other = fixture.gateway("g2");
    let file = fixture.dir.join("none/cup.yaml");
    let broken = VALID.replace("[{id: slow}]", "[{id: slow}, {id: sum}");
    for (content, counts) in [(VALID, [1, 0]), (broken.as_str(), [0, 1]), (VALID, [1, 0])] {
        std::fs::write(&file, content).unwrap();
        panic_after_start("broken-contest-files");
        let _gateway = fixture.gateway("g1");
        within(content, WAIT_TIMEOUT, || {
            let list = get(other.url(), "/api/v1/contests").json();
            ["contests", "broken"].map(|it| list[it].as_array().map_or(0, Vec::len)) == counts
        });
    }
}
