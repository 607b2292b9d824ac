//! Ties the key of a record to the type of its value. The feature that owns a record declares one
//! [`RecordType`] for it, and gets every key from there.

use std::fmt::Display;
use std::marker::PhantomData;

use serde::Serialize;

/// Records of one kind whose values have the type `V`, and whose keys have `N` parts.
///
/// ```
/// use judging::records::{IMPORT, RecordType};
///
/// const JOBS: RecordType<String, 2> = RecordType::new(IMPORT, "job/{tenant}/{id}");
/// assert_eq!(JOBS.key([&"acme", &17]).text, "job/acme/17");
/// assert_eq!(JOBS.with_prefix([&"acme"]).text, "job/acme/");
/// ```
pub struct RecordType<V, const N: usize> {
    kind: &'static str,
    pattern: &'static str,
    value: PhantomData<fn() -> V>,
}

/// The key of one record.
pub struct TypedKey<V> {
    /// The kind of record.
    pub kind: &'static str,
    /// The key as it is stored.
    pub text: String,
    value: PhantomData<fn() -> V>,
}

/// The beginning of the keys of several records.
pub struct TypedKeyPrefix<V> {
    /// The kind of record.
    pub kind: &'static str,
    /// The beginning as it is stored.
    pub text: String,
    value: PhantomData<fn() -> V>,
}

/// A change to one record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// The kind of record.
    pub kind: &'static str,
    /// Its key.
    pub key: String,
    /// The value as JSON. An empty value deletes the record.
    pub value: String,
}

impl<V, const N: usize> RecordType<V, N> {
    /// Declares records whose keys follow `pattern`, which has a name in braces for each part.
    ///
    /// # Panics
    /// At compile time, unless the pattern has `N` parts.
    #[must_use]
    pub const fn new(kind: &'static str, pattern: &'static str) -> Self {
        let mut bytes = pattern.as_bytes();
        let mut parts = 0;
        while let [first, rest @ ..] = bytes {
            parts += (*first == b'{') as usize;
            bytes = rest;
        }
        assert!(parts == N, "the pattern must have N parts");
        Self {
            kind,
            pattern,
            value: PhantomData,
        }
    }

    /// Returns the key with these parts.
    #[must_use]
    pub fn key(&self, parts: [&(dyn Display + Sync); N]) -> TypedKey<V> {
        self.key_from_stored(fill(self.pattern, &parts))
    }

    /// Returns a key from its stored text, as a listing has it.
    #[must_use]
    pub fn key_from_stored(&self, text: impl Into<String>) -> TypedKey<V> {
        TypedKey {
            kind: self.kind,
            text: text.into(),
            value: PhantomData,
        }
    }

    /// Selects the records whose keys begin with these parts.
    #[must_use]
    pub fn with_prefix<const M: usize>(
        &self,
        parts: [&(dyn Display + Sync); M],
    ) -> TypedKeyPrefix<V> {
        const { assert!(M < N, "a prefix must leave a part open") };
        TypedKeyPrefix {
            kind: self.kind,
            text: fill(self.pattern, &parts),
            value: PhantomData,
        }
    }

    /// Selects all these records.
    #[must_use]
    pub fn all(&self) -> TypedKeyPrefix<V> {
        self.with_prefix([])
    }
}

impl<V> TypedKey<V> {
    /// Returns the write that sets the record.
    ///
    /// # Panics
    /// If the value has no JSON form, which would be a mistake in its type.
    #[must_use]
    pub fn to_write(&self, value: &V) -> Write
    where
        V: Serialize,
    {
        Write {
            value: serde_json::to_string(value).expect("the types of records have a JSON form"),
            ..self.to_deletion()
        }
    }

    /// Returns the write that deletes the record.
    #[must_use]
    pub fn to_deletion(&self) -> Write {
        Write {
            kind: self.kind,
            key: self.text.clone(),
            value: String::new(),
        }
    }
}

/// Replaces the names in a pattern, and ends before the first one that has no part.
fn fill(pattern: &str, parts: &[&(dyn Display + Sync)]) -> String {
    let mut literals = pattern.split(['{', '}']).step_by(2);
    let first = literals.next().unwrap_or_default().to_owned();
    parts
        .iter()
        .zip(literals)
        .fold(first, |key, (part, literal)| {
            key + &part.to_string() + literal
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_parts_are_inserted_literally_and_a_prefix_ends_with_its_separator() {
        let answers = RecordType::<bool, 2>::new("kind", "~{contest}/{id}/answer");
        assert_eq!(answers.key([&"{id}", &7]).text, "~{id}/7/answer");
        assert_eq!(answers.with_prefix([&"cup"]).text, "~cup/");
        assert_eq!(answers.all().text, "~");
        assert_eq!(RecordType::<bool, 0>::new("kind", "").key([]).text, "");
    }
}
