//! Checks the prerequisites of the microVM backend, for diagnostics.

use std::process::Command;

use crate::microvm::accelerator;
use crate::microvm::config::MicroVmConfig;
use crate::microvm::state::State;
use crate::native::PrerequisiteResult;

/// Checks QEMU, the kernel, the images, KVM and memory, without starting a VM.
#[must_use]
pub fn check_prerequisites(config: &MicroVmConfig) -> Vec<PrerequisiteResult> {
    let mut found = vec![qemu(config)];
    // Do not create the cache directory if no images have been built.
    if config.manifest.is_file() {
        match &State::open(config) {
            Ok(state) => {
                found.push(images(config, state));
                found.push(kvm(accelerator::last_probe(state)));
            }
            Err(error) => found.push(PrerequisiteResult {
                mechanism: "cache",
                ok: false,
                detail: error.to_string(),
                fix: "set `cache` to a directory that this user owns".to_owned(),
            }),
        }
    } else {
        found.push(nothing_built(config));
        found.push(kvm(None));
    }
    found.push(memory(config));
    found
}

fn qemu(config: &MicroVmConfig) -> PrerequisiteResult {
    let version = config.find_qemu().map_err(|error| error.to_string());
    let version = version
        .and_then(|path| version_of(&path).map_err(|error| format!("{}: {error}", path.display())));
    PrerequisiteResult {
        mechanism: "qemu",
        ok: version.is_ok(),
        detail: version.unwrap_or_else(|error| error),
        fix: "apt-get install qemu-system-x86".to_owned(),
    }
}

/// The first line of `qemu --version`.
pub(crate) fn version_of(path: &std::path::Path) -> std::io::Result<String> {
    let output = Command::new(path).arg("--version").env_clear().output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    match text.lines().next() {
        Some(line) if output.status.success() => Ok(line.to_owned()),
        _ => Err(std::io::Error::other("did not print its version")),
    }
}

fn images(config: &MicroVmConfig, state: &State) -> PrerequisiteResult {
    let opened = crate::microvm::artifacts::Artifacts::open(config, state);
    PrerequisiteResult {
        mechanism: "images",
        ok: opened.is_ok(),
        detail: match opened {
            Ok(artifacts) => format!("kernel {}", artifacts.kernel_version),
            Err(error) => error.to_string(),
        },
        fix: "run deploy/microvm/build".to_owned(),
    }
}

fn nothing_built(config: &MicroVmConfig) -> PrerequisiteResult {
    let missing = crate::microvm::artifacts::read_manifest(config).err();
    PrerequisiteResult {
        mechanism: "images",
        ok: false,
        detail: missing.map_or_else(String::new, |error| error.to_string()),
        fix: "run deploy/microvm/build".to_owned(),
    }
}

/// Reports the state of KVM. This never fails, because VMs are emulated without it.
fn kvm(last_probe: Option<Result<(), String>>) -> PrerequisiteResult {
    let detail = match last_probe {
        Some(Ok(())) => "a guest ran with it".to_owned(),
        Some(Err(reason)) => format!("not used, machines are emulated: {reason}"),
        None if std::path::Path::new("/dev/kvm").exists() => {
            "/dev/kvm exists; the first start boots a guest to test it".to_owned()
        }
        None => "no /dev/kvm; machines are emulated".to_owned(),
    };
    PrerequisiteResult {
        mechanism: "kvm",
        ok: true,
        detail,
        fix: String::new(),
    }
}

fn memory(config: &MicroVmConfig) -> PrerequisiteResult {
    let checked = config.check_memory();
    PrerequisiteResult {
        mechanism: "memory",
        ok: checked.is_ok(),
        detail: match checked {
            Ok(()) => format!("{} MiB for each machine", config.machine_bytes() >> 20),
            Err(error) => error.to_string(),
        },
        fix: "lower the memory of the pool".to_owned(),
    }
}
