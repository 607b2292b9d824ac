//! Problems as JSON. A definition is written as a problem package of the format 2025-09, and an
//! edit changes the files of a copy of a package. The engine sees only packages.
//!
//! **Invariant**: a file is removed before it is written, because the copy shares its files with
//! the earlier version through hard links.

mod body;
mod comparison;
mod editor;
mod effects;
mod error;
mod group_names;
mod keeping;
mod kept_bytes;
mod language_factors;
mod parts;
mod programs;
mod reading;
mod rewriting;
mod settings;
mod statements;
mod testcases;
#[cfg(test)]
mod tests;

pub use body::{
    Checker, Comparison, ExpectedVerdict, Group, GroupScoring, LanguageFactors, ProblemBody,
    Solution, StatementImage, TestcaseBody, Visibility, parse, read_json,
};
pub use editor::{Edit, Editor, SourceNameLookup};
pub use effects::RequestedSettings;
pub use error::DefinitionError;
pub use group_names::directory_display_name;
pub use keeping::NewTests;
pub use parts::{Part, PartHashes, UndoneChanges};
pub use reading::{Definition, TestcaseContent};
