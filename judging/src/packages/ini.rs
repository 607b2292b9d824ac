//! Reads `domjudge-problem.ini` (DOMjudge manual, "Problem format"). A package uses only the name
//! and the time limit, and its import reports the other keys that affect judging.

use std::collections::BTreeMap;
use std::time::Duration;

use super::error::PackageError;
use super::leftovers::keys::{MapContent, remedy_for_unknown_key};
use super::lint_rules::LintRule;
use super::time_limits::parse_seconds;
use super::tree::PackageTree;

/// The name of the file.
pub(super) const INI_FILE: &str = "domjudge-problem.ini";

/// Keys that affect judging in DOMjudge, and that only `problem.yaml` can set here.
const UNAPPLIED: [&str; 4] = [
    "memlimit",
    "outputlimit",
    "special_compare_args",
    "validator_flags",
];
/// Keys that do not affect judging. They come from current and older versions of DOMjudge, and from
/// tools that write the file.
const KNOWN: [&str; 10] = [
    "allow_judge",
    "allow_submit",
    "color",
    "externalid",
    "points",
    "probid",
    "short-name",
    "shortname",
    "special_compare",
    "special_run",
];

/// `domjudge-problem.ini`: lines `key = 'value'`.
#[derive(Default)]
pub(super) struct Ini {
    pub(super) name: Option<String>,
    pub(super) time_limit: Option<Duration>,
    /// The values of the other keys that affect judging.
    pub(super) unapplied: BTreeMap<String, String>,
}

impl Ini {
    pub(super) fn read(tree: &PackageTree) -> Result<Self, PackageError> {
        let mut ini = Self::default();
        let Some(file) = tree.find_file(&tree.root_dir(), INI_FILE)? else {
            return Ok(ini);
        };
        for line in tree.text(&file)?.lines() {
            let line = line.trim_start();
            let Some((key, value)) = line
                .split_once('=')
                .filter(|_| !line.starts_with([';', '#']))
            else {
                continue;
            };
            let value = unquoted(value);
            match key.trim().to_ascii_lowercase().as_str() {
                "name" if !value.is_empty() => ini.name = Some(value.to_owned()),
                "timelimit" => {
                    let limit = parse_seconds(value).ok_or_else(|| PackageError::Value {
                        path: tree.display_path(&file.path),
                        key: "timelimit".to_owned(),
                        expected: "a number of seconds above 0",
                        found: value.chars().take(60).collect(),
                    })?;
                    ini.time_limit = Some(limit);
                }
                key @ ("special_run" | "special_compare") if !value.is_empty() => {
                    let message = "names a program of a DOMjudge server, which is not used";
                    tree.warn(
                        &file.path,
                        LintRule::ForeignProgram,
                        format!("{key} {message}"),
                    );
                    ini.unapplied.insert(key.to_owned(), value.to_owned());
                }
                key if UNAPPLIED.contains(&key) => {
                    ini.unapplied.insert(key.to_owned(), value.to_owned());
                }
                key if KNOWN.contains(&key) => {}
                key => tree.warn_of_name(
                    &file.path,
                    LintRule::UnknownKey,
                    key,
                    format!("unknown key \"{key}\""),
                    remedy_for_unknown_key(key, &["timelimit"], MapContent::Mixed),
                ),
            }
        }
        Ok(ini)
    }

    /// Returns the name of the program that judges output, unless it is DOMjudge's default.
    pub(super) fn special_compare(&self) -> Option<&str> {
        let name = self.unapplied.get("special_compare")?;
        (name != "compare").then_some(name)
    }

    /// Returns the name of the program that runs submissions, unless it is DOMjudge's default.
    pub(super) fn special_run(&self) -> Option<&str> {
        let name = self.unapplied.get("special_run")?;
        (name != "run").then_some(name)
    }
}

/// A value without its quotes, or without the comment after it.
fn unquoted(value: &str) -> &str {
    let value = value.trim();
    for quote in ['\'', '"'] {
        if let Some((inside, _)) = value
            .strip_prefix(quote)
            .and_then(|rest| rest.split_once(quote))
        {
            return inside.trim();
        }
    }
    value.split([';', '#']).next().unwrap_or_default().trim()
}
