//! Durations and sizes in configuration files, such as `250ms`, `30s`, `7d`, `256KiB`, `1MiB` or a
//! plain number of bytes.

use std::fmt;
use std::time::Duration;

use bytesize::ByteSize;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::times::parse_duration;

/// Values are printed in the largest unit that divides them, so that they read back exactly.
const TIME_UNITS: [(&str, u64); 5] = [
    ("d", 86_400_000),
    ("h", 3_600_000),
    ("m", 60_000),
    ("s", 1_000),
    ("ms", 1),
];
const SIZE_UNITS: [(&str, u64); 4] = [
    ("GiB", 1 << 30),
    ("MiB", 1 << 20),
    ("KiB", 1 << 10),
    ("B", 1),
];

/// A duration written as a number with a unit, millisecond resolution.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimeSpan(pub Duration);

impl TimeSpan {
    /// Creates a duration from milliseconds.
    pub const fn millis(millis: u64) -> Self {
        Self(Duration::from_millis(millis))
    }

    /// Creates a duration from seconds.
    pub const fn secs(secs: u64) -> Self {
        Self(Duration::from_secs(secs))
    }
}

impl fmt::Display for TimeSpan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = u64::try_from(self.0.as_millis()).unwrap_or(u64::MAX);
        write_exactly(f, millis, &TIME_UNITS)
    }
}

/// A size in bytes written as a number with or without a unit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Size(pub u64);

impl Size {
    /// Returns the size as a `usize`, saturating on overflow.
    pub fn bytes(self) -> usize {
        usize::try_from(self.0).unwrap_or(usize::MAX)
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_exactly(f, self.0, &SIZE_UNITS)
    }
}

fn write_exactly(f: &mut fmt::Formatter<'_>, value: u64, units: &[(&str, u64)]) -> fmt::Result {
    let (unit, factor) = units
        .iter()
        .find(|(_, factor)| value.max(1).is_multiple_of(*factor))
        .expect("the last factor is 1");
    write!(f, "{}{unit}", value / factor)
}

/// Parses a duration such as `250ms`. The unit is required, because there is no obvious default.
///
/// ```
/// use judging::units::{TimeSpan, parse_span};
///
/// assert_eq!(parse_span("2s"), Ok(TimeSpan::millis(2_000)));
/// assert!(parse_span("2").is_err());
/// ```
pub fn parse_span(text: &str) -> Result<TimeSpan, String> {
    parse_duration(text)
        .filter(|length| length.subsec_nanos().is_multiple_of(1_000_000))
        .map(TimeSpan)
        .ok_or_else(|| {
            format!("expected a duration such as 250ms, 30s, 5m, 12h or 7d, found {text:?}")
        })
}

/// Reads `256KiB` or `262144`. `256M` is refused, because other programs take it for `256MiB`.
pub fn parse_size(text: &str) -> Result<Size, String> {
    let is_clear = text.trim().ends_with('B') || text.trim().parse::<u64>().is_ok();
    match text.parse() {
        // The parser saturates on overflow.
        Ok(ByteSize(bytes)) if is_clear && bytes < u64::MAX => Ok(Size(bytes)),
        _ => Err(format!(
            "expected a size such as 4096, 256KiB or 1GiB, found {text:?}"
        )),
    }
}

impl Serialize for TimeSpan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for TimeSpan {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        parse_span(&text).map_err(de::Error::custom)
    }
}

impl Serialize for Size {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Size {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum NumberOrText {
            Number(u64),
            Text(String),
        }
        match NumberOrText::deserialize(deserializer) {
            Ok(NumberOrText::Number(bytes)) => Ok(Self(bytes)),
            Ok(NumberOrText::Text(text)) => parse_size(&text).map_err(de::Error::custom),
            Err(_) => Err(de::Error::custom(
                "expected a size such as 4096, 256KiB or 1GiB",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn printed_quantities_parse_back() {
        for text in ["0ms", "250ms", "30s", "5m", "12h", "7d"] {
            assert_eq!(
                parse_span(text).map(|span| span.to_string()),
                Ok(text.to_owned())
            );
        }
        for text in ["1B", "256KiB", "3MiB", "2GiB", "1001B"] {
            assert_eq!(
                parse_size(text).map(|size| size.to_string()),
                Ok(text.to_owned())
            );
        }
    }

    #[test]
    fn forms_of_the_manual_have_their_values() {
        for (text, millis) in [
            ("250ms", 250),
            ("30s", 30_000),
            ("5m", 300_000),
            ("12h", 43_200_000),
            ("7d", 604_800_000),
            ("1h30m", 5_400_000),
            ("1.5s", 1500),
            ("30 s", 30_000),
            ("36500d", 3_153_600_000_000),
        ] {
            assert_eq!(parse_span(text), Ok(TimeSpan::millis(millis)), "{text}");
        }
        for (text, bytes) in [
            ("4096", 4096),
            ("0B", 0),
            ("256KiB", 256 << 10),
            ("1MiB", 1 << 20),
            ("2 GiB", 2 << 30),
            ("1.5GiB", 3 << 29),
            ("12kB", 12_000),
            ("1MB", 1_000_000),
            ("1GB", 1_000_000_000),
        ] {
            assert_eq!(parse_size(text), Ok(Size(bytes)), "{text}");
        }
    }

    #[test]
    fn invalid_durations_and_sizes_are_refused() {
        for text in [
            "",
            "5",
            "s",
            "-1s",
            "500us",
            "99999999999999999999s",
            "6M",
            "1y",
        ] {
            assert!(parse_span(text).is_err(), "{text}");
        }
        for text in ["", "KiB", "-1", "1XB", "256M", "1.5", "99999999999GiB"] {
            assert!(parse_size(text).is_err(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn printed_durations_read_back_exactly(count in 0u64..7_000_000, unit in 0..TIME_UNITS.len(), extra in 0u64..2) {
            let span = TimeSpan::millis(count * TIME_UNITS[unit].1 + extra);
            prop_assert_eq!(parse_span(&span.to_string()), Ok(span));
        }

        #[test]
        fn printed_sizes_read_back_exactly(count in 0..u64::MAX, shift in 0..64) {
            let size = Size(count << shift);
            prop_assert_eq!(parse_size(&size.to_string()), Ok(size));
        }
    }
}
