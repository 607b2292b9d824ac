//! Invalidates stored credentials when a recovery cannot show that they are current.

use judging::records::{KindProperty, RecordSet};
use serde_json::Value;

/// A placeholder hash that no password matches.
pub(super) const NO_PASSWORD: &str = "!";

/// Returns the value that revokes a record's credentials, or `None` if it has none. Keys and
/// sessions are deleted. Accounts remain but need a new password.
pub fn value_after_revocation(record: &RecordSet) -> Option<String> {
    if record.value.is_empty() {
        return None;
    }
    if KindProperty::Credential.applies_to(&record.kind) {
        return Some(String::new());
    }
    if !KindProperty::HasPassword.applies_to(&record.kind) {
        return None;
    }
    let mut value: Value = serde_json::from_str(&record.value).unwrap_or_default();
    match value.get_mut("password") {
        Some(password) => *password = NO_PASSWORD.into(),
        None => value = NO_PASSWORD.into(),
    }
    Some(value.to_string())
}
