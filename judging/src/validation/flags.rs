//! The flags of the default output validator.

use std::str::FromStr;

use bincode::{Decode, Encode};

use super::floats::parse_float;
use super::presets::ComparisonPreset;

/// How tokens are compared.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Flags {
    /// Letters must match in case too.
    pub case_sensitive: bool,
    /// White space must match byte for byte, at the beginning and the end too.
    pub space_change_sensitive: bool,
    /// Tokens must be on the same lines as in the answer. White space within a line and empty lines
    /// at the end do not matter. This is Gavel's extension to the format.
    pub line_sensitive: bool,
    /// The maximum `|s-a| / |a|`. If it is set, numeric tokens of the answer are compared as
    /// numbers.
    pub relative: Option<Tolerance>,
    /// The maximum `|s-a|`. If it is set, numeric tokens of the answer are compared as numbers.
    pub absolute: Option<Tolerance>,
    /// The comparison of another judge, which replaces that of tokens.
    pub preset: Option<ComparisonPreset>,
}

/// A tolerance, both as its original text and as a number.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Tolerance {
    pub(super) spelling: String,
    pub(super) value: f64,
}

impl Tolerance {
    /// Returns the nearest `f64`.
    #[must_use]
    pub fn value(&self) -> f64 {
        self.value
    }
}

impl FromStr for Tolerance {
    type Err = ();

    fn from_str(spelling: &str) -> Result<Self, ()> {
        match parse_float(spelling.as_bytes()) {
            Some(value) if value.is_finite() && !spelling.starts_with('-') => Ok(Self {
                spelling: spelling.to_owned(),
                value,
            }),
            _ => Err(()),
        }
    }
}

/// An error in the flags of the default output validator.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FlagError {
    /// An unknown flag.
    #[error("unknown flag {0:?}")]
    Unknown(String),
    /// A tolerance without its number.
    #[error("{0} needs a number after it")]
    MissingValue(String),
    /// A tolerance that is negative, infinite or not a number.
    #[error("{flag} must be a number of at least 0, found {value:?}")]
    InvalidValue {
        /// The flag.
        flag: String,
        /// The value after the flag.
        value: String,
    },
    /// A tolerance is given twice, or `float_tolerance` is combined with another tolerance.
    #[error("{0} is given although a tolerance of that kind is already set")]
    Conflict(String),
    /// The name after `comparison` is unknown, or its parameter is invalid.
    #[error("unknown comparison {0:?}")]
    UnknownComparison(String),
    /// `comparison` lacks its name or is combined with other flags.
    #[error("comparison needs one name after it, and cannot be combined with other flags")]
    ComparisonNotAlone,
}

impl Flags {
    /// Parses flags strictly, as 2025-09 asks: no tolerance twice, no `float_tolerance` beside
    /// another tolerance.
    ///
    /// # Errors
    /// [`FlagError`] naming the flag.
    pub fn parse<S: AsRef<str>>(args: &[S]) -> Result<Self, FlagError> {
        Self::read(args, false)
    }

    /// Parses flags for the legacy format, which does not forbid repetition. The last tolerance of
    /// each kind wins. A package's `validator_flags` and the flags of its groups are combined this
    /// way.
    ///
    /// # Errors
    /// [`FlagError`] naming the flag.
    pub fn parse_allowing_repeats<S: AsRef<str>>(args: &[S]) -> Result<Self, FlagError> {
        Self::read(args, true)
    }

    /// Returns whether numeric tokens of the answer are compared as numbers.
    #[must_use]
    pub fn compares_numbers(&self) -> bool {
        self.relative.is_some() || self.absolute.is_some()
    }

    fn read<S: AsRef<str>>(args: &[S], repeat: bool) -> Result<Self, FlagError> {
        let mut flags = Self::default();
        if let [flag, name] = args
            && flag.as_ref() == "comparison"
        {
            let unknown = || FlagError::UnknownComparison(name.as_ref().to_owned());
            let preset = ComparisonPreset::named(name.as_ref()).ok_or_else(unknown)?;
            return Ok(preset.to_equivalent_flags().unwrap_or(Self {
                preset: Some(preset),
                ..flags
            }));
        }
        let mut args = args.iter().map(AsRef::as_ref);
        while let Some(flag) = args.next() {
            let (relative, absolute) = match flag {
                "case_sensitive" => {
                    flags.case_sensitive = true;
                    continue;
                }
                "space_change_sensitive" => {
                    flags.space_change_sensitive = true;
                    continue;
                }
                "line_sensitive" => {
                    flags.line_sensitive = true;
                    continue;
                }
                "comparison" => return Err(FlagError::ComparisonNotAlone),
                "float_relative_tolerance" => (true, false),
                "float_absolute_tolerance" => (false, true),
                "float_tolerance" => (true, true),
                unknown => return Err(FlagError::Unknown(unknown.to_owned())),
            };
            let value = args
                .next()
                .ok_or_else(|| FlagError::MissingValue(flag.to_owned()))?;
            let tolerance: Tolerance = value.parse().map_err(|()| FlagError::InvalidValue {
                flag: flag.to_owned(),
                value: value.to_owned(),
            })?;
            let taken =
                (relative && flags.relative.is_some()) || (absolute && flags.absolute.is_some());
            if taken && !repeat {
                return Err(FlagError::Conflict(flag.to_owned()));
            }
            if relative {
                flags.relative = Some(tolerance.clone());
            }
            if absolute {
                flags.absolute = Some(tolerance);
            }
        }
        Ok(flags)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Flags, FlagError> {
        Flags::parse(&text.split_whitespace().collect::<Vec<_>>())
    }

    fn check(text: &str, relative: Option<f64>, absolute: Option<f64>) {
        let flags = parse(text).unwrap();
        assert_eq!(flags.relative.map(|t| t.value), relative, "{text}");
        assert_eq!(flags.absolute.map(|t| t.value), absolute, "{text}");
    }

    #[test]
    fn tolerances_are_read() {
        check("", None, None);
        check("float_tolerance 1e-6", Some(1e-6), Some(1e-6));
        check("float_relative_tolerance .5", Some(0.5), None);
        check("float_absolute_tolerance 0", None, Some(0.0));
        check(
            "float_absolute_tolerance 1. float_relative_tolerance 2E+1",
            Some(20.0),
            Some(1.0),
        );
        assert!(parse("case_sensitive space_change_sensitive case_sensitive").is_ok());
    }

    #[test]
    fn wrong_flags_are_named() {
        let invalid = |flag: &str, value: &str| FlagError::InvalidValue {
            flag: flag.to_owned(),
            value: value.to_owned(),
        };
        for (text, expected) in [
            (
                "Case_Sensitive",
                FlagError::Unknown("Case_Sensitive".to_owned()),
            ),
            ("1e-6", FlagError::Unknown("1e-6".to_owned())),
            (
                "float_tolerance",
                FlagError::MissingValue("float_tolerance".to_owned()),
            ),
            ("float_tolerance x", invalid("float_tolerance", "x")),
            ("float_tolerance -1", invalid("float_tolerance", "-1")),
            ("float_tolerance inf", invalid("float_tolerance", "inf")),
            ("float_tolerance 1e999", invalid("float_tolerance", "1e999")),
            (
                "float_tolerance 1 float_tolerance 1",
                FlagError::Conflict("float_tolerance".to_owned()),
            ),
            (
                "float_tolerance 1 float_absolute_tolerance 1",
                FlagError::Conflict("float_absolute_tolerance".to_owned()),
            ),
            (
                "float_relative_tolerance 1 float_tolerance 1",
                FlagError::Conflict("float_tolerance".to_owned()),
            ),
        ] {
            assert_eq!(parse(text), Err(expected), "{text}");
        }
    }

    #[test]
    fn last_repeated_flag_wins_in_the_legacy_format() {
        let flags = Flags::parse_allowing_repeats(&[
            "float_tolerance",
            "1e-6",
            "float_absolute_tolerance",
            "1e-4",
        ])
        .unwrap();
        assert_eq!(flags.relative.unwrap().value, 1e-6);
        assert_eq!(flags.absolute.unwrap().value, 1e-4);
    }
}
