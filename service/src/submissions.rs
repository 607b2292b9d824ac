//! Submissions: accepting, reading, following and cancelling them.

pub(crate) mod cancelling;
pub(crate) mod draft;
pub(crate) mod languages;
pub(crate) mod parts;
pub(crate) mod reading;
pub(crate) mod samples;
pub(crate) mod submitting;
pub(crate) mod turns;
pub mod verdicts;
pub mod views;
pub(crate) mod watching;
