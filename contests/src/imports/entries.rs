//! Reads the maps in the YAML, JSON and TSV files of a contest package. A key is taken out when it
//! is read, so that the rest can be reported as ignored.

use judging::json::{self, JsonError};
use judging::{text, yaml};
use serde_json::{Map, Value};

use super::{ImportDiagnostics, unknown_keys};
use crate::sheets::{MAX_BYTES, MAX_ROWS};

/// What the values of a JSON file may take in memory. A full list of teams with photos, logos and
/// locations has five objects for each.
const JSON_OVERHEAD_BYTES: usize = 48 << 20;

/// One map of a file.
pub(super) struct Entry {
    file: String,
    /// The file and the position in it.
    pub(super) place: String,
    map: Map<String, Value>,
    /// The keys that were asked for in vain.
    lacking: Vec<String>,
}

impl Entry {
    pub(super) fn new(file: &str, place: String, map: Map<String, Value>) -> Self {
        let plain = |(key, value): (String, _)| (key.to_lowercase().replace('-', "_"), value);
        Self {
            file: file.to_owned(),
            place,
            map: map.into_iter().map(plain).collect(),
            lacking: Vec::new(),
        }
    }

    /// Returns the value of the first of these synonyms that has one.
    pub(super) fn take(&mut self, keys: &[&str]) -> Option<Value> {
        let all = Vec::from_iter(keys.iter().filter_map(|key| self.map.remove(*key)));
        if all.is_empty() {
            self.lacking
                .extend(keys.iter().map(|key| (*key).to_owned()));
        }
        all.into_iter().find(|it| !it.is_null() && *it != "")
    }

    /// Reads a value with `read`. `form` describes the values that it accepts. Unlike with
    /// [`yaml::convert`], the error does not quote the value, which may be a password.
    pub(super) fn typed<T>(
        &mut self,
        keys: &[&str],
        form: &str,
        notes: &mut ImportDiagnostics,
        read: impl FnOnce(&Value) -> Option<T>,
    ) -> Option<T> {
        let typed = read(&self.take(keys)?);
        if typed.is_none() {
            notes.error(&self.place, format!("{} must be {form}", keys[0]));
        }
        typed
    }

    pub(super) fn text(&mut self, keys: &[&str], notes: &mut ImportDiagnostics) -> Option<String> {
        self.typed(keys, "text", notes, yaml::scalar_as_string)
    }

    pub(super) fn flag(&mut self, key: &str, notes: &mut ImportDiagnostics) -> Option<bool> {
        self.typed(&[key], "true or false", notes, yaml::boolean)
    }

    /// Reads a list of texts, or a single one.
    pub(super) fn texts(
        &mut self,
        keys: &[&str],
        notes: &mut ImportDiagnostics,
    ) -> Option<Vec<String>> {
        self.typed(keys, "a list of names", notes, |value| {
            yaml::list_as_strings(value).or_else(|| Some(vec![yaml::scalar_as_string(value)?]))
        })
    }

    /// Reports the keys that were not read. `default` are standard keys that need no warning.
    pub(super) fn finish(self, default: &[&str], notes: &mut ImportDiagnostics) {
        for (key, value) in &self.map {
            if value.is_null() || default.contains(&key.as_str()) {
                continue;
            }
            let what = format!("the key \"{key:.60}\"");
            match unknown_keys::remedy(key, value, &self.lacking) {
                Some(remedy) => notes.ignored(&self.file, &what, &remedy),
                None => notes.warn(format!("{}: {what} is ignored", self.file)),
            }
        }
    }
}

/// Decodes a file.
pub(super) fn decode(bytes: &[u8]) -> Result<String, String> {
    if bytes.len() > MAX_BYTES {
        return Err(format!("it has more than {MAX_BYTES} bytes"));
    }
    text::decode(bytes).map_err(|error| format!("it {error}"))
}

/// Parses a map or a list of maps.
pub(super) fn parse(file: &str, text: &str) -> Result<Value, String> {
    match json::parse_bounded(text.as_bytes(), JSON_OVERHEAD_BYTES) {
        Ok(parsed) => return Ok(parsed.value),
        Err(error @ JsonError::TooManyValues) => return Err(error.to_string()),
        Err(error) if file.ends_with(".json") => return Err(format!("not valid JSON: {error}")),
        Err(_) => {}
    }
    // The message of the first parser does not quote the file.
    let list = yaml::parse_list(text).map(Value::from);
    list.or_else(|reason| yaml::parse(text).map(Value::from).map_err(|_| reason))
}

/// Returns the maps of a list, which may be the value of `key` in a map.
pub(super) fn list(
    file: &str,
    key: &str,
    mut value: Value,
    notes: &mut ImportDiagnostics,
) -> Vec<Entry> {
    let all = match value.get_mut(key).map(Value::take).unwrap_or(value) {
        Value::Array(all) if all.len() <= MAX_ROWS => all,
        Value::Object(map) if map.is_empty() => Vec::new(),
        _ => {
            notes.error(file, format!("expected a list of at most {MAX_ROWS} {key}"));
            Vec::new()
        }
    };
    let entry = |(number, value)| {
        let place = format!("{file}, {key} entry {number}");
        let map = match value {
            Value::Object(map) => map,
            // A list of ids.
            id => Map::from_iter([("id".to_owned(), id)]),
        };
        Entry::new(file, place, map)
    };
    (1..).zip(all).map(entry).collect()
}

/// Reads an older list, which has a version line and columns in a fixed order, without quoting.
pub(super) fn of_tsv(
    file: &str,
    text: &str,
    columns: &[&str],
    notes: &mut ImportDiagnostics,
) -> Vec<Entry> {
    let is_version = |line: &str| {
        let word = line.split_whitespace().next().unwrap_or_default();
        ["file_version", "teams", "groups", "accounts"].contains(&&*word.to_lowercase())
    };
    let lines = (1..).zip(text.lines());
    let lines = lines.filter(|(_, line)| !line.trim().is_empty());
    let mut all = Vec::new();
    for (number, line) in lines.skip_while(|(_, line)| is_version(line)) {
        if all.len() == MAX_ROWS {
            notes.error(file, format!("it has more than {MAX_ROWS} rows"));
            break;
        }
        let place = format!("{file}, line {number}");
        if !line.contains('\t') {
            notes.error(&place, "the fields must be separated by tabs");
        }
        let cells = columns.iter().zip(line.split('\t'));
        let map = cells.map(|(key, cell)| ((*key).to_owned(), cell.trim().into()));
        all.push(Entry::new(file, place, map.collect()));
    }
    all
}
