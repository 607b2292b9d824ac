//! Manages one QEMU process, which the runner's launcher starts and supervises.
//!
//! **Invariants:** the server never forks. The VM exits when this value is dropped, when the server
//! exits for any reason, and when its launcher exits. None of its files or sockets has a path in
//! the file system.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;
use std::os::unix::net::UnixStream;
use std::process::Child;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::{BoxFuture, FutureExt};
use runner::machine::{LaunchRequest, LaunchResponse};
use rustix::fs::MemfdFlags;

use crate::link::embedded;
use crate::link::faults::{backend_error, step};
use crate::link::holder::{Death, Holder};
use crate::link::socket::Socket;
use crate::microvm::registry::{Entry, Registry};
use crate::sandbox::BackendError;

/// How long QEMU may take to exit after it has been asked to.
const END_TIMEOUT: Duration = Duration::from_secs(10);

/// How many bytes from the end of QEMU's standard error are included in errors.
const STDERR_TAIL_BYTES: usize = 400;

/// A running VM.
pub(crate) struct Machine {
    /// `None` during shutdown.
    running: Option<Running>,
    errors: File,
}

struct Running {
    /// Closing this socket terminates the VM.
    control: Socket,
    launcher: Child,
    entry: Entry,
    pid: u32,
}

impl Running {
    /// Terminates the VM and blocks until its processes have exited.
    fn end(self) -> std::io::Result<()> {
        let Self {
            control,
            mut launcher,
            entry,
            ..
        } = self;
        drop(control);
        let deadline = Instant::now() + END_TIMEOUT;
        while launcher.try_wait()?.is_none() {
            if Instant::now() > deadline {
                tracing::error!(
                    pid = launcher.id(),
                    "a virtual machine's launcher did not exit; killing it"
                );
                launcher.kill()?;
                launcher.wait()?;
                break;
            }
            std::thread::sleep(Duration::from_micros(500));
        }
        while !entry.has_ended() {
            if Instant::now() > deadline {
                return Err(std::io::Error::other("the QEMU process did not exit"));
            }
            std::thread::sleep(Duration::from_micros(500));
        }
        Ok(())
    }
}

impl Machine {
    /// Starts a VM and passes `files` to it as descriptors.
    pub(crate) async fn start(
        launch: &LaunchRequest,
        mut files: Vec<Arc<File>>,
        registry: &Arc<Registry>,
    ) -> Result<Self, BackendError> {
        let errors = rustix::fs::memfd_create("gavel-machine-errors", MemfdFlags::CLOEXEC)
            .map_err(|error| step("create a file for QEMU's errors")(error.into()))?;
        let errors = File::from(errors);
        files.push(Arc::new(
            errors
                .try_clone()
                .map_err(step("share the file for QEMU's errors"))?,
        ));
        let (ours, theirs) = UnixStream::pair().map_err(step("create the launcher's socket"))?;
        let launcher = embedded::spawn(&["launch"], theirs).map_err(step("start the launcher"))?;
        let launcher_pid = launcher.id();
        let mut guard = Unstarted(Some(launcher));
        let mut control =
            Socket::new(OwnedFd::from(ours)).map_err(step("create the launcher's socket"))?;
        let lost = |error: std::io::Error| BackendError::Lost(format!("the launcher: {error}"));
        control.send(launch, files).await.map_err(lost)?;
        let (LaunchResponse(result), _) = control.receive().await.map_err(lost)?;
        control.leave();
        let pid = result.map_err(backend_error)?;
        let entry = registry
            .enter(&[launcher_pid, pid])
            .map_err(step("register a running virtual machine"))?;
        let Some(launcher) = guard.0.take() else {
            return Err(BackendError::Lost("the launcher".to_owned()));
        };
        Ok(Self {
            running: Some(Running {
                control,
                launcher,
                entry,
                pid,
            }),
            errors,
        })
    }

    /// The process id of QEMU.
    pub(crate) fn pid(&self) -> u32 {
        self.running.as_ref().map_or(0, |running| running.pid)
    }

    /// Returns the end of QEMU's standard error.
    pub(crate) fn stderr_tail(&self) -> String {
        let length = self.errors.metadata().map_or(0, |about| about.len());
        let from = length.saturating_sub(STDERR_TAIL_BYTES as u64);
        let mut bytes = vec![0; STDERR_TAIL_BYTES];
        let count = self.errors.read_at(&mut bytes, from).unwrap_or(0);
        let text = String::from_utf8_lossy(&bytes[..count]);
        text.trim().replace('\n', "; ")
    }

    /// Terminates the VM and waits for it to exit.
    pub(crate) async fn end(mut self) -> Result<(), BackendError> {
        let Some(running) = self.running.take() else {
            return Ok(());
        };
        tokio::task::spawn_blocking(move || running.end())
            .await
            .unwrap_or_else(|error| Err(std::io::Error::other(error)))
            .map_err(step("stop a virtual machine"))
    }
}

impl Drop for Machine {
    /// Terminates the VM without blocking. A short-lived thread reaps it.
    fn drop(&mut self) {
        if let Some(running) = self.running.take() {
            let reaper = std::thread::Builder::new().name("gavel-reaper".to_owned());
            if let Err(error) = reaper.spawn(move || running.end()) {
                tracing::error!(%error, "failed to reap a virtual machine");
            }
        }
    }
}

impl Holder for Machine {
    fn destroy(self: Box<Self>) -> BoxFuture<'static, Result<(), BackendError>> {
        (*self).end().boxed()
    }

    fn cause_of_death(&mut self) -> BoxFuture<'_, Option<Death>> {
        let words = self.stderr_tail();
        let death = (!words.is_empty()).then(|| Death {
            reason: format!("the virtual machine ended: {words}"),
            exhausted: None,
        });
        std::future::ready(death).boxed()
    }

    fn host_cpu(&self) -> Option<Duration> {
        cpu_of(self.running.as_ref()?.pid).ok()
    }
}

/// Returns the CPU time of all threads of a process, including those that have exited.
pub(super) fn cpu_of(process: u32) -> std::io::Result<Duration> {
    let mut clock = 0;
    // SAFETY: the pointer is valid during the call.
    let errno = unsafe { libc::clock_getcpuclockid(process.cast_signed(), &raw mut clock) };
    if errno != 0 {
        return Err(std::io::Error::from_raw_os_error(errno));
    }
    let mut time = libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    // SAFETY: the pointer is valid during the call.
    if unsafe { libc::clock_gettime(clock, &raw mut time) } != 0 {
        return Err(std::io::Error::last_os_error());
    }
    Ok(Duration::from_secs(time.tv_sec.cast_unsigned())
        + Duration::from_nanos(time.tv_nsec.cast_unsigned()))
}

/// A launcher whose VM has not started yet. Dropping it terminates the launcher.
struct Unstarted(Option<Child>);

impl Drop for Unstarted {
    fn drop(&mut self) {
        if let Some(mut launcher) = self.0.take() {
            let _ = launcher.kill();
            let _ = launcher.wait();
        }
    }
}
