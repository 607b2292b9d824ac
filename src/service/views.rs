//! The JSON representations returned to callers. The table in `fields.rs` determines which fields
//! each audience sees.

pub(crate) mod feed;
mod fields;
pub(crate) mod lists;
pub(crate) mod shapes;
pub(crate) mod snippets;
pub(crate) mod standings;
#[cfg(test)]
mod tests;
pub(crate) mod times;
pub(crate) mod workspaces;

pub(crate) use fields::Seen;
pub(super) use fields::sees;
