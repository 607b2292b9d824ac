//! Writes a server's log on a thread of its own, so that a slow reader delays nothing else.
//!
//! **Invariant**: lines are written whole and in order. Those that exceed the queue are dropped and
//! counted.

use std::io::{self, Write};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

/// About ten thousand lines.
const MAX_BYTES: usize = 4 << 20;
/// Lines gather for this long after a write, so that a busy server makes few system calls.
const GATHER: Duration = Duration::from_millis(1);
/// How long an error waits to be written, because the process may end right after it.
const ERROR_TIMEOUT: Duration = Duration::from_millis(50);
/// How long [`LogQueue::flush`] waits.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// The lines that wait to be written.
#[derive(Default)]
pub(crate) struct LogQueue {
    state: Mutex<State>,
    filled: Condvar,
    emptied: Condvar,
}

#[derive(Default)]
struct State {
    lines: Vec<u8>,
    dropped: u64,
    is_writing: bool,
    /// Set when a wait has timed out. Errors do not wait until the queue is empty again.
    is_behind: bool,
}

/// Takes one line for each write.
pub(crate) struct LineWriter {
    queue: &'static LogQueue,
    is_error: bool,
}

impl LogQueue {
    /// Starts a thread that writes to `out` for the rest of the process.
    pub(super) fn start(mut out: impl Write + Send + 'static) -> io::Result<&'static Self> {
        let queue: &Self = Box::leak(Box::default());
        std::thread::Builder::new()
            .name("log".to_owned())
            .spawn(move || {
                loop {
                    queue.write_next(&mut out);
                    std::thread::sleep(GATHER);
                }
            })?;
        Ok(queue)
    }

    /// Waits briefly until all lines are written.
    pub(crate) fn flush(&self) {
        self.await_empty(self.lock(), FLUSH_TIMEOUT);
    }

    fn await_empty(&self, state: MutexGuard<'_, State>, timeout: Duration) {
        let has_lines = |it: &mut State| it.is_writing || !it.lines.is_empty();
        if let Ok((mut state, wait)) = self.emptied.wait_timeout_while(state, timeout, has_lines) {
            state.is_behind = wait.timed_out();
        }
    }

    fn write_next(&self, out: &mut impl Write) {
        let filled = self
            .filled
            .wait_while(self.lock(), |it| it.lines.is_empty());
        let mut state = filled.unwrap_or_else(PoisonError::into_inner);
        let lines = std::mem::take(&mut state.lines);
        let dropped = std::mem::take(&mut state.dropped);
        state.is_writing = true;
        drop(state);
        if dropped > 0 {
            tracing::warn!(
                dropped,
                "log lines were dropped, because the log is read too slowly"
            );
        }
        // There is nowhere to report a failure.
        let _ = out.write_all(&lines);
        let mut state = self.lock();
        state.is_writing = false;
        if state.lines.is_empty() {
            state.is_behind = false;
            self.emptied.notify_all();
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MakeWriter<'_> for &'static LogQueue {
    type Writer = LineWriter;

    fn make_writer(&self) -> LineWriter {
        LineWriter {
            queue: self,
            is_error: false,
        }
    }

    fn make_writer_for(&self, event: &Metadata<'_>) -> LineWriter {
        LineWriter {
            queue: self,
            is_error: *event.level() == Level::ERROR,
        }
    }
}

impl Write for LineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut state = self.queue.lock();
        if state.lines.len() + line.len() > MAX_BYTES {
            state.dropped += 1;
            metrics::counter!("gavel_log_lines_dropped_total").increment(1);
            return Ok(line.len());
        }
        if state.lines.is_empty() {
            self.queue.filled.notify_one();
        }
        state.lines.extend_from_slice(line);
        if self.is_error && !state.is_behind {
            self.queue.await_empty(state, ERROR_TIMEOUT);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};

    use super::*;

    #[test]
    fn a_reader_that_stops_blocks_nobody_and_later_gets_whole_lines_in_order() {
        let (reader, pipe) = io::pipe().unwrap();
        let queue = LogQueue::start(pipe).unwrap();
        let mut writer = LineWriter {
            queue,
            is_error: true,
        };
        for number in 0..10_000 {
            writer
                .write_all(format!("{number:01023}\n").as_bytes())
                .unwrap();
        }
        assert!(queue.lock().lines.len() <= MAX_BYTES);
        for (number, line) in BufReader::new(reader).lines().take(4096).enumerate() {
            assert_eq!(line.unwrap(), format!("{number:01023}"));
        }
    }
}
