//! The steps of docs/operate/layout.md: growing, shrinking, enlarging the stream and restoring.

use serde_json::{Value, json};

use super::agreement::compare_equal;
use super::leaders::leads;
use super::staleness::{create, edit, name};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::{get, post};
use crate::common::people::{Caller, admin};
use crate::common::receiver::{OK, Receiver};
use crate::common::waiting::within;

/// Starts a gateway, or with the role `serve` a single server on the same directory.
pub(super) fn start(fixture: &Fixture, role: &'static str, name: &str) -> Member {
    let mut start = fixture.member(role, name);
    if role == "serve" {
        start.arguments = without_cluster(&start.arguments);
    }
    let member = fixture.start(start.set("webhooks.allow=127.0.0.1"));
    member.ready();
    member
}

pub(super) fn without_cluster(arguments: &[String]) -> Vec<String> {
    let own = arguments
        .chunks(2)
        .filter(|it| it[0] != "--amqp" && it[0] != "--set");
    own.flatten().cloned().collect()
}

fn stop(mut member: Member) {
    assert!(member.terminate(WAIT_TIMEOUT).success());
}

/// A webhook and a reader of the list of verdicts.
struct Consumers {
    receiver: Receiver,
    secret: String,
    cursor: String,
    count: usize,
}

impl Consumers {
    /// Submits, and expects that each consumer gets this verdict and no other.
    fn get_one_more(&mut self, fixture: &Fixture, at: &Member) {
        let id = fixture.submit(&Program::right(&self.count.to_string())).id;
        assert_eq!(verdict(at, &id, WAIT_TIMEOUT), "AC");
        let page = get(at.url(), &format!("/api/v1/verdicts{}", self.cursor)).json();
        assert_eq!(page["verdicts"][0]["id"], id, "{page}");
        self.cursor = format!("?cursor={}", page["resumeCursor"].as_str().unwrap());
        let call = self
            .receiver
            .wait_for_requests(OK, self.count + 1)
            .remove(self.count);
        assert_eq!(call.body["data"]["id"], id);
        assert!(call.is_signed_with(&self.secret));
        self.count += 1;
        // The cursor of the webhooks is stored once a second.
        std::thread::sleep(std::time::Duration::from_secs(3));
    }
}

#[test]
fn consumer_cursors_survive_joining_a_cluster_a_new_stream_and_leaving() {
    let fixture = Fixture::new();
    let alone = start(&fixture, "serve", "g1");
    let receiver = Receiver::with(OK);
    let webhook = post(
        alone.url(),
        "/api/v1/webhooks",
        &json!({"url": receiver.url()}),
        &[],
    )
    .json();
    let secret = webhook["secret"].as_str().unwrap().to_owned();
    let mut consumers = Consumers {
        receiver,
        secret,
        cursor: String::new(),
        count: 0,
    };
    create(&alone, "cup");
    consumers.get_one_more(&fixture, &alone);
    stop(alone);

    // The empty gateway starts first by mistake.
    let [second, first] = ["g2", "g1"].map(|it| start(&fixture, "gateway", it));
    second.ready();
    assert!(!(leads(&first) && leads(&second)), "both gateways lead");
    let host = fixture.judgehost("j1");
    consumers.get_one_more(&fixture, &second);
    fixture
        .wire()
        .delete_queue(&fixture.topology.event_stream());
    consumers.get_one_more(&fixture, &first);
    compare_equal(&second, 2);
    assert_eq!(
        second.metric("gavel_stores_set_aside"),
        0.0,
        "{}",
        second.log()
    );

    [host, first, second].into_iter().for_each(stop);
    let alone = start(&fixture, "serve", "g2");
    assert_eq!(name(&alone, "cup"), "Old");
    consumers.get_one_more(&fixture, &alone);
}

#[test]
fn changes_made_in_standalone_mode_are_merged_when_a_gateway_rejoins() {
    let fixture = Fixture::new();
    let [first, second] = ["g1", "g2"].map(|it| fixture.gateway(it));
    create(&first, "cluster");
    compare_equal(&first, 2);
    [first, second].into_iter().for_each(stop);
    let alone = start(&fixture, "serve", "g1");
    assert!(alone.log().contains("this was a gateway's data directory"));
    create(&alone, "alone");
    let mut taken = vec![fixture.submit(&Program::wrong(&"x".repeat(40_000)))];
    verdict(&alone, &taken[0].id, WAIT_TIMEOUT);
    let cursor = get(alone.url(), "/api/v1/verdicts").json()["resumeCursor"].take();
    stop(alone);

    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    edit(&second, "cluster", &json!({"name": "New"}));
    taken.push(fixture.submit(&Program::right("cluster")));
    verdict(&second, &taken[1].id, WAIT_TIMEOUT);
    let first = fixture.gateway("g1");
    fixture.all_agree(&[&first, &second], &taken);
    assert_eq!(
        [name(&second, "alone"), name(&first, "cluster")],
        ["Old", "New"],
        "{}",
        first.log()
    );
    let later = get(
        first.url(),
        &format!("/api/v1/verdicts?cursor={}", cursor.as_str().unwrap()),
    );
    assert!(later.text.contains(&taken[1].id), "{later:?}");
}

#[test]
fn after_a_restore_an_old_gateway_reapplies_revocations_but_not_grants() {
    let fixture = Fixture::new();
    let [first, second] = ["g1", "g2"].map(|it| fixture.gateway(it));
    let data = first.start.data.clone();
    let file = fixture.dir.join("backup.tar");
    admin(&data, "init");
    let [kept, revoked] = [(); 2].map(|()| admin(&data, "key add --role operator"));
    admin(&data, "tenant add acme");
    let removed = admin(&data, "user add acme/ada");
    let promoted = admin(&data, "user add acme/bob");
    let demoted = admin(&data, "user add acme/eve --role admin");
    admin(&data, &format!("backup {}", file.display()));
    admin(&data, "user set acme/bob --role admin");
    admin(&data, "user set acme/eve --role user");
    admin(&data, "user remove acme/ada");
    admin(&data, "user add acme/ada");
    let operator = Caller::of(&kept);
    let line = format!(
        "DELETE /api/v1/admin/keys/{}",
        revoked["id"].as_str().unwrap()
    );
    assert!(operator.send(second.url(), &line, &Value::Null).status < 300);
    let later = admin(&second.start.data, "key add --role operator");
    [first, second].into_iter().for_each(stop);

    std::fs::remove_dir_all(&data).unwrap();
    fixture
        .wire()
        .delete_queue(&fixture.topology.event_stream());
    admin(&data, &format!("restore {}", file.display()));
    let first = fixture.gateway("g1");
    assert_eq!(Caller::of(&revoked).role(first.url()), "operator");
    let second = fixture.gateway("g2");
    for gateway in [&first, &second] {
        let roles = [&kept, &revoked, &later].map(|it| Caller::of(it).role(gateway.url()));
        assert_eq!(roles, ["operator", "unauthorized", "unauthorized"]);
        let roles = [&removed, &promoted, &demoted].map(|it| Caller::of(it).role(gateway.url()));
        assert_eq!(roles, ["unauthorized", "user", "user"]);
    }
    within("the status names the old store", WAIT_TIMEOUT, || {
        operator
            .get(first.url(), "system")
            .text
            .contains("store.aside")
    });
}

#[test]
fn rejoining_gateway_does_not_undo_a_password_reset_or_a_recreated_account() {
    let fixture = Fixture::new();
    let [first, second] = ["g1", "g2"].map(|it| fixture.gateway(it));
    let data = [&first, &second].map(|it| it.start.data.clone());
    compare_equal(&first, 2);
    for line in [
        "init",
        "tenant add acme",
        "user add acme/ada",
        "user add acme/bob",
    ] {
        admin(&data[0], line);
    }
    assert_eq!(get(second.url(), "/readyz").status, 200);
    [first, second].into_iter().for_each(stop);

    let second = fixture.gateway("g2");
    let reset = admin(&data[1], "password acme/ada");
    admin(&data[1], "user remove acme/bob");
    let namesake = admin(&data[1], "user add acme/bob");
    let alone = start(&fixture, "serve", "g1");
    let late = admin(&data[0], "password acme/ada");
    admin(&data[0], "user remove acme/bob");
    stop(alone);

    let first = fixture.gateway("g1");
    for gateway in [&first, &second] {
        let works = |it| Caller::of(it).role(gateway.url()) != "unauthorized";
        assert_eq!([&reset, &namesake, &late].map(works), [true, true, false]);
    }
}

#[test]
fn a_cluster_with_data_refuses_an_unrelated_server() {
    let fixture = Fixture::new();
    let erase = |member: &Member, operator: &Value| {
        let line = "POST /api/v1/users/ada/erase?tenant=acme";
        let erased = Caller::of(operator).send(member.url(), line, &Value::Null);
        assert_eq!(erased.status, 200, "{erased:?}");
    };
    let set_up = |member: &Member| {
        ["init", "tenant add acme", "user add acme/ada"].map(|it| admin(&member.start.data, it))
    };
    let cluster = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let [_, _, ada] = set_up(&cluster);
    let ada = Caller::of(&ada);
    let program = json!({"problem": "sum", "language": "bash", "source": "echo 0"});
    let submission = ada.send(cluster.url(), "POST /api/v1/submissions?wait=30", &program);
    let path = format!("submissions/{}", submission.json()["id"].as_str().unwrap());

    let other = start(&fixture, "serve", "g2");
    set_up(&other);
    erase(&other, &admin(&other.start.data, "key add --role operator"));
    stop(other);
    let refused = fixture.start(fixture.member("gateway", "g2"));
    within("the gateway says why it is not ready", WAIT_TIMEOUT, || {
        let readiness = get(refused.url(), "/readyz").text;
        readiness.contains("never belonged to the cluster")
    });
    assert_eq!(ada.get(cluster.url(), &path).status, 200);
    stop(refused);
    let other = start(&fixture, "serve", "g2");
    assert!(!other.log().contains("this was a gateway's data directory"));
}

#[test]
fn after_the_loss_of_the_stream_a_gateway_waits_for_one_that_may_be_ahead() {
    let fixture = Fixture::new();
    let [mut stale, mut newest] = ["g1", "g2"].map(|name| fixture.gateway(name));
    compare_equal(&stale, 2);
    stale.kill();
    create(&newest, "unseen");
    newest.kill();
    fixture
        .wire()
        .delete_queue(&fixture.topology.event_stream());

    stale.start_again();
    within("it names the other gateway", WAIT_TIMEOUT, || {
        let readiness = get(stale.url(), "/readyz").text;
        readiness.contains("may have later changes (g2)")
    });
    newest.start_again();
    stale.ready();
    assert_eq!(name(&stale, "unseen"), "Old");
    assert_eq!(newest.metric("gavel_stream_repaired_total"), 0.0);
}
