//! The host's handle to a slot's shim, the process that creates sandboxes. A shim is started once,
//! serves every sandbox of its slot, and exits with the backend.

use std::collections::VecDeque;
use std::io::{Error, ErrorKind};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::Child;
use std::sync::PoisonError;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use runner::protocol::{ShimReply, ShimRequest, SlotSetup};
use tokio::sync::Mutex;

use crate::link::embedded;
use crate::link::faults::{backend_error, step};
use crate::link::socket::Socket;
use crate::sandbox::BackendError;

/// The response timeout. A shim's own steps time out after a few seconds, so a slower shim is
/// frozen.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a shim may take to exit after its socket is closed, before it is killed.
const END_TIMEOUT: Duration = Duration::from_secs(10);

/// Sandbox ids are unique across shims, so that a lost shim's cgroups and files cause no name
/// clashes.
static NEXT_ID: AtomicU64 = AtomicU64::new(1);

/// A running shim. Dropping it terminates the process and its sandboxes.
pub(crate) struct Shim {
    socket: Mutex<Option<Socket>>,
    lost: AtomicBool,
    child: std::sync::Mutex<Child>,
}

impl Shim {
    /// Starts the process and waits until the slot is set up.
    pub(crate) async fn start(setup: SlotSetup) -> Result<Self, BackendError> {
        let (ours, theirs) = UnixStream::pair().map_err(step("create the shim's socket"))?;
        let child = embedded::spawn(&["shim"], theirs).map_err(step("start the shim"))?;
        let socket = Socket::new(OwnedFd::from(ours)).map_err(step("create the shim's socket"))?;
        let shim = Self {
            socket: Mutex::new(Some(socket)),
            lost: AtomicBool::new(false),
            child: std::sync::Mutex::new(child),
        };
        let (reply, _) = shim
            .ask(&ShimRequest::Setup(Box::new(setup)), |reply| {
                matches!(reply, ShimReply::Ready(_))
            })
            .await?;
        match reply {
            ShimReply::Ready(Err(fault)) => Err(backend_error(fault)),
            _ => Ok(shim),
        }
    }

    /// Whether the shim has failed to respond and must be replaced.
    pub(crate) fn is_lost(&self) -> bool {
        self.lost.load(Ordering::Relaxed)
    }

    async fn ask(
        &self,
        request: &ShimRequest,
        is_response: impl Fn(&ShimReply) -> bool,
    ) -> Result<(ShimReply, VecDeque<OwnedFd>), BackendError> {
        let mut socket = self.socket.lock().await;
        let Some(socket) = socket.as_mut() else {
            return Err(BackendError::Lost(
                "the sandbox backend has shut down".to_owned(),
            ));
        };
        // The previous call may have been cancelled before it deregistered the socket from its
        // runtime.
        socket.leave();
        let conversation = async {
            socket.send(request, Vec::new()).await?;
            loop {
                let (reply, descriptors) = socket.receive::<ShimReply>().await?;
                // Skip responses to cancelled calls. A sandbox attached to such a response exits
                // when its socket is dropped here.
                if is_response(&reply) {
                    return Ok((reply, descriptors));
                }
            }
        };
        let outcome = tokio::time::timeout(RESPONSE_TIMEOUT, conversation).await;
        socket.leave();
        let outcome = outcome.unwrap_or_else(|_| {
            self.kill();
            let silent = format!("no response within {} s", RESPONSE_TIMEOUT.as_secs());
            Err(Error::new(ErrorKind::TimedOut, silent))
        });
        outcome.map_err(|error: Error| {
            self.lost.store(true, Ordering::Relaxed);
            BackendError::Lost(format!("the shim: {error}"))
        })
    }

    /// Kills the process. Its sandboxes die with it.
    fn kill(&self) {
        let mut child = self.child.lock().unwrap_or_else(PoisonError::into_inner);
        tracing::error!(pid = child.id(), "the shim is not responding; killing it");
        // An error means that the process has already exited.
        let _ = child.kill();
    }

    /// Creates a sandbox and returns its id and its worker's socket.
    pub(crate) async fn prepare(&self) -> Result<(u64, OwnedFd), BackendError> {
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let is_response = |reply: &ShimReply| matches!(reply, ShimReply::Prepared { id: other, .. } if *other == id);
        let (reply, mut descriptors) = self.ask(&ShimRequest::Prepare { id }, is_response).await?;
        match reply {
            ShimReply::Prepared {
                result: Err(fault), ..
            } => Err(backend_error(fault)),
            _ => match descriptors.pop_front() {
                Some(socket) => Ok((id, socket)),
                None => Err(BackendError::Lost("the shim sent no socket".to_owned())),
            },
        }
    }

    /// Destroys a sandbox and waits until all its resources are released.
    pub(crate) async fn destroy(&self, id: u64) -> Result<(), BackendError> {
        let is_response = |reply: &ShimReply| matches!(reply, ShimReply::Destroyed { id: other, .. } if *other == id);
        let (reply, _) = self.ask(&ShimRequest::Destroy { id }, is_response).await?;
        match reply {
            ShimReply::Destroyed {
                result: Err(fault), ..
            } => Err(backend_error(fault)),
            _ => Ok(()),
        }
    }
}

impl Drop for Shim {
    /// Closes the socket, which makes the shim destroy its sandboxes and exit. Waits for that, so
    /// that nothing is left behind.
    fn drop(&mut self) {
        *self.socket.get_mut() = None;
        let child = self.child.get_mut().unwrap_or_else(PoisonError::into_inner);
        let deadline = Instant::now() + END_TIMEOUT;
        while let Ok(None) = child.try_wait() {
            if Instant::now() > deadline {
                tracing::error!(pid = child.id(), "the shim did not exit; killing it");
                let _ = child.kill();
                let _ = child.wait();
                return;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;
    use std::process::Command;

    use super::*;

    /// A frozen shim must not block its slot forever.
    #[tokio::test(start_paused = true)]
    async fn a_shim_that_does_not_answer_is_lost_and_killed() {
        let (ours, theirs) = UnixStream::pair().unwrap();
        let shim = Shim {
            socket: Mutex::new(Some(Socket::new(OwnedFd::from(ours)).unwrap())),
            lost: AtomicBool::new(false),
            child: std::sync::Mutex::new(Command::new("sleep").arg("1000").spawn().unwrap()),
        };
        let error = shim.prepare().await.unwrap_err();
        assert!(error.to_string().contains("no response"), "{error}");
        assert!(shim.is_lost());
        let ended = shim.child.lock().unwrap().wait().unwrap();
        assert_eq!(ended.signal(), Some(libc::SIGKILL));
        drop(theirs);
    }
}
