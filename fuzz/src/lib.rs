//! Fuzz targets for the parsers of untrusted files. Each target takes bytes and must return
//! normally.

#![forbid(unsafe_code)]

mod documents;
mod importers;
mod targets;

pub use documents::{DOCUMENTS, contest_import, spreadsheet, statement};
pub use importers::{IMPORTERS, importer, write_seeds};
pub use targets::{
    TARGETS, Target, archives, event_feed, groups, problem_yaml, test_reports, tokens,
};
