//! The judgehost's side of a trial. The package and its compiled programs stay in the caches, so
//! the first submission needs neither a download nor a compilation of them.

use std::collections::HashSet;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::judge::preflight::{self, TrialResult};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use judging::packages::{self, AllowedDeviations};

use super::BuildWorker;
use crate::transfer::builds::{REPORT_TIMEOUT, TrialClaim};
use crate::transfer::wire;

/// How often the received announcements are checked for waiting trials.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// With this many characters, a report fits into the 256 KiB that a gateway accepts.
const MAX_MESSAGE_CHARS: usize = 40_000;

impl BuildWorker {
    /// Claims trials while it has fewer than slots. A gateway that hangs delays no other.
    pub(super) async fn run_trials(&self) {
        let mut claims = FuturesUnordered::new();
        let mut trials = FuturesUnordered::new();
        let mut asked = HashSet::<String>::new();
        loop {
            for gateway in self.gateways(|gateway| gateway.waiting_trials) {
                if trials.len() < self.env.pools.max_leases() && asked.insert(gateway.clone()) {
                    claims.push(self.claim_trial(gateway));
                }
            }
            tokio::select! {
                Some((gateway, claim)) = claims.next() => {
                    asked.remove(&gateway);
                    if let Some(claim) = claim {
                        trials.push(self.try_and_report(gateway, claim));
                    }
                }
                Some(()) = trials.next() => {}
                () = tokio::time::sleep(POLL_INTERVAL) => {}
            }
        }
    }

    async fn claim_trial(&self, gateway: String) -> (String, Option<TrialClaim>) {
        let host = &self.env.judgehost;
        let delay = match self.ask(&gateway, wire::upload_checks_path(), host).await {
            Ok(Some(claim)) => return (gateway, Some(claim)),
            Ok(None) => POLL_INTERVAL,
            Err(error) => {
                tracing::warn!(gateway, %error, "failed to ask for a trial");
                super::INTERVAL
            }
        };
        tokio::time::sleep(delay).await;
        (gateway, None)
    }

    async fn try_and_report(&self, gateway: String, claim: TrialClaim) {
        let _building = self.members.count_own_build_until_dropped();
        let tried = tokio::select! {
            tried = self.try_out(&gateway, &claim) => tried,
            () = self.report_while_wanted(&gateway, &claim) => return,
        };
        let mut result = tried.unwrap_or_else(|error| {
            tracing::warn!(gateway, problem = %claim.problem, %error, "failed to try an upload");
            TrialResult::Interrupted("a judgehost could not fetch them".to_owned())
        });
        if let Some(text) = result.message_mut() {
            *text = format!("{text:.MAX_MESSAGE_CHARS$}");
        }
        let path = wire::upload_check_report_path(claim.token);
        if let Err(error) = self.ask::<bool>(&gateway, path, &result).await {
            tracing::warn!(gateway, %error, "failed to report a trial");
        }
    }

    async fn report_while_wanted(&self, gateway: &str, claim: &TrialClaim) {
        let mut confirmed = Instant::now();
        while confirmed.elapsed() < REPORT_TIMEOUT && !self.is_sick() {
            tokio::time::sleep(super::INTERVAL).await;
            let path = wire::upload_check_report_path(claim.token);
            match self.ask::<bool>(gateway, path, &None::<TrialResult>).await {
                Ok(true) => confirmed = Instant::now(),
                Ok(false) => return,
                Err(error) => tracing::debug!(gateway, %error, "failed to report on a trial"),
            }
        }
    }

    async fn try_out(&self, gateway: &str, claim: &TrialClaim) -> io::Result<TrialResult> {
        let pinned = self
            .transfer
            .package_from_gateway(gateway, &claim.problem, claim.hash);
        let pinned = pinned.await.map_err(io::Error::other)?;
        let root = pinned.path().to_owned();
        let loaded = supervision::blocking(move || {
            packages::load_with(&root, &AllowedDeviations::for_imported())
        });
        let package = Arc::new(loaded.await?.map_err(io::Error::other)?);
        Ok(preflight::run_task(&self.env, &package, &claim.task, claim.urgency).await)
    }
}
