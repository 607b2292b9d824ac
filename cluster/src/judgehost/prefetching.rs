//! Fetches the problems of contests and compiles their checkers before a job needs them.
//!
//! **Invariant**: a prefetched package is not pinned, so a job can always have its room in the
//! cache.

use std::collections::HashMap;
use std::error::Error;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::judge::{JudgeEnvironment, precompile};
use judging::ids::{ContentHash, ProblemId};
use judging::packages::{self, AllowedDeviations};

use super::jobs::AmqpJobs;
use super::shared::Shared;

/// The delay after a first failure. It doubles up to [`REFRESH_INTERVAL`].
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// How often a package is looked at again, because the cache may have evicted it.
const REFRESH_INTERVAL: Duration = Duration::from_mins(10);

/// The last attempt to prepare a package.
struct Attempt {
    at: Instant,
    next_after: Duration,
    /// What the package takes in the cache, or `None` if it is not ready.
    bytes: Option<u64>,
}

/// Prepares the packages that gateways name, until they fill half of the cache. Runs forever.
pub async fn prefetch(jobs: AmqpJobs, env: Arc<JudgeEnvironment>, cache_bytes: u64) {
    let shared = &jobs.shared;
    let mut upcoming = shared.upcoming.subscribe();
    let mut attempts = HashMap::<ContentHash, Attempt>::new();
    // Gateways repeat their lists, which drives the retries.
    while upcoming.changed().await.is_ok() {
        let wanted = upcoming.borrow_and_update().clone();
        attempts.retain(|_, attempt| attempt.at.elapsed() < 2 * REFRESH_INTERVAL);
        let mut ready = 0_u32;
        let mut total_bytes = 0;
        for (problem, hash) in wanted {
            let last = attempts.get(&hash);
            if last.is_none_or(|attempt| attempt.at.elapsed() >= attempt.next_after)
                && is_idle(shared)
            {
                let failed = last.filter(|attempt| attempt.bytes.is_none());
                let retry = failed.map_or(RETRY_DELAY, |attempt| {
                    REFRESH_INTERVAL.min(2 * attempt.next_after)
                });
                let bytes = prepare(shared, &env, &problem, hash).await.unwrap_or_else(|error| {
                    tracing::warn!(%problem, %error, "failed to fetch a contest's problem in advance");
                    None
                });
                let next_after = bytes.map_or(retry, |_| REFRESH_INTERVAL);
                attempts.insert(
                    hash,
                    Attempt {
                        at: Instant::now(),
                        next_after,
                        bytes,
                    },
                );
            }
            if let Some(bytes) = attempts.get(&hash).and_then(|attempt| attempt.bytes) {
                (ready, total_bytes) = (ready + 1, total_bytes + bytes);
            }
            if total_bytes >= cache_bytes / 2 {
                break;
            }
        }
        metrics::gauge!("gavel_packages_prefetched").set(ready);
    }
}

/// Whether this host takes jobs, and at most half of its slots are busy.
fn is_idle(shared: &Shared) -> bool {
    let state = shared.state.lock();
    !state.is_paused && 2 * state.slots(shared.slots).busy <= shared.slots
}

/// Returns what the package takes in the cache, or `None` if a job has interrupted the work.
async fn prepare(
    shared: &Shared,
    env: &JudgeEnvironment,
    problem: &ProblemId,
    hash: ContentHash,
) -> Result<Option<u64>, Box<dyn Error>> {
    let library = env.library.clone();
    let id = problem.clone();
    if let Some(own) = supervision::blocking(move || library.version(&id, hash)).await?? {
        return Ok(precompile(env, &own).await.then_some(0));
    }
    let transfer = shared
        .transfer
        .as_ref()
        .ok_or("cluster.secret_file is not set")?;
    let pinned = transfer.package(problem, hash).await?;
    if env.precompiled_packages.contains(hash) {
        return Ok(Some(pinned.bytes()));
    }
    let path = pinned.path().to_owned();
    let package = supervision::blocking(move || {
        packages::load_with(&path, &AllowedDeviations::for_imported())
    })
    .await??;
    Ok(precompile(env, &package).await.then_some(pinned.bytes()))
}
