//! Collects the warnings about a package.
//!
//! **Invariant**: every rule that a package breaks keeps a warning, however many others there are.
//! Harmless warnings never take the room of those that have a remedy.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;

use super::error::PackageWarning;
use super::lint_rules::LintRule;

/// One mistake can cause a warning for each key, file or testcase.
const MAX_PER_RULE: usize = 200;

/// The different warnings, in the order in which they occurred.
#[derive(Debug, Default)]
pub(super) struct Warnings {
    pub(super) all: Vec<PackageWarning>,
    by_rule: HashMap<(LintRule, bool), HashSet<PackageWarning>>,
}

impl Warnings {
    /// Adds a warning, unless it is known or its rule has too many. `package` is the name that the
    /// paths of warnings begin with.
    pub(super) fn add(&mut self, package: &str, mut warning: PackageWarning) {
        let rule = warning.rule;
        let has_remedy = warning.remedy.is_some();
        let known = self.by_rule.entry((rule, has_remedy)).or_default();
        if known.len() > MAX_PER_RULE || known.contains(&warning) {
            return;
        }
        if known.len() == MAX_PER_RULE {
            warning = PackageWarning {
                path: PathBuf::from(package),
                rule,
                name: None,
                message: format!("further warnings of the rule {} are omitted", rule.name()),
                remedy: None,
            };
        }
        known.insert(warning.clone());
        self.all.push(warning);
    }
}
