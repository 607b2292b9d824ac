//! A small pool of channels for pulling jobs, so that several free slots can pull concurrently.

use lapin::{Channel, Connection};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, SemaphorePermit};

/// Maximum concurrent pulls. With sequential pulls a host starts only about 400 jobs per second,
/// however many slots it has.
pub(super) const PULLS: usize = 4;

/// The channels of one connection.
pub(super) struct Link {
    all: Vec<Channel>,
    idle: Mutex<Vec<Channel>>,
    turns: Semaphore,
    broken: Notify,
}

/// A channel for one pull.
pub(super) struct Turn<'a> {
    link: &'a Link,
    pub(super) channel: Channel,
    _permit: SemaphorePermit<'a>,
}

impl Link {
    pub(super) async fn open(connection: &Connection) -> Result<Self, lapin::Error> {
        let mut all = Vec::with_capacity(PULLS);
        for _ in 0..PULLS {
            all.push(connection.create_channel().await?);
        }
        Ok(Self {
            idle: Mutex::new(all.clone()),
            all,
            turns: Semaphore::new(PULLS),
            broken: Notify::new(),
        })
    }

    /// Returns when the broker has closed a channel while the connection is still open. The broker
    /// does this when an acknowledgement takes too long.
    pub(super) async fn broken(&self) {
        self.broken.notified().await;
    }

    /// Waits for an idle channel. Returns `None` only after the link was closed.
    pub(super) async fn turn(&self) -> Option<Turn<'_>> {
        let permit = self.turns.acquire().await.ok()?;
        let channel = self.idle.lock().pop()?;
        Some(Turn {
            link: self,
            channel,
            _permit: permit,
        })
    }

    /// Closes every channel. The broker confirms a close only after processing everything that was
    /// sent on the channel.
    pub(super) async fn close(&self) {
        self.turns.close();
        for channel in &self.all {
            if let Err(error) = channel.close(200, "drained".into()).await {
                tracing::debug!(%error, "a job channel was already closed");
            }
        }
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        if self.channel.status().connected() {
            self.link.idle.lock().push(self.channel.clone());
        } else {
            self.link.broken.notify_one();
        }
    }
}
