//! The host's end of a VM's serial port, used until the sandbox's worker takes over.

use std::io::{Error, ErrorKind, Result};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream as StdStream;
use std::time::Duration;

use bincode::{Decode, Encode};
use runner::frames::{self, HEADER_BYTES};
use runner::machine::GuestReply;
use runner::protocol::StepFailure;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

use crate::link::faults::backend_error;
use crate::sandbox::BackendError;

pub(crate) struct Port(UnixStream);

impl Port {
    /// Wraps the host's end of the socket pair. The VM need not be running yet.
    pub(crate) fn new(socket: StdStream) -> Result<Self> {
        socket.set_nonblocking(true)?;
        UnixStream::from_std(socket).map(Self)
    }

    /// Sends one message.
    pub(crate) async fn send<M: Encode>(&mut self, message: &M) -> Result<()> {
        let mut bytes = Vec::new();
        frames::encode(message, 0, &mut bytes).map_err(Error::other)?;
        self.0.write_all(&bytes).await
    }

    /// Reads exactly one message, without reading ahead.
    async fn receive<M: Decode<()>>(&mut self) -> Result<M> {
        let mut head = [0_u8; HEADER_BYTES];
        self.0.read_exact(&mut head).await?;
        let header = frames::parse_header(&head).map_err(Error::other)?;
        let mut body = vec![0; header.map_or(0, |header| header.body)];
        self.0.read_exact(&mut body).await?;
        frames::decode(&body).map_err(Error::other)
    }

    /// Waits for a reply from the guest's init. Fails unless `choose` accepts it and it reports
    /// success.
    pub(crate) async fn expect(
        &mut self,
        step: &'static str,
        max_wait: Duration,
        choose: impl Fn(GuestReply) -> Option<std::result::Result<(), StepFailure>>,
    ) -> std::result::Result<(), BackendError> {
        let reply = match tokio::time::timeout(max_wait, self.receive()).await {
            Ok(Ok(reply)) => choose(reply),
            Ok(Err(error)) if error.kind() == ErrorKind::UnexpectedEof => {
                return Err(BackendError::Lost(format!(
                    "the virtual machine exited before it could {step}"
                )));
            }
            Ok(Err(source)) => return Err(BackendError::Step { step, source }),
            Err(_) => {
                return Err(BackendError::Lost(format!(
                    "the virtual machine did not {step} within {} s",
                    max_wait.as_secs()
                )));
            }
        };
        match reply {
            Some(Ok(())) => Ok(()),
            Some(Err(fault)) => Err(backend_error(fault)),
            None => Err(BackendError::Lost(format!(
                "the virtual machine sent an unexpected response when asked to {step}"
            ))),
        }
    }

    /// Reads from the port and checks that the data equals `bytes`.
    pub(crate) async fn expect_bytes(&mut self, bytes: &[u8]) -> Result<()> {
        let mut found = vec![0; bytes.len()];
        self.0.read_exact(&mut found).await?;
        if found == bytes {
            Ok(())
        } else {
            Err(Error::new(
                ErrorKind::InvalidData,
                "the guest sent unexpected data",
            ))
        }
    }

    /// Deregisters the socket from the runtime and returns its descriptor.
    pub(crate) fn into_descriptor(self) -> Result<OwnedFd> {
        self.0.into_std().map(OwnedFd::from)
    }
}
