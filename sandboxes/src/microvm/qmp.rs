//! A client for the QEMU monitor protocol (QMP), which exchanges lines of JSON. See QEMU's
//! docs/interop/qmp-spec.

use std::io::{Error, ErrorKind, IoSlice, Result};
use std::mem::MaybeUninit;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream as StdStream;
use std::time::Duration;

use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Interest};
use tokio::net::UnixStream;

/// The response timeout. Emulated VMs are slow on a busy host, but the monitor is not emulated.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// The maximum line length. The longest real response contains the console's output.
const LONGEST_LINE: u64 = 1 << 20;

/// A connection to one VM's monitor.
pub(crate) struct Qmp {
    stream: BufReader<UnixStream>,
}

impl Qmp {
    /// Wraps the host's end of the socket pair. The VM need not be running yet.
    pub(crate) fn new(socket: StdStream) -> Result<Self> {
        socket.set_nonblocking(true)?;
        Ok(Self {
            stream: BufReader::new(UnixStream::from_std(socket)?),
        })
    }

    /// Sends a command and waits for its response.
    pub(crate) async fn ask(&mut self, command: &str, arguments: Value) -> Result<Value> {
        self.send_command(command, &arguments).await?;
        tokio::time::timeout(RESPONSE_TIMEOUT, self.response(command))
            .await
            .unwrap_or_else(|_| {
                Err(Error::new(
                    ErrorKind::TimedOut,
                    format!("no response to {command}"),
                ))
            })
    }

    /// Sends a command without waiting. Responses arrive in order, so commands can be pipelined.
    pub(crate) async fn send_command(&mut self, command: &str, arguments: &Value) -> Result<()> {
        let line = json!({"execute": command, "arguments": arguments}).to_string() + "\n";
        self.stream.get_mut().write_all(line.as_bytes()).await
    }

    /// Reads the response to the oldest pending command.
    pub(crate) async fn response(&mut self, command: &str) -> Result<Value> {
        loop {
            let mut line = String::new();
            let mut bounded = (&mut self.stream).take(LONGEST_LINE);
            if bounded.read_line(&mut line).await? == 0 {
                return Err(Error::new(
                    ErrorKind::UnexpectedEof,
                    format!("QEMU exited before it responded to {command}"),
                ));
            }
            let mut message: Value = serde_json::from_str(&line).map_err(Error::other)?;
            if let Some(error) = message.get("error") {
                let text = error.get("desc").and_then(Value::as_str);
                let text = text.unwrap_or("unknown error");
                return Err(Error::other(format!("{command}: {text}")));
            }
            if let Some(response) = message.get_mut("return") {
                return Ok(response.take());
            }
        }
    }

    /// Passes a file descriptor to QEMU under `name`.
    pub(crate) async fn give(&mut self, name: &str, file: &impl AsFd) -> Result<()> {
        let line = json!({"execute": "getfd", "arguments": {"fdname": name}}).to_string() + "\n";
        let stream = self.stream.get_mut();
        let sent = stream
            .async_io(Interest::WRITABLE, || {
                let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
                let mut control = SendAncillaryBuffer::new(&mut space);
                let descriptors = [file.as_fd()];
                control.push(SendAncillaryMessage::ScmRights(&descriptors));
                let bytes = [IoSlice::new(line.as_bytes())];
                Ok(rustix::net::sendmsg(
                    stream.as_fd(),
                    &bytes,
                    &mut control,
                    SendFlags::NOSIGNAL | SendFlags::DONTWAIT,
                )?)
            })
            .await?;
        self.stream
            .get_mut()
            .write_all(&line.as_bytes()[sent..])
            .await?;
        self.response("getfd").await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends a command to a fake monitor that always responds with `lines`.
    async fn asked(lines: &str) -> Result<Value> {
        let (ours, theirs) = StdStream::pair().unwrap();
        let mut qmp = Qmp::new(ours).unwrap();
        theirs.set_nonblocking(true).unwrap();
        let mut theirs = UnixStream::from_std(theirs).unwrap();
        theirs.write_all(lines.as_bytes()).await.unwrap();
        theirs.shutdown().await.unwrap();
        qmp.ask("query-status", json!({})).await
    }

    #[tokio::test]
    async fn greetings_and_events_are_skipped_before_the_response() {
        let lines = "{\"QMP\": {}}\n{\"event\": \"STOP\"}\n{\"return\": {\"running\": false}}\n";
        assert_eq!(asked(lines).await.unwrap(), json!({"running": false}));
    }

    #[tokio::test]
    async fn error_responses_eof_and_invalid_json_are_errors() {
        let error = asked("{\"error\": {\"desc\": \"no such thing\"}}\n").await;
        assert_eq!(
            error.unwrap_err().to_string(),
            "query-status: no such thing"
        );
        let error = asked("{\"QMP\": {}}\n").await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::UnexpectedEof);
        asked("nonsense\n").await.unwrap_err();
    }
}
