//! Parses JSON from clients with bounded memory.
//!
//! A [`Value`] takes up to 100 times the size of its text: the seven bytes `{"":0},` allocate a
//! B-tree node of 640 bytes. The parser here adds up this overhead while it builds the value, and
//! stops at a limit.
//!
//! **Invariant:** besides the bytes of its strings, a value takes at most
//! [`BASE_MEMORY_OVERHEAD_BYTES`] plus twice the size of the document.

mod compact;

use std::fmt;

use serde::de::{self, DeserializeOwned, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

use self::compact::Compact;
use crate::text::strip_bom;

/// The overhead that a document of any size may have. The largest valid run, with 1000 files and
/// 7000 arguments, needs two thirds of it.
pub const BASE_MEMORY_OVERHEAD_BYTES: usize = 2 << 20;
/// The same for the strings of all items of a batch: 500 short arguments for each of 1000 runs.
const BATCH_ALLOWANCE: usize = 16 << 20;
/// Further overhead for each byte of the document.
const RATIO: usize = 2;

/// A node of the B-tree of an object. A node that was split has five entries.
const NODE_BYTES: usize = 640;
const NODE_ENTRIES: usize = 5;
/// An element of an array, whose capacity doubles from four elements on.
const ELEMENT_BYTES: usize = 2 * size_of::<Value>();
/// What the allocator adds to a short string.
const PADDING_BYTES: usize = 16;
/// A string that has been moved from a value into a list or a struct.
const STRING_BYTES: usize = 32;
/// How many characters of a string an error of [`from_value`] quotes.
const QUOTED: usize = 256;

/// Why a document is refused.
#[derive(Debug, thiserror::Error)]
pub enum JsonError {
    /// It is not JSON.
    #[error(transparent)]
    Malformed(serde_json::Error),
    /// Its values would take too much memory.
    #[error("it has too many JSON values for its size")]
    TooManyValues,
}

/// The result of parsing.
#[derive(Debug)]
pub struct Parsed<T> {
    /// What the document holds.
    pub value: T,
    /// An estimate of the memory that `value` takes besides the bytes of its strings.
    pub overhead_bytes: usize,
}

/// Parses a document, which may begin with a byte order mark.
///
/// # Errors
/// [`JsonError`].
pub fn parse(text: &[u8]) -> Result<Value, JsonError> {
    Ok(parse_bounded(text, BASE_MEMORY_OVERHEAD_BYTES)?.value)
}

/// Parses a document with another allowance than [`BASE_MEMORY_OVERHEAD_BYTES`].
///
/// # Errors
/// [`JsonError`].
pub fn parse_bounded(text: &[u8], allowance: usize) -> Result<Parsed<Value>, JsonError> {
    parse_with_raw_values(text, allowance, &[])
}

/// Like [`parse_bounded`], but a value under one of `keys` becomes a string with its JSON text,
/// unless it is null. It can then have any number of items.
///
/// # Errors
/// [`JsonError`].
pub fn parse_with_raw_values(
    text: &[u8],
    allowance: usize,
    keys: &'static [&'static str],
) -> Result<Parsed<Value>, JsonError> {
    let mut meter = Meter {
        text_keys: keys,
        ..Meter::new(text, allowance)
    };
    Ok(Parsed {
        value: meter.parse(text, Place::Inside)?,
        // A number such as 1e15 grows when it is written out.
        overhead_bytes: meter.used + meter.text_bytes.saturating_sub(text.len()),
    })
}

/// Parses `{"items": [...]}` and converts each item with `read` before it parses the next, so that
/// only one item is a [`Value`] at a time. Stops after `most + 1` items. A document of another
/// shape has no items.
///
/// # Errors
/// [`JsonError`].
pub fn parse_batch<T>(
    text: &[u8],
    max: usize,
    read: impl Fn(Value) -> T,
) -> Result<Parsed<Vec<T>>, JsonError> {
    let mut meter = Meter::new(text, BASE_MEMORY_OVERHEAD_BYTES);
    let mut items = Vec::new();
    let mut take = |index, item| {
        // If the key is given twice, the last list counts.
        items.truncate(index);
        items.push(read(item));
        items.len() <= max
    };
    let outcome = meter.parse(text, Place::Batch(&mut take));
    if items.len() <= max {
        outcome?;
    }
    Ok(Parsed {
        value: items,
        overhead_bytes: meter.strings * STRING_BYTES,
    })
}

/// Returns the path, such as `files[0].name`, at which a short document lacks the shape of `T`.
#[must_use]
pub fn path_of_error<T: DeserializeOwned>(text: &[u8]) -> Option<String> {
    let mut parser = serde_json::Deserializer::from_slice(text);
    let error = serde_path_to_error::deserialize::<_, T>(&mut parser).err()?;
    Some(error.path().to_string())
}

/// [`serde_json::from_value`] with short errors. An error of serde quotes a misplaced string in
/// full and escaped, which takes up to six times its size.
///
/// # Errors
/// When the value does not have the shape of `T`.
pub fn from_value<T: DeserializeOwned>(value: Value) -> Result<T, serde_json::Error> {
    from_value_with_path(value).map_err(|it| it.1)
}

/// Like [`from_value`].
///
/// # Errors
/// The path of the wrong field, and the reason.
pub fn from_value_with_path<T: DeserializeOwned>(
    value: Value,
) -> Result<T, (String, serde_json::Error)> {
    let read = |value: Value| {
        serde_path_to_error::deserialize::<_, T>(value)
            .map_err(|error| (error.path().to_string(), error.into_inner()))
    };
    if has_long_string(&value) {
        read(with_short_strings(&value))?;
    }
    read(value)
}

fn has_long_string(value: &Value) -> bool {
    match value {
        Value::String(text) => text.len() > QUOTED,
        Value::Array(all) => all.iter().any(has_long_string),
        Value::Object(all) => all
            .iter()
            .any(|(key, value)| key.len() > QUOTED || has_long_string(value)),
        _ => false,
    }
}

fn with_short_strings(value: &Value) -> Value {
    let short = |text: &str| format!("{text:.QUOTED$}");
    match value {
        Value::String(text) => short(text).into(),
        Value::Array(all) => all.iter().map(with_short_strings).collect(),
        Value::Object(all) => all
            .iter()
            .map(|(key, value)| (short(key), with_short_strings(value)))
            .collect(),
        other => other.clone(),
    }
}

/// Adds up the overhead of one document.
struct Meter {
    used: usize,
    limit: usize,
    /// Strings so far, without keys, and how many a batch may have.
    strings: usize,
    max_strings: usize,
    is_exceeded: bool,
    /// The keys whose values stay text, and the size of those texts.
    text_keys: &'static [&'static str],
    text_bytes: usize,
}

impl Meter {
    fn new(text: &[u8], allowance: usize) -> Self {
        Self {
            used: 0,
            limit: allowance.saturating_add(RATIO * text.len()),
            strings: 0,
            max_strings: (BATCH_ALLOWANCE + RATIO * text.len()) / STRING_BYTES,
            is_exceeded: false,
            text_keys: &[],
            text_bytes: 0,
        }
    }

    fn parse(&mut self, text: &[u8], place: Place<'_>) -> Result<Value, JsonError> {
        let mut parser = serde_json::Deserializer::from_slice(strip_bom(text));
        let value = Builder { meter: self, place }.deserialize(&mut parser);
        let whole = value.and_then(|value| parser.end().map(|()| value));
        whole.map_err(|error| match self.is_exceeded {
            true => JsonError::TooManyValues,
            false => JsonError::Malformed(error),
        })
    }

    fn add<E: de::Error>(&mut self, bytes: usize) -> Result<(), E> {
        self.used += bytes;
        self.is_exceeded = self.used > self.limit || self.strings > self.max_strings;
        match self.is_exceeded {
            true => Err(E::custom("too many values")),
            false => Ok(()),
        }
    }
}

/// Takes an item of a batch with its index, and returns whether parsing should go on.
type TakeItem<'a> = &'a mut dyn FnMut(usize, Value) -> bool;

/// Where a value is in its document.
enum Place<'a> {
    /// At the top of a batch.
    Batch(TakeItem<'a>),
    /// Under the key `items` of a batch.
    Items(TakeItem<'a>),
    /// Anywhere else.
    Inside,
}

/// Builds one value.
struct Builder<'m, 'p> {
    meter: &'m mut Meter,
    place: Place<'p>,
}

impl<'m> Builder<'m, '_> {
    fn inside(meter: &'m mut Meter) -> Self {
        let place = Place::Inside;
        Self { meter, place }
    }
}

impl<'de> DeserializeSeed<'de> for Builder<'_, '_> {
    type Value = Value;

    fn deserialize<D: de::Deserializer<'de>>(self, parser: D) -> Result<Value, D::Error> {
        parser.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Builder<'_, '_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, flag: bool) -> Result<Value, E> {
        Ok(flag.into())
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Value, E> {
        self.meter.strings += 1;
        self.meter.add(PADDING_BYTES)?;
        Ok(text.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Value, A::Error> {
        let Self { meter, place } = self;
        if let Place::Items(take) = place {
            let before = meter.used;
            let mut index = 0;
            while let Some(item) = list.next_element_seed(Builder::inside(meter))? {
                if !take(index, item) {
                    return Err(de::Error::custom("too many items"));
                }
                (meter.used, index) = (before, index + 1);
            }
            return Ok(Value::Null);
        }
        let mut all = Vec::new();
        while let Some(element) = list.next_element_seed(Builder::inside(meter))? {
            meter.add(ELEMENT_BYTES * if all.is_empty() { 2 } else { 1 })?;
            all.push(element);
        }
        Ok(Value::Array(all))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let Self { meter, mut place } = self;
        let mut all = Map::new();
        let mut count = 0;
        while let Some(key) = entries.next_key::<String>()? {
            let needs_node = count % NODE_ENTRIES == 0;
            meter.add(PADDING_BYTES + if needs_node { NODE_BYTES } else { 0 })?;
            let place = match &mut place {
                Place::Batch(take) if key == "items" => Place::Items(&mut **take),
                _ => Place::Inside,
            };
            let value = if meter.text_keys.contains(&key.as_str()) {
                let mut text = Vec::new();
                entries.next_value_seed(Compact(&mut text))?;
                text.shrink_to_fit();
                meter.text_bytes += text.len();
                let text = String::from_utf8(text).map_err(de::Error::custom)?;
                Some(text).filter(|it| it != "null").into()
            } else {
                entries.next_value_seed(Builder { meter, place })?
            };
            all.insert(key, value);
            count += 1;
        }
        Ok(Value::Object(all))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use serde_json::json;

    use super::*;

    fn list(element: &str, count: usize) -> String {
        format!("[{}]", vec![element; count].join(","))
    }

    fn run(files: usize, args: usize) -> String {
        let files = list(r#"{"name":"a","content":""}"#, files);
        format!(r#"{{"files":{files},"args":{}}}"#, list(r#""""#, args))
    }

    fn batch(item: &str, count: usize) -> Result<Vec<()>, JsonError> {
        let text = format!(r#"{{"items":{}}}"#, list(item, count));
        parse_batch(text.as_bytes(), 1000, drop).map(|parsed| parsed.value)
    }

    #[test]
    fn many_small_values_are_refused_in_every_shape() {
        let keys = Vec::from_iter((0..100_000).map(|key| format!(r#""{key}":0"#)));
        let nested = "[".repeat(100) + &"]".repeat(100);
        let lists = [r#"{"":0}"#, "0", "[]", "[0]", "{}", r#""""#, "null"];
        let others = [format!("{{{}}}", keys.join(",")), list(&nested, 1000)];
        for text in lists.map(|it| list(it, 100_000)).iter().chain(&others) {
            let outcome = parse(text.as_bytes());
            assert!(
                matches!(outcome, Err(JsonError::TooManyValues)),
                "{text:.20}"
            );
            assert_matches!(batch(text, 1), Err(JsonError::TooManyValues));
        }
    }

    #[test]
    fn the_largest_valid_requests_are_parsed() {
        assert!(parse(run(1000, 7281).as_bytes()).is_ok());
        assert_eq!(batch(&run(100, 100), 1000).unwrap().len(), 1000);
    }

    #[test]
    fn strings_of_all_batch_items_count_towards_one_limit() {
        let outcome = batch(&run(0, 1000), 1000);
        assert_matches!(outcome, Err(JsonError::TooManyValues));
    }

    #[test]
    fn a_batch_ends_after_one_item_too_many() {
        assert_eq!(batch("0", 100_000).unwrap().len(), 1001);
    }

    #[test]
    fn only_the_top_level_items_key_is_parsed_as_the_batch() {
        let items = |text: &str| parse_batch(text.as_bytes(), 9, |it| it).map(|it| it.value);
        let nested = items(r#"{"a":{"items":[1]},"items":[{"items":[2]},3]}"#);
        assert_eq!(nested.unwrap(), [json!({"items": [2]}), json!(3)]);
        assert_eq!(items(r#"{"items":[1,2],"items":[3]}"#).unwrap(), [3]);
        for other in ["[1]", r#"{"items":{"items":[1]}}"#, "null"] {
            assert!(items(other).unwrap().is_empty(), "{other}");
        }
        assert!(items(r#"{"items":[1]} x"#).is_err());
    }

    #[test]
    fn an_error_quotes_little_of_a_long_string() {
        let long = "\u{7f}".repeat(100_000);
        let error = from_value::<Vec<u64>>(json!([long])).unwrap_err();
        assert!(error.to_string().len() < 2000);
        assert_eq!(from_value::<[String; 1]>(json!([long])).unwrap(), [long]);
    }

    #[test]
    fn a_value_that_stays_text_has_no_overhead() {
        let value = json!([vec![7; 100_000], [], {}, {"a": "\né", "b": [null, true, -2.5]}]);
        let text = format!("{:#}", json!([{"args": value}, {"args": null}]));
        let parsed = parse_with_raw_values(text.as_bytes(), 0, &["args"]).unwrap();
        assert_eq!(
            parsed.value,
            json!([{"args": value.to_string()}, {"args": null}])
        );
        assert!(parsed.overhead_bytes < 2000);
    }

    proptest::proptest! {
        #[test]
        fn small_documents_parse_as_with_serde_json(
            text in r#"(\[|\]|\{"a":|,"b":|\}|,|-1|2\.5|"\\n"|null|true| ){0,8}"#
        ) {
            let ours = parse(text.as_bytes()).map_err(|error| error.to_string());
            let theirs = serde_json::from_str::<Value>(&text).map_err(|error| error.to_string());
            proptest::prop_assert_eq!(ours, theirs);
        }
    }
}
