//! The signature of a function problem, as `function.json` and the API write it.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

use super::reader::shortened;
use super::reserved;

/// The maximum number of parameters.
pub const MAX_PARAMETERS: usize = 16;
/// The maximum nesting of lists: `int[][][][]`.
pub const MAX_DEPTH: u8 = 4;
/// The maximum length of the name of a function or parameter.
pub const MAX_NAME_BYTES: usize = 64;

/// The function that submissions implement.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FunctionSignature)]
pub struct Signature {
    /// The name of the function. Rust gets it in snake case.
    #[schema(example = "twoSum")]
    pub name: String,
    /// The parameters, at most 16.
    pub parameters: Vec<Parameter>,
    /// The return type, written like the type of a parameter.
    #[schema(value_type = String, example = "int[]")]
    pub returns: Type,
}

/// A parameter of a function.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FunctionParameter)]
pub struct Parameter {
    /// The name in the starter code.
    #[schema(example = "nums")]
    pub name: String,
    /// `int`, `long`, `double`, `bool` or `string`, followed by up to four `[]` for lists.
    #[schema(value_type = String, example = "int[]")]
    pub r#type: Type,
}

/// The type of a parameter or a returned value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Type {
    /// The type of the innermost values.
    pub scalar: Scalar,
    /// How many lists are nested around them.
    pub depth: u8,
}

/// A type that is not a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Scalar {
    /// A signed 32-bit integer.
    Int,
    /// A signed 64-bit integer.
    Long,
    /// A finite 64-bit floating-point number.
    Double,
    /// `true` or `false`.
    Bool,
    /// Unicode text.
    String,
}

impl Signature {
    /// Checks the rules that deserialising does not: the number of parameters, and that every name
    /// is usable in every bundled language.
    ///
    /// # Errors
    /// A message that begins with the field, such as `parameters[1].name`.
    pub fn validate(&self) -> Result<(), String> {
        let name = &self.name;
        check_name(name).map_err(|why| format!("name: {why}"))?;
        if reserved::is_taken_function_name(name) {
            return Err(format!("name: {name:?} is reserved"));
        }
        let count = self.parameters.len();
        if count > MAX_PARAMETERS {
            return Err(format!(
                "parameters: there are {count}, and at most {MAX_PARAMETERS} are allowed"
            ));
        }
        // Names that differ only in this way may be equal in snake case.
        let plain = |name: &str| name.replace('_', "").to_ascii_lowercase();
        for (index, Parameter { name, .. }) in self.parameters.iter().enumerate() {
            check_name(name).map_err(|why| format!("parameters[{index}].name: {why}"))?;
            let mut earlier = self.parameters[..index].iter().map(|it| &it.name);
            if let Some(other) = earlier.find(|other| plain(other) == plain(name)) {
                return Err(format!(
                    "parameters[{index}].name: {name:?} must differ from {other:?} in more than \
                     case and underscores"
                ));
            }
        }
        Ok(())
    }
}

fn check_name(name: &str) -> Result<(), String> {
    let is_identifier = name.starts_with(|it: char| it.is_ascii_alphabetic())
        && name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || it == '_');
    if !is_identifier || name.len() > MAX_NAME_BYTES || name.contains("__") {
        return Err(format!(
            "{:?} must begin with a letter and consist of at most {MAX_NAME_BYTES} ASCII letters, \
             digits and single underscores",
            shortened(name.as_bytes())
        ));
    }
    match reserved::reserved_in(name) {
        Some(language) => Err(format!("{name:?} is reserved in {language}")),
        None => Ok(()),
    }
}

impl Type {
    /// Returns the type of the items if this is a list.
    #[must_use]
    pub fn item(self) -> Option<Self> {
        let depth = self.depth.checked_sub(1)?;
        Some(Self { depth, ..self })
    }
}

impl Scalar {
    const ALL: [Self; 5] = [
        Self::Int,
        Self::Long,
        Self::Double,
        Self::Bool,
        Self::String,
    ];

    fn name(self) -> &'static str {
        match self {
            Self::Int => "int",
            Self::Long => "long",
            Self::Double => "double",
            Self::Bool => "bool",
            Self::String => "string",
        }
    }
}

impl FromStr for Type {
    type Err = String;

    fn from_str(written: &str) -> Result<Self, String> {
        let base = written.trim_end_matches("[]");
        let shown = || shortened(written.as_bytes());
        let Some(scalar) = Scalar::ALL.into_iter().find(|it| it.name() == base) else {
            return Err(format!(
                "unknown type {:?}; use int, long, double, bool, string, or a list such as int[]",
                shown()
            ));
        };
        match u8::try_from((written.len() - base.len()) / 2) {
            Ok(depth @ ..=MAX_DEPTH) => Ok(Self { scalar, depth }),
            _ => Err(format!(
                "the type {:?} nests more than {MAX_DEPTH} lists",
                shown()
            )),
        }
    }
}

impl TryFrom<String> for Type {
    type Error = String;

    fn try_from(written: String) -> Result<Self, String> {
        written.parse()
    }
}

impl From<Type> for String {
    fn from(value: Type) -> Self {
        value.to_string()
    }
}

impl fmt::Display for Type {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lists = "[]".repeat(self.depth.into());
        write!(out, "{}{lists}", self.scalar.name())
    }
}
