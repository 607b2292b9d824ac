//! What the readers of test data and group settings need to know about a package.

use std::collections::HashSet;

use super::metadata::Metadata;
use super::tree::PackageTree;

/// The information about the package that is needed to read its test data.
pub(super) struct Context<'a> {
    pub(super) tree: &'a PackageTree,
    pub(super) metadata: &'a Metadata,
    /// Names of the custom output validators, with and without their extensions; `None` when the
    /// default one judges.
    pub(super) validators: Option<HashSet<String>>,
    pub(super) has_grader: bool,
    /// Whether groups use legacy grading. This holds in the legacy formats and in draft packages
    /// that use legacy keys.
    pub(super) legacy_groups: bool,
    pub(super) has_static_validator: bool,
}
