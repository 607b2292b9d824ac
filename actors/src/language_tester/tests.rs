//! Self-tests in the background, on demand, and across panics.

use std::assert_matches;

use judging::verdicts::Verdict;
use supervision::PanicPlace;

use super::*;
use crate::testing::{Package, World};
use crate::toolchains::MAX_SANDBOX_FAILURES;

fn world(slots: u32) -> World {
    World::new(slots, &[Package::echo("echo", 1)])
}

fn is_on(world: &World) -> bool {
    matches!(
        world.pool.toolchains().state("toy"),
        Some((_, ToolchainState::On { .. }))
    )
}

/// Waits until the toy language is enabled. Its self-test is fully scripted, so yielding is enough.
async fn until_on(world: &World) {
    while !is_on(world) {
        tokio::task::yield_now().await;
    }
}

#[actix::test]
async fn languages_are_tested_in_the_background() {
    let world = world(2);
    assert_matches!(world.pool.toolchains().list()[0].1, ToolchainState::Testing);
    LanguageTester::start(vec![world.pool.clone()], &world.supervision);
    until_on(&world).await;
    let tested = world.script.count("run 40 2");
    world.judge("echo", "sum").await;
    assert_eq!(world.script.count("run 40 2"), tested, "tested once");
}

#[actix::test]
async fn language_tester_restarts_after_a_panic() {
    let world = world(2);
    let tester = LanguageTester::start(vec![world.pool.clone()], &world.supervision);
    assert!(
        world
            .supervision
            .inject_panic("toolchains", PanicPlace::Spawned)
    );
    tester.send(TestLanguages).await.unwrap();
    until_on(&world).await;
    assert_eq!(
        world
            .supervision
            .registry()
            .get("toolchains")
            .unwrap()
            .restarts,
        1
    );
}

#[actix::test]
async fn backend_failure_does_not_disable_a_language() {
    let world = world(1);
    *world.script.unprepared.lock() = 2;
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    let toolchain = lease.toolchain("toy").await.unwrap();
    assert_eq!(toolchain.version(), "toy 1.0");
}

#[actix::test]
async fn a_submission_waits_for_a_backend_that_fails_during_the_self_test() {
    let world = world(1);
    // More failures than a self-test has attempts, and enough to open the circuit breaker.
    *world.script.unprepared.lock() = 8;
    tokio::time::pause();
    let report = world.judge("echo", "sum").await;
    assert_eq!(report.verdict, Verdict::Ac, "{report:?}");
    assert!(is_on(&world));
}

#[actix::test]
async fn a_self_test_that_the_backend_broke_is_done_again() {
    let world = world(1);
    *world.script.brittle.lock() = TRIES;
    tokio::time::pause();
    let began = tokio::time::Instant::now();
    LanguageTester::start(vec![world.pool.clone()], &world.supervision);
    while !is_on(&world) {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    assert!(began.elapsed() >= Duration::from_secs(5));
}

#[actix::test]
async fn language_that_breaks_the_backend_is_disabled_until_it_passes() {
    let world = world(1);
    *world.script.brittle.lock() = TRIES * MAX_SANDBOX_FAILURES;
    tokio::time::pause();
    LanguageTester::start(vec![world.pool.clone()], &world.supervision);
    let reason = loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        if let Some((_, ToolchainState::Off { reason })) = world.pool.toolchains().state("toy") {
            break reason;
        }
        assert!(!is_on(&world));
    };
    assert!(reason.contains("during its self-test 5 times"), "{reason}");
    while !is_on(&world) {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

#[actix::test]
async fn disabled_language_reports_its_reason_and_can_recover() {
    let world = world(1);
    let program = world.dir.path().join("host/usr/bin/toy");
    std::fs::remove_file(&program).unwrap();
    let report = world.judge("echo", "sum").await;
    let reason = report.staff_message.unwrap();
    assert!(reason.contains("toy is not installed"), "{reason}");
    std::fs::write(&program, "").unwrap();
    let tester = LanguageTester::start(vec![world.pool.clone()], &world.supervision);
    tester.send(RetestLanguages).await.unwrap();
    until_on(&world).await;
}

/// The toolchain of the toy language, as a judgement would get it now.
async fn toy(world: &World) -> Arc<Toolchain> {
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    lease.toolchain("toy").await.unwrap()
}

#[actix::test]
async fn a_changed_toolchain_is_noticed_at_once_and_tested_again() {
    let world = world(1);
    tokio::time::pause();
    LanguageTester::start(vec![world.pool.clone()], &world.supervision);
    let before = toy(&world).await;
    assert_eq!(before.fingerprint(), toy(&world).await.fingerprint());
    let tests = world.script.count("run 40 2");
    std::fs::write(world.dir.path().join("host/usr/bin/toy"), "newer").unwrap();
    assert_ne!(before.fingerprint(), toy(&world).await.fingerprint());
    while world.script.count("run 40 2") == tests {
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

#[actix::test]
async fn language_that_is_installed_later_is_enabled_automatically() {
    let world = world(1);
    let program = world.dir.path().join("host/usr/bin/toy");
    std::fs::remove_file(&program).unwrap();
    tokio::time::pause();
    LanguageTester::start(vec![world.pool.clone()], &world.supervision);
    assert_eq!(world.judge("echo", "sum").await.verdict, Verdict::Je);
    std::fs::write(&program, "").unwrap();
    while !is_on(&world) {
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}
