//! Cleans up sockets that outlive their processes. Sockets that were sent over each other form a
//! cycle, which the kernel collects only when some Unix socket is closed. Until then, their names
//! stay bound and a listening socket keeps listening.
//!
//! The network namespace is shared by the slot, so the count can change for other reasons. A count
//! that does not go down becomes the new baseline.

use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};
use std::time::Duration;

use crate::descriptors::aside;
use crate::sys;

/// How many times, and at which interval, to wait for the kernel's garbage collector.
const COLLECT_ATTEMPTS: u32 = 50;
const COLLECT_INTERVAL: Duration = Duration::from_micros(200);

/// The sockets of this process's network namespace.
pub(crate) struct Sockets {
    counts: OwnedFd,
    baseline: u64,
}

impl Sockets {
    /// Records the baseline count before any program runs. `proc` is the host's `/proc`.
    pub(crate) fn count_from(proc: &OwnedFd) -> Result<Self> {
        let path = c"thread-self/net/sockstat";
        let counts = aside(sys::openat(proc.as_raw_fd(), path, libc::O_RDONLY, 0)?)?;
        let mut sockets = Self {
            counts,
            baseline: 0,
        };
        sockets.baseline = sockets.now()?;
        Ok(sockets)
    }

    fn now(&self) -> Result<u64> {
        let mut buffer = [0_u8; 64];
        let text = sys::pread(self.counts.as_raw_fd(), &mut buffer, 0)?;
        let count = text
            .strip_prefix(b"sockets: used ")
            .map(|rest| rest.iter().take_while(|byte| byte.is_ascii_digit()));
        let count = count.ok_or_else(|| Error::from_raw_os_error(libc::EBADMSG))?;
        Ok(count.fold(0, |number, digit| number * 10 + u64::from(digit - b'0')))
    }

    /// Whether no sockets remained after the last run.
    pub(crate) fn are_gone(&self) -> bool {
        self.baseline == 0
    }

    /// Makes the kernel collect the in-flight sockets that dead processes left.
    pub(crate) fn collect(&mut self) -> Result<()> {
        let mut now = self.now()?;
        for _ in 0..COLLECT_ATTEMPTS {
            if now <= self.baseline {
                break;
            }
            // Closing a socket triggers the garbage collector.
            drop(sys::packet_pair()?);
            std::thread::sleep(COLLECT_INTERVAL);
            now = self.now()?;
        }
        self.baseline = now;
        Ok(())
    }
}
