//! Parses messages as a stream stores them: as AMQP 1.0 sections, whichever protocol published
//! them. The intake gets some bodies in that form too. Parsing is done in place.
//!
//! **Invariant**: no message can crash the parser, however deeply its values are nested. Judgehosts
//! may publish messages, and they run untrusted programs.

use std::iter;

/// Descriptors of the relevant sections (AMQP 1.0, section 3.2).
const ANNOTATIONS: i64 = 0x72;
const PROPERTIES: i64 = 0x73;
const APPLICATION_PROPERTIES: i64 = 0x74;
const DATA: i64 = 0x75;
const VALUE: i64 = 0x77;

/// A stream message with its offset.
pub(crate) struct Stored {
    pub(crate) offset: u64,
    pub(super) sections: Vec<u8>,
}

/// An AMQP 1.0 value, limited to the types that are needed here.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Value<'a> {
    Text(&'a str),
    Number(i64),
    Bytes(&'a [u8]),
    /// The encoded elements of a list, or the alternating keys and values of a map.
    Several(&'a [u8]),
    Other,
}

impl Stored {
    /// Returns the message body.
    pub(crate) fn body(&self) -> &[u8] {
        match self.section(DATA) {
            Some(Value::Bytes(body)) => body,
            _ => &[],
        }
    }

    /// Returns the message id if it is a string.
    pub(crate) fn id(&self) -> Option<&str> {
        match self.section(PROPERTIES)? {
            Value::Several(values) => text(Input(values).value()?),
            _ => None,
        }
    }

    /// Returns the message type.
    pub(crate) fn kind(&self) -> Option<&str> {
        self.word("x-basic-type")
    }

    /// Returns the routing key, which only the broker can set.
    pub(crate) fn key(&self) -> Option<&str> {
        let mut found = self.named(ANNOTATIONS, "x-routing-key");
        let key = text(found.next()?);
        key.filter(|_| found.next().is_none())
    }

    /// Returns a string header.
    pub(crate) fn word(&self, name: &str) -> Option<&str> {
        text(self.header(name)?)
    }

    /// Returns an integer header.
    pub(crate) fn number(&self, name: &str) -> Option<i64> {
        match self.header(name)? {
            Value::Number(number) => Some(number),
            _ => None,
        }
    }

    /// The broker stores headers, and properties that AMQP 1.0 lacks, in either of two sections.
    /// Which one depends on the name and on the broker's version.
    fn header(&self, name: &str) -> Option<Value<'_>> {
        let mut found = self.named(ANNOTATIONS, name);
        let mut others = self.named(APPLICATION_PROPERTIES, name);
        found.next().or_else(|| others.next())
    }

    fn named(&self, section: i64, name: &str) -> impl Iterator<Item = Value<'_>> {
        let mut map = match self.section(section) {
            Some(Value::Several(values)) => Input(values),
            _ => Input(&[]),
        };
        let pairs = iter::from_fn(move || Some((map.value()?, map.value()?)));
        pairs.filter_map(move |(key, value)| (key == Value::Text(name)).then_some(value))
    }

    fn section(&self, wanted: i64) -> Option<Value<'_>> {
        first_section(&self.sections, wanted)
    }
}

/// Returns the content of an `amqp-value` section, if it is a string or a binary.
pub(crate) fn value_body(sections: &[u8]) -> Option<&[u8]> {
    match first_section(sections, VALUE)? {
        Value::Text(text) => Some(text.as_bytes()),
        Value::Bytes(bytes) => Some(bytes),
        _ => None,
    }
}

/// Returns the first section of a kind. The broker's section precedes any that a publisher has
/// forged.
fn first_section(sections: &[u8], wanted: i64) -> Option<Value<'_>> {
    let mut input = Input(sections);
    loop {
        let (kind, value) = input.described()?;
        if kind == Value::Number(wanted) {
            return Some(value);
        }
    }
}

fn text(value: Value<'_>) -> Option<&str> {
    match value {
        Value::Text(text) => Some(text),
        _ => None,
    }
}

/// The unread part of a sequence of encoded values.
struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn take(&mut self, bytes: usize) -> Option<&'a [u8]> {
        let (taken, left) = self.0.split_at_checked(bytes)?;
        self.0 = left;
        Some(taken)
    }

    fn byte(&mut self) -> Option<u8> {
        self.take(1).map(|byte| byte[0])
    }

    fn size(&mut self, bytes: usize) -> Option<usize> {
        usize::try_from(unsigned(self.take(bytes)?)).ok()
    }

    /// Reads a descriptor and its value.
    fn described(&mut self) -> Option<(Value<'a>, Value<'a>)> {
        match self.byte()? {
            0 => Some((self.value()?, self.value()?)),
            _ => None,
        }
    }

    /// Reads the next value and skips its descriptors.
    fn value(&mut self) -> Option<Value<'a>> {
        // A descriptor precedes its value, and both can have descriptors of their own.
        let mut remaining = 1_usize;
        loop {
            match self.byte()? {
                0 => remaining += 1,
                code => {
                    let value = self.plain(code)?;
                    remaining -= 1;
                    if remaining == 0 {
                        return Some(value);
                    }
                }
            }
        }
    }

    /// The upper four bits of the format code determine the length.
    fn plain(&mut self, code: u8) -> Option<Value<'a>> {
        let bytes = match code >> 4 {
            0x4 => 0,
            0x5 => 1,
            0x6 => 2,
            0x7 => 4,
            0x8 => 8,
            0x9 => 16,
            0xa | 0xc | 0xe => self.size(1)?,
            0xb | 0xd | 0xf => self.size(4)?,
            _ => return None,
        };
        let content = self.take(bytes)?;
        Some(match code {
            0xa1 | 0xa3 | 0xb1 | 0xb3 => Value::Text(std::str::from_utf8(content).ok()?),
            0xa0 | 0xb0 => Value::Bytes(content),
            0xc0 | 0xc1 => Value::Several(content.get(1..)?),
            0xd0 | 0xd1 => Value::Several(content.get(4..)?),
            // Signed.
            0x51 | 0x54 | 0x55 | 0x61 | 0x71 | 0x81 => {
                let unused = 64 - 8 * bytes;
                Value::Number((unsigned(content) << unused).cast_signed() >> unused)
            }
            // Unsigned.
            0x43 | 0x44 | 0x50 | 0x52 | 0x53 | 0x60 | 0x70 | 0x80 => {
                Value::Number(i64::try_from(unsigned(content)).ok()?)
            }
            _ => Value::Other,
        })
    }
}

fn unsigned(bytes: &[u8]) -> u64 {
    let bytes = bytes.iter();
    bytes.fold(0, |number, byte| (number << 8) | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn stored(sections: &[u8]) -> Stored {
        let sections = sections.to_vec();
        Stored {
            offset: 7,
            sections,
        }
    }

    /// Annotations, properties with an id, and a body, in the short and the long forms.
    const MESSAGE: &[u8] = b"\x00\x53\x72\xc1\x35\x06\
        \xa3\x0dx-routing-key\xa1\x09ev.judged\
        \xa3\x0ax-gavel-at\x81\x00\x00\x01\x8b\xcf\xe5\x68\x00\
        \xa3\x01n\x55\xff\
        \x00\x53\x73\xc0\x06\x01\xa1\x03v-1\
        \x00\x80\x00\x00\x00\x00\x00\x00\x00\x74\xd1\x00\x00\x00\x18\x00\x00\x00\x02\
        \xa1\x0cx-basic-type\xa1\x04kind\
        \x00\x53\x75\xb0\x00\x00\x00\x02{}";

    #[test]
    fn key_type_id_headers_and_body_are_read_from_a_stored_message() {
        let message = stored(MESSAGE);
        assert_eq!(message.key(), Some("ev.judged"));
        assert_eq!(message.kind(), Some("kind"));
        assert_eq!(message.id(), Some("v-1"));
        assert_eq!(message.number("x-gavel-at"), Some(1_700_000_000_000));
        assert_eq!(message.number("n"), Some(-1));
        assert_eq!(message.word("n"), None);
        assert_eq!(message.word("x-other"), None);
        assert_eq!(message.body(), b"{}");
    }

    /// If a body claims to be AMQP 1.0, newer brokers store it as additional sections.
    #[test]
    fn publisher_cannot_forge_the_routing_key_annotation() {
        let other = b"\x00\x53\x72\xc1\x18\x02\xa3\x0dx-routing-key\xa1\x06job.c1";
        let before = [other, MESSAGE].concat();
        let after = [MESSAGE, other].concat();
        assert_eq!(stored(&after).key(), Some("ev.judged"));
        assert_eq!(stored(&before).key(), Some("job.c1"));
        let twice = b"\x00\x53\x72\xc1\x2b\x04\xa3\x0dx-routing-key\xa1\x04ev.a\xa3\x0dx-routing-key\xa1\x04ev.b";
        assert_eq!(stored(twice).key(), None);
    }

    #[test]
    fn deeply_nested_values_do_not_overflow_the_stack() {
        let mut deep = vec![0; 1 << 20];
        deep.extend([0x40; 8]);
        assert_eq!(stored(&deep).body(), b"");
        assert_eq!(stored(&[&b"\x00\x53\x72"[..], &deep].concat()).key(), None);
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_never_panic_the_accessors(bytes in prop::collection::vec(any::<u8>(), 0..60), cut in 0..MESSAGE.len()) {
            let mixed = [&MESSAGE[..cut], &bytes].concat();
            for message in [stored(&bytes), stored(&mixed)] {
                let _ = (message.key(), message.id(), message.kind(), message.number("n"), message.body().len());
                let _ = value_body(&message.sections);
            }
        }
    }
}
