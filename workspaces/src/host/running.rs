//! The state of a workspace that is shared between threads.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sandboxes::workspace::WorkspaceSandbox;
use serde_json::Value;
use supervision::clock::wall_now;
use tokio::sync::{SetOnce, watch};

use super::Shared;
use super::failure::Failure;
use super::files::Files;
use super::saving::Saved;
use super::throttling::within;
use crate::link::StartOptions;
use crate::metered::{Meter, Metered};
use crate::profiles::Profile;
use crate::state::{Reason, State, Status, Workspace, WorkspaceHead, sanitize_and_truncate};
use crate::terminal::Terminal;

/// The number of refused hosts to report.
const REFUSALS: usize = 8;
/// The signals that stop a workspace's programs, and the seconds that they get after each.
const STOP_SIGNALS: [(&str, u64); 2] = [("TERM", 1), ("KILL", 10)];

pub(super) struct Running {
    pub(super) head: WorkspaceHead,
    pub(super) profile: Arc<Profile>,
    pub(super) status: watch::Sender<Status>,
    pub(super) terminal: Arc<Terminal>,
    pub(super) meter: Arc<Meter>,
    pub(super) files: Files,
    /// The options of its start, without those that only provide its first files and lifetime.
    pub(super) options: StartOptions,
    pub(super) saved: Saved,
    /// A follow-up prompt whose work has not begun.
    pub(super) next_prompt: watch::Sender<Option<String>>,
    /// Whether a user has asked to stop the latest change.
    pub(super) stops_change: watch::Sender<bool>,
    /// Why the app is not ready yet.
    pub(super) obstacle: Mutex<Option<String>>,
    pub(super) sandbox: Mutex<Option<Arc<WorkspaceSandbox>>>,
    pub(super) asked_to_stop: SetOnce<(Reason, &'static str)>,
    pub(super) throttling: Mutex<Option<super::throttling::Readings>>,
    changed: watch::Sender<()>,
}

impl Running {
    pub(super) fn new(
        shared: &Shared,
        head: WorkspaceHead,
        profile: Arc<Profile>,
        options: &StartOptions,
        resumed: Option<&Status>,
    ) -> Arc<Self> {
        let mut status = resumed.cloned().unwrap_or_default();
        status.revision += 1;
        status.advance_to(State::Queued);
        metrics::gauge!("gavel_workspaces").increment(1);
        Arc::new(Self {
            terminal: Terminal::new(
                Some(&shared.recording(head.id)),
                options.shared_input,
                profile.record_input,
            ),
            meter: Meter::new(profile.traffic.0),
            files: Files::new(shared.kept_files(head.id)),
            options: StartOptions {
                app_host: options.app_host.clone(),
                prompt: options.prompt.clone(),
                check: options.check.clone(),
                shared_input: options.shared_input,
                regenerate: options.regenerate,
                ..StartOptions::default()
            },
            saved: Saved::new(shared, head.id),
            next_prompt: watch::Sender::new(None),
            stops_change: watch::Sender::new(false),
            obstacle: Mutex::default(),
            status: watch::Sender::new(status),
            sandbox: Mutex::default(),
            asked_to_stop: SetOnce::new(),
            throttling: Mutex::default(),
            changed: shared.changed.clone(),
            head,
            profile,
        })
    }

    pub(super) fn whole(&self) -> Workspace {
        Workspace {
            head: self.head.clone(),
            status: self.status.borrow().clone(),
        }
    }

    /// Updates the status, unless the workspace has ended.
    pub(super) fn change(&self, change: impl FnOnce(&mut Status)) {
        self.status.send_if_modified(|status| {
            let is_open = !status.has_ended();
            if is_open {
                change(status);
                status.revision += 1;
            }
            is_open
        });
        self.changed.send_replace(());
    }

    /// Applies a generator's progress report. Only the health check can mark an app as ready.
    pub(super) fn report(&self, report: &Value) {
        self.change(|status| {
            if matches!(report["status"].as_str(), Some("deploying" | "ready")) {
                status.advance_to(State::Deploying);
            }
            status.progress = status
                .progress
                .max(report["progress"].as_f64().unwrap_or(0.0).min(99.0) as u8);
            let logs = report["logs"]
                .as_array()
                .map_or(std::slice::from_ref(&report["logs"]), Vec::as_slice);
            logs.iter()
                .filter_map(Value::as_str)
                .flat_map(str::lines)
                .for_each(|line| status.log(line));
        });
    }

    /// Reports a refused host once. Most tools show only the proxy's status code.
    pub(super) fn refused(&self, why: &str) {
        let why = sanitize_and_truncate(why, 700);
        let is_new = |known: &[String]| known.len() < REFUSALS && !known.contains(&why);
        if is_new(&self.status.borrow().refusals) {
            self.change(|it| it.refusals.push(why));
        }
    }

    pub(super) async fn extend(&self, by: Option<Duration>) -> Workspace {
        let by = by.unwrap_or(self.profile.ttl(self.head.is_app).0);
        self.change(|status| {
            status.expires_at = status
                .expires_at
                .zip(status.started_at)
                .map(|(end, start)| (end + by).min(start + self.profile.max_ttl.0))
        });
        self.save_status().await;
        self.whole()
    }

    pub(super) async fn stop(&self, reason: Reason, message: &'static str) -> Workspace {
        // Only the first reason is kept. Waiting cannot fail, because `self` owns the sender.
        let _ = self.asked_to_stop.set((reason, message));
        let mut status = self.status.subscribe();
        tokio::select! {
            _ = status.wait_for(Status::has_ended) => {}
            _ = self.saved.suspended.wait() => {}
        }
        self.whole()
    }

    /// Ends all programs in the sandbox, which frees its terminal and its ports.
    pub(super) async fn stop_programs(&self) -> Result<(), Failure> {
        let sandbox = self.sandbox.lock().clone();
        for (signal, seconds) in STOP_SIGNALS {
            let Some(sandbox) = sandbox.as_ref().filter(|it| it.usage().is_alive) else {
                break;
            };
            // This reaches only the workspace's PID namespace.
            let started = self
                .start_script(&format!("kill -{signal} -1 2>/dev/null"))
                .await;
            let (kill, _output) = started.map_err(Failure::step("stop the programs"))?;
            let gone = async {
                drop(kill.wait().await);
                while sandbox.usage().is_alive {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            };
            within(sandbox, Duration::from_secs(seconds), gone).await;
        }
        Ok(())
    }

    pub(super) async fn connect(&self) -> io::Result<Metered> {
        let (sandbox, port) = self
            .sandbox
            .lock()
            .clone()
            .zip(self.profile.port)
            .ok_or(io::ErrorKind::NotConnected)?;
        self.meter.count(sandbox.connect(port).await?)
    }

    /// Destroys the sandbox, waits for `shown` to deliver the last output and marks the workspace
    /// as ended.
    pub(super) async fn end(&self, mut reason: Reason, mut message: &str, shown: impl Future) {
        self.measure_throttling(true);
        let is_failed_app = self.is_failed_app(reason);
        let is_destroyed = self.head.is_app && reason == Reason::Cancelled;
        let is_idle_app = self.head.is_app && reason == Reason::Idle;
        let has_files = (is_failed_app || is_idle_app)
            && (!self.saved.has_draft() && self.keep_files().await
                || self.saved.move_to(&self.files.kept).await);
        let (sandbox, now) = (self.sandbox.lock().take(), wall_now());
        let usage = sandbox.as_ref().map(|it| it.usage());
        if let Some(sandbox) = sandbox {
            sandbox.destroy().await;
        }
        if self.head.is_app {
            self.saved.discard().await;
        }
        if tokio::time::timeout(Duration::from_secs(5), shown)
            .await
            .is_err()
        {
            tracing::warn!(workspace = %self.head.id, "timed out waiting for the last output of a terminal");
        }
        let exit_code = self.status.borrow().exit_code;
        self.terminal.close(exit_code);
        if is_destroyed {
            self.terminal.erase().await;
        }
        if reason == Reason::Failed && exit_code.is_some() && usage.is_some_and(|it| it.met_limit) {
            (reason, message) = (Reason::Limit, "it ran out of memory or processes");
        }
        let diagnosis = is_failed_app.then(|| self.diagnose(message));
        let message = diagnosis
            .as_deref()
            .filter(|_| reason != Reason::Limit)
            .unwrap_or(message);
        self.change(|status| {
            (status.cpu, status.memory_bytes) = usage.map(|it| (it.cpu, it.memory_bytes)).unzip();
            status.ended_at = Some(now);
            status.end(reason, message);
            status.has_files = has_files;
            if is_destroyed {
                status.mark_destroyed();
            }
            self.count(status, reason);
        });
    }

    fn count(&self, status: &Status, reason: Reason) {
        let profile = self.head.profile.clone();
        let reason = format!("{reason:?}").to_lowercase();
        tracing::info!(workspace = %self.head.id, profile, reason, why = status.message, "a workspace has ended");
        for (name, seconds) in [
            ("gavel_build_seconds", status.duration_seconds()),
            (
                "gavel_build_bell_seconds",
                status.bell.map(|it| it.as_secs_f64()),
            ),
        ] {
            if let Some(seconds) = self.head.job.and(seconds) {
                metrics::histogram!(name, "profile" => profile.clone()).record(seconds);
            }
        }
        metrics::counter!("gavel_workspaces_ended_total", "profile" => profile, "reason" => reason)
            .increment(1);
        metrics::gauge!("gavel_workspaces").decrement(1);
    }
}
