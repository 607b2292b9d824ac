//! Samples the use of memory, CPU, descriptors and disk when the metrics are read. A value that the
//! system does not reveal is left out.

use std::fs;
use std::path::Path;
use std::time::UNIX_EPOCH;

use actors::pool::resources::open_files_limit;
use gavel_service::operations::backup::last_backup;
use metrics::{counter, gauge};
use rustix::time::{ClockId, clock_gettime};
use store::Store;

pub(super) fn sample_process() {
    let cpu = clock_gettime(ClockId::ProcessCPUTime);
    counter!("process_cpu_seconds_total").absolute(cpu.tv_sec.unsigned_abs());
    if let Some(kib) = field(Path::new("/proc/self/status"), "VmRSS:") {
        gauge!("process_resident_memory_bytes").set(kib * 1024.0);
    }
    if let Ok(descriptors) = fs::read_dir("/proc/self/fd") {
        gauge!("process_open_fds").set(descriptors.count() as f64);
    }
    if let Some(limit) = open_files_limit() {
        gauge!("process_max_fds").set(limit as f64);
    }
    if let Some(ratio) = memory_used(Path::new("/")) {
        gauge!("gavel_memory_used_ratio").set(ratio);
    }
}

pub(super) fn sample_data_directory(store: &Store) {
    let disk = store.disk_usage();
    if disk.size_bytes > 0 {
        gauge!("gavel_disk_free_bytes").set(disk.free_bytes as f64);
        gauge!("gavel_disk_size_bytes").set(disk.size_bytes as f64);
    }
    if let Some(bytes) = disk.data_bytes {
        gauge!("gavel_data_bytes").set(bytes as f64);
    }
    gauge!("gavel_data_daily_growth_bytes").set(disk.daily_growth_bytes.unwrap_or(0) as f64);
    let data = store.directory();
    let backup = last_backup::time(data).and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    gauge!("gavel_last_backup_timestamp_seconds").set(backup.unwrap_or_default());
}

/// Returns the highest share of memory in use, among the machine and the cgroups that contain this
/// process. The page cache does not count, because the kernel reclaims it.
fn memory_used(root: &Path) -> Option<f64> {
    let info = root.join("proc/meminfo");
    let mut highest = 1.0 - field(&info, "MemAvailable:")? / field(&info, "MemTotal:")?;
    let groups = fs::read_to_string(root.join("proc/self/cgroup")).unwrap_or_default();
    for line in groups.lines() {
        let (files, group) = match Vec::from_iter(line.splitn(3, ':'))[..] {
            [_, "", group] => (&VERSION_2, group),
            [_, "memory", group] => (&VERSION_1, group),
            _ => continue,
        };
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let used = files.used(&root.join(files.mount).join(group));
            highest = highest.max(used.unwrap_or(0.0));
        }
    }
    Some(highest)
}

/// The files of the memory controller.
struct CgroupFiles {
    mount: &'static str,
    usage: &'static str,
    limit: &'static str,
    /// The fields of `memory.stat` that make up the page cache.
    cache: [&'static str; 2],
}

const VERSION_1: CgroupFiles = CgroupFiles {
    mount: "sys/fs/cgroup/memory",
    usage: "memory.usage_in_bytes",
    limit: "memory.limit_in_bytes",
    cache: ["total_active_file ", "total_inactive_file "],
};

const VERSION_2: CgroupFiles = CgroupFiles {
    mount: "sys/fs/cgroup",
    usage: "memory.current",
    limit: "memory.max",
    cache: ["active_file ", "inactive_file "],
};

impl CgroupFiles {
    fn used(&self, group: &Path) -> Option<f64> {
        let limit = field(&group.join(self.limit), "")?;
        let [active, inactive] = self.cache.map(|it| field(&group.join("memory.stat"), it));
        Some((field(&group.join(self.usage), "")? - active? - inactive?) / limit)
    }
}

/// Returns the number after `name` at the start of a line.
fn field(file: &Path, name: &str) -> Option<f64> {
    let text = fs::read_to_string(file).ok()?;
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(files: &[(&str, &str)], expected: f64) {
        let root = tempfile::tempdir().unwrap();
        let machine = [("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 750 kB\n")];
        for (path, text) in machine.iter().chain(files) {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        assert_eq!(memory_used(root.path()), Some(expected));
    }

    #[test]
    fn memory_usage_is_relative_to_the_tightest_limit_and_excludes_page_cache() {
        check(&[], 0.25);
        let service = [
            ("proc/self/cgroup", "0::/unit/server\n"),
            ("sys/fs/cgroup/unit/server/memory.max", "max\n"),
            ("sys/fs/cgroup/unit/memory.max", "100\n"),
            ("sys/fs/cgroup/unit/memory.current", "99\n"),
            (
                "sys/fs/cgroup/unit/memory.stat",
                "inactive_file 40\nactive_file 9\n",
            ),
        ];
        check(&service, 0.5);
        let container = [
            ("proc/self/cgroup", "5:cpu:/\n4:memory:/docker/abc\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "100\n"),
            ("sys/fs/cgroup/memory/memory.usage_in_bytes", "80\n"),
            (
                "sys/fs/cgroup/memory/memory.stat",
                "total_inactive_file 2\ntotal_active_file 3\n",
            ),
        ];
        check(&container, 0.75);
    }
}
