//! Reads the limits of the cgroups that enclose this process, in version 1 and 2.

use std::path::{Path, PathBuf};

use crate::native::hierarchy::Mount;

/// cgroup v1 shows the absence of a memory limit as a number above this.
const NO_LIMIT: u64 = 1 << 60;

/// The lowest limits of all enclosing cgroups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CgroupLimits {
    /// The CPU quota, in thousandths of a CPU.
    pub cpu_millis: Option<u64>,
    /// The memory limit.
    pub memory_bytes: Option<u64>,
}

impl CgroupLimits {
    /// Reads the limits of this process.
    #[must_use]
    pub fn detect() -> Self {
        Self::read(&|path| std::fs::read_to_string(path).unwrap_or_default())
    }

    /// Returns how many programs the quota lets run at full speed, but at least one.
    #[must_use]
    pub fn slots_within_cpu_quota(&self) -> Option<usize> {
        self.cpu_millis
            .map(|millis| (millis / 1000).max(1) as usize)
    }

    fn read(read: &dyn Fn(&Path) -> String) -> Self {
        let own = read(Path::new("/proc/self/cgroup"));
        let mounts = read(Path::new("/proc/self/mountinfo"));
        let mut quotas = Vec::new();
        let mut memory = Vec::new();
        for mount in mounts.lines().filter_map(Mount::parse) {
            let Some(own) = own_group(&mount, &own) else {
                continue;
            };
            for group in own
                .ancestors()
                .take_while(|group| group.starts_with(&mount.point))
            {
                let file = |name: &str| read(&group.join(name));
                let version_1 = file("cpu.cfs_quota_us") + " " + &file("cpu.cfs_period_us");
                quotas.extend(quota(&file("cpu.max")).or(quota(&version_1)));
                let limits = ["memory.max", "memory.high", "memory.limit_in_bytes"].map(file);
                // This includes the cgroups above a container's mount.
                let stat = file("memory.stat");
                let above = stat
                    .lines()
                    .find_map(|line| line.strip_prefix("hierarchical_memory_limit "));
                let limits = limits.iter().map(|limit| limit.trim()).chain(above);
                memory.extend(limits.flat_map(str::parse::<u64>));
            }
        }
        Self {
            cpu_millis: quotas.into_iter().min(),
            memory_bytes: memory.into_iter().min().filter(|bytes| *bytes < NO_LIMIT),
        }
    }
}

/// Parses `QUOTA PERIOD`. Without a limit, the quota is `max` or -1.
fn quota(text: &str) -> Option<u64> {
    let mut numbers = text.split_whitespace().map(|word| word.parse::<u64>().ok());
    numbers
        .next()??
        .saturating_mul(1000)
        .checked_div(numbers.next()??)
}

/// Returns the directory of this process's cgroup in a mount. `own` is `/proc/self/cgroup`.
fn own_group(mount: &Mount, own: &str) -> Option<PathBuf> {
    own.lines().find_map(|line| {
        let (_hierarchy_id, rest) = line.split_once(':')?;
        let (controllers, path) = rest.split_once(':')?;
        let is_mounted = match mount.kind.as_str() {
            "cgroup2" => controllers.is_empty(),
            "cgroup" => controllers
                .split(',')
                .any(|name| mount.options.iter().any(|option| option == name)),
            _ => false,
        };
        let below = Path::new(path).strip_prefix(&mount.root).ok()?;
        is_mounted.then(|| mount.point.join(below))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(mounts: &str, own: &str, files: &[(&str, &str)]) -> (Option<u64>, Option<u64>) {
        let files = [
            files,
            &[("/proc/self/mountinfo", mounts), ("/proc/self/cgroup", own)],
        ]
        .concat();
        let found = CgroupLimits::read(&|path| {
            let file = files.iter().find(|file| Path::new(file.0) == path);
            file.map_or_else(String::new, |file| format!("{}\n", file.1))
        });
        (found.cpu_millis, found.memory_bytes)
    }

    #[test]
    fn the_lowest_limit_of_any_enclosing_cgroup_counts() {
        let mounts = "30 23 0:26 / /c rw - cgroup2 cgroup2 rw";
        let files = [
            ("/c/pod/cpu.max", "150000 100000"),
            ("/c/pod/memory.max", "9000"),
            ("/c/pod/own/cpu.max", "max 100000"),
            ("/c/pod/own/memory.max", "4000"),
            ("/c/free/memory.max", "max"),
        ];
        assert_eq!(
            limits(mounts, "0::/pod/own", &files),
            (Some(1500), Some(4000))
        );
        assert_eq!(limits(mounts, "0::/free", &files), (None, None));
    }

    #[test]
    fn cgroup_v1_limits_are_read_on_a_host_and_in_a_container() {
        let mounts = "32 31 0:29 /docker/x /cpu rw - cgroup cgroup rw,cpu,cpuacct\n\
                      35 31 0:32 / /memory rw - cgroup cgroup rw,memory";
        let files = [
            ("/cpu/cpu.cfs_quota_us", "25000"),
            ("/cpu/cpu.cfs_period_us", "50000"),
            ("/cpu/in/cpu.cfs_quota_us", "-1"),
            ("/cpu/in/cpu.cfs_period_us", "100000"),
            ("/memory/memory.limit_in_bytes", "9223372036854771712"),
            (
                "/memory/a/memory.stat",
                "rss 1\nhierarchical_memory_limit 7000",
            ),
        ];
        let own = "4:memory:/a/b\n1:cpu,cpuacct:/docker/x/in";
        assert_eq!(limits(mounts, own, &files), (Some(500), Some(7000)));
        assert_eq!(limits(mounts, "4:memory:/", &files), (None, None));
    }
}
