//! One Session actor per WebSocket: reads what the client asks, sends what the hub has for it, dies with its connection.
//!
//! **Invariant**: nothing here grows with what a client does. Frames are capped, messages are counted against an allowance, topics
//! and queued events are bounded by the hub. A client that does not read freezes this actor with its timers (its future is
//! polled by the socket), so the socket itself evicts it: see `server.rs`.

pub(super) mod frames;
mod terminals;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use actix::fut::{ActorFutureExt, wrap_future};
use actix::{Actor, ActorContext, AsyncContext, StreamHandler};
use actix_http::ws::Item;
use actix_web::web;
use actix_web_actors::ws::{CloseCode, CloseReason, Message, ProtocolError, WebsocketContext};
use actors::sessions::{Delivery, Inbox, Topic};
use actors::supervision::Adopted;

use futures_util::future::LocalBoxFuture;
use serde::Serialize;
use utoipa::ToSchema;

use super::error::{ApiError, Code};
use super::requests::{self, Allowance, Request};
use crate::service::access::Grant;
use crate::service::views::{feed, times};
use crate::service::{Caller, Watch};
use crate::system::System;

/// How long a submission that another gateway has just taken in may take to be known here.
const ARRIVAL: Duration = Duration::from_secs(5);
/// Between two looks at the queue.
const MOVES: Duration = Duration::from_secs(1);
/// Pings without any sign of life after them, until a connection ends.
const PINGS: u32 = 3;

/// Counts open sessions; the last thing a session gives back.
pub(crate) struct Place(Arc<AtomicUsize>);

impl Place {
    /// Takes a place; `None` when all are taken.
    pub(crate) fn take(open: &Arc<AtomicUsize>, most: usize) -> Option<Self> {
        let taken = open.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |now| {
            (now < most).then_some(now + 1)
        });
        taken.is_ok().then(|| Self(Arc::clone(open)))
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The actor.
pub(crate) struct Session {
    system: web::Data<System>,
    watch: Watch,
    followed: HashMap<uuid::Uuid, terminals::Followed>,
    inbox: Option<Inbox>,
    /// Ends when its caller's proof does.
    lapsed: Option<LocalBoxFuture<'static, ()>>,
    allowance: Allowance,
    /// Of a message that comes in several frames.
    pieces: Vec<u8>,
    /// The last ping.
    asked: Instant,
    /// Pings since the client was heard.
    unanswered: u32,
    tells_moves: bool,
    adopted: Option<Adopted>,
    _place: Place,
}

/// What an `error` message says.
#[derive(Serialize, ToSchema)]
pub(super) struct Complaint<'a> {
    code: &'a str,
    message: &'a str,
}

/// What a `resync` message says: everything up to `lastSeq` was dropped for this slow client.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct Dropped {
    last_seq: u64,
}

/// What `ping` and `pong` say.
#[derive(Serialize, ToSchema)]
pub(super) struct Nothing {}

impl Session {
    /// A session in the place it took.
    pub(crate) fn new(
        system: web::Data<System>,
        caller: Caller,
        grant: Grant,
        place: Place,
    ) -> Self {
        let (watch, inbox) = system.service().watch(caller.clone());
        let access = Arc::clone(system.service().access());
        let lapsed = Box::pin(async move { access.lapsed(&caller, &grant).await });
        let limits = &system.websocket;
        let now = Instant::now();
        Self {
            allowance: Allowance::new(limits.inbound_burst, limits.inbound_per_second, now),
            watch,
            followed: HashMap::new(),
            inbox: Some(inbox),
            lapsed: Some(lapsed),
            pieces: Vec::new(),
            asked: now,
            unanswered: 0,
            tells_moves: false,
            adopted: None,
            system,
            _place: place,
        }
    }

    fn obey(&mut self, text: &str, ctx: &mut WebsocketContext<Self>) {
        let request = requests::parse(text, |id| {
            self.system.service().is_job(self.watch.caller(), id)
        });
        let done = request.and_then(|request| match request {
            Request::Follow(id, form) => self.follow(id, form, ctx),
            Request::Unfollow(id) => {
                self.unfollow(id, ctx);
                Ok(())
            }
            Request::Type(to, input) => self.type_in(&to, input),
            Request::Ping => {
                ctx.text(feed::envelope("pong", 0, times::now(), Nothing {}));
                Ok(())
            }
            Request::Subscribe {
                topic,
                since,
                queue,
            } => {
                self.subscribe(topic.clone(), since, ctx)?;
                if let (true, Topic::Submission(id)) = (queue, topic) {
                    self.watch.follow_position(id);
                    self.tell_moves_after(MOVES / 10, ctx);
                }
                Ok(())
            }
            Request::Unsubscribe { topic } => {
                self.watch.unsubscribe(&topic);
                Ok(())
            }
        });
        if let Err(error) = done {
            complain(&error, ctx);
        }
    }

    fn subscribe(
        &mut self,
        topic: Topic,
        since: Option<u64>,
        ctx: &mut WebsocketContext<Self>,
    ) -> Result<(), ApiError> {
        if let Some(awaited) = self.watch.subscribe(topic, since)? {
            ctx.run_later(ARRIVAL, move |session, ctx| {
                if let Err(refusal) = session.watch.give_up(awaited) {
                    complain(&refusal.into(), ctx);
                }
            });
        }
        Ok(())
    }

    /// Looks for moves in the queue from then on, as long as something waits.
    fn tell_moves_after(&mut self, pause: Duration, ctx: &mut WebsocketContext<Self>) {
        if std::mem::replace(&mut self.tells_moves, true) {
            return;
        }
        ctx.run_later(pause, |session, ctx| {
            session.tells_moves = false;
            if let Some(moves) = session.watch.moves() {
                moves.into_iter().for_each(|text| ctx.text(text));
                session.tell_moves_after(MOVES, ctx);
            }
        });
    }

    /// Puts a message together that comes in several frames; it may be as large as a single one.
    fn gather(&mut self, item: Item, ctx: &mut WebsocketContext<Self>) {
        let (piece, is_last) = match item {
            Item::FirstBinary(_) => return Self::end(ctx, CloseCode::Unsupported, "send text"),
            Item::FirstText(piece) | Item::Continue(piece) => (piece, false),
            Item::Last(piece) => (piece, true),
        };
        if self.pieces.len() + piece.len() > self.system.websocket.max_frame.bytes() {
            return Self::end(ctx, CloseCode::Size, "the message is too large");
        }
        self.pieces.extend_from_slice(&piece);
        if is_last {
            match String::from_utf8(std::mem::take(&mut self.pieces)) {
                Ok(text) => self.obey(&text, ctx),
                Err(_) => Self::end(ctx, CloseCode::Invalid, "that is no text"),
            }
        }
    }

    fn end(ctx: &mut WebsocketContext<Self>, code: CloseCode, reason: &str) {
        ctx.close(Some(CloseReason {
            code,
            description: Some(reason.to_owned()),
        }));
        ctx.stop();
    }
}

fn complain(error: &ApiError, ctx: &mut WebsocketContext<Session>) {
    let complaint = Complaint {
        code: error.code(),
        message: error.message(),
    };
    ctx.text(feed::envelope("error", 0, times::now(), complaint));
}

impl Actor for Session {
    type Context = WebsocketContext<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        let inject = ctx.address().downgrade().recipient();
        self.adopted = Some(
            self.system
                .supervision
                .registry()
                .adopt("session", Some(inject)),
        );
        if let Some(inbox) = self.inbox.take() {
            ctx.add_stream(inbox);
        }
        if let Some(lapsed) = self.lapsed.take() {
            ctx.spawn(wrap_future::<_, Self>(lapsed).map(|(), _, ctx| {
                let reason = "what this connection was opened with holds no more";
                complain(&ApiError::new(Code::Unauthorized, reason), ctx);
                Self::end(ctx, CloseCode::Policy, reason);
            }));
        }
        let stopping = wrap_future::<_, Self>(self.system.stopping());
        ctx.spawn(stopping.map(|(), session, ctx| session.send_elsewhere(ctx)));
        let every = self.system.websocket.ping_interval.0;
        ctx.run_interval(every, move |session, ctx| session.beat(every, ctx));
    }
}

impl Session {
    /// Asks for a sign of life, and ends a connection that gave none.
    fn beat(&mut self, every: Duration, ctx: &mut WebsocketContext<Self>) {
        // After a pause of the server the beats it missed come at once, and no client had the time to answer.
        if self.asked.elapsed() < every / 2 {
            return;
        }
        if self.unanswered >= PINGS {
            return ctx.stop();
        }
        self.asked = Instant::now();
        self.unanswered += 1;
        ctx.ping(b"");
    }

    /// The server stops: the client goes on at another one, from the number that it has everything up to.
    fn send_elsewhere(&mut self, ctx: &mut WebsocketContext<Self>) {
        let seq = self.watch.resumable();
        let reason = format!("the server is stopping; resume elsewhere with since {seq}");
        Self::end(ctx, CloseCode::Restart, &reason);
    }
}

/// What the client sends.
impl StreamHandler<Result<Message, ProtocolError>> for Session {
    fn handle(&mut self, message: Result<Message, ProtocolError>, ctx: &mut Self::Context) {
        self.unanswered = 0;
        if !self.allowance.take(Instant::now()) {
            let refusal = ApiError::new(
                Code::TooManyMessages,
                "too many messages; the connection ends",
            );
            complain(&refusal, ctx);
            return Self::end(ctx, CloseCode::Policy, "too many messages");
        }
        match message {
            Ok(Message::Text(text)) => self.obey(&text, ctx),
            Ok(Message::Ping(bytes)) => ctx.pong(&bytes),
            Ok(Message::Pong(_) | Message::Nop) => (),
            Ok(Message::Binary(_)) => Self::end(ctx, CloseCode::Unsupported, "send text"),
            Ok(Message::Continuation(piece)) => self.gather(piece, ctx),
            Ok(Message::Close(reason)) => {
                ctx.close(reason);
                ctx.stop();
            }
            Err(error) if frames::is_overflow(&error) => {
                Self::end(ctx, CloseCode::Size, "the message is too large")
            }
            Err(_) => Self::end(ctx, CloseCode::Protocol, "that is no WebSocket frame"),
        }
    }
}

/// What the hub has for it.
impl StreamHandler<Delivery> for Session {
    fn handle(&mut self, delivery: Delivery, ctx: &mut Self::Context) {
        match delivery {
            Delivery::Frame(frame) => {
                if let Some(text) = self.watch.text(&frame) {
                    ctx.text(text);
                }
            }
            Delivery::Resync { last_seq } => {
                ctx.text(feed::envelope(
                    "resync",
                    0,
                    times::now(),
                    Dropped { last_seq },
                ));
            }
        }
    }

    fn finished(&mut self, _: &mut Self::Context) {}
}

impl actix::Handler<actors::supervision::InjectPanic> for Session {
    type Result = ();

    fn handle(&mut self, message: actors::supervision::InjectPanic, ctx: &mut Self::Context) {
        message.fire::<Self>(ctx);
    }
}
