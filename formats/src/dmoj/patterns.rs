//! Finds the cases of a problem that lists none, by matching the names in its archive.
//!
//! **Invariant:** The patterns are untrusted, so their size and their work are limited.

use std::collections::BTreeMap;

use fancy_regex::{Expr, Regex, RegexBuilder};
use serde_json::{Map, Value, json};

use super::init::Levels;
use crate::nodes;
use crate::nodes::{Node, Result};
use crate::source::Archive;

const MAX_PATTERN_BYTES: usize = 512;
/// The maximum product of nested counts such as `{3}`, which cost time without backtracking.
const MAX_REPETITIONS: usize = 256;
/// The maximum number of backtracking steps for one name.
const MAX_STEPS: usize = 100_000;
/// The maximum of the steps for one name times the length of all names.
const MAX_WORK: usize = 400_000_000;

/// The label of a batch or case. DMOJ sorts text before numbers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Label {
    Text(String),
    Number(i128),
}

/// A batch or a single case.
#[derive(Default)]
struct Entry {
    is_batch: bool,
    cases: BTreeMap<Label, Map<String, Value>>,
}

/// Returns a map whose `test_cases` lists the cases that were found.
pub(super) fn find_cases(root: &Node<'_>, archive: Option<&Archive>) -> Result<Map<String, Value>> {
    let archive = archive
        .ok_or_else(|| root.error("test_cases", "must list the cases unless archive is set"))?;
    let settings = root
        .child("test_cases")?
        .filter(|it| it.keys().next().is_some());
    let levels = settings.map(|it| Levels::new(root).with(&it));
    let mut entries: BTreeMap<Label, Entry> = BTreeMap::new();
    for (role, key) in [("in", "input_format"), ("out", "output_format")] {
        let node = levels.as_ref().map_or(root, |it| it.of(key));
        let pattern = node.text(key)?.filter(|_| levels.is_some());
        let regex = compile(&pattern.unwrap_or_else(|| default_pattern(role)), archive)
            .map_err(|why| node.error(key, &format!("is not a usable pattern: {why}")))?;
        for name in archive.names() {
            let failed = |why| node.error(key, &format!("{why} for \"{name}\""));
            let Some((batch, case)) = labels(&regex, name).map_err(failed)? else {
                continue;
            };
            let is_batch = batch.is_some();
            let entry = entries
                .entry(batch.unwrap_or_else(|| case.clone()))
                .or_default();
            entry.is_batch |= is_batch;
            let files = entry.cases.entry(case).or_default();
            if let Some(earlier) = files.insert(role.to_owned(), name.into()) {
                node.warn(
                    key,
                    &format!("finds one case twice: \"{name}\" replaces {earlier}"),
                );
            }
        }
    }
    let points = match &levels {
        Some(it) => it
            .of("case_points")
            .many("case_points", "a list of points", nodes::amount)?,
        None => Vec::new(),
    };
    if !points.is_empty() && points.len() < entries.len() {
        let message = format!(
            "needs {} values, one for each batch or single case",
            entries.len()
        );
        return Err(root.error("case_points", &message));
    }
    let listed = entries.into_values().enumerate().map(|(index, entry)| {
        let mut cases = entry.cases.into_values();
        let mut listed = match entry.is_batch {
            true => json!({ "batched": Vec::from_iter(cases) }),
            false => Value::Object(cases.next().unwrap_or_default()),
        };
        if let Some(points) = points.get(index) {
            listed["points"] = json!(points);
        }
        listed
    });
    Ok(Map::from_iter([(
        "test_cases".to_owned(),
        Value::Array(listed.collect()),
    )]))
}

/// Matches names such as `a.2.in`, `a.2-1.in` and `input2.txt` for the role `in`.
fn default_pattern(role: &str) -> String {
    let batch = r"(?:^|\W)(?P<batch>\d+)[^\d\s]+";
    format!(r"(?={role}|.*\.{role}).*?(?:{batch})?(?P<case>\d+)[^\d\s]*$")
}

fn compile(pattern: &str, archive: &Archive) -> std::result::Result<Regex, String> {
    if pattern.len() > MAX_PATTERN_BYTES {
        return Err(format!("it has more than {MAX_PATTERN_BYTES} bytes"));
    }
    let tree = Expr::parse_tree(pattern).map_err(|error| error.to_string())?;
    if repetitions(&tree.expr) > MAX_REPETITIONS {
        return Err(format!(
            "it repeats a part more than {MAX_REPETITIONS} times"
        ));
    }
    let name_bytes: usize = archive.names().map(str::len).sum();
    RegexBuilder::new(&format!(r"\A(?:{pattern})"))
        .case_insensitive(true)
        .backtrack_limit((MAX_WORK / name_bytes.max(1)).min(MAX_STEPS))
        .delegate_size_limit(2 << 20)
        .build()
        .map_err(|error| error.to_string())
}

fn repetitions(expr: &Expr) -> usize {
    let inner = expr.children_iter().map(repetitions).max().unwrap_or(1);
    match expr {
        Expr::Repeat { lo, hi, .. } => {
            let count = if *hi == usize::MAX { *lo } else { *hi };
            inner.saturating_mul(count.max(1))
        }
        // Python has no such calls, and they can recurse.
        Expr::SubroutineCall { .. } => usize::MAX,
        _ => inner,
    }
}

/// Returns the batch and the case of a name that matches.
fn labels(
    regex: &Regex,
    name: &str,
) -> std::result::Result<Option<(Option<Label>, Label)>, &'static str> {
    let found = regex
        .captures(name)
        .map_err(|_| "needs too much backtracking")?;
    let Some(found) = found else {
        return Ok(None);
    };
    let label = |group: &str| {
        let text = found.name(group)?.as_str();
        Some(
            text.parse()
                .map_or_else(|_| Label::Text(text.to_owned()), Label::Number),
        )
    };
    let case = label("case").ok_or("has no group \"case\"")?;
    Ok(Some((label("batch"), case)))
}
