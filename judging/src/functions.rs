//! Function problems. A submission implements one function instead of reading input and writing
//! output. A testcase has the arguments and the expected value as JSON.
//!
//! This module defines signatures, checks JSON against their types, and compares values. The code
//! that calls a submitted function comes from the language definitions.

mod compare;
mod reader;
mod reserved;
mod signature;
#[cfg(test)]
mod tests;
mod values;

pub use self::compare::{DEFAULT_TOLERANCE, Difference, compare};
pub use self::reader::{Mismatch, shortened};
pub use self::signature::{
    MAX_DEPTH, MAX_NAME_BYTES, MAX_PARAMETERS, Parameter, Scalar, Signature, Type,
};
pub use self::values::{MAX_VALUE_BYTES, find_result};
