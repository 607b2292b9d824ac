//! The data that a sender attaches to a submission, such as the id of its own row.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

const MAX_KEYS: usize = 50;
const MAX_BYTES: usize = 4096;

/// The warning about metadata that breaks the limits. It makes a request invalid
/// only if an unknown field would.
pub const INVALID_METADATA_WARNING: &str = "the field /metadata cannot be stored: it must be an \
    object of at most 50 strings, integers or booleans, and 4096 bytes of \
    JSON; send other values as strings";

/// A small, flat object that Gavel stores and returns, but never interprets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Metadata(Box<Map<String, Value>>);

impl Metadata {
    /// Checks the limits. Fractions are excluded, because they would not return digit for digit.
    #[must_use]
    pub fn new(value: Value) -> Option<Self> {
        let Value::Object(mut map) = value else {
            return None;
        };
        map.retain(|_, it| !it.is_null());
        let is_small = |(key, value): (&String, &Value)| {
            key.len() <= MAX_BYTES
                && match value {
                    Value::String(text) => text.len() <= MAX_BYTES,
                    other => other.is_boolean() || other.is_i64() || other.is_u64(),
                }
        };
        if map.len() > MAX_KEYS || !map.iter().all(is_small) {
            return None;
        }
        map.sort_keys();
        Some(Self(Box::new(map))).filter(|it| it.to_json().len() <= MAX_BYTES)
    }

    /// Returns the JSON, which is the same for equal metadata.
    #[must_use]
    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_small_flat_objects_are_metadata() {
        let keys = |count: usize| {
            Value::Object((0..count).map(|it| (it.to_string(), json!(it))).collect())
        };
        let bytes = |count: usize| json!({"a": "x".repeat(count - 8)});
        for valid in [keys(MAX_KEYS), bytes(MAX_BYTES), json!({"a": true})] {
            assert_eq!(json!(Metadata::new(valid.clone())), valid);
        }
        for invalid in [
            keys(MAX_KEYS + 1),
            bytes(MAX_BYTES + 1),
            json!({"a": {}}),
            json!({"a": 0.1}),
            json!("a"),
        ] {
            assert_eq!(Metadata::new(invalid), None);
        }
    }
}
