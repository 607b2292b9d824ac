//! Sends verdicts to other services through the broker: as replies to producers, and to the feeds
//! of tenants.
//!
//! Both follow the event log on the leader, with a [cursor](crate::cursor) that the next leader
//! resumes from. It therefore does not matter which gateway accepted a submission or how it ended.
//!
//! **Invariants**: a verdict may be sent twice, always with the same message id. A reply is either
//! confirmed by the broker, or logged and counted as given up. A feed never gives up, but retention
//! waits only for a limited time.

mod addresses;
mod feeds;
mod parts;
mod replies;
mod sender;
mod unsent;

pub use addresses::ReplyAddress;
pub use feeds::{FEED_RECORDS, Feed};
pub use parts::{OutboundSender, OutputInclusion, ResultPayloadBuilder};
pub use replies::REPLY_CURSOR;
pub use sender::ReplySender;
pub(crate) use sender::is_named_by_broker;
pub(crate) use unsent::unsent_verdicts;
