//! Runs pandoc and pdftocairo with limits on time and output.

use std::io::{self, Read, Seek, Write};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Resource, Rlimit, prlimit};

/// A statement takes about 40 ms, but mutually recursive macros never finish.
const CONVERTER_TIMEOUT: Duration = Duration::from_secs(10);
const MOST_OUTPUT: u64 = 8 << 20;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ConverterError {
    #[error("is not installed")]
    Missing,
    #[error("could not be run: {0}")]
    Run(io::Error),
    #[error("timed out after {CONVERTER_TIMEOUT:?}")]
    Endless,
    #[error("failed: {0}")]
    Failed(String),
}

/// Runs a converter on `input` and returns its standard output.
pub(crate) fn convert(command: &mut Command, input: &[u8]) -> Result<String, ConverterError> {
    let file = || tempfile::tempfile().map_err(ConverterError::Run);
    let mut files = [file()?, file()?, file()?];
    files[0]
        .write_all(input)
        .and_then(|()| files[0].rewind())
        .map_err(ConverterError::Run)?;
    let stream = |at: usize| {
        files[at]
            .try_clone()
            .map(Stdio::from)
            .map_err(ConverterError::Run)
    };
    command
        .env_clear()
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)))
        .env("LC_ALL", "C.UTF-8");
    let child = command
        .stdin(stream(0)?)
        .stdout(stream(1)?)
        .stderr(stream(2)?)
        .spawn();
    let succeeded = wait(child.map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => ConverterError::Missing,
        _ => ConverterError::Run(error),
    })?)?;
    let (mut file, most) = if succeeded {
        (&files[1], MOST_OUTPUT)
    } else {
        (&files[2], 300)
    };
    let mut output = Vec::new();
    file.rewind()
        .and_then(|()| file.take(most).read_to_end(&mut output))
        .map_err(ConverterError::Run)?;
    let output = String::from_utf8_lossy(&output).into_owned();
    if succeeded {
        Ok(output)
    } else {
        Err(ConverterError::Failed(output))
    }
}

fn wait(mut child: Child) -> Result<bool, ConverterError> {
    for (what, most) in [(Resource::Fsize, MOST_OUTPUT), (Resource::Data, 2 << 30)] {
        // This fails if the program has already exited.
        let _ = prlimit(
            Some(Pid::from_child(&child)),
            what,
            Rlimit {
                current: Some(most),
                maximum: Some(most),
            },
        );
    }
    let began = Instant::now();
    while began.elapsed() < CONVERTER_TIMEOUT {
        if let Some(status) = child.try_wait().map_err(ConverterError::Run)? {
            return Ok(status.success());
        }
        std::thread::sleep(Duration::from_millis(4));
    }
    child
        .kill()
        .and_then(|()| child.wait())
        .map_err(ConverterError::Run)?;
    Err(ConverterError::Endless)
}
