//! The on-disk record format: `[schema version u8][crc32 of version and payload, little
//! endian][payload]`. The payload is encoded with bincode 2.
//!
//! **Invariants**: decoding never allocates more than [`MAX_RECORD_BYTES`], rejects missing or
//! trailing bytes, and never confuses versions. The layout of a released version is frozen: a
//! change needs a new version and an upcaster, and enum variants are only appended. Every version
//! has a golden file.

use bincode::{Decode, Encode};

/// Maximum payload size. Records stay far below it, because content over a few kilobytes is stored
/// in artifacts.
pub(crate) const MAX_RECORD_BYTES: usize = 256 * 1024;

const HEADER_BYTES: usize = 5;
/// Initial buffer capacity, enough for most records.
const INITIAL_BUFFER_BYTES: usize = 512;

/// Why a record could not be written or read.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// It is shorter than a header.
    #[error("record of {0} bytes is shorter than its header")]
    Short(usize),
    /// Its checksum does not match.
    #[error("checksum of the record does not match")]
    Checksum,
    /// It was written by a newer program.
    #[error("schema version {0} is unknown to this program")]
    Version(u8),
    /// Bytes are left over after the value.
    #[error("{0} bytes are left over after the value")]
    Trailing(usize),
    /// It cannot be encoded.
    #[error("failed to encode record: {0}")]
    Encode(bincode::error::EncodeError),
    /// It cannot be decoded.
    #[error("failed to decode record: {0}")]
    Decode(bincode::error::DecodeError),
    /// A submission's extras are invalid.
    #[error("failed to decode extras: {0}")]
    Extras(serde_json::Error),
    /// An amendment is invalid.
    #[error("failed to decode an amendment: {0}")]
    Amendment(serde_json::Error),
    /// The JSON value of a record does not match its kind.
    #[error("failed to decode the value of {key}: {cause}")]
    Value {
        /// The record's key.
        key: String,
        /// The cause.
        cause: serde_json::Error,
    },
    /// A field holds a value that this program does not know.
    #[error("unknown {field} {value}")]
    Field {
        /// The field's name.
        field: &'static str,
        /// The unknown value.
        value: u64,
    },
}

/// A value with a versioned layout.
pub(crate) trait Record: Encode + Decode<()> {
    /// The version that is written.
    const VERSION: u8;

    /// Decodes the payload of an older version and converts it to the current one.
    fn upcast(version: u8, _payload: &[u8]) -> Result<Self, CodecError> {
        Err(CodecError::Version(version))
    }
}

fn checksum(version: u8, payload: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&[version]);
    hasher.update(payload);
    hasher.finalize().to_le_bytes()
}

/// Lets bincode append to a buffer that already contains the header.
struct Written(Vec<u8>);

impl bincode::enc::write::Writer for Written {
    fn write(&mut self, bytes: &[u8]) -> Result<(), bincode::error::EncodeError> {
        self.0.extend_from_slice(bytes);
        Ok(())
    }
}

/// Encodes a record with its header.
pub(crate) fn encode<R: Record>(record: &R) -> Result<Vec<u8>, CodecError> {
    let config = bincode::config::standard().with_limit::<MAX_RECORD_BYTES>();
    let mut bytes = Written(Vec::with_capacity(INITIAL_BUFFER_BYTES));
    bytes.0.extend([R::VERSION; HEADER_BYTES]);
    bincode::encode_into_writer(record, &mut bytes, config).map_err(CodecError::Encode)?;
    let (header, payload) = bytes.0.split_at_mut(HEADER_BYTES);
    header[1..].copy_from_slice(&checksum(R::VERSION, payload));
    Ok(bytes.0)
}

/// Decodes a record of any version this program knows.
pub(crate) fn decode<R: Record>(bytes: &[u8]) -> Result<R, CodecError> {
    let Some((header, payload)) = bytes.split_at_checked(HEADER_BYTES) else {
        return Err(CodecError::Short(bytes.len()));
    };
    let version = header[0];
    if checksum(version, payload) != header[1..] {
        return Err(CodecError::Checksum);
    }
    if version == R::VERSION {
        decode_payload(payload)
    } else {
        R::upcast(version, payload)
    }
}

/// Decodes one record of a scan. An unreadable record is logged, counted and skipped, so that it
/// does not hide the others.
pub(crate) fn decode_among<R: Record>(table: &'static str, bytes: &[u8]) -> Option<R> {
    match decode(bytes) {
        Ok(record) => Some(record),
        Err(error) => {
            tracing::error!(table, %error, "a record of the store cannot be read and is skipped");
            metrics::counter!("gavel_store_unreadable_total", "table" => table).increment(1);
            None
        }
    }
}

/// Decodes a payload without header; for upcasters.
#[expect(
    clippy::disallowed_methods,
    reason = "this is the codec: it sets the limit and checks the length"
)]
pub(crate) fn decode_payload<T: Decode<()>>(payload: &[u8]) -> Result<T, CodecError> {
    let config = bincode::config::standard().with_limit::<MAX_RECORD_BYTES>();
    let (value, consumed) =
        bincode::decode_from_slice(payload, config).map_err(CodecError::Decode)?;
    if consumed == payload.len() {
        Ok(value)
    } else {
        Err(CodecError::Trailing(payload.len() - consumed))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use proptest::prelude::*;

    #[derive(Debug, PartialEq, Encode, Decode)]
    struct V1 {
        name: String,
    }

    #[derive(Debug, PartialEq, Encode, Decode)]
    struct V2 {
        name: String,
        size: u64,
    }

    impl Record for V1 {
        const VERSION: u8 = 1;
    }

    impl Record for V2 {
        const VERSION: u8 = 2;

        fn upcast(version: u8, payload: &[u8]) -> Result<Self, CodecError> {
            match version {
                1 => decode_payload::<V1>(payload).map(|old| Self {
                    name: old.name,
                    size: 0,
                }),
                other => Err(CodecError::Version(other)),
            }
        }
    }

    #[test]
    fn older_version_is_upgraded_and_newer_version_is_refused() {
        let old = encode(&V1 {
            name: "a".to_owned(),
        })
        .expect("it encodes");
        assert_eq!(
            decode::<V2>(&old).expect("it is lifted"),
            V2 {
                name: "a".to_owned(),
                size: 0
            }
        );
        let new = encode(&V2 {
            name: "a".to_owned(),
            size: 1,
        })
        .expect("it encodes");
        assert_matches!(decode::<V1>(&new), Err(CodecError::Version(2)));
    }

    #[test]
    fn oversized_length_is_refused_without_allocating() {
        let payload = [0xfd, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f];
        assert_matches!(decode_payload::<V1>(&payload), Err(CodecError::Decode(_)));
    }

    #[test]
    fn trailing_bytes_are_refused() {
        let mut payload = vec![1, b'a'];
        payload.push(0);
        assert_matches!(decode_payload::<V1>(&payload), Err(CodecError::Trailing(1)));
    }

    proptest! {
        #[test]
        fn any_flipped_bit_is_noticed(name in ".{0,40}", at in 0usize..1000, bit in 0u8..8) {
            let mut bytes = encode(&V1 { name }).expect("it encodes");
            let at = at % bytes.len();
            bytes[at] ^= 1 << bit;
            prop_assert!(decode::<V1>(&bytes).is_err());
        }

        #[test]
        fn arbitrary_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..64)) {
            let _ = decode::<V2>(&bytes);
        }
    }
}
