//! The messages sent to sessions. All recipients share one frame, and each audience shares one
//! encoding of it.

use std::any::Any;
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use judging::audiences::Audience;
use judging::events::Sequenced;
use judging::ids::{ContestId, ProblemId};
use parking_lot::Mutex;

use crate::scoreboard::ScoreboardTable;

type Encoding = OnceLock<Box<dyn Any + Send + Sync>>;

/// The content of a frame.
#[derive(Clone, Debug, PartialEq)]
pub enum FrameContent {
    /// An event of a submission.
    Event(Arc<Sequenced>),
    /// The new state of a contest's submission.
    Change(Box<store::SubmissionView>),
    /// News about a contest.
    Contest(ContestId, ContestNotice),
    /// A version of a scoreboard.
    Board(Arc<ScoreboardTable>),
}

/// What has changed in a contest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ContestNotice {
    /// Only teams or their members have changed.
    Teams {
        /// The teams.
        ids: std::collections::BTreeSet<judging::ids::TeamId>,
        /// Whether those who see the scoreboard can see the change.
        is_public: bool,
    },
    /// It was edited or deleted, or its phase changed.
    Edited,
    /// The clarification with this id was added, answered or deleted.
    Clarification(String),
    /// The problem with this id in the contest has another version or time limit.
    Problem(ProblemId),
    /// A balloon was marked.
    Balloons,
    /// Anything may have changed.
    Everything,
}

/// One frame.
pub struct Frame {
    /// Its sequence number in the event log.
    pub seq: u64,
    /// The payload.
    pub content: FrameContent,
    encoded: [Encoding; Audience::ALL.len()],
    shared: Mutex<HashMap<String, Arc<Encoding>>>,
}

impl Frame {
    /// Creates a frame that is not encoded yet.
    pub fn new(seq: u64, content: FrameContent) -> Arc<Self> {
        Arc::new(Self {
            seq,
            content,
            encoded: Default::default(),
            shared: Mutex::default(),
        })
    }

    /// Returns the frame as encoded for an audience. The first session that needs the encoding
    /// creates it, and all others share it. `T` should be a cheap handle to bytes. Only the first
    /// `T` is cached, so any other type is encoded on every call.
    pub fn encoded_for_audience<T: Clone + Send + Sync + 'static>(
        &self,
        audience: Audience,
        mut encode: impl FnMut(&Self) -> T,
    ) -> T {
        let shared = self.encoded[audience as usize].get_or_init(|| Box::new(encode(self)));
        shared
            .downcast_ref()
            .cloned()
            .unwrap_or_else(|| encode(self))
    }

    /// Like [`Frame::encoded_for_audience`], for anything that the sessions with the same `key` can
    /// share.
    pub fn encoded_by_key<T: Clone + Send + Sync + 'static>(
        &self,
        key: String,
        make: impl Fn() -> T,
    ) -> T {
        let cell = Arc::clone(self.shared.lock().entry(key).or_default());
        let shared = cell.get_or_init(|| Box::new(make()));
        shared.downcast_ref().cloned().unwrap_or_else(make)
    }
}

/// What the inbox of a session yields.
#[derive(Clone)]
pub enum Delivery {
    /// A frame.
    Frame(Arc<Frame>),
    /// The session was too slow, so all frames up to this number were dropped. The client must
    /// reload its state. Later frames are newer.
    Resync {
        /// The newest number dropped.
        last_seq: u64,
    },
}
