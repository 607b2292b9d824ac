//! The memory and CPUs of this machine, against which budgets are validated.

use actors::pool::resources::{CgroupLimits, Cores, allowed_cpus};

/// Bounds on the memory reserved for this process, the kernel and the page cache. The reserve is
/// one eighth of the total.
const RESERVE: (u64, u64) = (256 << 20, 2 << 30);

/// The resources of a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Machine {
    /// Total memory.
    pub memory_bytes: u64,
    /// The CPUs this process may use.
    pub cpus: Vec<u32>,
    /// Their cores.
    pub cores: Cores,
    /// The limits of the cgroups that enclose this process.
    pub limits: CgroupLimits,
}

impl Machine {
    /// Detects the resources of this machine.
    pub fn detect() -> Self {
        Self {
            memory_bytes: total_memory(&read("/proc/meminfo")).unwrap_or(u64::MAX),
            cpus: allowed_cpus(),
            cores: Cores::detect(),
            limits: CgroupLimits::detect(),
        }
    }

    /// Creates a machine with the given resources.
    #[cfg(test)]
    pub fn of(memory_bytes: u64, cpus: u32) -> Self {
        Self {
            memory_bytes,
            cpus: (0..cpus).collect(),
            cores: Cores::default(),
            limits: CgroupLimits::default(),
        }
    }

    /// The most memory that settings may give to programs.
    pub fn memory_for_programs(&self) -> u64 {
        without_reserve(self.memory_bytes)
    }

    /// The memory of this process and its sandboxes, within the limits of its cgroups.
    pub fn usable_memory_bytes(&self) -> u64 {
        self.memory_bytes
            .min(self.limits.memory_bytes.unwrap_or(u64::MAX))
    }

    /// How many CPUs there are.
    pub(crate) fn cpu_count(&self) -> u32 {
        u32::try_from(self.cpus.len()).unwrap_or(u32::MAX)
    }
}

/// Returns the part of this much memory that programs may use.
pub(crate) fn without_reserve(bytes: u64) -> u64 {
    bytes - (bytes / 8).clamp(RESERVE.0, RESERVE.1).min(bytes / 2)
}

fn read(path: &str) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// `MemTotal` of proc_meminfo(5), in bytes.
fn total_memory(text: &str) -> Option<u64> {
    let line = text
        .lines()
        .find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn part_of_the_memory_is_reserved_for_the_server() {
        const GIB: u64 = 1 << 30;
        assert_eq!(Machine::of(8 * GIB, 1).memory_for_programs(), 7 * GIB);
        assert_eq!(Machine::of(64 * GIB, 1).memory_for_programs(), 62 * GIB);
        assert_eq!(Machine::of(GIB, 1).memory_for_programs(), GIB - (256 << 20));
        assert_eq!(
            total_memory("MemTotal:   16 kB\nMemFree: 1 kB"),
            Some(16_384)
        );
        assert!(Machine::detect().memory_for_programs() > 0);
    }
}
