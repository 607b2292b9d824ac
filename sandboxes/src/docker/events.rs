//! Follows Docker's event stream for this instance's containers, so that a container's death is
//! noticed immediately and not only at the next request.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bollard::Docker;
use bollard::query_parameters::EventsOptionsBuilder;
use futures_util::StreamExt;
use tokio::sync::watch;

use super::instance::INSTANCE;

/// Delay before resubscribing after the event stream ends.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// The exit status of a container, as far as events have reported it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ExitState {
    /// The container has exited.
    pub(crate) dead: bool,
    /// The kernel's OOM killer has killed a process in the container.
    pub(crate) out_of_memory: bool,
}

/// The watched containers, by id.
#[derive(Clone, Default)]
pub(crate) struct ExitWatchers(Arc<Mutex<HashMap<String, watch::Sender<ExitState>>>>);

impl ExitWatchers {
    fn map(&self) -> std::sync::MutexGuard<'_, HashMap<String, watch::Sender<ExitState>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts watching a container.
    pub(crate) fn of(&self, id: &str) -> watch::Receiver<ExitState> {
        let (sender, receiver) = watch::channel(ExitState::default());
        self.map().insert(id.to_owned(), sender);
        receiver
    }

    /// Stops watching a container.
    pub(crate) fn forget(&self, id: &str) {
        self.map().remove(id);
    }

    fn note(&self, id: &str, change: impl FnOnce(&mut ExitState)) {
        if let Some(exit_state) = self.map().get(id) {
            exit_state.send_modify(change);
        }
    }

    /// Processes events until the runtime shuts down.
    pub(crate) async fn listen(self, docker: Docker, instance: String) {
        let label = format!("{INSTANCE}={instance}");
        let filters = HashMap::from([
            ("label", vec![label.as_str()]),
            ("type", vec!["container"]),
            ("event", vec!["die", "oom"]),
        ]);
        loop {
            let options = EventsOptionsBuilder::new().filters(&filters).build();
            let mut events = Box::pin(docker.events(Some(options)));
            while let Some(Ok(event)) = events.next().await {
                let Some(id) = event.actor.and_then(|actor| actor.id) else {
                    continue;
                };
                match event.action.as_deref() {
                    Some("oom") => self.note(&id, |exit_state| exit_state.out_of_memory = true),
                    Some("die") => self.note(&id, |exit_state| exit_state.dead = true),
                    _ => {}
                }
            }
            tracing::warn!("lost the Docker event stream; reconnecting");
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
    }
}
