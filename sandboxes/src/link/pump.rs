//! Forwards the pipes of an interactive program whose sandbox is reachable only over a byte stream.
//!
//! The host holds the program's pipe ends. It sends the partner's output to the program, and writes
//! the program's output to the partner. It keeps each end open as long as the worker would: until
//! the worker reports that the program has exited or closed that end.
//!
//! **Invariant:** at most [`PIPE_WINDOW_BYTES`] plus one pipe's capacity of incoming data is
//! buffered here.

use std::fs::File;
use std::io::{ErrorKind, Read, Result, Write};
use std::sync::Arc;
use std::task::{Context, Poll};

use runner::protocol::{PIPE_ACK_THRESHOLD_BYTES, PIPE_WINDOW_BYTES, PipeMessage, Request};
use runner::stream::WriteQueue;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// Forwards both directions of one run.
pub(crate) struct Pump {
    pub(crate) number: u64,
    input: Option<End>,
    output: Option<End>,
    /// Output of the program that its partner has not accepted yet.
    waiting: Vec<u8>,
    /// Whether the program's output has reached EOF.
    ended: bool,
    /// Flow control: how many more bytes may be sent before the worker acknowledges them.
    credit: usize,
    remaining: usize,
}

/// One end of a pipe. It is registered with the tokio runtime that first uses it.
struct End {
    file: Arc<File>,
    joined: Option<AsyncFd<Arc<File>>>,
    interest: Interest,
}

impl End {
    fn new(file: Arc<File>, interest: Interest) -> Result<Self> {
        // This affects no other process, because the partner uses the other end.
        rustix::io::ioctl_fionbio(&file, true)?;
        Ok(Self {
            file,
            joined: None,
            interest,
        })
    }

    fn join(&mut self) -> Result<&AsyncFd<Arc<File>>> {
        let joined = match self.joined.take() {
            Some(joined) => joined,
            None => {
                let file = Arc::clone(&self.file);
                // SAFETY: the file owns one open descriptor, which stays the same until the
                // `AsyncFd` is dropped.
                unsafe { AsyncFd::register_with_interest(file, self.interest) }?
            }
        };
        Ok(self.joined.insert(joined))
    }

    /// Performs one read or write as soon as the pipe is ready.
    fn poll(
        &mut self,
        cx: &mut Context<'_>,
        mut work: impl FnMut(&File) -> Result<usize>,
    ) -> Poll<Result<usize>> {
        let interest = self.interest;
        let joined = self.join()?;
        loop {
            let ready = if interest.is_readable() {
                joined.poll_read_ready(cx)
            } else {
                joined.poll_write_ready(cx)
            };
            let mut guard = std::task::ready!(ready)?;
            match guard.try_io(|file| work(file.get_ref())) {
                Ok(Err(error)) if error.kind() == ErrorKind::Interrupted => {}
                Ok(outcome) => return Poll::Ready(outcome),
                Err(_would_block) => {}
            }
        }
    }
}

impl Pump {
    pub(crate) fn new(number: u64, input: Option<Arc<File>>, output: Arc<File>) -> Result<Self> {
        let input = input.map(|file| End::new(file, Interest::READABLE));
        Ok(Self {
            number,
            input: input.transpose()?,
            output: Some(End::new(output, Interest::WRITABLE)?),
            waiting: Vec::new(),
            ended: false,
            credit: PIPE_WINDOW_BYTES,
            remaining: 0,
        })
    }

    /// Handles a message from the worker.
    pub(crate) fn receive_message(&mut self, piped: PipeMessage) {
        match piped {
            PipeMessage::Data(bytes) if self.output.is_some() => self.waiting.extend(bytes),
            PipeMessage::Data(_) => {}
            PipeMessage::End => self.ended = true,
            PipeMessage::Room(bytes) => self.credit += bytes as usize,
            PipeMessage::Gone => self.input = None,
        }
    }

    /// Forwards as much data as possible. Returns whether it made progress.
    pub(crate) fn work(&mut self, cx: &mut Context<'_>, outgoing: &mut WriteQueue) -> Result<bool> {
        Ok(self.forward_input(cx, outgoing)? | self.forward_output(cx, outgoing)?)
    }

    fn send_piped(&self, outgoing: &mut WriteQueue, piped: PipeMessage) -> Result<()> {
        let number = self.number;
        outgoing.push(&Request::Piped { number, piped }, &[])
    }

    /// Forwards data from the partner to the program.
    fn forward_input(&mut self, cx: &mut Context<'_>, outgoing: &mut WriteQueue) -> Result<bool> {
        let Some(input) = self.input.as_mut().filter(|_| self.credit > 0) else {
            return Ok(false);
        };
        let mut bytes = vec![0; self.credit];
        match input.poll(cx, |mut file| file.read(&mut bytes)) {
            Poll::Pending => Ok(false),
            Poll::Ready(count) => {
                let count = count?;
                bytes.truncate(count);
                self.credit -= count;
                let piped = if count == 0 {
                    self.input = None;
                    PipeMessage::End
                } else {
                    PipeMessage::Data(bytes)
                };
                self.send_piped(outgoing, piped)?;
                Ok(true)
            }
        }
    }

    /// Forwards data from the program to its partner.
    fn forward_output(&mut self, cx: &mut Context<'_>, outgoing: &mut WriteQueue) -> Result<bool> {
        let mut moved = false;
        while let Some(output) = self.output.as_mut().filter(|_| !self.waiting.is_empty()) {
            match output.poll(cx, |mut file| file.write(&self.waiting)) {
                Poll::Pending => break,
                Poll::Ready(Ok(count)) => {
                    self.waiting.drain(..count);
                    self.remaining += count;
                }
                Poll::Ready(Err(error)) if error.kind() == ErrorKind::BrokenPipe => {
                    self.waiting.clear();
                    self.output = None;
                    self.send_piped(outgoing, PipeMessage::Gone)?;
                }
                Poll::Ready(Err(error)) => return Err(error),
            }
            moved = true;
        }
        if self.ended && self.waiting.is_empty() {
            self.output = None;
        } else if self.remaining >= PIPE_ACK_THRESHOLD_BYTES {
            let remaining = u32::try_from(self.remaining).unwrap_or(u32::MAX);
            self.remaining = 0;
            self.send_piped(outgoing, PipeMessage::Room(remaining))?;
            moved = true;
        }
        Ok(moved)
    }

    /// Handles the program's exit. The partner can still read the remaining output, but its own
    /// output is no longer read.
    pub(crate) fn finish(self) {
        let Some(output) = self.output.filter(|_| !self.waiting.is_empty()) else {
            return;
        };
        // The pipe is rarely full at this point, and the partner may be slow, so a separate thread
        // writes the rest.
        let file = Arc::clone(&output.file);
        drop(output);
        let waiting = self.waiting;
        let rest = move || {
            let _ = rustix::io::ioctl_fionbio(&file, false);
            // The partner may have closed its end.
            let _ = (&*file).write_all(&waiting);
        };
        if let Err(error) = std::thread::Builder::new()
            .name("pipe".to_owned())
            .spawn(rest)
        {
            tracing::warn!(%error, "failed to forward the rest of an interactive program's output");
        }
    }
}
