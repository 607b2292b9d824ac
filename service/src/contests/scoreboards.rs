//! Scoreboards for clients: the rows that a caller selects, as an HTTP document or as a feed of
//! snapshots and deltas.

mod affiliations;
mod compact;
mod cursor;
mod document;
mod feed;
mod full;
mod own_row;
mod selection;
#[cfg(test)]
mod tests;

pub use self::affiliations::{AffiliationList, AffiliationQuery};
pub use self::compact::CompactMessage;
pub use self::document::BoardDocument;
pub(crate) use self::feed::BoardFeed;
pub use self::feed::ScoreboardSubscriptionOptions;
pub use self::selection::RowSelection;
