//! Invalidates stored credentials when a recovery cannot show that they are current.

use judging::records::{ACCOUNT, KEY, PASSWORD, RecordSet, SESSION};
use serde_json::Value;

/// A placeholder hash that no password matches.
const NO_PASSWORD: &str = "!";

/// Returns the value that revokes a record's credentials, or `None` if it has none. Keys and
/// sessions are deleted. Accounts remain but need a new password.
pub fn revoked_value(record: &RecordSet) -> Option<String> {
    if record.value.is_empty() {
        return None;
    }
    match record.kind.as_str() {
        KEY | SESSION => Some(String::new()),
        PASSWORD => Some(Value::from(NO_PASSWORD).to_string()),
        ACCOUNT => {
            let mut account: Value = serde_json::from_str(&record.value).ok()?;
            *account.get_mut("password")? = NO_PASSWORD.into();
            Some(account.to_string())
        }
        _ => None,
    }
}
