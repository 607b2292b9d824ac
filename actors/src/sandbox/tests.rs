//! Tests of workers that do not respond.

use judging::verdicts::Verdict;

use super::*;
use crate::pool::Urgency;
use crate::testing::{Package, World};

fn world() -> World {
    World::new(1, &[Package::echo("echo", 1)])
}

#[actix::test]
async fn a_submission_whose_worker_is_frozen_is_judged_in_another_sandbox() {
    let world = world();
    assert_eq!(world.judge("echo", "sum").await.verdict, Verdict::Ac);
    tokio::time::pause();
    *world.script.frozen.lock() = 1;
    let began = tokio::time::Instant::now();
    let report = world.judge("echo", "sum").await;
    assert_eq!(report.verdict, Verdict::Ac, "{report:?}");
    assert_eq!(report.provenance.unwrap().attempt, 1);
    assert!(began.elapsed() >= COMMAND_TIMEOUT);
    assert_eq!(*world.script.frozen.lock(), 0);
}

#[actix::test]
async fn every_request_to_a_frozen_worker_times_out() {
    let world = world();
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    tokio::time::pause();
    let limits = CollectLimits {
        files: 1,
        total_bytes: 64 << 20,
    };
    for question in 0..5 {
        let mut sandbox = lease.sandbox().await.unwrap();
        *world.script.frozen.lock() = 1;
        let answer = match question {
            0 => sandbox.place(Vec::new()).await,
            1 => sandbox.populate_dir(Vec::new(), true).await,
            2 => sandbox.reset_work(&[]).await,
            3 => sandbox.take("/tmp", &[]).await.map(drop),
            _ => sandbox.collect("/tmp", limits).await.map(drop),
        };
        let message = answer.unwrap_err().to_string();
        assert!(message.contains("did not respond in time"), "{message}");
    }
    drop(lease);
    assert_eq!(world.pool.report().busy, 0);
}
