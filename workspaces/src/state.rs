//! A workspace as hosts tell of it and as its record keeps it.

use std::time::Duration;

use actors::clock::wall_now;
use judging::ids::{TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use uuid::Uuid;

/// In the order in which they come. One without a port goes from `provisioning` to `ready`.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema,
)]
#[serde(rename_all = "lowercase")]
#[schema(as = WorkspaceState)]
pub enum State {
    /// It waits for room.
    #[default]
    Queued,
    /// Its sandbox is made and filled.
    Provisioning,
    /// Its app is being written.
    Generating,
    /// Its app does not answer yet.
    Deploying,
    /// It runs.
    Ready,
    /// Only its recording is left.
    Ended,
}

/// Why a workspace has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Reason {
    /// Its command ended well.
    Completed,
    /// Somebody ended it.
    Cancelled,
    /// Its time was up.
    Expired,
    /// Nobody used it.
    Idle,
    /// Its command failed after memory or processes were refused.
    Limit,
    /// Its command failed, or the machine.
    Failed,
}

/// All that is known of one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Workspace {
    /// What never changes.
    pub head: Head,
    /// The rest.
    pub status: Status,
}

/// What is settled when a workspace is asked for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Head {
    /// Unguessable: it is the host name of its app.
    pub id: Uuid,
    /// Of its owner.
    pub tenant: TenantId,
    /// Its owner.
    pub user: UserId,
    /// What it is made of.
    pub profile: String,
    /// The beginning of its prompt, or its repository.
    pub title: String,
    /// The race that it is a contender of.
    pub job: Option<Uuid>,
    /// Whether its port is served.
    pub is_app: bool,
    /// What a visitor of its app must show besides the id.
    pub token: Option<Uuid>,
    /// The `Idempotency-Key` of its request, and the hash of that.
    pub request: Option<(String, String)>,
    /// The name of its host.
    pub host: String,
    /// Which start of that host it belongs to.
    pub boot: Uuid,
    /// When it was asked for.
    pub created_at: Timestamp,
}

/// How far a workspace has come.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// Of two, the higher one counts.
    pub revision: u64,
    /// Never goes back.
    pub state: State,
    /// Per cent.
    pub progress: u8,
    /// The last lines that its generator reported.
    pub logs: Vec<String>,
    /// Whether its files are those of an earlier generation.
    pub reused: bool,
    /// Of its repository.
    pub commit: Option<String>,
    /// When its command started.
    pub started_at: Option<Timestamp>,
    /// When its time is up.
    pub expires_at: Option<Timestamp>,
    /// When it ended.
    pub ended_at: Option<Timestamp>,
    /// From the start to the first bell.
    pub bell: Option<Duration>,
    /// Why it ended.
    pub reason: Option<Reason>,
    /// The same in a sentence.
    pub message: Option<String>,
    /// Of its command.
    pub exit_code: Option<i32>,
    /// Known at the end.
    pub cpu: Option<Duration>,
    /// The peak, known at the end.
    pub memory_bytes: Option<u64>,
}

impl Status {
    /// Goes on to a state, unless it is further.
    pub fn reach(&mut self, state: State) {
        self.state = self.state.max(state);
        self.progress = self.progress.max([10, 30, 60, 90, 100, 0][state as usize]);
    }

    /// Ends it, as of now unless the moment is known.
    pub fn end(&mut self, reason: Reason, message: &str) {
        (self.state, self.reason, self.message) =
            (State::Ended, Some(reason), Some(printable(message, 500)));
        self.ended_at.get_or_insert_with(wall_now);
    }

    /// Whether it is over.
    pub fn has_ended(&self) -> bool {
        self.state == State::Ended
    }

    /// From its start to its end.
    pub fn seconds(&self) -> Option<f64> {
        Some((self.ended_at?.0 - self.started_at?.0) as f64 / 1e3)
    }
}

/// The id of a race's contender, so that a race needs no record of its own.
pub fn contender(job: Uuid, place: u8) -> Uuid {
    Uuid::new_v5(&job, &[place])
}

/// The beginning of a stranger's text, in one line that no terminal obeys.
pub fn printable(text: &str, most: usize) -> String {
    text.trim()
        .chars()
        .take(most)
        .map(|it| if it.is_control() { ' ' } else { it })
        .collect()
}

pub(crate) fn after(at: Timestamp, time: Duration) -> Timestamp {
    Timestamp(at.0.saturating_add(i64::try_from(time.as_millis()).unwrap_or(i64::MAX)))
}

pub(crate) fn until(at: Timestamp) -> Duration {
    Duration::from_millis(u64::try_from(at.0.saturating_sub(wall_now().0)).unwrap_or(0))
}
