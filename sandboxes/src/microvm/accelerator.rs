//! Chooses QEMU's accelerator: KVM if a guest really runs with it, or else emulation.
//!
//! On some hosts `/dev/kvm` opens and a VM starts, but its CPU never executes an instruction. The
//! probe therefore boots a guest and waits, with a timeout, for a marker that only the guest can
//! write. A success is cached until the host reboots. A failure is cached only for minutes, because
//! a busy host can also cause a timeout. Whether the device opens is checked every time.

use std::time::{Duration, Instant, SystemTime};

use runner::machine::PROBE_MARKER;

use crate::homes::boot_id;
use crate::microvm::arguments::Memory;
use crate::microvm::config::{AcceleratorPolicy, MicroVmConfig};
use crate::microvm::factory::Factory;
use crate::microvm::state::State;
use crate::sandbox::BackendError;

/// The timeout for the guest's marker. With working KVM it takes 0.3 s.
const DEADLINE: Duration = Duration::from_secs(5);

/// How long a failure is cached, so that a server in a restart loop does not boot a guest each
/// time.
const FAILURE_TTL: Duration = Duration::from_mins(10);

/// Memory of the probe VM, in bytes.
const PROBE_BYTES: u64 = 256 << 20;

/// The name of the cached result.
const REMEMBERED: &str = "kvm";

/// The QEMU accelerator that runs the virtual machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accelerator {
    /// Hardware virtualisation.
    Kvm,
    /// QEMU's emulation.
    Tcg,
}

impl Accelerator {
    /// `KVM` or `TCG`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Kvm => "KVM",
            Self::Tcg => "TCG",
        }
    }
}

/// The chosen accelerator and the reason for it.
#[derive(Clone, Debug)]
pub(crate) struct Choice {
    pub(crate) accelerator: Accelerator,
    pub(crate) reason: String,
}

/// Chooses the accelerator for this host. Boots one VM with KVM, unless a result is cached.
pub(crate) async fn choose(
    config: &MicroVmConfig,
    state: &State,
    factory: &Factory,
) -> Result<Choice, BackendError> {
    if config.acceleration == AcceleratorPolicy::Tcg {
        return Ok(Choice {
            accelerator: Accelerator::Tcg,
            reason: format!("{}.acceleration says so", config.keys),
        });
    }
    let found = probe(state, factory).await;
    match (found, config.acceleration) {
        (Ok(()), _) => Ok(Choice {
            accelerator: Accelerator::Kvm,
            reason: "a guest ran with it".to_owned(),
        }),
        (Err(reason), AcceleratorPolicy::Kvm) => Err(config.refuse("KVM", "acceleration", reason)),
        (Err(reason), _) => Ok(Choice {
            accelerator: Accelerator::Tcg,
            reason,
        }),
    }
}

async fn probe(state: &State, factory: &Factory) -> Result<(), String> {
    if let Some(result) = last_probe(state) {
        return result;
    }
    let result = run_a_guest(factory).await;
    let text = to_remember(&result, &boot_id(), unix_seconds());
    state.remember(REMEMBERED, &text);
    result
}

/// Checks that `/dev/kvm` can be opened. This is not cached, because groups, permissions and kernel
/// modules can change without a reboot.
fn open_device() -> Result<(), String> {
    let mut options = std::fs::OpenOptions::new();
    let opened = options.read(true).write(true).open("/dev/kvm");
    opened
        .map(drop)
        .map_err(|error| format!("/dev/kvm: {error}"))
}

fn unix_seconds() -> u64 {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    now.map_or(0, |now| now.as_secs())
}

fn to_remember(result: &Result<(), String>, boot: &str, now: u64) -> String {
    match result {
        Ok(()) => format!("{boot}\nworks"),
        Err(reason) => format!("{boot}\nfailed {now}\n{reason}"),
    }
}

/// Parses a cached result. Returns `None` if it is from another boot or has expired.
fn remembered(text: &str, boot: &str, now: u64) -> Option<Result<(), String>> {
    let (then, result) = text.split_once('\n')?;
    if then != boot || boot.is_empty() {
        return None;
    }
    if result == "works" {
        return Some(Ok(()));
    }
    let (moment, reason) = result.strip_prefix("failed ")?.split_once('\n')?;
    let moment: u64 = moment.parse().ok()?;
    let believed = moment..moment.saturating_add(FAILURE_TTL.as_secs());
    believed.contains(&now).then(|| Err(reason.to_owned()))
}

/// Returns the probe's result if it is known without booting a guest.
pub(crate) fn last_probe(state: &State) -> Option<Result<(), String>> {
    if let Err(reason) = open_device() {
        return Some(Err(reason));
    }
    remembered(&state.recall(REMEMBERED)?, &boot_id(), unix_seconds())
}

async fn run_a_guest(factory: &Factory) -> Result<(), String> {
    let factory = factory
        .with(Accelerator::Kvm, PROBE_BYTES)
        .map_err(|error| error.to_string())?;
    let begin = Instant::now();
    let started = factory.start(None, Memory::Fresh, "probe").await;
    let mut asleep = started.map_err(|error| error.to_string())?.asleep;
    let marker = asleep.port.expect_bytes(PROBE_MARKER);
    let result = match tokio::time::timeout(DEADLINE, marker).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(error)) => Err(format!(
            "a guest ended before it ran ({error}): {}",
            asleep.machine.stderr_tail()
        )),
        Err(_) => Err(format!(
            "/dev/kvm opens, but a guest did not run within {} s",
            DEADLINE.as_secs()
        )),
    };
    tracing::info!(
        seconds = begin.elapsed().as_secs_f64(),
        ?result,
        "probed KVM with a guest"
    );
    if let Err(error) = asleep.machine.end().await {
        tracing::warn!(%error, "failed to stop the KVM probe's virtual machine");
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn successful_probe_is_cached_until_the_host_reboots() {
        let works = to_remember(&Ok(()), "boot-1", 0);
        assert_eq!(remembered(&works, "boot-1", 1 << 40), Some(Ok(())));
        assert_eq!(remembered(&works, "boot-2", 0), None);
        assert_eq!(remembered("\nworks", "", 0), None);
        assert_eq!(remembered("rubbish", "boot-1", 0), None);
    }

    /// One slow guest on a busy host must not force emulation until the next reboot.
    #[test]
    fn failed_probe_is_cached_for_ten_minutes() {
        let hangs = Err("it hangs,\nsaid QEMU".to_owned());
        let text = to_remember(&hangs, "boot-1", 1000);
        assert_eq!(remembered(&text, "boot-1", 1000), Some(hangs.clone()));
        assert_eq!(remembered(&text, "boot-1", 1599), Some(hangs));
        assert_eq!(remembered(&text, "boot-1", 1600), None);
        assert_eq!(remembered(&text, "boot-1", 999), None, "a clock set back");
        assert_eq!(remembered(&text, "boot-2", 1000), None);
    }
}
