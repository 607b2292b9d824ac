//! Uses a container's attached standard streams as the transport for protocol frames.

use std::io::{Error, Result};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bollard::container::{AttachContainerResults, LogOutput};
use futures_util::Stream;
use runner::stream::FrameDecoder;
use tokio::io::AsyncWrite;

use crate::link::stream::{Duplex, closed};

/// Approximate limit on the error output kept from a failing container runtime, in bytes.
const MAX_STDERR_BYTES: usize = 2048;

/// The attached input and output streams of a container.
pub(crate) struct Attached {
    output:
        Pin<Box<dyn Stream<Item = std::result::Result<LogOutput, bollard::errors::Error>> + Send>>,
    input: Pin<Box<dyn AsyncWrite + Send>>,
    stderr: String,
}

impl Attached {
    pub(crate) fn new(attached: AttachContainerResults) -> Self {
        Self {
            output: attached.output,
            input: attached.input,
            stderr: String::new(),
        }
    }

    fn closed(&self) -> Error {
        match self.stderr.trim() {
            "" => closed(),
            message => Error::new(
                closed().kind(),
                format!("the container reported: {message}"),
            ),
        }
    }
}

impl Duplex for Attached {
    fn poll_read(&mut self, cx: &mut Context<'_>, incoming: &mut FrameDecoder) -> Poll<Result<()>> {
        loop {
            match ready!(self.output.as_mut().poll_next(cx)) {
                Some(Ok(LogOutput::StdOut { message })) => {
                    return Poll::Ready(incoming.feed(&message));
                }
                // The runner never writes to stderr, so this comes from the container runtime as it
                // exits.
                Some(Ok(LogOutput::StdErr { message } | LogOutput::Console { message })) => {
                    if self.stderr.len() < MAX_STDERR_BYTES {
                        self.stderr.push_str(&String::from_utf8_lossy(&message));
                    }
                }
                Some(Ok(LogOutput::StdIn { .. })) => {}
                Some(Err(error)) => return Poll::Ready(Err(Error::other(error))),
                None => return Poll::Ready(Err(self.closed())),
            }
        }
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<Result<usize>> {
        match ready!(self.input.as_mut().poll_write(cx, bytes)) {
            Ok(0) if !bytes.is_empty() => Poll::Ready(Err(self.closed())),
            outcome => Poll::Ready(outcome),
        }
    }
}
