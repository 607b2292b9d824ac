//! The gateway's reader of `gavel.v1.intake`: each message becomes an accepted request or is set aside with the reason, is answered,
//! and only then leaves the queue.
//!
//! - **Invariant:** a message is acknowledged after its request is durable or its copy is confirmed, never before.
//! - **Invariant:** a message that can never become a request is never returned to the queue.
//! - **Invariant:** at most `PREFETCH` messages are here at once besides those that have to wait, of which there are at most `WAITING`, and
//!   none is here longer than [`IntakeBounds::hold`].

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use actors::clock::wall_now;
use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicCancelOptions, BasicConsumeOptions, BasicQosOptions, BasicRejectOptions,
};
use lapin::types::FieldTable;
use lapin::{Channel, Connection, Consumer};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::acceptor::{Accepted, Acceptor, Refused};
use super::waiting::{Waiting, Weight};
use super::{Code, Incoming, IntakeBounds, Problem, SubmissionRequest, amqp, parking, read, reply};
use crate::broker::{Broker, Purpose};
use crate::messages::{ReplyTo, number};
use crate::publisher::Publisher;
use crate::topology::{INTAKE_LIMIT, Topology};

/// Messages a gateway holds at once: enough to have several publishes under way, few enough to leave the rest to its neighbours.
const PREFETCH: u16 = 16;
/// Messages that are here at most while others wait for a better time, and the bytes that they take. Urgent ones lie behind those that
/// are told to come later.
const WAITING: (usize, usize) = (1000, 64 << 20);
/// What is under way at the end gets this long.
const DRAIN: Duration = Duration::from_secs(5);
/// How long one attempt to set a message aside takes; then the next begins.
const PARKING: Duration = Duration::from_secs(10);
/// How often to look whether requests can be taken here at all.
const LOOK: Duration = Duration::from_secs(1);
/// Bounds of waiting before a request is offered again.
const AGAIN: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(30));
/// After a lost connection messages are taken one by one, this many and at most this long: a message that this client cannot even
/// decode ends the connection, and its neighbours would be counted as delivered in vain as often as it.
const CAREFUL: (u32, Duration) = (2 * PREFETCH as u32, Duration::from_secs(10));

/// The reader of one gateway. Cheap to clone.
#[derive(Clone)]
pub struct Intake {
    shared: Arc<Shared>,
}

struct Shared {
    /// Bytes of the messages that are here.
    bytes: Arc<AtomicUsize>,
    topology: Topology,
    publisher: Publisher,
    acceptor: Arc<dyn Acceptor>,
    bounds: IntakeBounds,
    gateway: String,
}

/// Why reading ended.
#[derive(Debug, thiserror::Error)]
enum Ended {
    #[error("asked to stop")]
    Stopped,
    #[error("nothing can be taken here")]
    Closed,
    #[error("enough was read one by one")]
    Careful,
    #[error("everything it brought has to wait")]
    Waiting,
    #[error("the broker cancelled the consumer")]
    Cancelled,
    #[error("whoever takes orders panicked")]
    Panicked,
    #[error("failed to consume the intake")]
    Broker(#[source] lapin::Error),
}

/// A connection, the channel it is read from, and what came and is not settled yet.
struct Line {
    connection: Connection,
    channel: Option<Channel>,
    works: JoinSet<()>,
}

/// How a connection is read.
#[derive(Clone, Copy)]
struct Manner {
    /// One by one at first.
    careful: bool,
    /// From when on more is read although everything that came has to wait. What cannot be decoded counts as a delivery in vain against
    /// all that is here when it ends the connection, so after such a loss little may be here for a while.
    past_waiting: Instant,
}

impl Line {
    /// Ends what is under way first: an acknowledgement must not come after its channel's end, and what is accepted twice is
    /// accepted once.
    async fn end(mut self) {
        self.works.shutdown().await;
        let close = self.connection.close(200, "done".into());
        tokio::time::timeout(DRAIN, close).await.ok();
    }
}

impl Intake {
    /// A reader; `gateway` is the name under which messages are set aside.
    pub fn new(
        topology: Topology,
        publisher: Publisher,
        acceptor: Arc<dyn Acceptor>,
        bounds: IntakeBounds,
        gateway: impl Into<String>,
    ) -> Self {
        let gateway = gateway.into();
        Self {
            shared: Arc::new(Shared {
                bytes: Arc::default(),
                topology,
                publisher,
                acceptor,
                bounds,
                gateway,
            }),
        }
    }

    /// Reads until `stop` says true (or nobody can say it any more), over as many connections as it takes. What is under way then
    /// is finished within five seconds or goes back to the queue.
    pub async fn run(self, broker: Broker, mut stop: watch::Receiver<bool>) {
        let mut manner = Manner {
            careful: false,
            past_waiting: Instant::now(),
        };
        let stopped = |stop: &watch::Receiver<bool>| *stop.borrow() || stop.has_changed().is_err();
        while !stopped(&stop) {
            if !self.shared.acceptor.is_open() {
                pause(&mut stop).await;
                continue;
            }
            let connection = tokio::select! {
                connection = broker.connect(Purpose::Intake) => connection,
                _ = stop.wait_for(|stop| *stop) => return,
            };
            // the publisher declares too, but may be later
            if let Err(error) = self.shared.topology.declare(&connection).await {
                tracing::warn!(%error, "the intake cannot be declared; trying again");
                pause(&mut stop).await;
                continue;
            }
            let mut line = Line {
                connection,
                channel: None,
                works: JoinSet::new(),
            };
            let ended = self.attend(&mut line, manner, &stop).await;
            if !matches!(ended, Ended::Stopped | Ended::Closed) {
                tracing::warn!(error = %ended, cause = ?std::error::Error::source(&ended), "lost the intake");
                manner = Manner {
                    careful: true,
                    past_waiting: Instant::now() + self.shared.bounds.hold,
                };
            }
            line.end().await;
            pause(&mut stop).await;
        }
    }

    /// Reads from one connection until it ends; at first one by one, if the last one was lost. Each consumer has places of its own for what
    /// it brings, so a new one brings more when nothing of the last one can go on.
    async fn attend(
        &self,
        line: &mut Line,
        mut manner: Manner,
        stop: &watch::Receiver<bool>,
    ) -> Ended {
        loop {
            let mut consumer = match self.consume(line, manner.careful).await {
                Ok(consumer) => consumer,
                Err(error) => return Ended::Broker(error),
            };
            let (waiting, stop) = (Arc::default(), stop.clone());
            let works = &mut line.works;
            let ended = self
                .read_on(&mut consumer, works, &waiting, manner, stop)
                .await;
            let is_lost = matches!(ended, Ended::Cancelled | Ended::Panicked | Ended::Broker(_));
            if is_lost {
                return ended;
            }
            if let Err(error) = self.cancel(line, consumer, &waiting).await {
                return Ended::Broker(error);
            }
            if matches!(ended, Ended::Stopped | Ended::Closed) {
                let finish = async { while line.works.join_next().await.is_some() {} };
                tokio::time::timeout(DRAIN, finish).await.ok();
                return ended;
            }
            manner.careful = false;
        }
    }

    /// Takes no more; what came meanwhile is settled like the rest, on the channel that brought it.
    async fn cancel(
        &self,
        line: &mut Line,
        mut consumer: Consumer,
        waiting: &Arc<Waiting>,
    ) -> Result<(), lapin::Error> {
        if let Some(channel) = &line.channel {
            let options = BasicCancelOptions::default();
            channel.basic_cancel(consumer.tag(), options).await?;
        }
        while let Some(delivery) = consumer.next().await {
            let own = self.shared.clone();
            line.works.spawn(own.settle(delivery?, Arc::clone(waiting)));
        }
        Ok(())
    }

    async fn consume(&self, line: &mut Line, careful: bool) -> Result<Consumer, lapin::Error> {
        let channel = match &mut line.channel {
            Some(channel) => channel,
            none => none.insert(line.connection.create_channel().await?),
        };
        let prefetch = if careful { 1 } else { PREFETCH };
        channel
            .basic_qos(prefetch, BasicQosOptions::default())
            .await?;
        channel
            .basic_consume(
                self.shared.topology.intake().as_str().into(),
                "".into(),
                BasicConsumeOptions::default(),
                FieldTable::default(),
            )
            .await
    }

    async fn read_on(
        &self,
        consumer: &mut Consumer,
        works: &mut JoinSet<()>,
        waiting: &Arc<Waiting>,
        manner: Manner,
        mut stop: watch::Receiver<bool>,
    ) -> Ended {
        let Manner {
            careful,
            past_waiting,
        } = manner;
        let enough = Instant::now() + CAREFUL.1;
        let places = usize::from(PREFETCH);
        let mut settled = 0;
        let mut look = tokio::time::interval(LOOK);
        loop {
            let all_wait = !careful && waiting.requests() >= places;
            let has_room = works.len() + places <= WAITING.0
                && self.shared.bytes.load(Ordering::Relaxed) < WAITING.1;
            if all_wait && has_room && Instant::now() >= past_waiting {
                return Ended::Waiting;
            }
            tokio::select! {
                biased;
                _ = stop.wait_for(|stop| *stop) => return Ended::Stopped,
                Some(joined) = works.join_next(), if !works.is_empty() => match joined {
                    Err(error) if error.is_panic() => return Ended::Panicked,
                    _ => settled += 1,
                },
                _ = look.tick() => if !self.shared.acceptor.is_open() {
                    return Ended::Closed;
                },
                () = tokio::time::sleep_until(enough), if careful => return Ended::Careful,
                () = waiting.grown() => {}
                () = tokio::time::sleep_until(past_waiting), if all_wait && has_room => {}
                delivery = consumer.next() => match delivery {
                    Some(Ok(delivery)) => {
                        let own = self.shared.clone();
                        works.spawn(own.settle(delivery, Arc::clone(waiting)));
                    }
                    Some(Err(error)) => return Ended::Broker(error),
                    None => return Ended::Cancelled,
                },
            }
            if careful && settled >= CAREFUL.0 {
                return Ended::Careful;
            }
        }
    }
}

impl Shared {
    /// From one delivery to its acknowledgement.
    async fn settle(self: Arc<Self>, mut delivery: Delivery, waiting: Arc<Waiting>) {
        let incoming = amqp::incoming(&mut delivery, wall_now());
        let bytes = incoming.body.len() + amqp::header_bytes(&delivery.properties);
        let _weight = Weight::of(bytes, &self.bytes);
        let mut until = Instant::now() + self.bounds.hold;
        let returned = number(&delivery.properties, "x-delivery-count").unwrap_or(0);
        let settled = match read(&incoming, &self.bounds) {
            Ok(request) => match self.offer(&request, until, &waiting).await {
                // Once more, and the broker puts it away without a word to its producer.
                Settled::GiveBack if returned >= INTAKE_LIMIT => {
                    until += self.bounds.hold / 4;
                    let problem = Problem::new(Code::Overloaded, "too much waits; send it again");
                    Settled::Refuse(Refusal::of(request, problem))
                }
                settled => settled,
            },
            Err(problem) => Settled::Refuse(Refusal {
                problem,
                to: super::address(&incoming, &self.bounds),
                message_id: incoming.message_id.clone(),
            }),
        };
        let settled = match settled {
            Settled::Refuse(refusal) => self.set_aside(&delivery, &incoming, refusal, until).await,
            settled => settled,
        };
        let (outcome, answered) = match settled {
            Settled::Done(outcome) => (outcome, delivery.ack(BasicAckOptions::default()).await),
            Settled::Refuse(..) | Settled::GiveBack => {
                // From RabbitMQ 4.3 on only this is counted, and not a nack.
                let options = BasicRejectOptions { requeue: true };
                ("given_back", delivery.reject(options).await)
            }
        };
        // Otherwise the connection is gone: the broker delivers it again.
        if matches!(answered, Ok(true)) {
            metrics::counter!("gavel_intake_messages_total", "outcome" => outcome).increment(1);
        }
    }

    /// Offers a request until it is taken, refused for good, or held too long.
    async fn offer(
        &self,
        request: &SubmissionRequest,
        until: Instant,
        waiting: &Arc<Waiting>,
    ) -> Settled {
        let mut waits = None;
        loop {
            let is_late = request.expires_at.is_some_and(|at| at <= wall_now());
            if is_late && !self.acceptor.knows(request) {
                let problem =
                    Problem::new(Code::Expired, "its expiration passed before it was taken");
                return Settled::Refuse(Refusal::of(request.clone(), problem));
            }
            match self.acceptor.accept(request.clone()).await {
                Ok(accepted) => {
                    self.tell(request, &accepted);
                    let repeated = accepted.repeated;
                    return Settled::Done(if repeated { "repeated" } else { "accepted" });
                }
                Err(Refused::Never(problem)) => {
                    return Settled::Refuse(Refusal::of(request.clone(), problem));
                }
                Err(Refused::Later { retry_after }) => {
                    let again = Instant::now() + retry_after.clamp(AGAIN.0, AGAIN.1);
                    if again >= until {
                        return Settled::GiveBack;
                    }
                    waits.get_or_insert_with(|| waiting.begin());
                    tokio::time::sleep_until(again).await;
                }
            }
        }
    }

    fn tell(&self, request: &SubmissionRequest, accepted: &Accepted) {
        let Some(to) = &request.reply else { return };
        let taken = reply::accepted(to, request, accepted.seq, accepted.repeated);
        let of_trace = |message| amqp::traced(message, request.traceparent.as_deref());
        let taken = taken.map(amqp::message).map(of_trace);
        let Some(report) = &accepted.verdict else {
            // The verdict will say as much.
            return taken
                .into_iter()
                .for_each(|one| self.publisher.transient(one));
        };
        let verdict = of_trace(amqp::verdict_reply(to, report));
        for message in taken.into_iter().chain([verdict]) {
            self.publisher.tell(message);
        }
    }

    /// Keeps a copy of what can never be judged, and tells its producer.
    async fn set_aside(
        &self,
        delivery: &Delivery,
        incoming: &Incoming,
        refusal: Refusal,
        until: Instant,
    ) -> Settled {
        let code = refusal.problem.code;
        let copy = parking::copy(
            &self.topology,
            &self.gateway,
            &delivery.properties,
            incoming,
            &refusal.problem,
            &self.bounds,
        );
        while let Err(error) = self.publisher.publish(copy.clone(), PARKING).await {
            tracing::warn!(%error, code, "a message of a producer could not be set aside; trying again");
            let again = Instant::now() + AGAIN.1.min(PARKING);
            if again >= until {
                // not its fault: the next gateway may be able to
                return Settled::GiveBack;
            }
            tokio::time::sleep_until(again).await;
        }
        let told = refusal.to.is_some();
        metrics::counter!("gavel_intake_rejected_total", "code" => code, "told" => told.to_string())
            .increment(1);
        if let Some(to) = &refusal.to {
            tracing::info!(
                code,
                user = incoming.user_id,
                message_id = incoming.message_id,
                "set a message of a producer aside"
            );
            let reply = reply::rejected(to, refusal.message_id.as_deref(), &refusal.problem);
            self.publisher.tell(amqp::message(reply));
        } else {
            tracing::warn!(
                code,
                user = incoming.user_id,
                message_id = incoming.message_id,
                "put a submission aside (gavel admin invalid list), and its producer does not hear of it: {}",
                refusal.problem.detail
            );
        }
        Settled::Done("rejected")
    }
}

/// What becomes of a message.
enum Settled {
    /// Acknowledge it.
    Done(&'static str),
    /// Set it aside first.
    Refuse(Refusal),
    /// Somebody else may try.
    GiveBack,
}

/// Why a message is refused, and where to say so.
struct Refusal {
    problem: Problem,
    to: Option<ReplyTo>,
    message_id: Option<String>,
}

impl Refusal {
    fn of(request: SubmissionRequest, problem: Problem) -> Self {
        Self {
            problem,
            to: request.reply,
            message_id: Some(request.message_id),
        }
    }
}

async fn pause(stop: &mut watch::Receiver<bool>) {
    let wait = Duration::from_millis(200);
    tokio::time::timeout(wait, stop.wait_for(|stop| *stop))
        .await
        .ok();
}
