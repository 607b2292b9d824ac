//! Reads `submissions.json`, in which DOMjudge packages give the language and entry point of jury
//! submissions (DOMjudge manual, "Problem format").
//!
//! The file is next to `problem.yaml` or in `submissions/`. Its keys are paths, with a trailing
//! slash for directories, as in `submissions/accepted/run/`.

use std::collections::BTreeMap;

use serde_json::Value;

use super::error::PackageError;
use super::lint_rules::LintRule;
use super::submissions_yaml::Details;
use super::tree::{Dir, PackageTree};

/// Returns the details by path below `submissions/`. A malformed file causes a warning and is
/// ignored. Only the entry point can affect a verdict, and a missing one is noticed immediately.
pub(super) fn read(
    tree: &PackageTree,
    submissions: &Dir,
) -> Result<BTreeMap<String, Details>, PackageError> {
    let mut details = BTreeMap::new();
    let beside = tree.find_file(&tree.root_dir(), "submissions.json")?;
    let inside = tree.find_file(submissions, "submissions.json")?;
    let Some(file) = beside.or(inside) else {
        return Ok(details);
    };
    let entries = match crate::json::parse(tree.text(&file)?.as_bytes()) {
        Ok(Value::Object(entries)) => entries,
        Ok(_) => {
            tree.warn(
                &file.path,
                LintRule::SubmissionsJson,
                "is not a JSON object; it is ignored",
            );
            return Ok(details);
        }
        Err(error) => {
            tree.warn(
                &file.path,
                LintRule::SubmissionsJson,
                format!("is not valid JSON and ignored: {error}"),
            );
            return Ok(details);
        }
    };
    for (path, entry) in entries {
        let text = |key: &str| entry.get(key).and_then(Value::as_str).map(str::to_owned);
        let name = path.trim_matches('/');
        let name = name.strip_prefix("submissions/").unwrap_or(name);
        details.insert(
            name.to_owned(),
            Details {
                language: text("langid").or_else(|| text("language")),
                entry_point: text("entry_point").or_else(|| text("entryPoint")),
                ..Details::default()
            },
        );
    }
    Ok(details)
}
