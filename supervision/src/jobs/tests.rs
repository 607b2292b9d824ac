//! The timing of the runner, on a paused clock.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::*;

const SECOND: Duration = Duration::from_secs(1);

/// Returns the given results in order, and then succeeds.
struct Script {
    schedule: Schedule,
    results: VecDeque<Result<Next, PassError>>,
    probe: Rc<Probe>,
}

struct Probe {
    registry: JobRegistry,
    work: Notify,
    began: Instant,
    /// The start of each pass.
    pass_millis: RefCell<Vec<u128>>,
}

impl Job for Script {
    fn schedule(&self) -> Schedule {
        self.schedule
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let millis = self.probe.began.elapsed().as_millis();
        self.probe.pass_millis.borrow_mut().push(millis);
        self.results.pop_front().unwrap_or(Ok(Next::Interval))
    }

    async fn work_arrives(&mut self) {
        self.probe.work.notified().await;
    }
}

impl Probe {
    fn status(&self) -> TaskStatus {
        self.registry.snapshot().remove(0)
    }
}

fn failures(count: usize) -> Vec<Result<Next, PassError>> {
    let cause = std::io::Error::other("the disk is gone");
    vec![Err(PassError::in_step("write", &cause)); count]
}

/// Runs a job during `test`, and returns the milliseconds at which its passes began.
async fn passes(
    schedule: Schedule,
    results: Vec<Result<Next, PassError>>,
    test: impl AsyncFnOnce(&Probe),
) -> Vec<u128> {
    let probe = Rc::new(Probe {
        registry: JobRegistry::default(),
        work: Notify::new(),
        began: Instant::now(),
        pass_millis: RefCell::default(),
    });
    let job = Script {
        schedule,
        results: results.into(),
        probe: Rc::clone(&probe),
    };
    tokio::select! {
        () = probe.registry.runner("job").repeat(job) => panic!("the runner has ended"),
        () = test(&probe) => probe.pass_millis.take(),
    }
}

#[tokio::test(start_paused = true)]
async fn job_chooses_its_next_pass() {
    let schedule = Schedule::every(10 * SECOND).first_after(SECOND);
    let results = [
        Next::Interval,
        Next::After(2 * SECOND),
        Next::After(Duration::ZERO),
        Next::WhenWorkArrives,
    ];
    let began = passes(schedule, results.map(Ok).into(), async |probe| {
        sleep(100 * SECOND).await;
        probe.work.notify_one();
        sleep(SECOND).await;
    });
    assert_eq!(began.await, [1000, 11_000, 13_000, 13_000, 100_000]);
}

#[tokio::test(start_paused = true)]
async fn new_work_waits_for_the_shortest_pause_and_for_the_backoff() {
    let schedule = Schedule::every(600 * SECOND).with_min_pause(2 * SECOND);
    let results = [vec![Ok(Next::Interval)], failures(1)].concat();
    let began = passes(schedule, results, async |probe| {
        sleep(SECOND).await;
        probe.work.notify_one();
        sleep(2 * SECOND).await;
        probe.work.notify_one();
        sleep(10 * SECOND).await;
    });
    assert_eq!(began.await, [0, 2000, 12_000]);
}

#[tokio::test(start_paused = true)]
async fn frequent_job_backs_off_and_is_reported_once_its_failure_lasts() {
    let began = passes(Schedule::every(SECOND), failures(6), async |probe| {
        sleep(3 * SECOND).await;
        assert_eq!(probe.status().failures, 4);
        assert!(!probe.status().failing);

        sleep(SECOND).await;
        let status = probe.status();
        assert!(status.failing && status.failing_since.is_some());
        assert_eq!(status.error.unwrap(), "failed to write: the disk is gone");

        sleep(5 * SECOND).await;
        let status = probe.status();
        assert!(!status.failing);
        assert_eq!((status.failures, status.error), (0, None));
    });
    assert_eq!(began.await, [0, 250, 750, 1750, 3750, 5750, 7750, 8750]);
}

#[tokio::test(start_paused = true)]
async fn rare_job_is_reported_at_once_and_retried_before_its_interval() {
    let schedule = Schedule::every(Duration::from_hours(1));
    let began = passes(schedule, failures(2), async |probe| {
        sleep(SECOND).await;
        assert!(probe.status().failing);
        sleep(Duration::from_mins(10)).await;
    });
    assert_eq!(began.await, [0, 60_000, 180_000]);
}

#[tokio::test(start_paused = true)]
async fn requested_pass_runs_at_once_and_only_once() {
    let schedule = Schedule::every(Duration::from_hours(1)).first_after(60 * SECOND);
    let began = passes(schedule, failures(1), async |probe| {
        assert!(probe.registry.run_pass("job", false).await);
        assert_eq!(probe.status().failures, 1);
        sleep(SECOND).await;
        assert!(probe.registry.run_pass("job", false).await);
        assert_eq!(probe.status().failures, 0);
        assert!(!probe.registry.run_pass("other", false).await);
        sleep(100 * SECOND).await;
    });
    assert_eq!(began.await, [0, 1000]);
}
