//! The types of parameters and results, and how a signature writes them.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

use super::reader::one_line_excerpt;

/// The maximum nesting of lists: `int[][][][]`.
pub const MAX_DEPTH: u8 = 4;

/// The type of a parameter or a returned value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Type {
    /// The type of the innermost values.
    pub scalar: Scalar,
    /// How many lists are nested around them.
    pub depth: u8,
    /// How many of the outermost lists are written as `List<T>`. Only starter code depends on it.
    pub generic: u8,
}

/// A type that is not a list. The positions of the variants are part of stored hashes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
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
    /// One ASCII character.
    Char,
    /// A singly linked list of 32-bit integers.
    ListNode,
    /// A binary tree of 32-bit integers.
    TreeNode,
    /// No value.
    #[default]
    Void,
}

impl Type {
    /// Returns the type of the items if this is a list.
    #[must_use]
    pub fn list_item_type(self) -> Option<Self> {
        let depth = self.depth.checked_sub(1)?;
        let generic = self.generic.saturating_sub(1);
        Some(Self {
            depth,
            generic,
            ..self
        })
    }

    /// Whether a signature with this type can be a basic one, which has a shorter hash input.
    pub(super) fn is_basic(self) -> bool {
        self.generic == 0 && Scalar::ALL[..5].contains(&self.scalar)
    }

    /// Whether a function can change an argument of this type in every language.
    pub(super) fn is_changeable(self) -> bool {
        self.depth > 0 || matches!(self.scalar, Scalar::ListNode | Scalar::TreeNode)
    }
}

impl Scalar {
    const ALL: [Self; 9] = [
        Self::Int,
        Self::Long,
        Self::Double,
        Self::Bool,
        Self::String,
        Self::Char,
        Self::ListNode,
        Self::TreeNode,
        Self::Void,
    ];

    fn name(self) -> &'static str {
        match self {
            Self::Int => "int",
            Self::Long => "long",
            Self::Double => "double",
            Self::Bool => "bool",
            Self::String => "string",
            Self::Char => "char",
            Self::ListNode => "ListNode",
            Self::TreeNode => "TreeNode",
            Self::Void => "void",
        }
    }
}

impl FromStr for Type {
    type Err = String;

    fn from_str(written: &str) -> Result<Self, String> {
        let mut array = written;
        let mut generic = 0_u8;
        while let Some(item) = array
            .strip_prefix("List<")
            .and_then(|it| it.strip_suffix('>'))
        {
            (array, generic) = (item, generic.saturating_add(1));
        }
        let base = array.trim_end_matches("[]");
        let shown = || one_line_excerpt(written.as_bytes());
        let Some(scalar) = Scalar::ALL.into_iter().find(|it| it.name() == base) else {
            return Err(format!(
                "unknown type {:?}; use int, long, double, bool, string, char, ListNode, \
                 TreeNode, or a list such as int[] or List<int>",
                shown()
            ));
        };
        match u8::try_from((array.len() - base.len()) / 2 + usize::from(generic)) {
            Ok(1..) if scalar == Scalar::Void => Err("there are no lists of void".to_owned()),
            Ok(depth @ ..=MAX_DEPTH) => Ok(Self {
                scalar,
                depth,
                generic,
            }),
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
        match self.list_item_type() {
            None => out.write_str(self.scalar.name()),
            Some(item) if self.generic > 0 => write!(out, "List<{item}>"),
            Some(item) => write!(out, "{item}[]"),
        }
    }
}
