//! Streams the states and terminal output of one workspace, reattaching after a lost link.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{self, BoxStream, StreamExt};
use parking_lot::Mutex;
use tokio::sync::watch;
use uuid::Uuid;

use super::WorkspaceDirectory;
use crate::link::{Frame, InputCallback};
use crate::state::Workspace;

/// An update for a subscriber. The final state of a workspace comes last, after all its output.
pub enum WorkspaceUpdate {
    /// The current state of the workspace.
    State(Box<Workspace>),
    /// A frame from its terminal.
    Frame(Frame),
}

struct Follower {
    directory: Arc<WorkspaceDirectory>,
    state: watch::Receiver<Workspace>,
    frames: Option<BoxStream<'static, Frame>>,
    /// `None` if the subscriber did not ask for the terminal.
    keyboard: Option<Arc<Mutex<Option<InputCallback>>>>,
}

impl WorkspaceDirectory {
    /// Returns the updates of a workspace and a callback for input. Input is lost while the host is
    /// disconnected.
    pub fn follow(
        self: &Arc<Self>,
        id: Uuid,
        with_terminal: bool,
    ) -> Option<(BoxStream<'static, WorkspaceUpdate>, InputCallback)> {
        let keyboard = Arc::new(Mutex::new(None));
        let mut follower = Follower {
            directory: Arc::clone(self),
            state: self.watch(id)?,
            frames: None,
            keyboard: with_terminal.then(|| Arc::clone(&keyboard)),
        };
        follower.state.mark_changed();
        follower.attach();
        let news = stream::unfold(Some(follower), |follower| async {
            let mut follower = follower?;
            let news = follower.next().await?;
            let is_last = matches!(&news, WorkspaceUpdate::State(it) if it.status.has_ended());
            Some((news, (!is_last).then_some(follower)))
        });
        Some((
            news.boxed(),
            Box::new(move |input| {
                if let Some(keyboard) = &*keyboard.lock() {
                    keyboard(input)
                }
            }),
        ))
    }
}

impl Follower {
    fn attach(&mut self) {
        let head = self.state.borrow().head.clone();
        if let Some(keyboard) = &self.keyboard {
            (self.frames, *keyboard.lock()) = self
                .directory
                .link(&head)
                .and_then(|it| it.attach(head.id))
                .map(|it| (it.frames, it.keyboard))
                .unzip();
        }
    }

    async fn next(&mut self) -> Option<WorkspaceUpdate> {
        loop {
            let has_ended = self.state.borrow().status.has_ended();
            let changed = match &mut self.frames {
                None if has_ended => Ok(()),
                None => {
                    match tokio::time::timeout(Duration::from_secs(1), self.state.changed()).await {
                        Ok(changed) => changed,
                        Err(_) => {
                            self.attach();
                            continue;
                        }
                    }
                }
                Some(frames) => tokio::select! {
                    biased;
                    changed = self.state.changed(), if !has_ended => changed,
                    frame = frames.next() => match frame {
                        Some(frame) => return Some(WorkspaceUpdate::Frame(frame)),
                        None => {
                            self.frames = None;
                            Ok(())
                        }
                    },
                },
            };
            changed.ok()?;
            let now = self.state.borrow_and_update();
            if self.frames.is_none() || !now.status.has_ended() {
                return Some(WorkspaceUpdate::State(Box::new(now.clone())));
            }
        }
    }
}
