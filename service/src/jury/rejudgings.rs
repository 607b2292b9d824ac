//! Rejudgings: creating, following, applying and discarding them.
//!
//! A rejudging judges a copy of each selected submission, in a tenant to which no account belongs.
//! A copy is an ordinary submission, so it survives what any submission survives, and no view,
//! scoreboard or feed of the original depends on it.
//!
//! **Invariants**: applying is one append of [amendments](judging::amendments), which count once.
//! The order of the log decides between applying and discarding.

mod feeding;
mod previewing;
mod selecting;
mod steering;
mod stored;
