//! Relays messages between two programs and records the sender, content and time of each.
//!
//! Recording costs two extra context switches per message, so interactions are recorded only on
//! request. `gavel bench interactive` measures the cost. Each interaction has one thread, pinned to
//! the programs' CPU, where waking it is cheapest.
//!
//! **Invariants:** bytes arrive complete and in order. Data for a program that has stopped reading
//! is discarded, so the writer neither fails nor blocks. The thread exits once both programs have
//! ended. Memory use is bounded.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{ErrorKind, Read, Result, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, poll};
use tokio::sync::oneshot;

use super::Pipe;
use crate::sandbox::Slot;

/// Size of the read buffer.
const CHUNK: usize = 64 << 10;
/// Per-message overhead that counts towards the size limit.
const ENTRY_BYTES: usize = 32;

/// The data from one read of a program's output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedMessage {
    /// Time since the recorder started.
    pub at: Duration,
    /// True if the first program wrote the message, false if the second did.
    pub first: bool,
    /// The bytes.
    pub bytes: Vec<u8>,
}

/// The first and last messages of an interaction, in the order in which they were read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recording {
    /// The first messages.
    pub head: Vec<RecordedMessage>,
    /// The number of messages and bytes omitted between `head` and `tail`.
    pub left_out: (u64, u64),
    /// The last messages.
    pub tail: VecDeque<RecordedMessage>,
    head_bytes: usize,
    tail_bytes: usize,
}

impl Recording {
    fn add(&mut self, message: RecordedMessage, bound: usize) {
        let bytes = message.bytes.len() + ENTRY_BYTES;
        if self.tail.is_empty() && self.head_bytes + bytes <= bound / 2 {
            self.head_bytes += bytes;
            return self.head.push(message);
        }
        self.tail_bytes += bytes;
        self.tail.push_back(message);
        while self.tail_bytes > bound / 2
            && let Some(dropped) = self.tail.pop_front()
        {
            self.tail_bytes -= dropped.bytes.len() + ENTRY_BYTES;
            let (messages, bytes) = &mut self.left_out;
            *messages += 1;
            *bytes += dropped.bytes.len() as u64;
        }
    }
}

/// The pipe ends that connect two programs to a recorder.
pub struct RecorderPipes {
    /// Standard input and output of the first program.
    pub first: (Arc<File>, Arc<File>),
    /// Standard input and output of the second program.
    pub second: (Arc<File>, Arc<File>),
}

/// A running recorder.
pub struct Recorder(oneshot::Receiver<Recording>);

impl Recorder {
    /// Starts a recorder for programs on `slot`. It keeps about `bound` bytes.
    ///
    /// # Errors
    /// Fails if a pipe or the thread cannot be created.
    pub fn start(slot: Slot, bound: usize) -> Result<(RecorderPipes, Self)> {
        let [from_first, to_second, from_second, to_first] =
            [Pipe::new()?, Pipe::new()?, Pipe::new()?, Pipe::new()?];
        let ends = RecorderPipes {
            first: (to_first.reader, from_first.writer),
            second: (to_second.reader, from_second.writer),
        };
        let mut ways = [
            Way::new(from_first.reader, to_second.writer)?,
            Way::new(from_second.reader, to_first.writer)?,
        ];
        let (done, recorder) = oneshot::channel();
        let relay = move || {
            let mut cpus = rustix::thread::CpuSet::new();
            cpus.set(slot.cpu as usize);
            // Pinning is only an optimisation.
            let _ = rustix::thread::sched_setaffinity(None, &cpus);
            // The receiver may have been dropped.
            let _ = done.send(relay(&mut ways, bound));
        };
        std::thread::Builder::new()
            .name("recorder".to_owned())
            .spawn(relay)?;
        Ok((ends, Self(recorder)))
    }

    /// Waits until both programs have ended and returns the record.
    pub async fn finish(self) -> Recording {
        // The record is missing only if the thread panicked.
        self.0.await.unwrap_or_default()
    }
}

/// One direction of an interaction.
struct Way {
    reader: Option<Arc<File>>,
    writer: Option<Arc<File>>,
    waiting: Vec<u8>,
}

impl Way {
    fn new(reader: Arc<File>, writer: Arc<File>) -> Result<Self> {
        // Non-blocking for this thread only: the programs have the other ends.
        rustix::io::ioctl_fionbio(&reader, true)?;
        rustix::io::ioctl_fionbio(&writer, true)?;
        Ok(Self {
            reader: Some(reader),
            writer: Some(writer),
            waiting: Vec::new(),
        })
    }

    /// Returns the file and events to poll for, or `None` if this direction is closed.
    fn interest(&self) -> Option<(&File, PollFlags)> {
        match (&self.reader, &self.writer) {
            (_, Some(writer)) if !self.waiting.is_empty() => Some((writer, PollFlags::OUT)),
            (Some(reader), _) => Some((reader, PollFlags::IN)),
            (None, _) => None,
        }
    }

    /// Reads one message, if there is one.
    fn take(&mut self, buffer: &mut [u8]) -> Option<usize> {
        let mut reader: &File = self.reader.as_deref()?;
        match reader.read(buffer) {
            Ok(count) if count > 0 => Some(count),
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
            {
                None
            }
            Ok(_) | Err(_) => {
                self.reader = None;
                self.writer = None;
                None
            }
        }
    }

    /// Writes as much pending data as the pipe accepts.
    fn give(&mut self) {
        while let Some(mut writer) = self.writer.as_deref()
            && !self.waiting.is_empty()
        {
            match writer.write(&self.waiting) {
                Ok(count) => drop(self.waiting.drain(..count)),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                // The read end has been closed.
                Err(_) => self.writer = None,
            }
        }
        if self.writer.is_none() {
            self.waiting.clear();
        }
    }
}

fn relay(ways: &mut [Way; 2], bound: usize) -> Recording {
    let began = Instant::now();
    let mut record = Recording::default();
    let mut buffer = vec![0; CHUNK];
    loop {
        let mut waits: Vec<PollFd<'_>> = ways
            .iter()
            .filter_map(Way::interest)
            .map(|(file, flags)| PollFd::new(file, flags))
            .collect();
        if waits.is_empty() {
            return record;
        }
        if poll(&mut waits, None).is_err_and(|error| error != rustix::io::Errno::INTR) {
            return record;
        }
        drop(waits);
        for (index, way) in ways.iter_mut().enumerate() {
            if way.waiting.is_empty()
                && let Some(count) = way.take(&mut buffer)
            {
                let message = RecordedMessage {
                    at: began.elapsed(),
                    first: index == 0,
                    bytes: buffer[..count].to_vec(),
                };
                way.waiting.extend_from_slice(&message.bytes);
                way.give();
                record.add(message, bound);
            } else {
                way.give();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(count: usize) -> RecordedMessage {
        RecordedMessage {
            at: Duration::ZERO,
            first: true,
            bytes: vec![b'x'; count],
        }
    }

    #[test]
    fn the_beginning_and_the_end_are_kept_within_the_bound() {
        let mut record = Recording::default();
        for count in 1..=20 {
            record.add(message(count), 400);
        }
        let lengths = |message: &RecordedMessage| message.bytes.len();
        assert_eq!(
            record.head.iter().map(lengths).collect::<Vec<_>>(),
            [1, 2, 3, 4, 5]
        );
        assert_eq!(
            record.tail.iter().map(lengths).collect::<Vec<_>>(),
            [18, 19, 20]
        );
        assert_eq!(record.left_out, (12, (6..=17).sum()));
    }

    #[test]
    fn one_message_larger_than_the_bound_is_left_out_whole() {
        let mut record = Recording::default();
        record.add(message(1000), 400);
        assert_eq!((record.head.len(), record.tail.len()), (0, 0));
        assert_eq!(record.left_out, (1, 1000));
    }

    #[tokio::test]
    async fn recorder_forwards_and_records_both_directions() {
        let (ends, recorder) = Recorder::start(Slot { index: 0, cpu: 0 }, 1 << 16).unwrap();
        let (first_in, first_out) = ends.first;
        let (second_in, second_out) = ends.second;
        (&*first_out).write_all(b"question\n").unwrap();
        let mut received = [0; 9];
        (&*second_in).read_exact(&mut received).unwrap();
        (&*second_out).write_all(b"answer\n").unwrap();
        (&*first_in).read_exact(&mut received[..7]).unwrap();
        assert_eq!(&received, b"answer\nn\n");
        // Writing succeeds even though the reader is gone.
        drop(second_in);
        (&*first_out).write_all(&vec![b'x'; 3 << 20]).unwrap();
        drop((first_out, second_out));
        let record = recorder.finish().await;
        let received: Vec<_> = record
            .head
            .iter()
            .map(|message| (message.first, message.bytes.as_slice()))
            .collect();
        assert_eq!(
            received[..2],
            [(true, &b"question\n"[..]), (false, &b"answer\n"[..])]
        );
        assert!(record.left_out.1 > 2 << 20);
    }
}
