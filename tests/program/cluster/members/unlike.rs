//! Judgehosts with different capabilities, packages that are temporarily unavailable, and problem
//! versions that change while jobs are queued.

use std::time::Duration;

use super::looks::{get, judged_by, running, view};
use crate::cluster::fixture::client::{Acknowledged, Program};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::post_bytes;
use crate::common::packages::{Package, zipped};
use crate::common::waiting::within;

/// A program for a problem with one testcase, `20 22`.
fn sum(problem: &'static str, mark: &str) -> Program {
    Program {
        problem,
        ..Program::right(mark)
    }
}

/// Writes a problem that expects `answer` for the input `20 22`.
fn package(fixture: &Fixture, below: &str, id: &str, memory_mib: u32, answer: &str) {
    let package = Package::new(&fixture.dir.join(below), id, memory_mib);
    package.testcase("secret/01", "20 22\n", answer);
}

fn passed_on(host: &Member) -> f64 {
    host.metric("gavel_jobs_passed_on_total")
}

/// Like [`sum`], but it first holds 100 MB.
fn large_sum(problem: &'static str, mark: &str) -> Program {
    let mut program = sum(problem, mark);
    let hold = "head -c 100000000 /dev/zero | tail -c 100000000 >/dev/null\n";
    program.source.insert_str(0, hold);
    program
}

/// The first host to pull such a submission must give it neither `MLE` nor a judge error.
#[test]
fn a_program_that_needs_more_memory_than_one_judgehost_has_goes_to_another() {
    let fixture = Fixture::new();
    package(&fixture, "problems", "roomy", 600, "42\n");
    let gateway = fixture.gateway("g1");
    let small = fixture.member("judgehost", "small");
    let small = fixture.start(small.set("pools.container.memory_budget=64MiB"));
    small.ready();
    within("the problem has a warning", WAIT_TIMEOUT, || {
        let problem = get(&gateway, "/api/v1/problems/roomy").text;
        problem.contains("only 64 MiB, because pools.container.memory_budget")
    });
    let fitting = fixture.submit(&sum("roomy", "it fits"));
    assert_eq!(verdict(&gateway, &fitting.id, WAIT_TIMEOUT), "AC");
    let early = fixture.submit(&large_sum("roomy", "nobody can yet"));
    within("it is passed on", WAIT_TIMEOUT, || passed_on(&small) >= 1.0);
    assert!(view(&gateway, &early.id)["verdict"].is_null());
    let _large = fixture.judgehost("large");
    let mut large = vec![early];
    let mut taken = vec![fitting];
    for round in 0..6 {
        large.push(fixture.submit(&large_sum("roomy", &format!("roomy {round}"))));
        taken.push(fixture.submit(&Program::right(&format!("small {round}"))));
    }
    let large_ids = Vec::from_iter(large.iter().map(|one| one.id.clone()));
    taken.extend(large);
    fixture.all_agree(&[&gateway], &taken);
    let log = small.log();
    for id in large_ids {
        assert_eq!(judged_by(&gateway, &id), "large");
        let is_failed_try = |line: &&str| line.contains("a started job") && line.contains(&id);
        assert!(log.lines().filter(is_failed_try).count() <= 1, "{log}");
    }
    assert!(
        !get(&gateway, "/api/v1/problems/roomy")
            .text
            .contains("only 64 MiB")
    );
    assert_eq!(gateway.metric("gavel_jobs_dead_total"), 0.0);
}

/// A host that lacks the checker's language must not fail the submission with a judge error.
#[test]
fn host_without_the_language_of_the_checker_passes_the_job_on() {
    let fixture = Fixture::new();
    package(&fixture, "problems", "checked", 64, "42\n");
    let root = fixture.dir.join("problems/checked");
    let yaml = std::fs::read_to_string(root.join("problem.yaml")).unwrap();
    std::fs::write(root.join("problem.yaml"), yaml + "validation: custom\n").unwrap();
    std::fs::create_dir(root.join("output_validators")).unwrap();
    let checker = "os.exit(io.read('n') == 42 and 42 or 43)\n";
    std::fs::write(root.join("output_validators/check.lua"), checker).unwrap();
    // Without the waiver, the submission would wait for the trial and get no job yet.
    std::fs::write(root.join("gavel.yaml"), "waive: [output_validators]\n").unwrap();
    let languages = fixture.dir.join("languages");
    std::fs::create_dir(&languages).unwrap();
    let lua = concat!(env!("CARGO_MANIFEST_DIR"), "/sandboxes/languages/lua.toml");
    let lua = std::fs::read_to_string(lua).unwrap();
    std::fs::write(
        languages.join("lua.toml"),
        lua.replace("/usr/bin/", "/nowhere/"),
    )
    .unwrap();
    let gateway = fixture.gateway("g1");
    let only = "languages.only=bash,lua,python3";
    let without = fixture.member("judgehost", "without").set(only);
    let without = fixture.start(without.set(&format!("languages.dir={}", languages.display())));
    without.ready();
    let early = fixture.submit(&sum("checked", "nobody can yet"));
    within("it is passed on", WAIT_TIMEOUT, || {
        passed_on(&without) >= 1.0
    });
    let with = fixture.start(fixture.member("judgehost", "with").set(only));
    with.ready();
    fixture.all_agree(&[&gateway], std::slice::from_ref(&early));
    assert_eq!(judged_by(&gateway, &early.id), "with");
}

#[test]
fn a_language_that_no_judgehost_has_ends_as_a_judge_error_that_says_so() {
    let fixture = Fixture::new();
    let languages = fixture.dir.join("languages");
    std::fs::create_dir(&languages).unwrap();
    let bash = concat!(env!("CARGO_MANIFEST_DIR"), "/sandboxes/languages/bash.toml");
    let klingon = std::fs::read_to_string(bash).unwrap();
    let klingon = klingon
        .replace("id = \"bash\"", "id = \"klingon\"")
        .replace("aliases = [\"sh\", \"shell\"]", "aliases = []")
        .replace("extensions = [\"sh\", \"bash\"]", "extensions = [\"tlh\"]");
    std::fs::write(languages.join("klingon.toml"), klingon).unwrap();
    let start = fixture.member("gateway", "g1").set("languages.only=");
    let gateway = fixture.start(start.set(&format!("languages.dir={}", languages.display())));
    gateway.ready();
    let unspoken = fixture.submit(&Program {
        language: "klingon",
        verdict: "JE",
        ..Program::right("nuqneH")
    });
    let _host = fixture.judgehost("j1");
    let beside = fixture.submit(&Program::right("beside"));
    assert_eq!(verdict(&gateway, &beside.id, WAIT_TIMEOUT), "AC");
    assert_eq!(verdict(&gateway, &unspoken.id, WAIT_TIMEOUT * 2), "JE");
    let view = view(&gateway, &unspoken.id);
    let reason = view["staffMessage"].as_str().unwrap();
    assert_eq!(reason, "no judgehost has the language klingon");
}

/// A submission waits while its package is unavailable, and the only judgehost judges the others.
#[test]
fn a_package_that_cannot_be_fetched_for_a_while_costs_no_verdict() {
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let host = fixture.judgehost("j1");
    let known = fixture.submit(&Program::right("its package is fetched now"));
    assert_eq!(verdict(&first, &known.id, WAIT_TIMEOUT), "AC");
    first.kill();
    // Nothing listens at this address.
    let start = fixture.member("gateway", "g2");
    let second = fixture.start(start.set("cluster.advertise=http://127.0.0.1:1"));
    second.ready();
    let waits = fixture.submit(&Program::asleep("its package is nowhere", 0.0));
    within("the judgehost is cut off", WAIT_TIMEOUT, || {
        !host.is_ready()
    });
    let beside = fixture.submit(&Program::right("its package is here"));
    assert_eq!(verdict(&second, &beside.id, WAIT_TIMEOUT), "AC");
    std::thread::sleep(Duration::from_secs(10));
    assert!(view(&second, &waits.id)["verdict"].is_null());
    first.start_again();
    first.ready();
    fixture.all_agree(&[&first, &second], &[known, waits, beside]);
    for gateway in [&first, &second] {
        assert_eq!(gateway.metric("gavel_jobs_dead_total"), 0.0);
        assert_eq!(gateway.metric("gavel_jobs_resent_total"), 0.0);
    }
}

/// A job that was accepted before an upload must not make its older version the active one again.
#[test]
fn a_job_is_judged_with_the_version_that_it_names_and_undoes_no_upload() {
    let fixture = Fixture::new();
    package(&fixture, "problems", "answer", 64, "42\n");
    let both = fixture.start(fixture.member("serve", "s1"));
    both.ready();
    let busy: Vec<Acknowledged> = (0..2)
        .map(|at| fixture.submit(&Program::asleep(&format!("busy {at}"), 3.0)))
        .collect();
    let old = fixture.submit(&sum("answer", "before the upload"));
    package(&fixture, "uploads", "answer", 64, "43\n");
    let archive = zipped(&fixture.dir.join("uploads/answer"), "");
    let path = "/api/v1/problems?id=answer";
    let made = post_bytes(both.url(), path, &archive, "application/zip", &[]);
    assert_eq!(made.status, 201, "{made:?}");
    let wrong = |mark| {
        fixture.submit(&Program {
            verdict: "WA",
            ..sum("answer", mark)
        })
    };
    let new = wrong("after the upload");
    assert_eq!(verdict(&both, &old.id, WAIT_TIMEOUT), "AC");
    let last = wrong("after the old one");
    let taken: Vec<_> = busy.into_iter().chain([old, new, last]).collect();
    fixture.all_agree(&[&both], &taken);
}

/// A long job must not be failed while it is running, even if its judgehost loses the connection
/// seven times.
#[test]
fn running_job_is_not_failed_by_its_dead_letter() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let long = fixture.submit(&Program::asleep("long", 18.0));
    let wire = fixture.wire();
    let queue = fixture.topology.job_queue("container", "normal");
    let (properties, job) = wire.take(&queue).unwrap();
    wire.publish("", &queue, properties.clone(), &job);
    let _host = fixture.judgehost("j1");
    within("it works", WAIT_TIMEOUT, || running(&gateway, "j1") == 1);
    wire.publish("", &fixture.topology.dead_letter_queue(), properties, &job);
    fixture.all_agree(&[&gateway], &[long]);
    assert_eq!(gateway.metric("gavel_jobs_dead_total"), 0.0);
}

/// Judgehosts may publish with the routing key for verdicts. Other events must not enter the stream
/// that way, or through the journal without their key.
#[test]
fn events_that_a_judgehost_may_not_publish_are_ignored() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let honest = fixture.submit(&Program::right("honest"));
    let wire = fixture.wire();
    let queue = fixture.topology.job_queue("container", "normal");
    let (properties, job) = wire.take(&queue).unwrap();
    wire.publish("", &queue, properties.clone(), &job);
    let mut forged: serde_json::Value = serde_json::from_slice(&job).unwrap();
    let id = uuid::Uuid::now_v7().to_string();
    forged["submission"]["id"] = id.clone().into();
    let forged = forged.to_string();
    let exchange = fixture.topology.exchange();
    wire.publish(
        &exchange,
        "ev.judged",
        properties.clone(),
        forged.as_bytes(),
    );
    // Nor does it become a job when a judgehost reports that it could not start it.
    wire.publish(&exchange, "passed", properties, forged.as_bytes());
    within("it was read", WAIT_TIMEOUT, || {
        gateway.metric("gavel_stream_forged_total") >= 1.0
    });
    let _host = fixture.judgehost("j1");
    fixture.all_agree(&[&gateway], &[honest]);
    within("the journal is empty", WAIT_TIMEOUT, || {
        wire.ready(&fixture.topology.journal_queue()) == Some(0)
    });
    std::thread::sleep(Duration::from_secs(7));
    assert_eq!(gateway.metric("gavel_journal_repaired_total"), 0.0);
    let reply = get(&gateway, &format!("/api/v1/submissions/{id}"));
    assert_eq!(reply.status, 404, "{reply:?}");
}
