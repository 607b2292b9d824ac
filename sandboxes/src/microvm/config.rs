//! Configuration of the microVM backend, and errors that name the configuration key to change.

use std::path::{Path, PathBuf};

use crate::root::RootPlan;
use crate::sandbox::BackendError;

/// The VM memory reserved for the kernel, its data structures and the runner.
pub(crate) const OVERHEAD_BYTES: u64 = 192 << 20;

/// Which accelerators the backend may use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AcceleratorPolicy {
    /// KVM if a guest really runs with it, or else emulation.
    #[default]
    Auto,
    /// KVM only. The backend fails to start without it.
    Kvm,
    /// Emulation.
    Tcg,
}

/// Configuration of the microVM backend.
#[derive(Clone, Debug)]
pub struct MicroVmConfig {
    /// Prefix of the configuration keys in errors: `pools.microvm`.
    pub keys: String,
    /// The QEMU executable: a path, or a name to look up in `PATH`.
    pub qemu: PathBuf,
    /// The kernel's image.
    pub kernel: PathBuf,
    /// The initramfs with the drivers.
    pub initramfs: PathBuf,
    /// The root image.
    pub root_image: PathBuf,
    /// The manifest from `deploy/microvm/build`, with the hashes of those three files.
    pub manifest: PathBuf,
    /// Memory for programs in each VM, in bytes. The VM itself gets a little more.
    pub memory_bytes: u64,
    /// Which accelerators may be used.
    pub acceleration: AcceleratorPolicy,
    /// How many times slower programs run than on the host. If `None`, it is measured.
    pub time_factor: Option<f64>,
    /// The parts of the root image that programs can see.
    pub root: RootPlan,
    /// Size limit of the work directory, in bytes. Files there count towards the memory of the run
    /// that writes them.
    pub work_bytes: u64,
    /// Maximum number of files and directories in the work directory.
    pub work_files: u64,
    /// Size limit of the box directory, in bytes.
    pub box_bytes: u64,
    /// QEMU for slot `n` runs with this uid and gid plus `n`. These ids must not be used for
    /// anything else.
    pub first_uid: u32,
    /// Whether programs may get transparent huge pages.
    pub huge_pages: bool,
    /// The directory that caches VM snapshots and probe results across restarts.
    pub cache: PathBuf,
}

impl MicroVmConfig {
    /// Returns the configuration for the output of `deploy/microvm/build` in `directory`. The
    /// defaults are 1 GiB for programs, 256 MiB and 16,384 files in the work directory, 512 MiB in
    /// the box directory, and uids from 71,000.
    #[must_use]
    pub fn new(directory: &Path, root: RootPlan) -> Self {
        Self {
            keys: "pools.microvm".to_owned(),
            qemu: PathBuf::from("qemu-system-x86_64"),
            kernel: directory.join("kernel"),
            initramfs: directory.join("initramfs"),
            root_image: directory.join("root"),
            manifest: directory.join("manifest.toml"),
            memory_bytes: 1 << 30,
            acceleration: AcceleratorPolicy::Auto,
            time_factor: None,
            root,
            work_bytes: 256 << 20,
            work_files: 16_384,
            box_bytes: 512 << 20,
            first_uid: 71_000,
            huge_pages: false,
            cache: directory.join("cache"),
        }
    }

    /// Returns the path of the root image's listing, which is stored next to the manifest.
    #[must_use]
    pub fn image_listing_path(&self) -> PathBuf {
        self.manifest.with_file_name("listing")
    }

    /// The total memory of a VM, a multiple of 2 MiB.
    pub(crate) fn machine_bytes(&self) -> u64 {
        (self.memory_bytes + OVERHEAD_BYTES).next_multiple_of(2 << 20)
    }

    /// Creates an error that names the configuration key to change.
    pub(crate) fn refuse(
        &self,
        mechanism: &'static str,
        key: &str,
        reason: impl std::fmt::Display,
    ) -> BackendError {
        BackendError::Missing {
            mechanism,
            reason: format!("{reason}; change {}.{key}", self.keys),
        }
    }

    /// Checks that this host has enough memory for at least one VM.
    pub(crate) fn check_memory(&self) -> Result<(), BackendError> {
        let has = host_memory_bytes();
        let wants = self.machine_bytes();
        if has.is_some_and(|has| wants > has) {
            let mib = |bytes: u64| bytes >> 20;
            return Err(self.refuse(
                "memory for a virtual machine",
                "max_run_memory",
                format_args!(
                    "a machine with {} MiB for programs takes {} MiB and this host has {} MiB",
                    mib(self.memory_bytes),
                    mib(wants),
                    mib(has.unwrap_or(0))
                ),
            ));
        }
        Ok(())
    }

    /// Finds the QEMU executable.
    pub(crate) fn find_qemu(&self) -> Result<PathBuf, BackendError> {
        let found = if self.qemu.components().count() > 1 {
            Some(self.qemu.clone()).filter(|path| path.is_file())
        } else {
            let path = std::env::var_os("PATH").unwrap_or_default();
            std::env::split_paths(&path)
                .map(|directory| directory.join(&self.qemu))
                .find(|path| path.is_file())
        };
        found.ok_or_else(|| {
            self.refuse(
                "QEMU",
                "qemu",
                format_args!(
                    "{} was not found (apt-get install qemu-system-x86)",
                    self.qemu.display()
                ),
            )
        })
    }
}

/// `MemTotal` of proc(5).
pub(crate) fn host_memory_bytes() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/meminfo").ok()?;
    let line = text.lines().find(|line| line.starts_with("MemTotal:"))?;
    let kib: u64 = line.split_whitespace().nth(1)?.parse().ok()?;
    Some(kib << 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_key_to_change() {
        let mut config = MicroVmConfig::new(Path::new("/nowhere"), RootPlan::default());
        config.memory_bytes = 1 << 60;
        let error = config.check_memory().unwrap_err().to_string();
        assert!(error.contains("this host has"), "{error}");
        assert!(
            error.ends_with("change pools.microvm.max_run_memory"),
            "{error}"
        );
        config.qemu = PathBuf::from("no-such-emulator");
        let error = config.find_qemu().unwrap_err().to_string();
        assert!(error.contains("no-such-emulator was not found"), "{error}");
        assert!(error.ends_with("change pools.microvm.qemu"), "{error}");
    }

    #[test]
    fn machine_has_more_memory_than_its_programs_may_use() {
        let config = MicroVmConfig::new(Path::new("/nowhere"), RootPlan::default());
        assert_eq!(config.machine_bytes(), (1 << 30) + (192 << 20));
        config.check_memory().unwrap();
    }
}
