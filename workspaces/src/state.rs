//! The state of a workspace, as reported by hosts and stored in its record.

use std::time::Duration;

use judging::ids::{TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};
use supervision::clock::wall_now;
use utoipa::ToSchema;
use uuid::Uuid;

/// The number of log lines in a status.
const LOGS: usize = 20;
/// The beginning of a log line that is also a notice.
pub const WARNING_PREFIX: &str = "Warning: ";

/// The states of a workspace, in order. A workspace without a port goes directly from
/// `provisioning` to `ready`.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema,
)]
#[serde(rename_all = "lowercase")]
#[schema(as = WorkspaceState)]
pub enum State {
    /// The workspace is waiting for capacity.
    #[default]
    Queued,
    /// The sandbox is being created and its files are being copied.
    Provisioning,
    /// The app is being generated.
    Generating,
    /// The app is starting and does not respond yet.
    Deploying,
    /// The workspace is running.
    Ready,
    /// The workspace has ended. Only its recording remains.
    Ended,
}

/// Why a workspace has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Reason {
    /// The command finished successfully.
    Completed,
    /// A user cancelled the workspace.
    Cancelled,
    /// The time limit expired.
    Expired,
    /// The workspace was idle for too long.
    Idle,
    /// The command failed after reaching the memory or process limit.
    Limit,
    /// The command or the host failed.
    Failed,
}

/// What Gavel knows about the tests of a contender's build.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = BuildCheck)]
pub enum Check {
    /// The project's tests, or the race's own check, passed.
    Passed,
    /// They ran and did not pass.
    Failed,
    /// No tests were found, or they could not be started.
    Untested,
}

/// The progress of a follow-up prompt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = AppChangeState)]
pub enum ChangeState {
    /// The generator is working, or the app is starting.
    Running,
    /// The changed app responds.
    Applied,
    /// The app has its earlier files again.
    Failed,
}

/// A follow-up prompt for an app.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AppChange {
    /// Counts the app's changes, from 1.
    pub number: u32,
    /// The beginning of the prompt.
    pub title: String,
    /// Its progress.
    pub state: ChangeState,
    /// Why it failed.
    pub message: Option<String>,
}

/// A workspace with its current status.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Workspace {
    /// The immutable properties.
    pub head: WorkspaceHead,
    /// The properties that change.
    pub status: Status,
}

impl Workspace {
    /// Returns the times at which it used its owner's quota: its creation and each follow-up
    /// prompt. A race counts once.
    pub fn quota_use_times(&self) -> Vec<Timestamp> {
        let Self { head, status } = self;
        if head.job.is_some_and(|job| contender_id(job, 0) != head.id) {
            return Vec::new();
        }
        // A prompt whose time was not stored counts as sent at the creation.
        let prompts = status.change.as_ref().map_or(0, |it| it.number as usize);
        let mut uses = status.prompted_at.clone();
        uses.resize(prompts + 1, head.created_at);
        uses
    }
}

/// The properties that are fixed when a workspace is created.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WorkspaceHead {
    /// An unguessable id, which is also part of the app's host name.
    pub id: Uuid,
    /// The owner's tenant.
    pub tenant: TenantId,
    /// The owner.
    pub user: UserId,
    /// The name of the profile.
    pub profile: String,
    /// The beginning of the prompt, or the repository.
    pub title: String,
    /// The race in which the workspace is a contender.
    pub job: Option<Uuid>,
    /// Whether its port is served.
    pub is_app: bool,
    /// The token that visitors of a signed app need in addition to the id.
    pub token: Option<Uuid>,
    /// The `Idempotency-Key` of the request that created the workspace, and the request's hash.
    pub request: Option<(String, String)>,
    /// The name of its host.
    pub host: String,
    /// The boot id of the host when the workspace was created.
    pub boot: Uuid,
    /// When the workspace was requested.
    pub created_at: Timestamp,
}

/// The current status of a workspace.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// Increases with each change. Of two statuses, the one with the higher revision wins.
    pub revision: u64,
    /// The lifecycle state, which only moves forward.
    pub state: State,
    /// The progress in per cent.
    pub progress: u8,
    /// The last lines that its generator reported.
    pub logs: Vec<String>,
    /// Whether the files of an earlier generation were reused.
    pub reused: bool,
    /// How often the app was restarted after it exited or hung.
    pub restarts: u32,
    /// Whether the app was stopped or has crashed, and does not respond again yet.
    pub restarting: bool,
    /// Whether the app is running, but did not answer its last health check.
    pub unresponsive: bool,
    /// Whether its host has a copy on disk, from which it starts the app after a restart.
    pub saved: bool,
    /// Whether its host has shut down in order, and is expected back.
    pub suspended: bool,
    /// Whether the app takes follow-up prompts.
    pub changeable: bool,
    /// The latest follow-up prompt.
    pub change: Option<AppChange>,
    /// When the follow-up prompts were accepted.
    pub prompted_at: Vec<Timestamp>,
    /// The result of a contender's tests.
    pub check: Option<Check>,
    /// How long the check took that Gavel ran after the contender's claim.
    pub check_time: Duration,
    /// Whether it wants CPU time and gets almost none.
    pub starved: bool,
    /// The time that the host withheld from a contender before its bell. Races that earlier
    /// releases stored have none.
    pub withheld: Option<Duration>,
    /// Whether gateways refuse requests for the app's hidden files.
    pub hides_dotfiles: bool,
    /// Whether its files can be downloaded.
    pub has_files: bool,
    /// Whether a user has deleted the app's files and its recording.
    pub destroyed: bool,
    /// Whether it ended because its host was stopped or lost.
    pub lost_host: bool,
    /// The commit of the repository that was cloned.
    pub commit: Option<String>,
    /// Why the egress proxy refused hosts, with the settings that would allow them.
    pub refusals: Vec<String>,
    /// Whether it is being throttled because judging has priority.
    pub throttled: bool,
    /// How long it has been throttled. Updated when `throttled` changes and when it ends.
    pub throttled_for: Duration,
    /// When its command started.
    pub started_at: Option<Timestamp>,
    /// When its time limit expires.
    pub expires_at: Option<Timestamp>,
    /// When it ended.
    pub ended_at: Option<Timestamp>,
    /// The time from the start to the first terminal bell, or to a successful exit if the profile
    /// ignores bells.
    pub bell: Option<Duration>,
    /// Why it ended.
    pub reason: Option<Reason>,
    /// A human-readable description of the reason.
    pub message: Option<String>,
    /// The exit code of the command.
    pub exit_code: Option<i32>,
    /// The CPU time used. Set when the workspace ends.
    pub cpu: Option<Duration>,
    /// The peak memory use. Set when the workspace ends.
    pub memory_bytes: Option<u64>,
}

impl Status {
    /// Advances to `state`, unless the workspace is already in a later one.
    pub fn advance_to(&mut self, state: State) {
        self.state = self.state.max(state);
        self.progress = self.progress.max([10, 30, 60, 90, 100, 0][state as usize]);
    }

    /// Marks the workspace as ended. Sets `ended_at` to the current time unless it is already set.
    pub fn end(&mut self, reason: Reason, message: &str) {
        (self.state, self.reason, self.message) = (
            State::Ended,
            Some(reason),
            Some(sanitize_and_truncate(message, 500)),
        );
        self.ended_at.get_or_insert_with(wall_now);
        (self.restarting, self.has_files) = (false, false);
        (self.unresponsive, self.suspended, self.starved) = (false, false, false);
        (self.saved, self.changeable) = (false, false);
        self.fail_change("the app has ended");
        self.finish_change();
    }

    /// Notes that the files and the recording of an app are deleted. Its logs may quote the files.
    pub(crate) fn mark_destroyed(&mut self) {
        (self.destroyed, self.has_files) = (true, false);
        self.logs.clear();
    }

    /// Whether a follow-up prompt is being worked on.
    pub fn is_applying_follow_up_prompt(&self) -> bool {
        self.change
            .as_ref()
            .is_some_and(|it| it.state == ChangeState::Running)
    }

    /// Notes why the running change failed. It keeps running until the earlier version responds.
    pub(crate) fn fail_change(&mut self, why: &str) {
        if self.is_applying_follow_up_prompt()
            && let Some(change) = &mut self.change
        {
            change
                .message
                .get_or_insert_with(|| sanitize_and_truncate(why, 500));
        }
    }

    pub(crate) fn finish_change(&mut self) {
        if let Some(change) = &mut self.change {
            change.state = match change.message {
                Some(_) => ChangeState::Failed,
                None => ChangeState::Applied,
            };
        }
    }

    /// Logs a line that clients also show as a notice, unless the logs have it already.
    pub(crate) fn warn(&mut self, text: &str) {
        let line = sanitize_and_truncate(&format!("{WARNING_PREFIX}{text}"), 200);
        if !self.logs.contains(&line) {
            self.log(&line);
        }
    }

    /// Appends an untrusted line to the logs, and drops the oldest one if they are full.
    pub fn log(&mut self, line: &str) {
        self.logs.push(sanitize_and_truncate(line, 200));
        self.logs.drain(..self.logs.len().saturating_sub(LOGS));
    }

    /// Whether the workspace has ended.
    pub fn has_ended(&self) -> bool {
        self.state == State::Ended
    }

    /// Returns the time from start to end, in seconds.
    pub fn duration_seconds(&self) -> Option<f64> {
        Some((self.ended_at?.0 - self.started_at?.0) as f64 / 1e3)
    }
}

/// Derives the id of a race's contender, so that a race needs no record of its own.
pub fn contender_id(job: Uuid, place: u8) -> Uuid {
    Uuid::new_v5(&job, &[place])
}

/// Truncates untrusted text to `max` characters and replaces control characters with spaces.
pub fn sanitize_and_truncate(text: &str, max: usize) -> String {
    text.trim()
        .chars()
        .take(max)
        .map(|it| if it.is_control() { ' ' } else { it })
        .collect()
}

pub(crate) fn until(at: Timestamp) -> Duration {
    at.since(wall_now())
}
