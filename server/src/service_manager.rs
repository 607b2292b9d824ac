//! Notifications for a systemd service with `Type=notify`, one datagram each (sd_notify(3)).

use std::ffi::OsStr;
use std::io::Result;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

/// How long after its last progress a start may take. This includes the steps after the store's.
const START_EXTENSION: Duration = Duration::from_secs(300);

/// Notifies the service manager if `NOTIFY_SOCKET` is set. Nothing else depends on this, so a
/// failure is only logged.
pub fn notify(message: &str) {
    let Some(address) = std::env::var_os("NOTIFY_SOCKET") else {
        return;
    };
    if let Err(error) = send(&address, message) {
        tracing::warn!(%error, message, "failed to notify the service manager");
    }
}

/// Extends `TimeoutStartSec=` for a start that makes progress.
pub(crate) fn extend_start() {
    let microseconds = START_EXTENSION.as_micros();
    notify(&format!("EXTEND_TIMEOUT_USEC={microseconds}"));
}

/// Returns a function that sends a keep-alive if the watchdog is enabled (`WatchdogSec=`,
/// sd_watchdog_enabled(3)). If the calls stop, systemd kills and restarts the process.
pub(crate) fn watchdog() -> impl Fn() + Send + 'static {
    let variable = |name| std::env::var(name).ok();
    let is_waited_for = waits(
        variable("WATCHDOG_USEC").as_deref(),
        variable("WATCHDOG_PID").as_deref(),
    );
    move || {
        if is_waited_for {
            notify("WATCHDOG=1");
        }
    }
}

/// Whether the watchdog is enabled for this process rather than for its parent.
fn waits(time: Option<&str>, process: Option<&str>) -> bool {
    let own = std::process::id().to_string();
    time.is_some() && process.is_none_or(|process| process == own)
}

fn send(address: &OsStr, message: &str) -> Result<()> {
    let address = match address.as_bytes() {
        [b'@', name @ ..] => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(address)?,
    };
    let socket = UnixDatagram::unbound()?;
    socket.send_to_addr(message.as_bytes(), &address)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn received(manager: &UnixDatagram) -> String {
        let mut bytes = [0; 64];
        let length = manager.recv(&mut bytes).unwrap();
        String::from_utf8(bytes[..length].to_vec()).unwrap()
    }

    #[test]
    fn notifications_reach_path_and_abstract_sockets() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("notify");
        let manager = UnixDatagram::bind(&path).unwrap();
        send(path.as_os_str(), "READY=1").unwrap();
        assert_eq!(received(&manager), "READY=1");

        let name = format!("gavel-notify-{}", std::process::id());
        let address = SocketAddr::from_abstract_name(&name).unwrap();
        let manager = UnixDatagram::bind_addr(&address).unwrap();
        send(OsStr::new(&format!("@{name}")), "STOPPING=1").unwrap();
        assert_eq!(received(&manager), "STOPPING=1");
    }

    #[test]
    fn watchdog_is_notified_only_if_it_watches_this_process() {
        let own = std::process::id().to_string();
        assert!(waits(Some("30000000"), Some(&own)));
        assert!(waits(Some("30000000"), None));
        assert!(!waits(Some("30000000"), Some("1")));
        assert!(!waits(None, None));
    }

    #[test]
    fn missing_notify_socket_is_an_error() {
        assert!(send(OsStr::new("/nonexistent/notify"), "READY=1").is_err());
    }
}
