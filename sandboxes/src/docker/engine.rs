//! The connection to the Docker daemon.
//!
//! It has its own thread and tokio runtime, because sandboxes may be used from any runtime and
//! dropped on any thread, and may be created before any other runtime exists.

use std::future::Future;
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::Duration;

use bollard::Docker;
use bollard::errors::Error;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::link::faults::step;
use crate::sandbox::BackendError;

/// Timeout of every call to the daemon. Starting a container takes seconds on a busy machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

/// A connection to a Docker daemon.
pub(crate) struct Engine {
    docker: Docker,
    handle: Handle,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Engine {
    /// Connects and negotiates the API version. Blocks.
    pub(crate) fn connect(endpoint: Option<&str>) -> Result<Self, BackendError> {
        let (stop, stopped) = oneshot::channel::<()>();
        let (started, handle) = mpsc::channel();
        let run = move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build();
            match runtime {
                Ok(runtime) => {
                    let _ = started.send(Ok(runtime.handle().clone()));
                    // This also returns when the sender is dropped.
                    let _ = runtime.block_on(stopped);
                }
                Err(error) => drop(started.send(Err(error))),
            }
        };
        let thread = std::thread::Builder::new()
            .name("docker".to_owned())
            .spawn(run)
            .map_err(step("start the Docker client thread"))?;
        let handle = handle
            .recv()
            .unwrap_or_else(|_| Err(std::io::Error::other("the thread has exited")))
            .map_err(step("start the Docker client runtime"))?;
        let place = endpoint.map(str::to_owned);
        let connect = async move {
            let docker = match place.as_deref() {
                Some(place) => Docker::connect_with_host(place)?,
                None => Docker::connect_with_defaults()?,
            };
            docker.with_timeout(DEADLINE).negotiate_version().await
        };
        match on(&handle, Duration::from_secs(10), connect) {
            Some(Ok(docker)) => Ok(Self {
                docker,
                handle,
                stop: Some(stop),
                thread: Some(thread),
            }),
            outcome => {
                drop(stop);
                let _ = thread.join();
                let why = match outcome {
                    Some(Err(error)) => error.to_string(),
                    _ => "no response within 10 s".to_owned(),
                };
                Err(unreachable(endpoint, &why))
            }
        }
    }

    pub(crate) fn docker(&self) -> &Docker {
        &self.docker
    }

    /// The runtime for tasks that outlive their callers.
    pub(crate) fn handle(&self) -> &Handle {
        &self.handle
    }

    /// Runs `call` on the engine's runtime and blocks the current thread until it finishes or times
    /// out.
    pub(crate) fn wait<T: Send + 'static>(
        &self,
        deadline: Duration,
        call: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, BackendError> {
        on(&self.handle, deadline, call).ok_or_else(late)
    }

    /// Runs `call` on the engine's runtime. Dropping the returned future does not cancel the call;
    /// its result is then dropped on that runtime.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        call: impl Future<Output = Result<T, BackendError>> + Send + 'static,
    ) -> Result<T, BackendError> {
        let call = self.handle.spawn(tokio::time::timeout(DEADLINE, call));
        match call.await {
            Ok(Ok(outcome)) => outcome,
            Ok(Err(_)) => Err(late()),
            Err(error) => Err(BackendError::Lost(format!(
                "the Docker API call failed: {error}"
            ))),
        }
    }
}

fn on<T: Send + 'static>(
    handle: &Handle,
    deadline: Duration,
    call: impl Future<Output = T> + Send + 'static,
) -> Option<T> {
    let (sender, receiver) = mpsc::channel();
    handle.spawn(async move {
        // The caller may have timed out.
        let _ = sender.send(call.await);
    });
    receiver.recv_timeout(deadline).ok()
}

impl Drop for Engine {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(thread) = self.thread.take()
            && thread.thread().id() != std::thread::current().id()
        {
            let _ = thread.join();
        }
    }
}

fn late() -> BackendError {
    BackendError::Lost("Docker did not respond in time".to_owned())
}

fn unreachable(endpoint: Option<&str>, why: &str) -> BackendError {
    let place = endpoint.map(str::to_owned);
    let place = place.or_else(|| std::env::var("DOCKER_HOST").ok());
    let place = place.unwrap_or_else(|| "unix:///var/run/docker.sock".to_owned());
    BackendError::Missing {
        mechanism: "the Docker daemon",
        reason: format!(
            "no response from {place} ({why}); start Docker (`systemctl start docker`, or `deploy/docker start` for this project's daemon), or \
             set its address with `docker` in the pool's configuration or with DOCKER_HOST"
        ),
    }
}

/// Converts a Docker API error into a failure of the named step.
pub(crate) fn failed(name: &'static str) -> impl FnOnce(Error) -> BackendError {
    move |error| {
        let text = match error {
            Error::DockerResponseServerError { message, .. } => message,
            other => other.to_string(),
        };
        step(name)(std::io::Error::other(text))
    }
}

/// Whether the error is the daemon's 404 response.
pub(crate) fn is_absent(error: &Error) -> bool {
    matches!(
        error,
        Error::DockerResponseServerError {
            status_code: 404,
            ..
        }
    )
}
