//! Formats settings as YAML. Every text is quoted, so no value can change the structure.

use serde_json::{Map, Value};

/// Returns the document for a map.
pub(crate) fn document(map: &Map<String, Value>) -> String {
    block(map, "")
}

fn block(map: &Map<String, Value>, indent: &str) -> String {
    let mut text = String::new();
    for (key, value) in map {
        let is_word = key.bytes().all(|it| it.is_ascii_lowercase() || it == b'_');
        let special = [
            "", "y", "n", "yes", "no", "on", "off", "true", "false", "null",
        ];
        let key = match is_word && !special.contains(&key.as_str()) {
            true => key.clone(),
            false => inline(&key.as_str().into()),
        };
        let value = match value {
            Value::Object(map) if !map.is_empty() => {
                format!("\n{}", block(map, &format!("{indent}  ")))
            }
            Value::Array(items) if items.iter().any(Value::is_object) => {
                let line = |item| format!("{indent}  - {}\n", inline(item));
                format!("\n{}", items.iter().map(line).collect::<String>())
            }
            _ => format!(" {}\n", inline(value)),
        };
        text += &format!("{indent}{key}:{value}");
    }
    text
}

/// Returns JSON, with escapes for the characters that YAML forbids or takes as line breaks.
fn inline(value: &Value) -> String {
    let mut text = String::new();
    for letter in value.to_string().chars() {
        match u32::from(letter) {
            code @ (0x7f..=0x9f | 0x2028 | 0x2029 | 0xfeff | 0xfffe | 0xffff) => {
                text += &format!("\\u{code:04x}");
            }
            _ => text.push(letter),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    proptest! {
        #[test]
        fn any_text_round_trips_through_yaml(key in "no|[a-z/.: #]{1,9}", text in "(?s).{0,20}") {
            let value = json!({"name": {&key: text}, "list": [{"a": [text]}], "empty": {}});
            let document = super::document(value.as_object().unwrap());
            prop_assert_eq!(json!(judging::yaml::parse_untrusted(&document).unwrap()), value);
        }
    }
}
