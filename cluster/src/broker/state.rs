//! Tracks the broker's health as the worst state among the connections that submissions need, and
//! publishes it to watchers.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;

use futures_util::StreamExt;
use lapin::{Connection, ErrorKind, Event};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::ConnectionPurpose;

/// The broker's state as seen by this process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BrokerState {
    /// All requested connections that submissions need are open.
    Up,
    /// A resource alarm is active. The broker accepts no messages and returns no error to
    /// publishers.
    Blocked {
        /// The broker's reason, for example `low on memory`.
        reason: String,
    },
    /// A needed connection is down, or none has been requested yet.
    Down {
        /// The error of the last attempt.
        reason: String,
    },
}

/// Holds one state per purpose, and publishes the worst of those that submissions need.
#[derive(Debug)]
pub(crate) struct Health {
    parts: Arc<Mutex<Parts>>,
}

#[derive(Debug)]
struct Parts {
    /// The number identifies the connection, so that late events of an old connection are ignored.
    states: HashMap<ConnectionPurpose, (u64, BrokerState)>,
    next: u64,
    published: watch::Sender<BrokerState>,
}

impl Default for Health {
    fn default() -> Self {
        let (published, _) = watch::channel(BrokerState::Down {
            reason: "not connected yet".to_owned(),
        });
        Self {
            parts: Arc::new(Mutex::new(Parts {
                states: HashMap::new(),
                next: 0,
                published,
            })),
        }
    }
}

impl Health {
    pub(super) fn subscribe(&self) -> watch::Receiver<BrokerState> {
        self.parts.lock().published.subscribe()
    }

    /// Marks the connection for `purpose` as down, because connecting failed or its user found it
    /// broken.
    pub(crate) fn down(&self, purpose: ConnectionPurpose, reason: String) {
        self.parts
            .lock()
            .begin(purpose, BrokerState::Down { reason });
    }

    /// Follows the events of a new connection until it ends, and returns a receiver for the state
    /// of this connection alone. `line` closes the connection when its node is abandoned.
    pub(super) fn watch(
        &self,
        purpose: ConnectionPurpose,
        connection: &Connection,
        line: impl Future<Output = Infallible> + Send + 'static,
    ) -> watch::Receiver<BrokerState> {
        let mut events = Box::pin(connection.events_listener());
        let status = connection.status().clone();
        let number = self.parts.lock().begin(purpose, BrokerState::Up);
        let parts = self.parts.clone();
        let (own, receiver) = watch::channel(BrokerState::Up);
        let following = async move {
            while let Some(event) = events.next().await {
                let state = match event {
                    Event::ConnectionBlocked(reason) => BrokerState::Blocked { reason },
                    Event::ConnectionUnblocked => BrokerState::Up,
                    // Only a channel was closed. lapin may also close the connection with the same
                    // error.
                    Event::Error(error) if is_soft(&error) && !status.errored() => continue,
                    Event::Error(error) => BrokerState::Down {
                        reason: error.to_string(),
                    },
                    _ => continue,
                };
                own.send_replace(state.clone());
                parts.lock().set(purpose, number, Some(state));
            }
            // All handles were dropped. A failed connection stays down, and a cleanly closed one is
            // no longer tracked.
            parts.lock().forget_unless_down(purpose, number);
        };
        tokio::spawn(async move {
            tokio::select! {
                () = following => {}
                never = line => match never {},
            }
        });
        receiver
    }
}

/// Returns whether an error affects only a channel rather than its connection.
fn is_soft(error: &lapin::Error) -> bool {
    match error.kind() {
        ErrorKind::ProtocolError(error) => {
            matches!(error.kind(), lapin::protocol::AMQPErrorKind::Soft(_))
        }
        _ => false,
    }
}

impl Parts {
    fn begin(&mut self, purpose: ConnectionPurpose, state: BrokerState) -> u64 {
        self.next += 1;
        self.states.insert(purpose, (self.next, state));
        self.publish();
        self.next
    }

    fn set(&mut self, purpose: ConnectionPurpose, number: u64, state: Option<BrokerState>) {
        match self.states.get_mut(&purpose) {
            Some((current, held)) if *current == number => match state {
                Some(state) => *held = state,
                None => {
                    self.states.remove(&purpose);
                }
            },
            _ => return,
        }
        self.publish();
    }

    fn forget_unless_down(&mut self, purpose: ConnectionPurpose, number: u64) {
        if !matches!(
            self.states.get(&purpose),
            Some((_, BrokerState::Down { .. }))
        ) {
            self.set(purpose, number, None);
        }
    }

    fn publish(&mut self) {
        let rank = |state: &BrokerState| match state {
            BrokerState::Up => 0,
            BrokerState::Blocked { .. } => 1,
            BrokerState::Down { .. } => 2,
        };
        let vital = self.states.iter().filter(|(purpose, _)| purpose.is_vital());
        let worst = vital
            .map(|(_, (_, state))| state)
            .max_by_key(|state| rank(state))
            .cloned();
        let worst = worst.unwrap_or_else(|| BrokerState::Down {
            reason: "not connected".to_owned(),
        });
        self.published.send_if_modified(|state| {
            let changed = *state != worst;
            *state = worst;
            changed
        });
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn broker_state_is_that_of_the_worst_connection() {
        let health = Health::default();
        let seen = health.subscribe();
        let down = |reason: &str| BrokerState::Down {
            reason: reason.to_owned(),
        };
        assert_eq!(*seen.borrow(), down("not connected yet"));
        let publish = health
            .parts
            .lock()
            .begin(ConnectionPurpose::Publish, BrokerState::Up);
        let consume = health
            .parts
            .lock()
            .begin(ConnectionPurpose::Consume, BrokerState::Up);
        assert_eq!(*seen.borrow(), BrokerState::Up);
        let blocked = BrokerState::Blocked {
            reason: "low on memory".to_owned(),
        };
        health
            .parts
            .lock()
            .set(ConnectionPurpose::Publish, publish, Some(blocked.clone()));
        assert_eq!(*seen.borrow(), blocked);
        health
            .parts
            .lock()
            .set(ConnectionPurpose::Consume, consume, Some(down("gone")));
        assert_eq!(*seen.borrow(), down("gone"));
        // A cleanly closed connection is forgotten, but a failed one is not.
        health
            .parts
            .lock()
            .forget_unless_down(ConnectionPurpose::Publish, publish);
        health
            .parts
            .lock()
            .forget_unless_down(ConnectionPurpose::Consume, consume);
        assert_eq!(*seen.borrow(), down("gone"));
        // A late event of the old connection does not override the state of the new one.
        health
            .parts
            .lock()
            .begin(ConnectionPurpose::Consume, BrokerState::Up);
        health
            .parts
            .lock()
            .set(ConnectionPurpose::Consume, consume, Some(down("late")));
        assert_eq!(*seen.borrow(), BrokerState::Up);
    }

    /// A message that lapin cannot decode closes the intake connection repeatedly.
    #[test]
    fn losing_the_intake_or_leader_connection_keeps_the_broker_up() {
        let health = Health::default();
        let seen = health.subscribe();
        for vital in [
            ConnectionPurpose::Publish,
            ConnectionPurpose::Consume,
            ConnectionPurpose::Stream,
        ] {
            health.parts.lock().begin(vital, BrokerState::Up);
        }
        for lost in [ConnectionPurpose::Intake, ConnectionPurpose::Leader] {
            health.down(lost, "it cannot be decoded".to_owned());
            assert_eq!(*seen.borrow(), BrokerState::Up, "{lost:?}");
        }
        health.down(ConnectionPurpose::Stream, "gone".to_owned());
        assert_matches!(&*seen.borrow(), BrokerState::Down { reason } if reason == "gone");
    }
}
