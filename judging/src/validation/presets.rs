//! The built-in comparisons of other judges, which the flag `comparison NAME` selects.

mod dmoj;
mod testlib;
#[cfg(test)]
mod tests;
mod text;

use std::fmt;

use bincode::{Decode, Encode};

use self::testlib::Rule;
use self::text::{Mismatch, in_any_order, lines, pairwise, trim_end, words};
use super::{Comparison, Flags, compare};
use crate::checkers::CheckerResult;
use crate::validators::Decision;

/// A built-in comparison of another judge.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ComparisonPreset {
    /// Equal bytes, as DMOJ's `identical`.
    Identical,
    /// The default of CMS: equal words on each line.
    Cms,
    /// The default of Hydro: equal lines, apart from white space at their ends.
    Hydro,
    /// Hydro's `strict`: equal lines, apart from carriage returns at their ends.
    HydroStrict,
    /// DMOJ's `standard`.
    Dmoj,
    /// DMOJ's `easy`.
    DmojEasy,
    /// DMOJ's `floats`, `floatsabs` and `floatsrel`.
    DmojFloats {
        /// The tolerance is 10 to the power of minus this.
        precision: i32,
        /// Which error is measured.
        error: ToleranceKind,
    },
    /// DMOJ's `rstripped`.
    DmojRstripped {
        /// `filter_new_line`.
        skips_empty_lines: bool,
    },
    /// DMOJ's `sorted`, split on lines.
    DmojSorted,
    /// DMOJ's `unordered`, which is `sorted` split on white space.
    DmojUnordered,
    /// DMOJ's `linecount`.
    DmojLinecount,
    /// DMOJ's `linematches`.
    DmojLinematches {
        /// `point_distribution`.
        weights: Vec<u32>,
        /// `filler_lines_required`.
        needs_all_lines: bool,
    },
    /// One of the checkers that come with testlib.
    Testlib(StandardChecker),
}

/// The error of a number that has to be within the tolerance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ToleranceKind {
    /// The absolute or the relative one.
    Either,
    /// The absolute one.
    Absolute,
    /// The relative one.
    Relative,
}

/// The name of a checker that comes with testlib.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct StandardChecker(String);

impl StandardChecker {
    /// Finds a checker such as `ncmp`.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Rule::of(name).map(|_| Self(name.to_owned()))
    }
}

impl ComparisonPreset {
    /// Judges an output. The message reveals the answer, so it is only for staff.
    #[must_use]
    pub fn judge(&self, output: &[u8], answer: &[u8]) -> CheckerResult {
        match self.earned(output, answer) {
            Ok(part) if part < 1.0 => CheckerResult::fraction(part, "not all lines are right"),
            Ok(part) => CheckerResult::fraction(part, ""),
            Err(Mismatch::Output(message)) => CheckerResult::fraction(0.0, &message),
            Err(Mismatch::Answer(reason)) => CheckerResult {
                decision: Decision::JudgeError(format!(
                    "the answer does not suit the comparison {self}: {reason}"
                )),
                points: None,
                message: String::new(),
            },
        }
    }

    /// Returns ordinary flags with the same meaning, if there are any. They need less memory.
    #[must_use]
    pub fn to_equivalent_flags(&self) -> Option<Flags> {
        matches!(self, Self::Identical | Self::Cms).then(|| Flags {
            case_sensitive: true,
            space_change_sensitive: *self == Self::Identical,
            line_sensitive: *self == Self::Cms,
            ..Flags::default()
        })
    }

    /// Returns the fraction of the score that an output earns.
    fn earned(&self, output: &[u8], answer: &[u8]) -> Result<f64, Mismatch> {
        match self {
            Self::Identical | Self::Cms => {
                match compare(
                    output,
                    answer,
                    &self.to_equivalent_flags().unwrap_or_default(),
                ) {
                    Comparison::Accepted => Ok(()),
                    Comparison::Rejected(it) => Err(Mismatch::Output(it.to_string())),
                }
            }
            Self::Hydro => {
                let is_blank = |it| b" \t\r\n".contains(&it);
                let [output, answer] = [output, answer].map(|it| lines(trim_end(it, is_blank)));
                pairwise("line", output, answer, |a, b| {
                    trim_end(a, is_blank) == trim_end(b, is_blank)
                })
            }
            Self::HydroStrict => pairwise("line", lines(output), lines(answer), |a, b| {
                trim_end(a, |it| it == b'\r') == trim_end(b, |it| it == b'\r')
            }),
            Self::Dmoj => dmoj::standard(output, answer),
            Self::DmojEasy => dmoj::easy(output, answer),
            Self::DmojFloats { precision, error } => {
                dmoj::floats(output, answer, *precision, *error)
            }
            Self::DmojRstripped { skips_empty_lines } => {
                dmoj::rstripped(output, answer, *skips_empty_lines)
            }
            Self::DmojSorted => dmoj::sorted(output, answer),
            Self::DmojUnordered => in_any_order("word", words(output), words(answer)),
            Self::DmojLinecount => return dmoj::linecount(output, answer),
            Self::DmojLinematches {
                weights,
                needs_all_lines,
            } => return dmoj::linematches(output, answer, weights, *needs_all_lines),
            Self::Testlib(StandardChecker(name)) => match Rule::of(name) {
                Some(rule) => rule.compare(output, answer),
                None => Err(Mismatch::Answer("there is no such checker".to_owned())),
            },
        }?;
        Ok(1.0)
    }

    /// Returns the flags of the default output validator that select it.
    #[must_use]
    pub fn to_validator_args(&self) -> Vec<String> {
        vec!["comparison".to_owned(), self.to_string()]
    }

    /// Parses a name with its parameter, such as `dmoj-floats:6`.
    #[must_use]
    pub fn named(text: &str) -> Option<Self> {
        if let Some(name) = text.strip_prefix("testlib-") {
            return StandardChecker::named(name).map(Self::Testlib);
        }
        let Some((name, parameter)) = text.split_once(':') else {
            let plain = [
                Self::Identical,
                Self::Cms,
                Self::Hydro,
                Self::HydroStrict,
                Self::Dmoj,
                Self::DmojEasy,
                Self::DmojSorted,
                Self::DmojUnordered,
                Self::DmojLinecount,
            ];
            let stripped =
                [false, true].map(|skips_empty_lines| Self::DmojRstripped { skips_empty_lines });
            return plain
                .into_iter()
                .chain(stripped)
                .find(|it| it.to_string() == text);
        };
        let floats = |error| {
            let precision = parameter
                .parse()
                .ok()
                .filter(|it| (-300..=300).contains(it))?;
            Some(Self::DmojFloats { precision, error })
        };
        let matches = |needs_all_lines| {
            let weights = parameter.split(',').map(|it| it.parse().ok());
            let weights: Vec<u32> = weights.collect::<Option<_>>()?;
            let has_points = weights.iter().any(|it| *it > 0);
            has_points.then_some(Self::DmojLinematches {
                weights,
                needs_all_lines,
            })
        };
        match name {
            "dmoj-floats" => floats(ToleranceKind::Either),
            "dmoj-floatsabs" => floats(ToleranceKind::Absolute),
            "dmoj-floatsrel" => floats(ToleranceKind::Relative),
            "dmoj-linematches" => matches(true),
            "dmoj-linematches-any-length" => matches(false),
            _ => None,
        }
    }
}

impl fmt::Display for ComparisonPreset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match self {
            Self::Identical => "identical",
            Self::Cms => "cms",
            Self::Hydro => "hydro",
            Self::HydroStrict => "hydro-strict",
            Self::Dmoj => "dmoj",
            Self::DmojEasy => "dmoj-easy",
            Self::DmojSorted => "dmoj-sorted",
            Self::DmojUnordered => "dmoj-unordered",
            Self::DmojLinecount => "dmoj-linecount",
            Self::DmojRstripped { skips_empty_lines } => match skips_empty_lines {
                true => "dmoj-rstripped-nonempty",
                false => "dmoj-rstripped",
            },
            Self::DmojFloats { precision, error } => {
                let suffix = match error {
                    ToleranceKind::Either => "",
                    ToleranceKind::Absolute => "abs",
                    ToleranceKind::Relative => "rel",
                };
                return write!(f, "dmoj-floats{suffix}:{precision}");
            }
            Self::DmojLinematches {
                weights,
                needs_all_lines,
            } => {
                let suffix = if *needs_all_lines { "" } else { "-any-length" };
                let weights = Vec::from_iter(weights.iter().map(u32::to_string)).join(",");
                return write!(f, "dmoj-linematches{suffix}:{weights}");
            }
            Self::Testlib(StandardChecker(name)) => return write!(f, "testlib-{name}"),
        };
        f.write_str(name)
    }
}
