//! The event feed of one client.
//!
//! **Invariant**: nothing is queued for a client. Each chunk is read from the shared projection
//! when the client is ready for it.

mod cursor;
mod removals;

use std::sync::Arc;
use std::time::Duration;

use actors::scoreboard::View;
use contests::contest_api::Version;
use judging::ids::ContestId;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use self::cursor::Cursor;
use super::objects::Viewer;
use super::projection::Projection;
use crate::{Caller, Refusal, Service};

/// The longest silence. The specification allows 120 seconds, but proxies give up sooner.
/// The official checker reads for 10 seconds, and fails if the last line that it gets is empty.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// How long a gateway waits for events that another gateway has sent already.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// An open event feed.
pub struct EventFeed {
    service: Arc<Service>,
    caller: Caller,
    projection: Arc<Projection>,
    updates: watch::Receiver<()>,
    cursor: Cursor,
}

impl Service {
    /// Opens the feed of a contest at its beginning, or after the line that had `token`.
    pub async fn event_feed(
        self: &Arc<Self>,
        caller: &Caller,
        (version, id): (Version, &ContestId),
        token: Option<&str>,
    ) -> Result<EventFeed, Refusal> {
        let contest = self.watched(caller, id, View::Public)?;
        let viewer = Viewer::new(caller, version, &contest, self.now());
        let cursor = Cursor::new(id, viewer, token).ok_or_else(unusable_token)?;
        let projection = Projection::of(self, contest).await?;
        let mut updates = projection.updates.subscribe();
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        while !cursor.fits_history(&projection.content.read()) {
            if self.is_replica() && timeout_at(deadline, updates.changed()).await.is_ok() {
                continue;
            }
            if cursor.predates_edit(&projection.content.read()) {
                break;
            }
            return Err(unusable_token());
        }
        Ok(EventFeed {
            service: Arc::clone(self),
            caller: caller.clone(),
            projection,
            updates,
            cursor,
        })
    }

    /// Returns the feed of a contest up to now, in version 2023-06.
    pub async fn whole_event_feed(
        self: &Arc<Self>,
        caller: &Caller,
        id: &ContestId,
    ) -> Result<String, Refusal> {
        let mut feed = self.event_feed(caller, (Version::V2023, id), None).await?;
        feed.cursor.use_for_export(id);
        let whole = self.blocking(move |_| {
            let chunks = std::iter::repeat_with(|| feed.read());
            let chunks = chunks.take_while(|it| it.as_deref() != Some(""));
            Ok(chunks.collect::<Option<String>>())
        });
        whole.await?.ok_or(Refusal::NoContest)
    }
}

impl EventFeed {
    /// Returns the next chunk, or `None` if the client is up to date.
    pub fn try_next_chunk(&mut self) -> Option<String> {
        self.read().filter(|chunk| !chunk.is_empty())
    }

    /// Waits for the next chunk, which may be a keep-alive. Returns `None` when the caller has lost
    /// access to the contest.
    pub async fn next_chunk(&mut self) -> Option<String> {
        // Updates that the caller does not see must not move the keep-alive.
        let deadline = Instant::now() + KEEP_ALIVE;
        loop {
            let chunk = self.read()?;
            if !chunk.is_empty() {
                return Some(chunk);
            }
            if timeout_at(deadline, self.updates.changed()).await.is_err() {
                return Some("\n".to_owned());
            }
        }
    }

    fn read(&mut self) -> Option<String> {
        let id = &self.projection.id;
        let viewer = self.cursor.viewer();
        let contest = self.service.watched(&self.caller, id, View::Public).ok()?;
        let is_same =
            Viewer::new(&self.caller, viewer.version, &contest, self.service.now()) == *viewer;
        is_same.then(|| self.cursor.read(&self.projection.content.read()))
    }
}

fn unusable_token() -> Refusal {
    Refusal::invalid("since_token does not belong to this feed; read the feed again without it")
}
