//! Parses `init.yml` with the scalar types of Python's YAML library, and resolves inherited keys.

use judging::yaml;
use serde_json::{Map, Value};

use crate::nodes::{Document, Node, Result};
use crate::source::ProblemDir;

pub(super) const PATH: &str = "init.yml";

/// The keys that a case may have or inherit.
pub(super) const CASE_KEYS: &str = "in out points checker generator generator_args binary_data \
    dependencies output_limit_length output_prefix_length wall_time_factor short_circuit symlinks \
    time_limit memory_limit generator_in";
/// The other keys of the top level.
pub(super) const ROOT_KEYS: &str = "archive test_cases pretest_test_cases interactive unbuffered \
    signature_grader hints file_io meta input_format output_format case_points";
/// Keys that change the judging in forks of DMOJ.
const FORK_KEYS: [&str; 6] = [
    "depends",
    "communication",
    "output_only",
    "requirements",
    "score_type",
    "batch_scoring",
];

/// A case or batch with the levels above it.
#[derive(Clone, Debug)]
pub(super) struct Levels<'a> {
    root: Node<'a>,
    below: Vec<Node<'a>>,
}

impl<'a> Levels<'a> {
    pub(super) fn new(root: &Node<'a>) -> Self {
        Self {
            root: root.clone(),
            below: Vec::new(),
        }
    }

    pub(super) fn with(&self, node: &Node<'a>) -> Self {
        let mut levels = self.clone();
        levels.below.push(node.clone());
        levels
    }

    /// Returns the level that decides `key`. Null ends the inheritance.
    pub(super) fn of(&self, key: &str) -> &Node<'a> {
        self.below_root(key).unwrap_or(&self.root)
    }

    /// Returns the case or batch that sets `key`.
    pub(super) fn below_root(&self, key: &str) -> Option<&Node<'a>> {
        self.below.iter().rfind(|node| node.mentions(key))
    }
}

pub(super) fn read(source: &ProblemDir) -> Result<Document<'_>> {
    let mut map = source.yaml(PATH)?;
    let typed = yaml::parse_typed(&source.text(PATH)?).map_err(|why| source.error(PATH, why))?;
    normalise_map(source, &mut map, &typed)?;
    Ok(Document::new(source, PATH, map))
}

/// Refuses the keys of forks, and warns about other unknown keys, which DMOJ ignores.
pub(super) fn check_keys(node: &Node<'_>, own_keys: &str) -> Result<()> {
    let is_set = |key: &&str| {
        node.value(key)
            .is_some_and(|it| it.as_bool() != Some(false))
    };
    if let Some(key) = FORK_KEYS.into_iter().find(is_set) {
        return Err(node.unsupported(key, "belongs to a fork of DMOJ"));
    }
    if node.mentions("wall_time_factor") {
        node.warn(
            "wall_time_factor",
            "is replaced by Gavel's wall-clock limit",
        );
    }
    node.warn_unknown(&[CASE_KEYS, own_keys]);
    Ok(())
}

/// Formats a scalar as Python's `str` does, which is what a generator receives.
pub(super) fn argument(value: &Value) -> Option<String> {
    match value {
        Value::Null => Some("None".to_owned()),
        Value::Bool(flag) => Some(if *flag { "True" } else { "False" }.to_owned()),
        Value::Number(number) if number.is_f64() => {
            let text = format!("{:?}", number.as_f64()?);
            Some(match text.split_once('e') {
                Some((digits, power)) => format!("{digits}e{:+03}", power.parse::<i32>().ok()?),
                None => text,
            })
        }
        _ => yaml::scalar_as_string(value),
    }
}

fn normalise_map(
    source: &ProblemDir,
    map: &mut Map<String, Value>,
    typed: &Map<String, Value>,
) -> Result<()> {
    for (key, value) in map.iter_mut() {
        if key.ends_with('+') {
            let reason = format!("the dynamic key \"{key}\" is Python code for DMOJ's own judge");
            return Err(source.unsupported_error(PATH, reason));
        }
        normalise(source, value, typed.get(key).unwrap_or(&Value::Null))?;
    }
    // DMOJ accepts hyphens in keys that have no default.
    for key in [
        "test-cases",
        "pretest-test-cases",
        "generator-args",
        "generator-in",
    ] {
        if let Some(value) = map.remove(key) {
            map.entry(key.replace('-', "_")).or_insert(value);
        }
    }
    Ok(())
}

/// `value` has the spelling of its scalars, and `typed` shows which of them have no quotes.
fn normalise(source: &ProblemDir, value: &mut Value, typed: &Value) -> Result<()> {
    match (&mut *value, typed) {
        (Value::Object(map), Value::Object(typed)) => normalise_map(source, map, typed)?,
        (Value::Array(items), Value::Array(typed)) => {
            for (item, typed) in items.iter_mut().zip(typed) {
                normalise(source, item, typed)?;
            }
        }
        (Value::String(text), Value::Bool(_)) if text.len() > 1 => *value = typed.clone(),
        (Value::String(text), Value::Number(_)) => {
            if let Some(number) = number(&text.replace('_', "")) {
                *value = number;
            }
        }
        (Value::Number(spelled), _) if spelled.is_f64() => {
            let text = spelled.to_string();
            *value = number(&text).unwrap_or(Value::String(text));
        }
        _ => {}
    }
    Ok(())
}

/// Parses a number of YAML 1.1, in which `010` is octal and `1e5` is text.
fn number(text: &str) -> Option<Value> {
    if text.contains('.') {
        let exponent = text.split_once(['e', 'E']).map(|(_, it)| it);
        let is_float = exponent.is_none_or(|it| it.starts_with(['+', '-']));
        return text
            .parse::<f64>()
            .ok()
            .filter(|_| is_float)
            .map(Value::from);
    }
    let unsigned = text.trim_start_matches(['+', '-']);
    let (digits, radix) = match unsigned.split_at_checked(2) {
        Some(("0x", digits)) => (digits, 16),
        Some(("0b", digits)) => (digits, 2),
        _ if unsigned.starts_with('0') => (unsigned, 8),
        _ => (unsigned, 10),
    };
    let sign = if text.starts_with('-') { -1 } else { 1 };
    Some(
        i64::from_str_radix(digits, radix)
            .ok()?
            .checked_mul(sign)?
            .into(),
    )
}
