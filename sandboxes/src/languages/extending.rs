//! Resolves `extend`, `unset` and `append`, by which a definition builds on another one.
//!
//! Definitions are merged as TOML tables before they are validated, so every key is inherited in
//! the same way.

use toml::{Table, Value};

use super::reading::DefinitionError;
use super::remembered::hash;

/// The longest chain of definitions that extend one another.
const MAX_DEPTH: usize = 8;

/// Keys that identify one language, and are not inherited under another id.
const NOT_INHERITED: [&str; 4] = ["aliases", "stand_in", "prefer_over", "judge0_ids"];

/// A definition that has been parsed, but not validated.
#[derive(Clone)]
pub(super) struct Parsed {
    pub(super) file: String,
    pub(super) table: Table,
    /// The hash of its text, and of the texts that it has inherited from.
    pub(super) digest: String,
    /// The ids of the other languages that it extends, nearest first.
    pub(super) ancestors: Vec<String>,
}

impl Parsed {
    pub(super) fn new(file: &str, text: &str) -> Result<Self, DefinitionError> {
        let text = &*super::architecture::adapt(text, std::env::consts::ARCH);
        let table = text.parse().map_err(|error: toml::de::Error| {
            let span = error.span();
            let line = span.map_or(0, |span| text[..span.start].matches('\n').count() + 1);
            DefinitionError {
                file: file.to_owned(),
                key: String::new(),
                problem: format!("line {line}: {}", error.message()),
            }
        })?;
        Ok(Self {
            file: file.to_owned(),
            table,
            digest: blake3::hash(text.as_bytes()).to_hex().to_string(),
            ancestors: Vec::new(),
        })
    }

    fn id(&self) -> Option<&str> {
        self.table.get("id")?.as_str()
    }

    fn error(&self, key: &str, problem: impl Into<String>) -> DefinitionError {
        DefinitionError {
            file: self.file.clone(),
            key: key.to_owned(),
            problem: problem.into(),
        }
    }
}

/// Returns `all[index]` with everything that it inherits. Later definitions replace earlier ones,
/// and the first `bundled` of them are Gavel's own.
pub(super) fn resolve(
    all: &[Parsed],
    index: usize,
    bundled: usize,
) -> Result<Parsed, DefinitionError> {
    let mut chain = Vec::new();
    let mut base = index;
    while let Some(next) = parent(all, base, bundled)? {
        if chain.len() == MAX_DEPTH {
            let problem = format!("forms a cycle, or a chain of more than {MAX_DEPTH} definitions");
            return Err(all[index].error("extend", problem));
        }
        chain.push(&all[base]);
        base = next;
    }
    chain.into_iter().try_rfold(all[base].clone(), inherit)
}

/// Finds the definition that `all[index]` extends.
fn parent(all: &[Parsed], index: usize, bundled: usize) -> Result<Option<usize>, DefinitionError> {
    let child = &all[index];
    let Some(named) = child.table.get("extend") else {
        return Ok(None);
    };
    let Some(id) = named.as_str() else {
        return Err(child.error("extend", "must be the id of a language"));
    };
    // An operator's replacement may lack placeholders that a bundled definition uses.
    let candidates = match child.id() == Some(id) {
        true => &all[..index],
        false if index < bundled => &all[..bundled],
        false => all,
    };
    match candidates
        .iter()
        .rposition(|candidate| candidate.id() == Some(id))
    {
        None => Err(child.error("extend", format!("no other definition has the id {id:?}"))),
        found => Ok(found),
    }
}

fn inherit(mut merged: Parsed, child: &Parsed) -> Result<Parsed, DefinitionError> {
    if merged.id() != child.id() {
        let parent = merged.id().unwrap_or_default().to_owned();
        merged.ancestors.insert(0, parent);
        forget_identity(&mut merged.table);
    }
    let mut own = child.table.clone();
    own.remove("extend");
    if let Some(keys) = own.remove("unset") {
        let keys: Vec<String> = keys
            .try_into()
            .map_err(|_| child.error("unset", "must be a list of keys"))?;
        for key in keys {
            unset(&mut merged.table, &key);
        }
    }
    // A driver that replaces the inherited one may not know the newer types and shapes.
    if own
        .get("function")
        .is_some_and(|function| function.get("files").is_some())
    {
        unset(&mut merged.table, "function.extended");
    }
    let appended = own.remove("append");
    merge(&mut merged.table, own);
    match appended {
        None => {}
        Some(Value::Table(more)) => append(&mut merged.table, more)
            .map_err(|key| child.error(&format!("append.{key}"), "is not a list"))?,
        Some(_) => return Err(child.error("append", "must be a table")),
    }
    merged.file.clone_from(&child.file);
    merged.digest = hash([&merged.digest, &child.digest]);
    Ok(merged)
}

fn forget_identity(table: &mut Table) {
    table.remove("id");
    for key in NOT_INHERITED {
        table.remove(key);
    }
    table.insert("detect".to_owned(), Value::Boolean(false));
    if let Some(Value::Array(dialects)) = table.get_mut("dialect") {
        for dialect in dialects.iter_mut().filter_map(Value::as_table_mut) {
            dialect.remove("names");
        }
    }
}

fn unset(table: &mut Table, key: &str) {
    if table.remove(key).is_none()
        && let Some((first, rest)) = key.split_once('.')
        && let Some(Value::Table(inner)) = table.get_mut(first)
    {
        unset(inner, rest);
    }
}

fn merge(table: &mut Table, own: Table) {
    for (key, value) in own {
        match (table.get_mut(&key), value) {
            (Some(Value::Table(inner)), Value::Table(own)) => merge(inner, own),
            (_, value) => {
                table.insert(key, value);
            }
        }
    }
}

/// Appends to the lists in `table`. The error is the key of a value that is not a list.
fn append(table: &mut Table, more: Table) -> Result<(), String> {
    for (key, value) in more {
        match (table.get_mut(&key), value) {
            (Some(Value::Array(list)), Value::Array(more)) => list.extend(more),
            (Some(Value::Table(inner)), Value::Table(more)) => {
                append(inner, more).map_err(|rest| format!("{key}.{rest}"))?;
            }
            (None, value @ (Value::Array(_) | Value::Table(_))) => {
                table.insert(key, value);
            }
            _ => return Err(key),
        }
    }
    Ok(())
}
