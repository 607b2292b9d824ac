//! Scoreboards for clients: the rows that a caller selects, as an HTTP document or as a feed of
//! snapshots and deltas.
//!
//! Each row is encoded once, and all documents and messages are assembled from those encodings.

mod cursor;
mod document;
mod feed;
mod own_row;
mod selection;
#[cfg(test)]
mod tests;

pub use self::document::BoardDocument;
pub(crate) use self::feed::BoardFeed;
pub use self::feed::BoardOptions;
pub use self::selection::Range;
