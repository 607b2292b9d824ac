//! Records the source of values that only sandbox backends can validate, so that a startup error
//! can name the line to change.

use std::collections::BTreeMap;

use actors::pool::PoolKind;
use figment::Figment;

use super::layers::{ConfigError, name_lines, source_of};
use super::pools::KINDS;

/// The pool keys that a backend error may refer to.
const NAMES: [&str; 12] = [
    "backend",
    "docker",
    "runtime",
    "image",
    "kernel",
    "initramfs",
    "root",
    "manifest",
    "qemu",
    "acceleration",
    "max_run_memory",
    "max_compile_memory",
];

/// Directories that only backends can validate.
const PATHS: [&str; 3] = ["paths.problems", "paths.linked", "paths.data"];

/// The source of each key, such as `gavel.toml:4`. This is not part of the configuration itself.
#[derive(Clone, Debug, Default)]
pub struct KeySources(BTreeMap<String, String>);

impl PartialEq for KeySources {
    /// Configurations with equal values are equal, regardless of where the values were set.
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl KeySources {
    /// Collects the sources from a merged configuration. `file` is the file's name and content.
    pub(super) fn of(merged: &Figment, file: Option<(&str, &str)>) -> Self {
        let keys = KINDS
            .into_iter()
            .flat_map(|kind| NAMES.map(|name| format!("pools.{}.{name}", kind.name())))
            .chain(PATHS.map(str::to_owned));
        let mut written: Vec<ConfigError> = keys
            .map(|key| ConfigError {
                source: source_of(merged.find_metadata(&key), &key),
                key,
                problem: String::new(),
            })
            .collect();
        if let Some((name, text)) = file {
            name_lines(&mut written, name, text);
        }
        let by_key = written.into_iter().map(|one| (one.key, one.source));
        Self(by_key.collect())
    }

    /// Returns the source of a key, or an empty string if the key is not tracked.
    pub(super) fn place(&self, key: &str) -> &str {
        self.0.get(key).map_or("", String::as_str)
    }

    /// Lists the pool keys that an error message mentions, each with its source. Defaults to the
    /// key that selects the backend.
    pub fn describe_keys_to_change(&self, kind: PoolKind, refusal: &str) -> String {
        let key = |name: &str| format!("pools.{}.{name}", kind.name());
        let spoken_of =
            |name: &&&str| refusal.contains(&format!("`{name}`")) || refusal.contains(&key(name));
        let mut names: Vec<&str> = NAMES.iter().filter(spoken_of).copied().collect();
        if names.is_empty() {
            names.push("backend");
        }
        let place = |name: &str| {
            let key = key(name);
            match self.0.get(&key) {
                Some(place) => format!("{key} ({place})"),
                None => key,
            }
        };
        names.into_iter().map(place).collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_names_the_file_and_line_of_each_key_it_mentions() {
        let places = KeySources(BTreeMap::from([
            (
                "pools.container.backend".to_owned(),
                "gavel.toml:2".to_owned(),
            ),
            (
                "pools.container.image".to_owned(),
                "gavel.toml:4".to_owned(),
            ),
        ]));
        let check = |refusal: &str, expected: &str| {
            assert_eq!(
                places.describe_keys_to_change(PoolKind::Container, refusal),
                expected
            );
        };
        check("no mechanism", "pools.container.backend (gavel.toml:2)");
        check(
            "put it into `image`",
            "pools.container.image (gavel.toml:4)",
        );
        check(
            "change pools.container.kernel or `image`",
            "pools.container.image (gavel.toml:4), pools.container.kernel",
        );
    }
}
