//! The server and client for long-running requests on the admin socket, which may return an
//! archive.
//!
//! The response is a series of frames: one byte for the kind, the length as four bytes in little
//! endian, and the content. The last frame is the result.

use std::cell::RefCell;
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::{Duration, Instant};

use actors::format_error_chain;
use anyhow::{Context, bail};
use gavel_service::operations::backup::{BackupOptions, BackupSource};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use store::Progress;

const DATA: u8 = b'D';
const PROGRESS: u8 = b'P';
const RESULT: u8 = b'R';
/// A client that reads nothing for this long loses its backup, so that cleanup can resume.
const WRITE_TIMEOUT: Duration = Duration::from_mins(10);
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// A long-running request from `gavel admin`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum LongRequest {
    Backup(BackupOptions),
    Check,
    Compact,
}

/// Does the work and writes the response. Blocks.
pub(super) fn answer(
    stream: &UnixStream,
    request: LongRequest,
    source: &BackupSource,
) -> io::Result<()> {
    stream.set_nonblocking(false)?;
    stream.set_write_timeout(Some(WRITE_TIMEOUT))?;
    let frames = Frames {
        stream,
        reported: RefCell::new((String::new(), Instant::now())),
    };
    let result = match request {
        LongRequest::Backup(options) => source
            .backup(&mut &frames, options, &frames)
            .map(serde_json::to_value),
        LongRequest::Compact => source.compact(&frames).map(serde_json::to_value),
        LongRequest::Check => source.check(&frames).map(serde_json::to_value),
    };
    let result = match result {
        Ok(value) => Ok(value?),
        Err(error) => Err(format_error_chain(&error)),
    };
    match &result {
        Ok(_) => tracing::info!(?request, "a request of gavel admin has finished"),
        Err(error) => tracing::warn!(?request, error, "a request of gavel admin has failed"),
    }
    frames.send(RESULT, &serde_json::to_vec(&result)?)
}

/// Sends a request to the server that uses `data`, and writes the archive, if any, to `out`.
/// Returns `None` if no server runs.
pub fn send_request<T: DeserializeOwned>(
    data: &Path,
    request: LongRequest,
    out: &mut dyn Write,
    progress: &dyn Progress,
) -> anyhow::Result<Option<T>> {
    let asked = || {
        let Some(mut stream) = super::connect(data)? else {
            return Ok(None);
        };
        stream.write_all(&serde_json::to_vec(&request)?)?;
        stream.shutdown(Shutdown::Write)?;
        io::Result::Ok(Some(stream))
    };
    let asked = asked().with_context(|| format!("failed to ask the server of {}", data.display()));
    let Some(mut stream) = asked? else {
        return Ok(None);
    };
    const ENDED: &str = "the server ended before it had finished";
    let mut content = Vec::new();
    loop {
        let mut header = [0; 5];
        stream.read_exact(&mut header).context(ENDED)?;
        let [kind, length @ ..] = header;
        if ![DATA, PROGRESS, RESULT].contains(&kind) {
            bail!("the running server is too old for this command: stop or restart it first");
        }
        content.resize(u32::from_le_bytes(length) as usize, 0);
        stream.read_exact(&mut content).context(ENDED)?;
        match kind {
            DATA => out
                .write_all(&content)
                .context("failed to write the archive")?,
            PROGRESS => {
                let (step, bytes, total): (String, _, _) = serde_json::from_slice(&content)?;
                progress.report(&step, bytes, total);
            }
            _ => {
                let result: Result<T, String> = serde_json::from_slice(&content)?;
                return result.map(Some).map_err(anyhow::Error::msg);
            }
        }
    }
}

struct Frames<'a> {
    stream: &'a UnixStream,
    /// The step whose progress was last sent, and when.
    reported: RefCell<(String, Instant)>,
}

impl Frames<'_> {
    fn send(&self, kind: u8, content: &[u8]) -> io::Result<()> {
        let length = u32::try_from(content.len()).map_err(io::Error::other)?;
        let mut stream = self.stream;
        stream.write_all(&[&[kind][..], &length.to_le_bytes()].concat())?;
        stream.write_all(content)
    }
}

impl Write for &Frames<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.send(DATA, bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Progress for Frames<'_> {
    fn report(&self, step: &str, bytes: u64, total: Option<u64>) {
        let mut reported = self.reported.borrow_mut();
        if reported.0 == step && reported.1.elapsed() < PROGRESS_INTERVAL {
            return;
        }
        *reported = (step.to_owned(), Instant::now());
        if let Ok(json) = serde_json::to_vec(&(step, bytes, total)) {
            // A client that is gone is noticed with the next frame of another kind.
            let _ = self.send(PROGRESS, &json);
        }
    }
}
