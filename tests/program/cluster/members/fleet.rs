//! Judgehosts leave polling to the leader, are woken one at a time, and prepare for contests.

use std::time::{Duration, Instant};

use judging::ids::Timestamp;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::packages::Package;
use crate::common::people::Caller;
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

const POLLS: &str = "gavel_queue_polls_total";

/// Judges a submission, and returns how often one judgehost and all of them were woken for it.
fn wakes_for_a_job(gateway: &Member) -> [u32; 2] {
    let count = |to| gateway.metric(&format!("gavel_wakes_relayed_total{{to=\"{to}\"}}")) as u32;
    let before = ["one", "all"].map(count);
    let sent = client::submit(gateway.url(), &Program::right(""), None);
    assert_eq!(verdict(gateway, &sent.unwrap().id(), WAIT_TIMEOUT), "AC");
    [count("one") - before[0], count("all") - before[1]]
}

#[test]
fn the_leader_wakes_idle_judgehosts_and_they_poll_without_a_leader() {
    let fixture = Fixture::new();
    panic_after_start("waking");
    let mut gateway = fixture.gateway("g1");
    let hosts = ["j1", "j2", "j3", "j4"].map(|name| fixture.judgehost(name));
    let polls = || hosts.each_ref().map(|it| it.metric(POLLS) as u32);
    let mut last = (polls(), Instant::now());
    within("no judgehost polls", WAIT_TIMEOUT, || {
        if polls() != last.0 {
            last = (polls(), Instant::now());
        }
        last.1.elapsed() > Duration::from_secs(4)
    });
    within("a job wakes one judgehost", WAIT_TIMEOUT, || {
        wakes_for_a_job(&gateway) == [1, 0]
    });

    hosts[1..].iter().for_each(|it| it.signal(Signal::STOP));
    within(
        "the job of a frozen judgehost wakes all",
        WAIT_TIMEOUT,
        || wakes_for_a_job(&gateway) == [1, 1],
    );
    hosts[1..].iter().for_each(|it| it.signal(Signal::CONT));

    gateway.kill();
    let before = polls();
    within("all judgehosts poll", WAIT_TIMEOUT, || {
        polls()
            .iter()
            .zip(before)
            .all(|(now, before)| *now > before + 1)
    });
}

#[test]
fn the_first_submission_of_a_contest_waits_for_no_package_and_no_checker() {
    let fixture = Fixture::new();
    let anyone = Caller::default();
    let problems = fixture.dir.join("problems");
    Package::new(&problems, "checked", 64).testcase("secret/1", "20 22\n", "0\n");
    let root = problems.join("checked");
    std::fs::create_dir(root.join("output_validators")).unwrap();
    std::fs::write(
        root.join("output_validators/any.c"),
        "#include <stdio.h>\nint main() { int n; return scanf(\"%d\", &n) == 1 ? 42 : 43; }",
    )
    .unwrap();
    std::fs::write(root.join("problem.yaml"), "name: Any\nvalidation: custom\n").unwrap();
    panic_after_start("upcoming-packages");
    let gateway = fixture.gateway("g1");
    let start = Timestamp(supervision::clock::wall_now().0 + 3_600_000);
    let body = json!({
        "name": "Final", "startTime": judging::times::format_time(start), "duration": "5h",
        "problems": [{"id": "checked"}, {"id": "sum"}], "teams": [{"id": "otters"}],
    });
    let created = anyone.send(gateway.url(), "POST /api/v1/contests", &body);
    assert_eq!(created.status, 201, "{created:?}");
    let contest = created.json()["id"].as_str().unwrap().to_owned();
    let host = fixture.start(
        fixture
            .member("judgehost", "j1")
            .set("languages.only=bash,c"),
    );
    let count = |name| host.metric(name) as u32;
    within(
        "the problems and the checker are ready",
        WAIT_TIMEOUT,
        || count("gavel_packages_prefetched") == 2 && count("gavel_compile_cache_entries") == 1,
    );
    assert_eq!(count("gavel_packages_fetched_total"), 2);

    let line = format!("POST /api/v1/contests/{contest}/start");
    assert_eq!(anyone.send(gateway.url(), &line, &Value::Null).status, 200);
    let entry =
        json!({"contest": contest, "team": "otters", "problem": "checked", "source": "echo 1"});
    let id = anyone.submit(gateway.url(), &entry);
    assert_eq!(verdict(&gateway, &id, WAIT_TIMEOUT), "AC");
    assert_eq!(count("gavel_packages_fetched_total"), 2);
}
