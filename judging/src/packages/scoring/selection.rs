//! Resolves the patterns that select testcases in `scoring.yaml`.

use std::collections::{BTreeMap, BTreeSet};

use super::super::error::PackageError;
use super::super::fields::Fields;
use super::super::package::Testcase;

/// How many testcases all patterns together may select, counting repetitions.
const MAX_SELECTED: usize = 200_000;

/// The testcases of a package by name.
pub(super) struct Names {
    indexes: BTreeMap<String, usize>,
    selected: usize,
}

impl Names {
    pub(super) fn of(testcases: &[Testcase]) -> Self {
        let names = testcases.iter().map(|it| it.name.clone());
        Self {
            indexes: names.zip(0..).collect(),
            selected: 0,
        }
    }

    /// Returns the testcases that the list under `key` selects, each once, in the list's order.
    pub(super) fn select(
        &mut self,
        fields: &Fields<'_>,
        key: &'static str,
    ) -> Result<Vec<usize>, PackageError> {
        let mut all = Vec::new();
        let mut seen = BTreeSet::new();
        for pattern in fields.words(key)?.unwrap_or_default() {
            let found = self.matching(fields, &pattern)?;
            all.extend(found.into_iter().filter(|index| seen.insert(*index)));
        }
        Ok(all)
    }

    /// Resolves the name of a testcase or a directory, or a prefix followed by `*`.
    pub(super) fn matching(
        &mut self,
        fields: &Fields<'_>,
        pattern: &str,
    ) -> Result<Vec<usize>, PackageError> {
        let found = match (self.indexes.get(pattern), pattern.strip_suffix('*')) {
            (Some(index), _) => vec![*index],
            (None, Some(prefix)) => self.starting_with(prefix),
            (None, None) => self.starting_with(&format!("{}/", pattern.trim_end_matches('/'))),
        };
        self.selected += found.len();
        if found.is_empty() {
            return Err(fields.rule(format!("no testcase matches \"{pattern:.100}\"")));
        }
        if self.selected > MAX_SELECTED {
            let rule = format!("its lists select more than {MAX_SELECTED} testcases in total");
            return Err(fields.rule(rule));
        }
        Ok(found)
    }

    fn starting_with(&self, prefix: &str) -> Vec<usize> {
        let following = self.indexes.range(prefix.to_owned()..);
        let matching = following.take_while(|(name, _)| name.starts_with(prefix));
        matching.map(|(_, index)| *index).collect()
    }
}
