//! Relays a program's standard input and output as messages, when its partner in an interaction is
//! at the other end of a byte stream.
//!
//! **Invariants:**
//! - At most [`PIPE_WINDOW_BYTES`] are unconsumed in each direction, so a partner that does not
//!   read can neither block the stream nor use up memory.
//! - The partner sees end of file only after the worker has seen the program exit, or has checked
//!   that it is still alive. The reported order in which the two ended is therefore correct.

use std::collections::VecDeque;
use std::io::ErrorKind;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use runner::protocol::{PIPE_ACK_THRESHOLD_BYTES, PIPE_WINDOW_BYTES, PipeMessage, Reply};

use crate::channel::Channel;
use crate::faults::{Step, StepContext};
use crate::sys;

/// The size of one read.
const PIECE_BYTES: usize = 64 << 10;
/// The delay before end of file is relayed, so that a program that closes its output by exiting is
/// reported as having exited.
const GRACE_NS: u64 = 5_000_000;

/// Relays both directions of one run.
pub(crate) struct Pump {
    number: u64,
    input: Option<Input>,
    output: Option<OwnedFd>,
    /// The program's ends of the pipes, until it has started.
    theirs: Option<(Option<OwnedFd>, OwnedFd)>,
    /// The remaining flow control window for output.
    credit: usize,
    /// When the program closed its output, until that has been relayed.
    ended_ns: Option<u64>,
    written: u64,
}

/// The program's standard input.
struct Input {
    writer: OwnedFd,
    waiting: VecDeque<u8>,
    ended: bool,
    /// The program has closed its input, so further data is discarded.
    gone: bool,
    remaining: usize,
}

impl Pump {
    pub(crate) fn new(number: u64, with_input: bool, uid: Option<u32>) -> Step<Self> {
        let input = if with_input { Some(pipe(uid)?) } else { None };
        let (output, stdout) = pipe(uid)?;
        let (stdin, input) = input.unzip();
        for end in [Some(&output), input.as_ref()].into_iter().flatten() {
            not_blocking(end)?;
        }
        Ok(Self {
            number,
            input: input.map(|writer| Input {
                writer,
                waiting: VecDeque::new(),
                ended: false,
                gone: false,
                remaining: 0,
            }),
            output: Some(output),
            theirs: Some((stdin, stdout)),
            credit: PIPE_WINDOW_BYTES,
            ended_ns: None,
            written: 0,
        })
    }

    /// Returns the descriptor for the program's standard output.
    pub(crate) fn stdout(&self) -> RawFd {
        self.theirs.as_ref().map_or(-1, |(_, end)| end.as_raw_fd())
    }

    /// Returns the descriptor for the program's standard input, if there is one.
    pub(crate) fn stdin(&self) -> Option<RawFd> {
        let (stdin, _) = self.theirs.as_ref()?;
        stdin.as_ref().map(AsRawFd::as_raw_fd)
    }

    /// Closes the worker's copies of the program's pipe ends after it has started.
    pub(crate) fn started(&mut self) {
        self.theirs = None;
    }

    /// Returns the number of bytes that the program has written to its partner.
    pub(crate) fn written(&self) -> u64 {
        self.written
    }

    /// Returns the poll entries for writing input and reading output. Unused entries have a
    /// negative descriptor.
    pub(crate) fn interests(&self) -> [libc::pollfd; 2] {
        let watched = |fd: Option<&OwnedFd>, events| libc::pollfd {
            fd: fd.map_or(-1, AsRawFd::as_raw_fd),
            events,
            revents: 0,
        };
        let input = self
            .input
            .as_ref()
            .filter(|input| !input.waiting.is_empty());
        let output = self.output.as_ref().filter(|_| self.credit > 0);
        [
            watched(input.map(|input| &input.writer), libc::POLLOUT),
            watched(output, libc::POLLIN),
        ]
    }

    /// Relays as much data as possible in both directions.
    pub(crate) fn work(
        &mut self,
        received: &mut VecDeque<(u64, PipeMessage)>,
        channel: &mut Channel,
    ) -> Step<()> {
        while let Some((number, piped)) =
            received.pop_front_if(|(number, _)| *number <= self.number)
        {
            if number == self.number {
                self.receive_message(piped);
            }
        }
        self.feed(channel)?;
        if self.credit > 0 {
            self.pass_on(channel, self.credit)?;
        }
        if self
            .ended_ns
            .is_some_and(|ended| sys::now_ns() > ended + GRACE_NS)
        {
            self.ended_ns = None;
            self.send_piped(channel, PipeMessage::End)?;
        }
        Ok(())
    }

    fn receive_message(&mut self, piped: PipeMessage) {
        match (piped, &mut self.input) {
            (PipeMessage::Data(bytes), Some(input)) => input.waiting.extend(bytes),
            (PipeMessage::End, Some(input)) => input.ended = true,
            (PipeMessage::Room(bytes), _) => self.credit += bytes as usize,
            // The program's next write fails, as it would with a direct pipe.
            (PipeMessage::Gone, _) => self.output = None,
            (PipeMessage::Data(_) | PipeMessage::End, None) => {}
        }
    }

    fn send_piped(&self, channel: &mut Channel, piped: PipeMessage) -> Step<()> {
        let number = self.number;
        channel
            .send(&Reply::Piped { number, piped }, &[])
            .step("relay a program's output")
    }

    /// Writes the partner's data to the program's standard input.
    fn feed(&mut self, channel: &mut Channel) -> Step<()> {
        let Some(input) = &mut self.input else {
            return Ok(());
        };
        let before = input.waiting.len();
        while !input.gone && !input.waiting.is_empty() {
            let (front, _) = input.waiting.as_slices();
            match sys::write(input.writer.as_raw_fd(), front) {
                Ok(count) => drop(input.waiting.drain(..count)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::BrokenPipe => input.gone = true,
                Err(error) => return Err(error).step("write to a program's standard input"),
            }
        }
        if input.gone {
            input.waiting.clear();
        }
        input.remaining += before - input.waiting.len();
        let remaining = input.remaining;
        if input.waiting.is_empty() && input.ended {
            self.input = None;
        } else if remaining >= PIPE_ACK_THRESHOLD_BYTES {
            input.remaining = 0;
            return self.send_piped(
                channel,
                PipeMessage::Room(u32::try_from(remaining).unwrap_or(u32::MAX)),
            );
        }
        Ok(())
    }

    /// Relays up to `max` bytes of the program's output. Returns whether there may be more.
    fn pass_on(&mut self, channel: &mut Channel, max: usize) -> Step<bool> {
        let Some(output) = &self.output else {
            return Ok(false);
        };
        let mut bytes = vec![0; max.min(PIECE_BYTES)];
        match sys::read(output.as_raw_fd(), &mut bytes) {
            Ok(0) => {
                self.output = None;
                self.ended_ns = Some(sys::now_ns());
                Ok(false)
            }
            Ok(count) => {
                bytes.truncate(count);
                self.written += count as u64;
                self.credit = self.credit.saturating_sub(count);
                self.send_piped(channel, PipeMessage::Data(bytes))?;
                Ok(true)
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(false),
            Err(error) if error.kind() == ErrorKind::Interrupted => Ok(true),
            Err(error) => Err(error).step("read a program's standard output"),
        }
    }

    /// Relays the rest of the output after the program has ended. That is at most one pipe buffer.
    pub(crate) fn finish(&mut self, channel: &mut Channel) -> Step<()> {
        while self.pass_on(channel, PIECE_BYTES)? {}
        Ok(())
    }
}

/// Creates a pipe that the program can reopen by name. Returns the reading and writing ends.
pub(crate) fn pipe(uid: Option<u32>) -> Step<(OwnedFd, OwnedFd)> {
    let (reader, writer) = sys::pipe().step("make a pipe")?;
    if let Some(uid) = uid {
        // Both ends share one inode.
        // SAFETY: no pointers.
        match sys::check(unsafe { libc::fchown(reader.as_raw_fd(), uid, uid) }) {
            // gVisor does not allow changing the owner of a pipe.
            Err(error) if error.raw_os_error() == Some(libc::EPERM) => {
                return pipe_of(uid).step("make a program's pipe");
            }
            outcome => drop(outcome.step("change the owner of a pipe")?),
        }
    }
    Ok((reader, writer))
}

/// Creates a pipe owned by `uid` by briefly switching the effective user. No program is running
/// then.
fn pipe_of(uid: u32) -> std::io::Result<(OwnedFd, OwnedFd)> {
    let act_as = |uid: u32| {
        // SAFETY: no pointers. The raw call is enough, because there are no other threads for libc
        // to update.
        sys::check_long(unsafe { libc::syscall(libc::SYS_setresuid, u32::MAX, uid, u32::MAX) })
    };
    act_as(uid)?;
    let made = sys::pipe();
    act_as(0)?;
    made
}

/// Makes the worker's end non-blocking. This does not affect the program's end.
fn not_blocking(end: &OwnedFd) -> Step<()> {
    // SAFETY: no pointers.
    sys::check(unsafe { libc::fcntl(end.as_raw_fd(), libc::F_SETFL, libc::O_NONBLOCK) })
        .map(drop)
        .step("prepare a pipe")
}
