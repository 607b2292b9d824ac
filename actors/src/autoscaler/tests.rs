//! Tests of the autoscaler actor with a pool.

use super::*;
use crate::testing::{Package, World};

fn config(mode: AutoscaleMode) -> AutoscaleConfig {
    AutoscaleConfig {
        mode,
        slo: Duration::from_secs(5),
        every: Duration::from_millis(20),
    }
}

fn start(world: &World, mode: AutoscaleMode) -> Addr<Autoscaler> {
    let pools = &world.env.pools;
    let jobs = world.env.jobs.clone();
    let clock = world.env.clock.clone();
    Autoscaler::start(config(mode), pools, jobs, clock, &world.supervision)
}

#[actix::test]
async fn autoscaler_adds_slots_while_jobs_are_waiting() {
    let world = World::warm(4, 1, &[Package::echo("echo", 1)]);
    let _autoscaler = start(&world, AutoscaleMode::Local);
    assert_eq!(world.pool.warm_slot_count(), 1);
    let ids: Vec<_> = (0..4)
        .map(|_| world.submit("echo", "sum\n1? gate go"))
        .collect();
    // One busy slot and one spare, then two busy slots and one spare, and so on.
    while world.pool.report().busy < 4 {
        tokio::task::yield_now().await;
    }
    assert_eq!(world.pool.warm_slot_count(), 4);
    world.script.open("go");
    for id in ids {
        world.verdict(id).await;
    }
}

#[actix::test]
async fn external_and_off_modes_do_not_resize_the_pool() {
    let world = World::warm(4, 1, &[Package::echo("echo", 1)]);
    for mode in [AutoscaleMode::External, AutoscaleMode::Off] {
        let autoscaler = start(&world, mode);
        let id = world.submit("echo", "sum\n1? gate go");
        world.script.until("run 1").await;
        tokio::time::pause();
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert_eq!(world.pool.warm_slot_count(), 1, "{mode:?}");
        world.script.open("go");
        tokio::time::resume();
        world.verdict(id).await;
        drop(autoscaler);
    }
}
