//! Embeds the runner in the server's executable and starts it from a sealed memfd.

use std::fs::File;
use std::io::{Result, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use rustix::fs::{MemfdFlags, SealFlags};

/// The static executable built by `build.rs`.
pub(crate) const RUNNER: &[u8] = include_bytes!(env!("GAVEL_RUNNER"));

/// Returns a sealed memfd that contains the runner. Even a program that gains access cannot modify
/// it.
pub(crate) fn executable() -> Result<File> {
    let file = rustix::fs::memfd_create(
        "gavel-runner",
        MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING,
    )?;
    let mut file = File::from(file);
    file.write_all(RUNNER)?;
    rustix::fs::fcntl_add_seals(
        &file,
        SealFlags::SEAL | SealFlags::SHRINK | SealFlags::GROW | SealFlags::WRITE,
    )?;
    Ok(file)
}

/// Starts the runner with `socket` as its standard input.
///
/// The server process is large, so this must use libc's `posix_spawn`, which copies no memory. That
/// rules out `pre_exec` and changing the user.
pub(crate) fn spawn(args: &[&str], socket: UnixStream) -> Result<Child> {
    let executable = executable()?;
    Command::new(format!("/proc/self/fd/{}", executable.as_raw_fd()))
        .arg0("gavel-runner")
        .args(args)
        .env_clear()
        .stdin(Stdio::from(OwnedFd::from(socket)))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
}

/// Runs the runner to completion and returns its standard output.
pub(crate) fn output(args: &[&str]) -> Result<Vec<u8>> {
    let executable = executable()?;
    let output = Command::new(format!("/proc/self/fd/{}", executable.as_raw_fd()))
        .arg0("gavel-runner")
        .args(args)
        .env_clear()
        .stdin(Stdio::null())
        .stderr(Stdio::null())
        .output()?;
    Ok(output.stdout)
}
