//! Fuzz targets for the parsers of untrusted files. Each target takes bytes and must return
//! normally.

#![forbid(unsafe_code)]

mod documents;
mod importers;
mod targets;

pub use documents::{DOCUMENT_TARGETS, contest_import, spreadsheet, statement};
pub use importers::{IMPORTERS, importer, write_seeds};
pub use targets::{
    TARGETS, Target, archives, default_output_validator, event_feed, package_settings_file,
    problem_yaml, test_reports,
};
