//! What callers are shown, as it is on the wire. What an audience must not know is left out here, by the table in `fields.rs`.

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
