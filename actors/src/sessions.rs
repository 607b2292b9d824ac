//! Live sessions, which subscribe to submissions and scoreboards and receive their updates.
//!
//! The API layer holds a [`Hub`]. [`Hub::open_session`] returns a [`Session`] for subscribing and
//! an [`Inbox`], which is a stream of [`Delivery`]. The [`HubFeeder`] actor follows the event log
//! and feeds the hub. Each frame and its encoding ([`Frame::encoded_for_audience`]) are created
//! once and shared by all sessions. A session that does not read loses its queue and gets a resync,
//! so its memory use is bounded.

mod entrants;
mod frame;
mod hub;
mod notices;
mod outbox;
mod resuming;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use store::event_log::{EventBatch, EventLog, follow};
use supervision::impl_supervision_handlers;

pub use entrants::TopicFilter;
pub use frame::{ContestNotice, Delivery, Frame, FrameContent};
pub use hub::{Hub, Inbox, MAX_TOPICS, Session, SubscribeError, Topic};
pub(crate) use outbox::Outbox;
pub use resuming::resume_position;

/// Events published per batch, so that the actor can respond to pings in between.
const CHUNK: usize = 256;
/// How often changes of contests are announced. Clients fetch the contest after each notice, so a
/// burst of edits should give few.
const NOTICE_INTERVAL: Duration = Duration::from_millis(250);

/// Feeds the hub from the event log. After a panic it resumes at the hub's position, so sessions
/// are unaffected.
pub struct HubFeeder {
    hub: Arc<Hub>,
    log: Arc<dyn EventLog>,
}

impl HubFeeder {
    /// Creates the actor that feeds `hub`.
    pub fn new(hub: Arc<Hub>, log: Arc<dyn EventLog>) -> Self {
        Self { hub, log }
    }
}

impl Actor for HubFeeder {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        let published = self.hub.last_published_seq();
        ctx.add_stream(follow(Arc::clone(&self.log), published, CHUNK));
        ctx.run_interval(NOTICE_INTERVAL, |actor, _| actor.hub.announce());
    }
}

impl Supervised for HubFeeder {}

impl StreamHandler<EventBatch> for HubFeeder {
    fn handle(&mut self, piece: EventBatch, _: &mut Self::Context) {
        self.hub.publish(&piece.events, piece.through);
    }

    fn finished(&mut self, _: &mut Self::Context) {
        tracing::debug!("the event log has ended; sessions get no more events");
    }
}

impl_supervision_handlers!(HubFeeder);
