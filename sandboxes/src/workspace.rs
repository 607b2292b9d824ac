//! Sandboxes that last: a terminal, files that stay from one program to the next, and a network of loopback alone.
//!
//! **Invariant:** the host opens no path inside of one. What goes in or out is a stream of a program that runs there.

mod making;

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::Arc;

use runner::protocol::Fault;
use runner::workspace::Request;
pub use runner::workspace::{Command, WORK};
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncReadExt, Interest};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UnixStream};

use self::making::Remains;
pub use self::making::{Site, SiteConfig};
use crate::link::faults::{step, wall_error};
use crate::link::socket::Socket;
pub use crate::native::Usage;
use crate::sandbox::WallError;

/// One of them. It ends with [`LastingSandbox::destroy`], or in the background when it is dropped.
pub struct LastingSandbox {
    /// With the number of answers that are owed to calls that were dropped.
    init: tokio::sync::Mutex<(Socket, usize)>,
    remains: std::sync::Mutex<Option<Remains>>,
}

/// A program that was started.
pub struct Process(UnixStream);

impl LastingSandbox {
    async fn ask(
        &self,
        request: &impl bincode::Encode,
        beside: Vec<Arc<File>>,
    ) -> Result<OwnedFd, WallError> {
        let (socket, owed) = &mut *self.init.lock().await;
        *owed += 1;
        socket
            .send(request, beside)
            .await
            .map_err(step("reach the sandbox"))?;
        loop {
            let (answer, mut beside) = socket
                .receive::<Result<(), Fault>>()
                .await
                .map_err(step("hear from the sandbox"))?;
            *owed -= 1;
            if *owed == 0 {
                answer.map_err(wall_error)?;
                return beside
                    .pop_front()
                    .ok_or_else(|| WallError::Lost("an answer without its descriptor".to_owned()));
            }
        }
    }

    fn remains(&self) -> std::sync::MutexGuard<'_, Option<Remains>> {
        self.remains
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// Bounds all its programs and files together, before the first one starts.
    pub fn limit(&self, memory_bytes: u64, processes: u32) -> Result<(), WallError> {
        self.remains()
            .as_ref()
            .map_or(Ok(()), |it| it.groups.limit(memory_bytes, processes))
    }

    /// What its programs have used so far.
    pub fn usage(&self) -> Usage {
        self.remains()
            .as_ref()
            .map(|it| it.groups.usage())
            .unwrap_or_default()
    }

    /// Starts a program as the leader of a session on the terminal.
    pub async fn start(&self, command: Command) -> Result<Process, WallError> {
        stream(self.ask(&Request::Start(command), Vec::new()).await?).map(Process)
    }

    /// Starts a program that reads and writes the returned stream. Its errors go to the terminal.
    pub async fn start_piped(&self, command: Command) -> Result<(Process, UnixStream), WallError> {
        let (ours, theirs) =
            std::os::unix::net::UnixStream::pair().map_err(step("make a socket"))?;
        let status = self
            .ask(
                &Request::Start(command),
                vec![Arc::new(OwnedFd::from(theirs).into())],
            )
            .await?;
        Ok((Process(stream(status)?), stream(ours.into())?))
    }

    /// Connects to a port of its loopback.
    pub async fn connect(&self, port: u16) -> io::Result<TcpStream> {
        self.socket()
            .await?
            .connect((Ipv4Addr::LOCALHOST, port).into())
            .await
    }

    /// Listens on a port of its loopback.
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

    /// Returns when its processes, files and groups are gone.
    pub async fn destroy(&self) {
        let remains = self.remains().take();
        // It fails where the runtime ends, which drops them too.
        let _ = tokio::task::spawn_blocking(move || drop(remains)).await;
    }
}

impl Drop for LastingSandbox {
    fn drop(&mut self) {
        if let (Some(remains), Ok(runtime)) =
            (self.remains().take(), tokio::runtime::Handle::try_current())
        {
            runtime.spawn_blocking(move || drop(remains));
        }
    }
}

impl Process {
    /// Its exit code, or 128 and its signal.
    pub async fn ended(mut self) -> Result<i32, WallError> {
        let status = ExitStatus::from_raw(
            self.0
                .read_i32()
                .await
                .map_err(|_| WallError::Lost("its init has ended".to_owned()))?,
        );
        Ok(status.code().unwrap_or(128 + status.signal().unwrap_or(0)))
    }
}

/// The master of a terminal, which does not block, as a part of the current runtime.
pub fn terminal(master: OwnedFd) -> io::Result<AsyncFd<OwnedFd>> {
    // SAFETY: an `OwnedFd` is one open descriptor, always the same one, until it is dropped with the `AsyncFd`.
    Ok(unsafe { AsyncFd::register_with_interest(master, Interest::READABLE) }?)
}

fn stream(socket: OwnedFd) -> Result<UnixStream, WallError> {
    let socket = std::os::unix::net::UnixStream::from(socket);
    socket
        .set_nonblocking(true)
        .and_then(|()| UnixStream::from_std(socket))
        .map_err(step("use a socket"))
}
