//! Keeps a judgehost connected and tracks which queues have jobs. It uses wake-up messages from
//! gateways, and polls the queue depths every second.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;

use lapin::message::Delivery;
use lapin::options::BasicConsumeOptions;
use lapin::types::FieldTable;
use lapin::{Channel, Connection};

use super::jobs::AmqpJobs;
use super::link::Link;
use super::shared::Shared;
use crate::messages::Wake;
use crate::rules::Millis;
use crate::topology::{JobQueue, depth, is_refused};

/// Interval between polls of the queue depths.
const POLL_INTERVAL: Duration = Duration::from_millis(1000);
/// How long a host without the package lets other hosts pull first. This is longer than a pull
/// takes, and negligible compared to fetching a package.
const HESITATION: Duration = Duration::from_millis(25);
/// Interval between checks for missing queues. The broker logs every such check.
const PROBE: Duration = Duration::from_secs(10);
/// An unfit host tries again after this time.
const UNFIT_FOR: Millis = 60_000;
/// Delay before reconnecting.
const PAUSE: Duration = Duration::from_millis(100);

/// Keeps a judgehost connected and publishes its outbox. Runs forever.
pub async fn run(jobs: AmqpJobs) {
    let shared = jobs.shared;
    let linked = async {
        loop {
            let connection = shared.broker.shared().await;
            if let Err(error) = shared.topology.declare(&connection).await {
                tracing::warn!(%error, "the job queues are not available yet");
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            }
            let error = match linked(&shared, &connection).await {
                Ok(never) => match never {},
                Err(error) => error,
            };
            tracing::warn!(%error, "lost the connection to the job queues; reconnecting");
            shared.state.lock().link = None;
            tokio::time::sleep(PAUSE).await;
        }
    };
    tokio::join!(linked, shared.outbox.run());
}

async fn linked(
    shared: &Arc<Shared>,
    connection: &Connection,
) -> Result<std::convert::Infallible, lapin::Error> {
    let link = Link::open(connection).await?;
    let mut looking = Some(connection.create_channel().await?);
    let listening = connection.create_channel().await?;
    let kinds: Vec<&str> = shared.kinds.iter().map(|kind| kind.name()).collect();
    let wake = shared
        .topology
        .declare_wake(&listening, &shared.name, &kinds);
    let wake = wake.await.map_err(std::io::Error::other)?;
    let options = BasicConsumeOptions {
        no_ack: true,
        ..BasicConsumeOptions::default()
    };
    let none = FieldTable::default();
    let mut wakes = listening
        .basic_consume(wake.into(), "".into(), options, none)
        .await?;
    let link = Arc::new(link);
    shared.state.lock().link = Some(Arc::clone(&link));
    let mut next_look = tokio::time::Instant::now();
    let (mut has_runs, mut next_probe) = (false, next_look);
    loop {
        tokio::select! {
            woken = wakes.next() => {
                let Some(woken) = woken else {
                    return Err(std::io::Error::other("the wake queue is gone").into());
                };
                note_wake(shared, &woken?);
            }
            () = link.broken() => {
                return Err(std::io::Error::other("the broker closed a job channel").into());
            }
            () = tokio::time::sleep_until(next_look) => {
                if !has_runs && next_look >= next_probe {
                    has_runs = has_queues_of_runs(shared, connection).await?;
                    next_probe = next_look + PROBE;
                }
                match look(shared, looking.as_ref(), has_runs).await {
                    Err(error) if is_refused(&error) => {
                        tracing::info!("the broker does not report queue depths; polling for jobs instead");
                        looking = None;
                    }
                    looked => looked?,
                }
                next_look = tokio::time::Instant::now() + POLL_INTERVAL;
            }
        }
    }
}

/// Returns whether the queues for runs exist. Older gateways do not declare them, and a judgehost
/// may not. A failed check closes its channel, so each check opens a new one.
async fn has_queues_of_runs(
    shared: &Shared,
    connection: &Connection,
) -> Result<bool, lapin::Error> {
    let last = shared.topology.queue_names().pop().unwrap_or_default();
    match depth(&connection.create_channel().await?, &last).await {
        // A user that may not inspect a queue may still consume from it. A job that is received is
        // requeued when the channel closes.
        Err(error) if is_refused(&error) => Ok(connection
            .create_channel()
            .await?
            .basic_get(last.into(), Default::default())
            .await
            .is_ok()),
        looked => Ok(looked.is_ok()),
    }
}

/// Handles a gateway's notice that it queued a job. A host that would have to fetch the package
/// waits briefly, so that hosts that have it pull first. If none of them is free, the job is still
/// queued afterwards.
fn note_wake(shared: &Arc<Shared>, woken: &Delivery) {
    let mut queues = shared.kinds.iter().copied().flat_map(JobQueue::all);
    if let Some(queue) = queues.find(|queue| queue.key() == woken.routing_key.as_str()) {
        let wake = serde_json::from_slice::<Wake>(&woken.data).ok();
        let is_unable = wake.as_ref().is_some_and(|wake| {
            let program = wake.program.as_ref();
            wake.unable.contains(&shared.name)
                || program.is_some_and(|(_, language)| {
                    !(shared.has_language)(queue.pool, language.as_str())
                })
        });
        if is_unable {
            // Hosts that can judge the job pull first. The next poll finds any job that they leave.
            return;
        }
        shared.state.lock().note_wake(queue);
        let here = wake.is_none_or(|wake| {
            let package = wake.package;
            package.is_none_or(|package| shared.shelf.has(&wake.problem, package))
        });
        if here {
            return shared.wake.notify_one();
        }
        let shared = Arc::clone(shared);
        tokio::spawn(async move {
            tokio::time::sleep(HESITATION).await;
            shared.wake.notify_one();
        });
    }
}

/// Polls the queue depths, which is exact and cheaper than an empty `basic.get`. `channel` is
/// `None` if the broker does not report depths, and then every queue is assumed to have a job.
async fn look(
    shared: &Arc<Shared>,
    channel: Option<&Channel>,
    has_runs: bool,
) -> Result<(), lapin::Error> {
    let depth = async |queue: String| match channel {
        Some(channel) => depth(channel, &queue).await,
        None => Ok(1),
    };
    let mut any = false;
    for kind in &shared.kinds {
        for queue in JobQueue::all(*kind).filter(|queue| has_runs || !queue.of_runs) {
            let depth = depth(queue.name(&shared.topology)).await?;
            shared.state.lock().ready.insert(queue, depth);
            any |= depth > 0;
        }
        let depth = depth(shared.topology.quarantine(kind.name())).await?;
        shared.state.lock().quarantined.insert(*kind, depth);
        any |= depth > 0;
    }
    let now = shared.now();
    let mut state = shared.state.lock();
    if state.health.unfit().is_some() {
        let since = *state.unfit_since.get_or_insert(now);
        if now.saturating_sub(since) >= UNFIT_FOR {
            tracing::warn!("checking whether this host can judge again");
            state.health.reset();
            state.unfit_since = None;
        }
    } else {
        state.unfit_since = None;
    }
    let test = state.health.must_test_itself() && !state.testing;
    state.testing |= test;
    drop(state);
    if test {
        test_oneself(shared);
    }
    if any {
        shared.wake.notify_one();
    }
    Ok(())
}

/// Runs the self-test. After a failure this host accepts no work until the test passes, because a
/// job that it requeued is at the head of its queue.
fn test_oneself(shared: &Arc<Shared>) {
    let shared = Arc::clone(shared);
    tokio::spawn(async move {
        let outcome = (shared.self_test)().await;
        if let Err(reason) = &outcome {
            tracing::error!(reason, "this host cannot judge and accepts no work");
        }
        let mut state = shared.state.lock();
        state.health.self_tested(outcome);
        state.testing = false;
        drop(state);
        shared.wake.notify_one();
    });
}
