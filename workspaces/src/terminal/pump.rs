//! Reads output from the pty master. Small amounts are sent immediately, and larger amounts in
//! frames of 16 ms. If processing a program's output takes more than its share of the server's CPU,
//! reading pauses. The program then blocks, so no output is lost.

use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use rustix::io::Errno;
use rustix::time::{ClockId, clock_gettime};
use tokio::io::unix::AsyncFd;
use tokio::time::{Instant, sleep, sleep_until};

use super::Terminal;

const FRAME: Duration = Duration::from_millis(16);
/// Up to this many bytes per frame, such as echoes and prompts, are sent immediately.
const LITTLE: usize = 512;
const FRAME_BYTES: usize = 64 << 10;
/// A terminal may use `1 / SHARE` of a CPU, averaged over [`SAVED`].
const SHARE: u32 = 20;
const SAVED: Duration = Duration::from_secs(5);

impl Terminal {
    /// Runs until every process has closed the terminal and all output is processed.
    pub(crate) async fn pump(&self, master: Arc<AsyncFd<OwnedFd>>, rang: impl Fn()) {
        let typing = async {
            loop {
                self.has_typed.notified().await;
                while !self.inner.lock().pass_typed() {
                    sleep(FRAME).await;
                }
            }
        };
        tokio::select! { () = self.read(&master, rang) => {}, () = typing => {} }
    }

    async fn read(&self, master: &AsyncFd<OwnedFd>, rang: impl Fn()) {
        let mut frame_ends = Instant::now();
        let mut in_frame = 0;
        let mut paid_until = Instant::now();
        let mut is_open = true;
        while is_open {
            let mut raw = Vec::new();
            is_open = more(master, &mut raw).await;
            if in_frame > LITTLE {
                while is_open && raw.len() < FRAME_BYTES && Instant::now() < frame_ends {
                    tokio::select! { open = more(master, &mut raw) => is_open = open, () = sleep_until(frame_ends) => {} }
                }
                if Instant::now() < frame_ends {
                    sleep_until(frame_ends).await;
                }
            }
            if Instant::now() >= frame_ends {
                (frame_ends, in_frame) = (Instant::now() + FRAME, 0);
            }
            in_frame += raw.len();
            let mut rest = &raw[..];
            while !rest.is_empty() {
                let before = cpu_time();
                if self.inner.lock().show(&mut rest) {
                    rang();
                }
                paid_until =
                    paid_until.max(Instant::now()) + cpu_time().saturating_sub(before) * SHARE;
                if paid_until > Instant::now() + SAVED {
                    sleep_until(paid_until - SAVED).await;
                } else if !rest.is_empty() {
                    tokio::task::yield_now().await;
                }
            }
        }
    }
}

/// Waits for output and appends it to `raw`. Returns false at the end of the output.
async fn more(master: &AsyncFd<OwnedFd>, raw: &mut Vec<u8>) -> bool {
    loop {
        let Ok(mut ready) = master.readable().await else {
            return false;
        };
        let mut piece = [0; 4096];
        match rustix::io::read(master, &mut piece) {
            Ok(count) => {
                raw.extend(&piece[..count]);
                return count > 0;
            }
            Err(Errno::AGAIN | Errno::INTR) => ready.clear_ready(),
            Err(_) => return false,
        }
    }
}

fn cpu_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime)
        .try_into()
        .unwrap_or_default()
}
