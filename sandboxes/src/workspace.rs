//! Long-lived sandboxes for workspaces. Each has a terminal, files that persist between programs,
//! and a loopback-only network.
//!
//! **Invariant:** the host never opens a path inside such a sandbox. All data enters and leaves
//! through the streams of programs that run in it.

mod making;
mod proc_files;
mod throttling;
mod withheld;

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use runner::protocol::StepFailure;
use runner::workspace::Request;
pub use runner::workspace::{Command, WORK_DIR};
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncReadExt, Interest};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UnixStream};

use self::making::Resources;
pub use self::making::{WorkspaceFactory, WorkspaceFactoryConfig};
pub use self::proc_files::ProcFiles;
pub use self::withheld::TimeLostToHost;
use crate::link::faults::{backend_error, step};
use crate::link::socket::Socket;
pub use crate::native::WorkspaceResourceUsage;
use crate::sandbox::BackendError;

/// A long-lived sandbox. [`WorkspaceSandbox::destroy`] destroys it, and dropping it does so in the
/// background.
pub struct WorkspaceSandbox {
    /// The init process's socket, and the number of outstanding responses to cancelled calls.
    init: tokio::sync::Mutex<(Socket, usize)>,
    remains: std::sync::Mutex<Option<Resources>>,
}

/// A program running in a workspace sandbox.
pub struct Process(UnixStream);

impl WorkspaceSandbox {
    async fn ask(
        &self,
        request: &impl bincode::Encode,
        beside: Vec<Arc<File>>,
    ) -> Result<OwnedFd, BackendError> {
        self.exchange(request, beside).await?.ok_or_else(|| {
            BackendError::Lost("a response arrived without its file descriptor".to_owned())
        })
    }

    async fn exchange(
        &self,
        request: &impl bincode::Encode,
        beside: Vec<Arc<File>>,
    ) -> Result<Option<OwnedFd>, BackendError> {
        let (socket, remaining) = &mut *self.init.lock().await;
        *remaining += 1;
        socket
            .send(request, beside)
            .await
            .map_err(step("reach the sandbox"))?;
        loop {
            let (response, mut beside) = socket
                .receive::<Result<(), StepFailure>>()
                .await
                .map_err(step("read the sandbox's response"))?;
            *remaining -= 1;
            if *remaining == 0 {
                response.map_err(backend_error)?;
                return Ok(beside.pop_front());
            }
        }
    }

    fn remains(&self) -> std::sync::MutexGuard<'_, Option<Resources>> {
        self.remains
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// Sets the limits for all programs and files together. Call this before starting the first
    /// program.
    pub fn set_limits(&self, memory_bytes: u64, processes: u32) -> Result<(), BackendError> {
        self.remains().as_ref().map_or(Ok(()), |resources| {
            resources.groups.limit(memory_bytes, processes)
        })
    }

    /// Returns the resource usage so far.
    pub fn usage(&self) -> WorkspaceResourceUsage {
        self.remains()
            .as_ref()
            .map(|resources| resources.groups.usage())
            .unwrap_or_default()
    }

    /// Returns a clock that runs while workspaces are throttled in favour of judging.
    pub fn throttled_time(&self) -> Duration {
        self.remains()
            .as_ref()
            .map(|resources| resources.site.throttling.total())
            .unwrap_or_default()
    }

    /// Returns the time that the host has withheld. Call this at least once a second, because it
    /// also takes the samples.
    pub fn sample_time_lost_to_host(&self) -> TimeLostToHost {
        let read = |resources: &mut Resources| {
            resources.clock.read(|| {
                let (used, threads) = resources.groups.cpu_and_threads();
                withheld::Sample::take(used, resources.site.throttling.total(), &threads)
            })
        };
        self.remains().as_mut().map(read).unwrap_or_default()
    }

    /// Updates the figures that `ps`, `top` and `free` show in a native sandbox.
    pub async fn update_proc_files(&self, files: &mut ProcFiles) -> Result<(), BackendError> {
        let request = Request::WriteProcFiles(files.render(self.usage()));
        self.exchange(&request, Vec::new()).await.map(drop)
    }

    /// Starts a program as the leader of a session on the terminal.
    pub async fn start(&self, command: Command) -> Result<Process, BackendError> {
        stream(self.ask(&Request::Start(command), Vec::new()).await?).map(Process)
    }

    /// Starts a program whose standard input and output are the returned stream. Its standard error
    /// goes to the terminal.
    pub async fn start_piped(
        &self,
        command: Command,
    ) -> Result<(Process, UnixStream), BackendError> {
        let (ours, theirs) =
            std::os::unix::net::UnixStream::pair().map_err(step("create a socket"))?;
        let status = self
            .ask(
                &Request::Start(command),
                vec![Arc::new(OwnedFd::from(theirs).into())],
            )
            .await?;
        Ok((Process(stream(status)?), stream(ours.into())?))
    }

    /// Connects to a port on the sandbox's loopback interface.
    pub async fn connect(&self, port: u16) -> io::Result<TcpStream> {
        self.socket()
            .await?
            .connect((Ipv4Addr::LOCALHOST, port).into())
            .await
    }

    /// Listens on a port on the sandbox's loopback interface.
    pub async fn listen(&self, port: u16) -> io::Result<TcpListener> {
        let socket = self.socket().await?;
        socket.bind((Ipv4Addr::LOCALHOST, port).into())?;
        socket.listen(128)
    }

    async fn socket(&self) -> io::Result<TcpSocket> {
        let socket = TcpSocket::from_std_stream(
            self.ask(&Request::Socket, Vec::new())
                .await
                .map_err(io::Error::other)?
                .into(),
        );
        socket.set_nodelay(true).map(|()| socket)
    }

    /// Destroys the sandbox and waits until its processes, files and cgroups are gone.
    pub async fn destroy(&self) {
        let remains = self.remains().take();
        // This fails if the runtime is shutting down, which also drops the resources.
        let _ = tokio::task::spawn_blocking(move || drop(remains)).await;
    }
}

impl Drop for WorkspaceSandbox {
    fn drop(&mut self) {
        if let (Some(remains), Ok(runtime)) =
            (self.remains().take(), tokio::runtime::Handle::try_current())
        {
            runtime.spawn_blocking(move || drop(remains));
        }
    }
}

impl Process {
    /// Waits for the program and returns its exit code, or 128 plus the signal number.
    pub async fn wait(mut self) -> Result<i32, BackendError> {
        let status =
            ExitStatus::from_raw(self.0.read_i32().await.map_err(|_| {
                BackendError::Lost("the sandbox's init process has exited".to_owned())
            })?);
        Ok(status.code().unwrap_or(128 + status.signal().unwrap_or(0)))
    }
}

/// Registers a non-blocking pseudoterminal master with the current runtime.
pub fn register_pty_master(master: OwnedFd) -> io::Result<AsyncFd<OwnedFd>> {
    // SAFETY: an `OwnedFd` owns one open descriptor, which stays the same until the `AsyncFd` is
    // dropped.
    Ok(unsafe { AsyncFd::register_with_interest(master, Interest::READABLE) }?)
}

fn stream(socket: OwnedFd) -> Result<UnixStream, BackendError> {
    let socket = std::os::unix::net::UnixStream::from(socket);
    socket
        .set_nonblocking(true)
        .and_then(|()| UnixStream::from_std(socket))
        .map_err(step("use a socket"))
}
