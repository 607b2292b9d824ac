//! Serialises bytes in JSON: as a string if they are UTF-8 text, and as base64 otherwise.

use base64::Engine;
use base64::engine::DecodePaddingMode;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig, STANDARD};
use base64::{DecodeError, alphabet};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Spelled<'a> {
    Text(std::borrow::Cow<'a, str>),
    Encoded { base64: String },
}

/// Writes a string, or `{"base64": "..."}`.
///
/// # Errors
/// Fails if the serializer fails.
pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    let spelled = match std::str::from_utf8(bytes) {
        Ok(text) if !swells(bytes) => Spelled::Text(text.into()),
        _ => Spelled::Encoded {
            base64: STANDARD.encode(bytes),
        },
    };
    spelled.serialize(serializer)
}

/// Reads the output of [`serialize`].
///
/// # Errors
/// Fails if the deserializer fails or the base64 is invalid.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    match Spelled::deserialize(deserializer)? {
        Spelled::Text(text) => Ok(text.into_owned().into_bytes()),
        Spelled::Encoded { base64 } => STANDARD.decode(base64).map_err(serde::de::Error::custom),
    }
}

/// Returns whether JSON escapes would make a long text larger than base64 does. Escapes can grow a
/// text sixfold, which would not fit into a message.
fn swells(text: &[u8]) -> bool {
    let more = |byte: &u8| match byte {
        b'\n' | b'\r' | b'\t' | b'"' | b'\\' => 1,
        ..0x20 => 5,
        _ => 0,
    };
    text.iter().map(more).sum::<usize>() > text.len() / 3 + 1024
}

/// Decodes base64 as common tools write it: with line breaks, and with or without padding.
///
/// # Errors
/// Returns the invalid character and its position.
pub fn from_base64(text: &str) -> Result<Vec<u8>, DecodeError> {
    const LENIENT: GeneralPurpose = GeneralPurpose::new(
        &alphabet::STANDARD,
        GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
    );
    let text: Vec<u8> = text
        .bytes()
        .filter(|byte| !byte.is_ascii_whitespace())
        .collect();
    LENIENT.decode(text)
}

#[cfg(test)]
mod tests {
    use crate::submissions::SourceFile;

    #[test]
    fn binary_content_round_trips_through_json() {
        for content in [
            &b"int main() {}\n"[..],
            b"",
            b"\xff\x00\"",
            "\u{1F600}\0".as_bytes(),
        ] {
            let file = SourceFile {
                name: "a".to_owned(),
                content: content.to_vec(),
            };
            let json = serde_json::to_string(&file).expect("it writes");
            assert_eq!(
                serde_json::from_str::<SourceFile>(&json).expect(&json),
                file
            );
        }
        let text = r#"{"name":"a","content":"x"}"#;
        let file: SourceFile = serde_json::from_str(text).expect("it reads");
        assert_eq!(file.content, b"x");
    }
}
