//! The publisher's connection of the moment, its channels, and the task that replaces it.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use actors::in_full;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::{Channel, Confirmation, Connection};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};

use super::{CONFIRM, Message};
use crate::broker::{Broker, BrokerState, Purpose, backoff};
use crate::topology::Topology;

/// A connection over which one key was not confirmed for this long while somebody waited is given up before its heartbeats fail.
const SILENCE: Duration = Duration::from_secs(5);
/// Declaring everything takes 50 ms; on a cluster that just lost a node, seconds.
const DECLARE: Duration = Duration::from_secs(30);

/// What became of one try.
pub(super) enum Outcome {
    Stored,
    Returned,
    Refused,
    Lost(String),
}

/// A connection with confirm channels to lend.
#[derive(Debug)]
pub(super) struct Link {
    connection: Connection,
    runtime: Handle,
    state: watch::Receiver<BrokerState>,
    idle: Mutex<Vec<Channel>>,
    silences: Mutex<Silences>,
    given_up: AtomicBool,
    giving_up: Notify,
}

impl Link {
    fn new(
        connection: Connection,
        state: watch::Receiver<BrokerState>,
        silences: Silences,
    ) -> Self {
        Self {
            connection,
            runtime: Handle::current(),
            state,
            idle: Mutex::default(),
            silences: Mutex::new(silences),
            given_up: AtomicBool::new(false),
            giving_up: Notify::new(),
        }
    }

    pub(super) fn stands(&self) -> bool {
        self.connection.status().connected() && !self.given_up.load(Ordering::Relaxed)
    }

    /// The broker's reason for taking nothing.
    pub(super) fn blocked(&self) -> Option<String> {
        if !self.connection.status().blocked() {
            return None;
        }
        Some(match &*self.state.borrow() {
            BrokerState::Blocked { reason } => reason.clone(),
            _ => "resource alarm".to_owned(),
        })
    }

    /// Publishes once. A future that is dropped half-way takes its channel with it: what arrives there later concerns nobody.
    pub(super) async fn publish(&self, message: &Message) -> Outcome {
        let attempt = self.attempt(message).await;
        // An error is an answer too.
        self.silences.lock().answered(&message.key);
        match attempt {
            Ok(outcome) => outcome,
            Err(error) => Outcome::Lost(error.to_string()),
        }
    }

    async fn attempt(&self, message: &Message) -> Result<Outcome, lapin::Error> {
        let channel = self.lend().await?;
        let mut unanswered = Unanswered {
            channel: Some(&channel),
            runtime: &self.runtime,
        };
        let options = BasicPublishOptions {
            mandatory: true,
            ..Default::default()
        };
        let (exchange, key) = (
            message.exchange.as_str().into(),
            message.key.as_str().into(),
        );
        let confirm = channel
            .basic_publish(
                exchange,
                key,
                options,
                &message.body,
                message.properties.clone(),
            )
            .await?;
        let confirmation = confirm.await?;
        unanswered.channel = None;
        drop(unanswered);
        self.idle.lock().push(channel);
        // An unroutable message comes back first and is acknowledged then.
        Ok(match confirmation {
            Confirmation::Ack(None) => Outcome::Stored,
            Confirmation::Ack(Some(_)) | Confirmation::Nack(Some(_)) => Outcome::Returned,
            Confirmation::Nack(None) => Outcome::Refused,
            Confirmation::NotRequested => Outcome::Lost("the channel does not confirm".to_owned()),
        })
    }

    /// A confirm channel of one's own.
    pub(super) async fn lend(&self) -> Result<Channel, lapin::Error> {
        let idle = self.idle.lock().pop();
        if let Some(channel) = idle.filter(|channel| channel.status().connected()) {
            return Ok(channel);
        }
        let channel = self.connection.create_channel().await?;
        channel
            .confirm_select(ConfirmSelectOptions::default())
            .await?;
        Ok(channel)
    }

    /// A channel without confirms.
    pub(super) async fn plain_channel(&self) -> Result<Channel, lapin::Error> {
        self.connection.create_channel().await
    }

    /// A whole try, begun at `begun`, was in vain. If nobody was answered for long who published with this key, the connection is given up:
    /// another node may reach its queues. An idle connection is not silent; only those who wait can tell.
    pub(super) fn note_silence(&self, key: &str, begun: Instant) {
        if self.blocked().is_none() && self.silences.lock().are_too_long(key, begun) {
            self.given_up.store(true, Ordering::Relaxed);
            self.giving_up.notify_one();
        }
    }

    /// Returns with the reason when this connection is of no more use.
    async fn end(&self) -> String {
        let mut state = self.state.clone();
        tokio::select! {
            ended = state.wait_for(|state| matches!(state, BrokerState::Down { .. })) => match ended.as_deref() {
                Ok(BrokerState::Down { reason }) => reason.clone(),
                _ => "the connection is closed".to_owned(),
            },
            () = self.giving_up.notified() => format!("no confirm for {} s", SILENCE.as_secs()),
        }
    }
}

/// Keeps the channel of an abandoned publish open until the broker has answered. That answer may be to close the channel, and the client
/// library ends the whole connection when both sides do so at once.
struct Unanswered<'a> {
    channel: Option<&'a Channel>,
    runtime: &'a Handle,
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some(channel) = self.channel.cloned() {
            self.runtime.spawn(async move {
                let _ = tokio::time::timeout(CONFIRM, channel.wait_for_confirms()).await;
            });
        }
    }
}

/// Since when the broker says nothing about messages with some keys, and how long that is borne.
#[derive(Debug, Default)]
struct Silences(HashMap<String, (Instant, Duration)>);

impl Silences {
    fn answered(&mut self, key: &str) {
        self.0.remove(key);
    }

    /// Whether the broker has been silent for too long, now that a try begun at `begun` was in vain. Next time it may take twice as long:
    /// a queue that no node can reach must not cost the others their connection again and again.
    fn are_too_long(&mut self, key: &str, begun: Instant) -> bool {
        let (since, patience) = match self.0.get_mut(key) {
            Some(silence) => silence,
            None => self.0.entry(key.to_owned()).or_insert((begun, SILENCE)),
        };
        let is_too_long = since.elapsed() >= *patience;
        if is_too_long {
            (*since, *patience) = (Instant::now(), *patience * 2);
        }
        is_too_long
    }
}

/// Connects, declares, lends the connection out, and starts again when it ends; until the last publisher is gone.
pub(super) async fn keep_up(
    broker: Broker,
    topology: Topology,
    up: watch::Sender<Option<Arc<Link>>>,
) {
    let mut waits = backoff();
    let mut silences = Silences::default();
    loop {
        let connected = tokio::select! {
            connected = broker.connect_watched(Purpose::Publish) => connected,
            () = up.closed() => return,
        };
        let link = Arc::new(Link::new(
            connected.0,
            connected.1,
            std::mem::take(&mut silences),
        ));
        if let Err(reason) = declare(&topology, &link.connection).await {
            tracing::error!(%reason, "the topology cannot be declared; trying again");
            broker.note_down(Purpose::Publish, reason);
            broker.avoid_node_of(Purpose::Publish);
            drop(link);
            tokio::time::sleep(waits.next().unwrap_or(SILENCE)).await;
            continue;
        }
        waits = backoff();
        up.send_replace(Some(link.clone()));
        let reason = tokio::select! {
            reason = link.end() => reason,
            () = up.closed() => return,
        };
        up.send_replace(None);
        tracing::warn!(%reason, "lost the connection for publishing");
        if link.given_up.load(Ordering::Relaxed) {
            broker.avoid_node_of(Purpose::Publish);
            silences = std::mem::take(&mut link.silences.lock());
        }
        broker.note_down(Purpose::Publish, reason);
        link.idle.lock().clear();
    }
}

async fn declare(topology: &Topology, connection: &Connection) -> Result<(), String> {
    match tokio::time::timeout(DECLARE, topology.declare(connection)).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(error)) => Err(in_full(&error)),
        Err(_) => Err(format!("no answer for {} s", DECLARE.as_secs())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tries_without_any_answer_make_a_silence() {
        let ago = |seconds| {
            Instant::now()
                .checked_sub(Duration::from_secs(seconds))
                .unwrap()
        };
        let mut silences = Silences::default();
        // Idle for long, then one try in vain: silent as long as that try.
        assert!(!silences.are_too_long("high", ago(2)));
        // The silence goes on from try to try, whatever is said about others.
        silences.0.insert("high".to_owned(), (ago(6), SILENCE));
        silences.answered("low");
        assert!(silences.are_too_long("high", ago(2)));
        // Another connection did not help: it has twice the time.
        silences.0.get_mut("high").unwrap().0 = ago(6);
        assert!(!silences.are_too_long("high", ago(2)));
        silences.0.get_mut("high").unwrap().0 = ago(11);
        assert!(silences.are_too_long("high", ago(2)));
        // One with the same key was answered meanwhile.
        silences.answered("high");
        assert!(!silences.are_too_long("high", ago(2)));
    }
}
