//! The ICPC Contest API. A *projection* holds the objects of one contest as JSON, and both the
//! endpoints and the event feed select from it what their caller may see.
//!
//! **Invariants**: a projection is derived from the store, and nothing of it is stored. A response,
//! including its tokens, depends only on the objects that its caller may see. The one exception
//! is that a new feed shows whether anything of the setup was hidden or removed.

mod access;
mod clarifications;
mod domjudge;
mod feed;
mod history;
mod objects;
mod projection;
mod reading;
mod results;
mod scheduling;
mod sections;
mod setup;
mod submitting;
mod token;
mod updating;

pub use self::clarifications::NewClarification;
pub use self::domjudge::SubmissionForm;
pub use self::feed::EventFeed;
pub(crate) use self::projection::Projections;
pub use self::scheduling::ContestPatch;
pub use self::submitting::{DraftWithSourceArchive, NewSubmission};
