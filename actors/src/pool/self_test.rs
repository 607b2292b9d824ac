//! Checks that this machine can judge at all, by running a minimal program in an ordinary sandbox.

use super::lease::PoolHandle;
use super::ping::ping;
use super::slots::Urgency;

impl PoolHandle {
    /// Leases a slot like any other job and runs a program that does nothing.
    ///
    /// # Errors
    /// A message that says what failed.
    pub async fn self_test(&self) -> Result<(), String> {
        let lease = self.lease(Urgency::Foreground).await;
        let lease = lease.map_err(|_| "the pool is closed".to_owned())?;
        let sandbox = lease.sandbox().await;
        let mut sandbox =
            sandbox.map_err(|error| format!("failed to create a sandbox: {error}"))?;
        let answered = ping(&mut sandbox).await;
        answered.map_err(|error| format!("failed to run a test program: {error}"))
    }
}
