//! Leases, spares and the breaker.

use super::*;
use crate::testing::{Package, World};
use futures_util::FutureExt;

fn world(slots: u32) -> World {
    World::new(slots, &[Package::echo("echo", 1)])
}

#[actix::test]
async fn spare_sandbox_is_ready_before_it_is_requested() {
    let world = world(2);
    world.script.until("prepare").await;
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    let prepared = world.script.count("prepare");
    assert_eq!(prepared, 2, "one per slot");
    let sandbox = lease.sandbox().await.unwrap();
    assert_eq!(sandbox.slot(), lease.slot());
    // The next spare is created without a request.
    while world.script.count("prepare") < 3 {
        world.script.something.notified().await;
    }
    drop(sandbox);
    world.script.until("destroy").await;
}

#[actix::test]
async fn a_lease_that_is_dropped_frees_its_slot() {
    let world = world(1);
    let first = world.pool.lease(Urgency::Foreground).await.unwrap();
    {
        let mut impatient = std::pin::pin!(world.pool.lease(Urgency::Foreground));
        assert!(impatient.as_mut().now_or_never().is_none());
    }
    let mut second = std::pin::pin!(world.pool.lease(Urgency::Foreground));
    assert!(second.as_mut().now_or_never().is_none());
    assert!(world.pool.try_lease_idle().is_none());
    drop(first);
    let second = second.await.unwrap();
    assert_eq!(world.pool.report().busy, 1);
    world.pool.close();
    assert!(world.pool.lease(Urgency::Foreground).await.is_err());
    drop(second);
    assert_eq!(world.pool.report().busy, 0);
}

#[actix::test]
async fn work_waits_while_the_breaker_is_open() {
    let world = world(1);
    assert_eq!(world.judge("echo", "sum").await.runs.len(), 1);
    tokio::time::pause();
    *world.script.unprepared.lock() = 5;
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    while world.pool.report().breaker != BreakerState::Open {
        drop(lease.sandbox().await);
    }
    drop(lease);
    let began = tokio::time::Instant::now();
    let report = world.judge("echo", "sum").await;
    assert_eq!(report.runs.len(), 1);
    assert!(
        began.elapsed() >= Duration::from_secs(29),
        "{:?}",
        began.elapsed()
    );
    assert_eq!(world.pool.report().breaker, BreakerState::Closed);
}

#[actix::test]
async fn shutting_down_a_pool_destroys_all_its_sandboxes() {
    let world = world(2);
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    let sandbox = lease.sandbox().await.unwrap();
    let mut shut = std::pin::pin!(world.pool.shut_down());
    assert!(shut.as_mut().now_or_never().is_none(), "one is in use");
    drop(sandbox);
    shut.await;
    let made = world.script.count("prepare");
    let gone = world.script.count("destroy");
    assert_eq!(made, gone);
    assert_eq!(
        world.supervision.registry().get("sandbox").unwrap().alive,
        0
    );
}

#[actix::test]
async fn unresponsive_spare_sandbox_is_replaced() {
    let world = world(2);
    while world.pool.report().spares < 2 {
        tokio::task::yield_now().await;
    }
    *world.script.deaf.lock() = 1;
    tokio::time::pause();
    tokio::time::sleep(Duration::from_secs(3_601)).await;
    tokio::time::resume();
    world.script.until("destroy").await;
    while world.script.count("prepare") < 3 || world.pool.report().spares < 2 {
        tokio::task::yield_now().await;
    }
    assert_eq!(world.script.count("ping"), 2, "both were asked");
    assert_eq!(world.script.count("destroy"), 1, "the other one was kept");
    assert_eq!(world.pool.report().breaker, BreakerState::Closed);
}

#[actix::test]
async fn broken_backend_is_probed_by_the_pool_and_gets_no_submissions() {
    let world = world(1);
    assert_eq!(world.judge("echo", "sum").await.runs.len(), 1);
    *world.script.unprepared.lock() = 8;
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    while world.pool.report().breaker != BreakerState::Open {
        drop(lease.sandbox().await);
    }
    drop(lease);
    tokio::time::pause();
    let began = tokio::time::Instant::now();
    let report = world.judge("echo", "sum").await;
    // Five failures opened the breaker, three probes failed and the fourth succeeded.
    assert!(began.elapsed() >= Duration::from_secs(3 * 30 + 29));
    assert_eq!(report.provenance.unwrap().attempt, 1);
    assert_eq!(world.script.count("ping"), 1);
}

#[actix::test]
async fn memory_request_waits_for_other_leases_without_deadlocking_itself() {
    let world = world(2);
    let first = world.pool.lease(Urgency::Foreground).await.unwrap();
    let second = world.pool.lease(Urgency::Foreground).await.unwrap();
    let budget = world.pool.memory_budget();
    let max = first.reserve_memory(u64::MAX).await;
    assert_eq!(
        world.pool.report().memory_used_bytes,
        budget,
        "no more than there is"
    );
    assert!(second.try_reserve_memory(1).is_none());
    let mut waits = std::pin::pin!(second.reserve_memory(1 << 20));
    assert!(waits.as_mut().now_or_never().is_none());
    drop(max);
    let little = waits.await;
    assert_eq!(world.pool.report().memory_used_bytes, 1 << 20);
    // An abandoned request is removed.
    assert!(first.reserve_memory(budget).now_or_never().is_none());
    drop(little);
    assert!(first.try_reserve_memory(budget).is_some());
    assert_eq!(world.pool.report().memory_used_bytes, 0);
}

#[actix::test]
async fn yielded_lease_lets_others_run_and_resumes_first() {
    let world = world(1);
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    let others = async {
        let other = world.pool.lease(Urgency::Foreground).await.unwrap();
        assert_eq!(other.slot(), lease.slot());
    };
    lease.release_slot_during(others).await.unwrap();
    assert_eq!(world.pool.report().busy, 1);
    let mut late = std::pin::pin!(world.pool.lease(Urgency::Foreground));
    assert!(late.as_mut().now_or_never().is_none());
    // While the lease is set aside, another request gets the slot, so the lease has to wait.
    let again = {
        let mut aside = std::pin::pin!(lease.release_slot_during(std::future::ready(())));
        assert!(aside.as_mut().now_or_never().is_none());
        let other = late.await.unwrap();
        assert!(aside.as_mut().now_or_never().is_none());
        drop(other);
        aside.await
    };
    again.unwrap();
    drop(lease);
    assert_eq!(world.pool.report().busy, 0);
}

#[actix::test]
async fn pools_that_share_a_cpu_take_turns() {
    let world = world(1);
    let other = world.beside(PoolKind::Trusted);
    let here = world.pool.lease(Urgency::Foreground).await.unwrap();
    let mut there = std::pin::pin!(other.lease(Urgency::Foreground));
    assert!(
        there.as_mut().now_or_never().is_none(),
        "one program per CPU"
    );
    assert!(other.try_lease_idle().is_none());
    drop(here);
    let there = there.await.unwrap();
    assert!(
        world
            .pool
            .lease(Urgency::Foreground)
            .now_or_never()
            .is_none()
    );
    drop(there);
    assert_eq!((other.report().busy, world.pool.report().busy), (0, 0));
}

#[actix::test]
async fn a_pool_does_not_wait_for_a_busy_cpu_while_another_is_idle() {
    let world = World::warm(2, 1, &[Package::echo("echo", 1)]);
    let other = world.beside(PoolKind::Microvm);
    let here = world.pool.lease(Urgency::Foreground).await.unwrap();
    let there = other.lease(Urgency::Foreground).now_or_never();
    let there = there.expect("a CPU is idle").unwrap();
    assert_ne!(here.slot().cpu, there.slot().cpu);
    assert!(there.sandbox().await.is_ok(), "though none was kept ready");
    assert!(
        other.lease(Urgency::Foreground).now_or_never().is_none(),
        "one at once"
    );
}

#[actix::test]
async fn host_reports_which_languages_and_problems_it_cannot_judge() {
    let with = |id, yaml| Package {
        yaml,
        ..Package::echo(id, 1)
    };
    let world = World::new(
        1,
        &[
            Package::echo("echo", 1),
            with("large", "limits: {memory: 1024}"),
            with("huge", "limits: {memory: 2048}"),
        ],
    );
    let can = |language: &str, problem: &str| {
        let mut submission = store::samples::submission(1, "ada");
        submission.language = language.into();
        let package = world.env.library.get(&problem.into()).unwrap();
        crate::judge::missing_requirement(&world.env.pools, &submission, Some(&package)).is_none()
    };
    assert!(can("toy", "echo"), "though it is still to be tried out");
    assert!(can("toy", "large"), "down the chain");
    assert!(can("toy", "huge"), "the program may need less");
    assert!(!can("cobol", "echo"), "never heard of");
    std::fs::remove_file(world.dir.path().join("host/usr/bin/toy")).unwrap();
    world.judge("echo", "sum").await;
    assert!(!can("toy", "echo"), "it is off");
}

#[actix::test]
async fn pool_without_the_language_of_the_validator_is_skipped() {
    let answers = Package {
        yaml: "problem_format_version: 2025-09\nname: Answers\ntype: submit-answer\n",
        files: vec![("output_validator/check.py", "judge".to_owned())],
        ..Package::echo("answers", 1)
    };
    let world = World::with_a_mute_first_pool(1, &[answers]);
    let report = world
        .verdict(world.submit_source("answers", "toy", "001", "1"))
        .await;
    assert_eq!(report.verdict.code(), "AC", "{report:?}");
    assert!(report.provenance.unwrap().fallback.is_some());
}

#[actix::test]
async fn slots_that_are_not_kept_ready_have_no_spares() {
    let world = World::warm(3, 1, &[Package::echo("echo", 1)]);
    while world.pool.report().spares < 1 {
        tokio::task::yield_now().await;
    }
    world.pool.set_warm_slot_count(3);
    while world.pool.report().spares < 3 {
        tokio::task::yield_now().await;
    }
    world.pool.set_warm_slot_count(2);
    world.script.until("destroy").await;
    assert_eq!(
        (world.pool.report().spares, world.pool.warm_slot_count()),
        (2, 2)
    );
    world.pool.shut_down().await;
    let made = world.script.count("prepare");
    let gone = world.script.count("destroy");
    assert_eq!(made, gone);
}

#[cfg(feature = "system-tests")]
mod privileged {
    use super::*;

    #[actix::test]
    async fn health_check_succeeds_on_the_native_backend() {
        let world = World::real(&[Package::echo("echo", 1)]);
        let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
        let mut sandbox = lease.sandbox().await.unwrap();
        for _ in 0..2 {
            ping::ping(&mut sandbox).await.unwrap();
        }
    }
}
