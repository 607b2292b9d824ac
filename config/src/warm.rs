//! Settings of precompiled preambles and spare compilers.

use serde::{Deserialize, Serialize};

use super::check::Found;
use super::units::{Size, TimeSpan};

/// What a judgehost keeps ready for the next compilations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Warm {
    /// Disk space for precompiled C++ preambles. 0: disabled.
    pub preamble_cache: Size,
    /// Maximum number of Java and Kotlin compilers that wait for a source, up to 256. 0: disabled.
    pub spare_compilers: usize,
    /// A preamble or spare compiler is released after this time without use, from 1s to 1d.
    pub idle_timeout: TimeSpan,
}

impl Default for Warm {
    fn default() -> Self {
        Self {
            preamble_cache: Size(2 << 30),
            spare_compilers: 4,
            idle_timeout: TimeSpan::secs(900),
        }
    }
}

/// Validates the `[warm]` section.
pub(super) fn problems(warm: &Warm, found: &mut Found) {
    found.must(
        warm.spare_compilers <= 256,
        "warm.spare_compilers",
        "must be at most 256",
    );
    found.must(
        (TimeSpan::secs(1).0..=TimeSpan::secs(86_400).0).contains(&warm.idle_timeout.0),
        "warm.idle_timeout",
        "must be between 1s and 1d",
    );
}
