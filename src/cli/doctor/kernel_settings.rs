//! Names the settings of the kernel and the processor that can change a verdict, and that a sandbox
//! cannot neutralise.

use std::fs;
use std::path::Path;

use gavel_config::model::Config;
use sandboxes::resources::{allowed_cpus, parse_cpu_list};

use super::report::{Finding, Health};

const CPUS: &str = "sys/devices/system/cpu";
const HUGE_PAGES: &str = "sys/kernel/mm/transparent_hugepage";
/// A smaller share of stolen time is within the noise of any measurement.
const NOTICEABLE_THEFT: f64 = 0.01;
/// The capacity that Gavel asks for the pipes of interactive problems.
const PIPE_BYTES: u64 = 1 << 20;

/// Checks this machine.
pub(super) fn findings(config: &Config) -> Vec<Finding> {
    let host = Host {
        root: Path::new("/"),
        cpus: allowed_cpus(),
        allows_huge_pages: config.pools.enabled().any(|(_, pool)| pool.huge_pages),
    };
    host.findings()
}

/// A machine whose `/proc` and `/sys` are below `root`. A setting without a file is not reported.
struct Host<'a> {
    root: &'a Path,
    /// The CPUs that can get a slot.
    cpus: Vec<u32>,
    allows_huge_pages: bool,
}

impl Host<'_> {
    fn findings(&self) -> Vec<Finding> {
        let checks = [
            Self::huge_pages,
            Self::huge_files,
            Self::overcommit,
            Self::swap,
            Self::governor,
            Self::boost,
            Self::unequal_cores,
            Self::stolen_time,
            Self::pipes,
            Self::address_layout,
        ];
        checks.iter().filter_map(|check| check(self)).collect()
    }

    fn read(&self, path: &str) -> Option<String> {
        let text = fs::read_to_string(self.root.join(path)).ok()?;
        Some(text.trim().to_owned())
    }

    /// Reads the choice in a file such as `always [madvise] never`.
    fn chosen(&self, path: &str) -> Option<String> {
        let choices = self.read(path)?;
        Some(choices.split_once('[')?.1.split_once(']')?.0.to_owned())
    }

    fn huge_pages(&self) -> Option<Finding> {
        let name = "huge pages";
        let mode = self.chosen(&format!("{HUGE_PAGES}/enabled"))?;
        if !self.allows_huge_pages || mode == "never" {
            return Some(Finding::new(name, Health::Ok, "programs get none"));
        }
        let detail = format!(
            "a pool allows them and the kernel's mode is {mode}, so a partly used table can count \
             in full"
        );
        Some(warning(name, detail, "set pools.*.huge_pages = false"))
    }

    /// Files in memory follow a setting of their own, which no process can override.
    fn huge_files(&self) -> Option<Finding> {
        let path = format!("{HUGE_PAGES}/shmem_enabled");
        let mode = self.chosen(&path)?;
        let detail = format!("the mode is {mode}, so a program's small files can count 2 MiB each");
        let fix = format!("echo never | sudo tee /{path}");
        ["always", "force"]
            .contains(&mode.as_str())
            .then(|| warning("huge pages in files", detail, fix))
    }

    fn overcommit(&self) -> Option<Finding> {
        let detail = "it is off, so a program can fail to reserve memory that it would never use";
        let fix = "sudo sysctl vm.overcommit_memory=0";
        (self.read("proc/sys/vm/overcommit_memory")? == "2")
            .then(|| warning("overcommit", detail, fix))
    }

    fn swap(&self) -> Option<Finding> {
        let detail = "it is on, so programs can become slow when the machine is short of memory";
        // The first line has the names of the columns.
        (self.read("proc/swaps")?.lines().count() > 1)
            .then(|| warning("swap", detail, "for a contest: sudo swapoff -a"))
    }

    fn governor(&self) -> Option<Finding> {
        let governor = |cpu| self.read(&format!("{CPUS}/cpu{cpu}/cpufreq/scaling_governor"));
        let mut governors = self.cpus.iter().filter_map(governor);
        let other = governors.find(|name| name != "performance")?;
        let detail = format!("the governor is {other}, so CPU times depend on the recent load");
        let fix = format!("echo performance | sudo tee /{CPUS}/cpu*/cpufreq/scaling_governor");
        Some(warning("cpu frequency", detail, fix))
    }

    fn boost(&self) -> Option<Finding> {
        let switches = [("intel_pstate/no_turbo", "1"), ("cpufreq/boost", "0")];
        let (file, off) = switches.into_iter().find(|(file, off)| {
            let value = self.read(&format!("{CPUS}/{file}"));
            value.is_some_and(|value| value != *off)
        })?;
        let detail = "it is on, so CPU times depend on the temperature and on the other cores";
        let fix = format!("echo {off} | sudo tee /{CPUS}/{file}");
        Some(warning("cpu boost", detail, fix))
    }

    /// Intel lists its efficiency cores, and Arm gives each CPU a capacity.
    fn unequal_cores(&self) -> Option<Finding> {
        let efficient = self.read("sys/devices/cpu_atom/cpus").unwrap_or_default();
        let efficient = parse_cpu_list(&efficient);
        let speed = |cpu: &u32| {
            let capacity = self.read(&format!("{CPUS}/cpu{cpu}/cpu_capacity"));
            let capacity = capacity.and_then(|text| text.parse::<u32>().ok());
            (!efficient.contains(cpu), capacity)
        };
        let fastest = self.cpus.iter().map(speed).max()?;
        let fast = self.cpus.iter().filter(|cpu| speed(cpu) == fastest);
        let fast = Vec::from_iter(fast.map(u32::to_string));
        let detail = "some CPUs are slower than others, so CPU times depend on the slot";
        let list = fast.join(",");
        let fix =
            format!("start Gavel with taskset -c {list}; in a systemd unit: CPUAffinity={list}");
        (fast.len() < self.cpus.len()).then(|| warning("unequal cores", detail, fix))
    }

    /// Compares the stolen time since the boot with the time in which the CPUs had work.
    fn stolen_time(&self) -> Option<Finding> {
        let stat = self.read("proc/stat")?;
        let columns = stat.lines().next()?.split_whitespace().skip(1);
        let ticks = Vec::from_iter(columns.map_while(|column| column.parse::<f64>().ok()));
        let [user, nice, system, _, _, irq, softirq, stolen, ..] = ticks[..] else {
            return None;
        };
        let share = stolen / (user + nice + system + irq + softirq + stolen).max(1.0);
        let detail = format!(
            "the hypervisor has taken {:.0} % of the CPU time that this machine wanted, which \
             delays verdicts and makes CPU times less exact",
            100.0 * share
        );
        let fix = "for a contest, use a machine with dedicated CPUs";
        (share >= NOTICEABLE_THEFT).then(|| warning("stolen time", detail, fix))
    }

    fn pipes(&self) -> Option<Finding> {
        let max_bytes: u64 = self.read("proc/sys/fs/pipe-max-size")?.parse().ok()?;
        let detail = "they are smaller than usual, so an interactive solution can block sooner";
        let fix = format!("sudo sysctl fs.pipe-max-size={PIPE_BYTES}");
        (max_bytes < PIPE_BYTES).then(|| warning("pipes", detail, fix))
    }

    /// This is no warning, because randomisation also protects the server and the jury's programs.
    fn address_layout(&self) -> Option<Finding> {
        let detail = match self.read("proc/sys/kernel/randomize_va_space")?.as_str() {
            "0" => "fixed",
            _ => {
                "random, so a program with a memory bug can get different verdicts; \
                 kernel.randomize_va_space=0 fixes it for the whole machine"
            }
        };
        Some(Finding::new("address layout", Health::Ok, detail))
    }
}

fn warning(name: &str, detail: impl Into<String>, fix: impl Into<String>) -> Finding {
    Finding::new(name, Health::Warning, detail).with_fix(fix)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the warnings of a machine with two CPUs and these files, as `NAME: FIX`.
    fn warnings(files: &[(&str, &str)], allows_huge_pages: bool) -> Vec<String> {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = path.replace("CPUS", CPUS).replace("HUGE", HUGE_PAGES);
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, format!("{text}\n")).unwrap();
        }
        let host = Host {
            root: root.path(),
            cpus: vec![0, 1],
            allows_huge_pages,
        };
        let findings = host.findings().into_iter();
        findings
            .filter(|finding| finding.health == Health::Warning)
            .map(|finding| format!("{}: {}", finding.name, finding.fix.unwrap()))
            .collect()
    }

    #[test]
    fn each_setting_is_named_only_if_it_can_change_a_verdict() {
        let quiet = "cpu  900 0 100 5000 0 0 0 5 0 0";
        let stealing = "cpu  900 0 100 5000 0 0 0 50 0 0";
        for (path, harmless, harmful, expected) in [
            (
                "HUGE/shmem_enabled",
                "always [never]",
                "[always] never",
                "huge pages in files: echo never",
            ),
            ("proc/sys/vm/overcommit_memory", "0", "2", "overcommit: "),
            ("proc/swaps", "Filename", "Filename\n/swap file", "swap: "),
            (
                "CPUS/cpu1/cpufreq/scaling_governor",
                "performance",
                "powersave",
                "cpu frequency: ",
            ),
            ("CPUS/intel_pstate/no_turbo", "1", "0", "cpu boost: echo 1 "),
            ("CPUS/cpufreq/boost", "0", "1", "cpu boost: echo 0 "),
            (
                "sys/devices/cpu_atom/cpus",
                "2-3",
                "1-3",
                "unequal cores: start Gavel with taskset -c 0;",
            ),
            ("proc/stat", quiet, stealing, "stolen time: "),
            ("proc/sys/fs/pipe-max-size", "1048576", "65536", "pipes: "),
        ] {
            assert_eq!(warnings(&[(path, harmless)], false), [""; 0], "{path}");
            let found = warnings(&[(path, harmful)], false);
            assert!(
                found.len() == 1 && found[0].starts_with(expected),
                "{found:?}"
            );
        }
    }

    #[test]
    fn the_faster_cores_of_an_arm_processor_are_recommended() {
        let capacities = [
            ("CPUS/cpu0/cpu_capacity", "446"),
            ("CPUS/cpu1/cpu_capacity", "1024"),
        ];
        assert!(warnings(&capacities, false)[0].contains("taskset -c 1;"));
    }

    #[test]
    fn huge_pages_matter_only_where_a_pool_allows_them() {
        let always = [("HUGE/enabled", "[always] madvise never")];
        assert_eq!(warnings(&always, false).len(), 0);
        assert_eq!(warnings(&always, true).len(), 1);
    }
}
