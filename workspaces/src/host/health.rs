//! The health checks of an app: until it first responds, and for as long as it runs.

use std::time::{Duration, Instant};

use http_body_util::{BodyExt, Empty, Limited};
use hyper::StatusCode;
use hyper::body::Bytes;
use tokio::time::{sleep, timeout};

use super::active_sandbox::ActiveSandbox;
use super::diagnosis;
use super::life::Life;
use super::throttling::{Stopwatch, within};

const CHECK_TIMEOUT: Duration = Duration::from_secs(10);
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// How often the listening ports of an app that does not respond are looked up.
const PORTS_INTERVAL: Duration = Duration::from_secs(2);
/// A changed app may give the same wrong answer for this long, while its visitors wait.
const WRONG_ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const LIST_SOCKETS: [&str; 3] = ["sh", "-c", "cat /proc/self/net/tcp* 2>/dev/null"];

impl Life {
    /// Repeats the health check until it passes, and notes what prevents that. Returns false if a
    /// changed app keeps failing it.
    pub(super) async fn responds(&self, sandbox: &ActiveSandbox) -> bool {
        let port = self.port();
        let path = &self.running.profile.health;
        let mut pause = Duration::from_millis(10);
        let mut listed_at = Instant::now();
        let mut unchanged = Stopwatch::start(&sandbox.sandbox);
        let mirrors = Vec::from_iter(self.shared.config.registries.on_loopback().into_keys());
        self.wait_because(format!("nothing responds on port {port} ($PORT)"));
        let status = loop {
            let obstacle = match self.check_health(sandbox, CHECK_TIMEOUT).await {
                Some(status) if !status.is_server_error() => break status,
                Some(status) => Some(format!("GET {path} on port {port} returns {status}")),
                _ if listed_at.elapsed() < PORTS_INTERVAL => None,
                _ => {
                    listed_at = Instant::now();
                    let listed =
                        timeout(CHECK_TIMEOUT, sandbox.output(&LIST_SOCKETS, 1 << 20)).await;
                    let sockets = listed.ok().and_then(Result::ok).unwrap_or_default();
                    diagnosis::wrong_port(&String::from_utf8_lossy(&sockets), port, &mirrors)
                }
            };
            if let Some(obstacle) = obstacle {
                if self.wait_because(obstacle.clone()) {
                    unchanged = Stopwatch::start(&sandbox.sandbox);
                    self.running
                        .change(|it| it.log(&format!("Waiting: {obstacle}")));
                } else if self.running.saved.has_draft()
                    && unchanged.counted(&sandbox.sandbox) > WRONG_ANSWER_TIMEOUT
                {
                    return false;
                }
            }
            sleep(pause).await;
            pause = (pause * 5 / 4).min(Duration::from_secs(1));
        };
        if status.is_client_error() {
            self.running
                .change(|it| it.warn(&format!("GET {path} returns {status}")));
        }
        *self.running.obstacle.lock() = None;
        true
    }

    /// Returns when a ready app has answered no health check for the profile's `hung_after`.
    pub(super) async fn hangs(&self, sandbox: &ActiveSandbox) {
        let limit = self.running.profile.hung_after.0;
        loop {
            sleep(CHECK_INTERVAL.min(limit)).await;
            if self
                .check_health(sandbox, CHECK_TIMEOUT.min(limit))
                .await
                .is_some()
            {
                continue;
            }
            self.running.change(|it| it.unresponsive = true);
            let answers = async {
                while self.check_health(sandbox, limit).await.is_none() {
                    sleep(Duration::from_secs(1)).await;
                }
            };
            if within(&sandbox.sandbox, limit, answers).await.is_none() {
                return;
            }
            self.running.change(|it| it.unresponsive = false);
        }
    }

    /// A health check is not metered, so it does not keep an idle app alive.
    async fn check_health(&self, sandbox: &ActiveSandbox, limit: Duration) -> Option<StatusCode> {
        let request = hyper::Request::get(&self.running.profile.health)
            .header("host", "localhost")
            .header("user-agent", "gavel-health-check")
            .body(Empty::<Bytes>::new())
            .ok()?;
        let asking = async {
            let stream = sandbox.sandbox.connect(self.port()).await.ok()?;
            let mut app = crate::http::client(stream).await.ok()?;
            app.send_request(request).await.ok()
        };
        let response = within(&sandbox.sandbox, limit, asking).await??;
        let status = response.status();
        // Many servers print a stack trace if a client leaves in the middle of a response.
        let body = Limited::new(response.into_body(), 1 << 20).collect();
        drop(timeout(Duration::from_secs(1), body).await);
        Some(status)
    }

    /// Notes why the app is not ready. Returns whether the reason is new.
    pub(super) fn wait_because(&self, obstacle: String) -> bool {
        self.running.obstacle.lock().replace(obstacle.clone()) != Some(obstacle)
    }
}
