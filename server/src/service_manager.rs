//! Notifications for a systemd service with `Type=notify` (sd_notify(3)).

pub use sd_notify::NotifyState;

/// How long after its last progress a start may take. This includes the steps after the store's.
const START_EXTENSION_MICROS: u32 = 300_000_000;

/// Notifies the service manager if `NOTIFY_SOCKET` is set. Nothing else depends on this, so a
/// failure is only logged.
pub fn notify(state: &NotifyState<'_>) {
    if let Err(error) = sd_notify::notify(std::slice::from_ref(state)) {
        tracing::warn!(%error, %state, "failed to notify the service manager");
    }
}

/// Extends `TimeoutStartSec=` for a start that makes progress.
pub(crate) fn extend_start() {
    notify(&NotifyState::ExtendTimeoutUsec(START_EXTENSION_MICROS));
}

/// Sends a keep-alive if the watchdog is enabled (`WatchdogSec=`). If the calls stop, systemd kills
/// and restarts the process.
pub(crate) fn keep_alive() {
    if sd_notify::watchdog_enabled().is_some() {
        notify(&NotifyState::Watchdog);
    }
}
