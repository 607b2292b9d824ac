//! Contests: who sees and runs them, and how they are created and changed.
//!
//! *Staff* are the judges of a contest and everybody who organises it. *Organisers* are the admins
//! and services of its tenant, and operators.
//!
//! **Invariants**: a contest that the caller may not see is reported as not found. Before the
//! start, only staff learn anything about its problems. A change by staff is one commit with its
//! audit entry.

mod access;
mod actions;
mod aggregates;
mod balloons;
mod changes;
mod checking;
mod clarifications;
pub mod clocks;
mod conflicts;
pub mod contest_api;
pub mod contest_files;
mod creating;
mod editing;
mod entering;
mod erasing;
mod exporting;
mod files;
mod full_scores;
mod importing;
pub mod late;
mod listing;
mod logos;
pub(crate) mod members;
mod missing_files;
mod overview;
pub(crate) mod parts;
mod past_submissions;
pub mod previews;
mod readers;
mod records;
mod resolver;
pub mod scoreboards;
mod scoring_version;
mod solvability;
pub mod standings;
mod tries;
mod user_teams;
mod viewing;
pub mod views;
mod watch_tokens;

pub(crate) use self::aggregates::Part;
pub use self::balloons::{BalloonQuery, Balloons};
pub use self::checking::ContestCheck;
pub(crate) use self::clarifications::is_erased_question;
pub use self::clarifications::{
    AnnouncementBody, AnswerBody, ClarificationQuery, ClarificationView, Clarifications,
    EarlierAnswer, QuestionBody,
};
pub(crate) use self::editing::check_provisional;
pub(crate) use self::erasing::erase_teams;
pub use self::exporting::{Export, ExportFile, ExportQuery};
pub use self::files::ContestFilesJob;
pub use self::importing::{ImportOptions, ImportReport, ImportSource, PreparedImport};
pub use self::listing::{ContestQuery, TeamList, TeamQuery};
pub use self::members::{MemberChange, TeamMembers};
pub use self::missing_files::MissingFilesJob;
pub(crate) use self::missing_files::missing_files;
pub use self::overview::ContestProblems;
pub use self::readers::{ContestReaders, ProblemReaders};
pub use self::resolver::ResolverView;
pub use self::viewing::view_hash;
pub use self::watch_tokens::{ContestWatchToken, ContestWatchTokens, NewContestWatchToken};
