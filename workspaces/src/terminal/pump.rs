//! Reads a terminal's master. A little is shown at once, more in frames of 16 ms. A program whose output costs the server more than its
//! share is made to wait, so nothing is lost.

use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use rustix::io::Errno;
use rustix::time::{ClockId, clock_gettime};
use tokio::io::unix::AsyncFd;
use tokio::time::{Instant, sleep, sleep_until};

use super::Terminal;

const FRAME: Duration = Duration::from_millis(16);
/// Bytes within one frame that are shown as they come: echoes, prompts.
const LITTLE: usize = 512;
const FRAME_BYTES: usize = 64 << 10;
/// One terminal gets one part in so many of a CPU, over [`SAVED`].
const SHARE: u32 = 20;
const SAVED: Duration = Duration::from_secs(5);

impl Terminal {
    /// Returns when no process has the terminal any more and all is shown.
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
        let (mut frame_ends, mut in_frame, mut paid_until) = (Instant::now(), 0, Instant::now());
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

/// Waits for some bytes; false at their end.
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
