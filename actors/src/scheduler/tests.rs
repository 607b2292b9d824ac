//! Tests of jobs, slots, attempts, shutdown and injected failures.

use std::time::Duration;

use judging::verdicts::Verdict;
use supervision::PanicPlace;

use super::*;
use crate::job_source::JobSource;
use crate::testing::{Package, World};

fn world(slots: u32) -> World {
    World::new(slots, &[Package::echo("echo", 4)])
}

#[actix::test]
async fn a_judge_that_panics_costs_one_attempt() {
    let world = world(1);
    let id = world.submit("echo", "sum\n2? gate later");
    world.script.until("run 2").await;
    assert!(world.supervision.inject_panic("judge", PanicPlace::Spawned));
    world.script.open("later");
    let report = world.verdict(id).await;
    assert_eq!(report.verdict, Verdict::Ac);
    assert_eq!(report.provenance.unwrap().attempt, 2);
    assert_eq!(*world.jobs.given_back.lock(), [(report.judgement, 2)]);
    assert_eq!(
        world.supervision.registry().get("judge").unwrap().restarts,
        1
    );
}

#[actix::test]
async fn three_failed_attempts_end_in_a_judge_error() {
    let world = world(1);
    *world.script.breaks.lock() = u32::MAX;
    tokio::time::pause();
    let report = world.judge("echo", "sum\n2? break").await;
    assert_eq!(report.verdict, Verdict::Je);
    let reason = report.staff_message.clone().unwrap();
    assert!(
        reason.contains("3 attempts") && reason.contains("as planned"),
        "{reason}"
    );
    let attempts: Vec<u32> = world
        .jobs
        .given_back
        .lock()
        .iter()
        .map(|(_, attempt)| *attempt)
        .collect();
    assert_eq!(attempts, [2, 3]);
    assert_eq!(*world.jobs.settled.lock(), [report.judgement]);
}

#[actix::test]
async fn a_job_that_was_tried_too_often_is_not_tried_again() {
    let world = world(1);
    let id = world.submit_attempt("echo", "toy", "sum", MAX_ATTEMPTS + 1);
    assert_eq!(world.verdict(id).await.verdict, Verdict::Je);
    assert_eq!(world.script.count("run 1"), 0);
}

#[actix::test]
async fn the_system_survives_a_panic_of_each_actor() {
    let world = world(2);
    for actor in ["scheduler", "pool"] {
        for place in [PanicPlace::Handler, PanicPlace::Spawned] {
            let before = world.submit("echo", "sum\n3? gate open");
            assert!(world.supervision.inject_panic(actor, place));
            let after = world.submit("echo", "sum");
            world.script.open("open");
            for id in [before, after] {
                assert_eq!(
                    world.verdict(id).await.verdict,
                    Verdict::Ac,
                    "{actor} {place:?}"
                );
            }
        }
        let status = world.supervision.registry().get(actor).unwrap();
        assert_eq!((status.restarts, status.alive), (2, 1), "{actor}");
    }
}

#[actix::test]
async fn as_many_judgements_run_as_there_are_slots() {
    let world = world(2);
    world.judge("echo", "sum").await;
    let ids: Vec<_> = (0..5)
        .map(|n| world.submit("echo", &format!("sum\n1? gate go\nsay  \n{n}? say x")))
        .collect();
    while world.script.count("run 1") < 1 + 2 {
        world.script.something.notified().await;
    }
    let report = world.scheduler.send(GetSchedulerReport).await.unwrap();
    assert_eq!((report.running.len(), report.waiting.total()), (2, 3));
    assert_eq!((report.pools[0].busy, report.pools[0].slots), (2, 2));
    world.script.open("go");
    for id in ids {
        world.verdict(id).await;
    }
}

#[actix::test]
async fn drain_waits_for_short_jobs_and_requeues_the_rest() {
    let world = world(2);
    world.judge("echo", "sum").await;
    let ends = world.submit("echo", "sum\n1? gate soon");
    let hangs = world.submit("echo", "sum\n1? gate never");
    while world.script.count("run 1") < 1 + 2 {
        world.script.something.notified().await;
    }
    let late = world.submit("echo", "sum");
    tokio::time::pause();
    let drain = world.scheduler.send(Drain {
        deadline: Duration::from_secs(10),
    });
    world.script.open("soon");
    let report = drain.await.unwrap();
    assert_eq!(
        report,
        DrainReport {
            finished: 1,
            given_back: 1
        }
    );
    assert_eq!(world.verdict(ends).await.verdict, Verdict::Ac);
    let given_back = world.jobs.given_back.lock().clone();
    assert_eq!(given_back.len(), 1);
    assert_eq!(
        (given_back[0].0.submission, given_back[0].1),
        (hangs, 1),
        "the attempt does not count"
    );
    assert_eq!(world.jobs.depth().total(), 2, "{late} was never taken");
    assert_eq!(world.pool.report().busy, 0);
}

#[actix::test]
async fn a_running_judgement_can_be_cancelled() {
    let world = world(1);
    let id = world.submit("echo", "sum\n2? gate never");
    world.script.until("run 2").await;
    let waits = world.submit("echo", "sum\n1? gate never");
    let cancel = |submission| {
        world.scheduler.send(CancelSubmission(JudgementId {
            submission,
            generation: 1,
        }))
    };
    assert!(!cancel(waits).await.unwrap());
    assert!(cancel(id).await.unwrap());
    assert_eq!(
        world.judge("echo", "sum").await.verdict,
        Verdict::Ac,
        "the slot is free again"
    );
    assert_eq!(world.story(waits), [""; 0], "it was never begun");
    assert_eq!(world.jobs.depth().total(), 0);
}

#[actix::test]
async fn long_runs_spread_over_idle_slots_and_are_reported_in_order() {
    let world = World::new(3, &[Package::echo("echo", 40)]);
    let id = world.submit("echo", "sum\nwall 50\n20? gate held\n30? say 0");
    // The slot that runs 20 waits; the others go on and find 30 wrong.
    world.script.until("run 30").await;
    world.script.open("held");
    let report = world.verdict(id).await;
    assert_eq!((report.verdict, report.runs.len()), (Verdict::Wa, 30));
    let mut expected: Vec<_> = (1..=30)
        .map(|n| format!("secret/{n:03} {}", if n == 30 { "WA" } else { "AC" }))
        .collect();
    expected.insert(0, "compiled true".to_owned());
    expected.insert(0, "started 1".to_owned());
    expected.push("judged WA".to_owned());
    assert_eq!(world.story(id), expected);
    assert_eq!(world.pool.report().busy, 0);
}

#[actix::test]
async fn job_for_a_broken_pool_waits_without_blocking_other_jobs() {
    let answers = Package {
        yaml: "name: Answers\nproblem_format_version: 2025-09\ntype: submit-answer\n",
        ..Package::echo("answers", 1)
    };
    let world = World::with_a_mute_pool(1, &[Package::echo("echo", 1), answers]);
    assert_eq!(world.judge("echo", "sum").await.verdict, Verdict::Ac);
    tokio::time::pause();
    *world.script.unprepared.lock() = 5;
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    while world.pool.is_healthy() {
        drop(lease.sandbox().await);
    }
    drop(lease);
    let began = tokio::time::Instant::now();
    // More judgements than the other pool has seats for.
    let waiting: Vec<_> = (0..4).map(|_| world.submit("echo", "sum")).collect();
    let answer = world.submit_source("answers", "toy", "001", "1");
    let report = world.verdict(answer).await;
    assert_eq!(report.verdict, Verdict::Ac);
    assert!(report.provenance.unwrap().fallback.is_some());
    assert!(began.elapsed() < Duration::from_secs(29));
    for id in waiting {
        let report = world.verdict(id).await;
        assert_eq!(report.verdict, Verdict::Ac, "{:?}", report.staff_message);
        assert_eq!(report.provenance.unwrap().fallback, None);
    }
    assert!(began.elapsed() >= Duration::from_secs(29));
}

#[actix::test]
async fn fallback_to_another_pool_keeps_the_place_in_the_first_pool() {
    let world = World::with_a_mute_first_pool(1, &[Package::echo("echo", 1)]);
    let went = world.judge("echo", "sum").await.provenance.unwrap();
    assert!(went.fallback.is_some());
    let second = world.env.pools.get(PoolKind::Trusted).unwrap();
    let held = second.lease(Urgency::Foreground).await.unwrap();
    let ids: Vec<_> = (0..9).map(|_| world.submit("echo", "sum")).collect();
    tokio::time::pause();
    // The paused clock advances only when all tasks are idle.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let report = world.scheduler.send(GetSchedulerReport).await.unwrap();
    // One for the slot of the first pool, and one that would follow it.
    assert_eq!((report.running.len(), report.waiting.total()), (2, 7));
    drop(held);
    for id in ids {
        assert_eq!(world.verdict(id).await.verdict, Verdict::Ac);
    }
}
