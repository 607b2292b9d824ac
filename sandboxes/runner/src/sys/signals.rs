//! Signal handling: turns signals into errors or readable descriptors.

use std::io::Result;
use std::os::fd::OwnedFd;
use std::time::Duration;

use super::{check, owned};

/// Resets every signal to its default action, because programs inherit ignored signals. The Rust
/// runtime ignores `SIGPIPE`. `nohup` and non-interactive shells ignore `SIGHUP`, `SIGINT` and
/// `SIGQUIT` for background jobs.
pub(crate) fn reset_signals() {
    for signal in 1..=libc::SIGRTMAX() {
        // SAFETY: the default action installs no handler. The call fails harmlessly for signals
        // that cannot be changed.
        unsafe { libc::signal(signal, libc::SIG_DFL) };
    }
}

/// Blocks `SIGPIPE`, so that writing to a closed pipe returns an error. Children inherit the
/// blocked signal.
pub(crate) fn block_sigpipe() -> Result<()> {
    // SAFETY: `sigset_t` is plain data for which zero is valid; the calls fill it in and read it.
    unsafe {
        let mut signals: libc::sigset_t = std::mem::zeroed();
        libc::sigemptyset(&raw mut signals);
        libc::sigaddset(&raw mut signals, libc::SIGPIPE);
        check(libc::sigprocmask(
            libc::SIG_BLOCK,
            &raw const signals,
            std::ptr::null_mut(),
        ))
        .map(drop)
    }
}

/// Waits up to `time` for `SIGCHLD`, which must be blocked. Returns whether it arrived, which does
/// not always mean that a child exited.
pub(crate) fn child_dies_within(time: Duration) -> Result<bool> {
    let time = libc::timespec {
        tv_sec: libc::time_t::try_from(time.as_secs()).unwrap_or(libc::time_t::MAX),
        tv_nsec: libc::c_long::from(time.subsec_nanos().cast_signed()),
    };
    // SAFETY: `sigset_t` is plain data for which zero is valid; the set and the time live until the
    // call returns.
    let signal = unsafe {
        let mut signals: libc::sigset_t = std::mem::zeroed();
        libc::sigemptyset(&raw mut signals);
        libc::sigaddset(&raw mut signals, libc::SIGCHLD);
        libc::sigtimedwait(&raw const signals, std::ptr::null_mut(), &raw const time)
    };
    match check(signal) {
        Ok(_) => Ok(true),
        Err(error) if matches!(error.raw_os_error(), Some(libc::EAGAIN | libc::EINTR)) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Blocks `SIGCHLD` and returns a signalfd for it. Children inherit the blocked signal.
///
/// One descriptor serves all children, which avoids creating and freeing a pidfd for every run.
pub(crate) fn watch_children() -> Result<OwnedFd> {
    // SAFETY: `sigset_t` is plain data for which zero is valid; the calls fill it in and read it.
    unsafe {
        let mut signals: libc::sigset_t = std::mem::zeroed();
        libc::sigemptyset(&raw mut signals);
        libc::sigaddset(&raw mut signals, libc::SIGCHLD);
        check(libc::sigprocmask(
            libc::SIG_BLOCK,
            &raw const signals,
            std::ptr::null_mut(),
        ))?;
        owned(libc::signalfd(
            -1,
            &raw const signals,
            libc::SFD_CLOEXEC | libc::SFD_NONBLOCK,
        ))
    }
}
