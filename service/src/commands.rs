//! Repeats a command whose commit has lost against another one.

use std::time::{Duration, Instant};

use backon::{BackoffBuilder, ExponentialBuilder};

use crate::Refusal;

/// How long after its first conflict a command is still repeated.
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
/// The first and the longest delay. Random delays keep two gateways from colliding again.
const DELAYS: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(30));

/// Runs a command until it ends with anything but [`Refusal::Contended`]. Each attempt must begin
/// its own transaction and read everything again.
pub(crate) async fn retrying<T, F>(mut attempt: impl FnMut() -> F) -> Result<T, Refusal>
where
    F: Future<Output = Result<T, Refusal>>,
{
    let backoff = ExponentialBuilder::new().with_jitter().without_max_times();
    let mut delays = backoff
        .with_min_delay(DELAYS.0)
        .with_max_delay(DELAYS.1)
        .build();
    let mut since = None;
    loop {
        match attempt().await {
            Err(Refusal::Contended)
                if since.get_or_insert_with(Instant::now).elapsed() < RETRY_TIMEOUT => {}
            result => return result,
        }
        tokio::time::sleep(delays.next().unwrap_or(DELAYS.1)).await;
    }
}
