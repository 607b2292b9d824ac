//! Knows which CPUs are hyperthreads of one core.

use std::collections::BTreeMap;

/// The cores of a machine. A CPU that it does not know is a core of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cores(BTreeMap<u32, u32>);

impl Cores {
    /// Reads the cores of the CPUs that this process may use.
    #[must_use]
    pub fn detect() -> Self {
        let path = |cpu| format!("/sys/devices/system/cpu/cpu{cpu}/topology/thread_siblings_list");
        Self::from_cpu_lists(
            super::allowed_cpus()
                .into_iter()
                .map(path)
                .flat_map(std::fs::read_to_string),
        )
    }

    /// Takes the CPU list of each core, such as `0,4`.
    pub fn from_cpu_lists(lists: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut cores = BTreeMap::new();
        for list in lists {
            let cpus = parse_cpu_list(list.as_ref().trim());
            cores.extend(cpus.iter().map(|cpu| (*cpu, cpus[0])));
        }
        Self(cores)
    }

    /// Whether two different CPUs are on one core.
    #[must_use]
    pub fn are_siblings(&self, one: u32, other: u32) -> bool {
        let core = |cpu| self.0.get(&cpu).copied().unwrap_or(cpu);
        one != other && core(one) == core(other)
    }

    /// Splits CPUs into the first of each core and the rest, keeping their order.
    #[must_use]
    pub fn split_off_siblings(&self, cpus: &[u32]) -> (Vec<u32>, Vec<u32>) {
        let mut first = Vec::new();
        let mut rest = Vec::new();
        for cpu in cpus {
            match first.iter().any(|other| self.are_siblings(*other, *cpu)) {
                true => rest.push(*cpu),
                false => first.push(*cpu),
            }
        }
        (first, rest)
    }
}

/// Parses a CPU list such as `0-3,8,10-11`.
#[must_use]
pub fn parse_cpu_list(list: &str) -> Vec<u32> {
    let range = |part: &str| {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        Some(first.parse().ok()?..=last.parse().ok()?)
    };
    list.split(',').filter_map(range).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_of_cpus_are_read() {
        assert_eq!(parse_cpu_list("0-3,8,10-11"), [0, 1, 2, 3, 8, 10, 11]);
        assert_eq!(parse_cpu_list("x"), Vec::<u32>::new());
    }

    #[test]
    fn each_core_has_one_first_cpu() {
        let check = |cores: &[&str], cpus, first| {
            assert_eq!(
                Cores::from_cpu_lists(cores)
                    .split_off_siblings(&parse_cpu_list(cpus))
                    .0,
                parse_cpu_list(first)
            );
        };
        check(&["0-1\n", "2-3\n"], "0-3", "0,2");
        check(&["0,2", "1,3"], "0-3", "0,1");
        check(&["0-1", "2-3"], "1-3", "1,2");
        check(&["0-3", "4", "5"], "0-5", "0,4,5");
        check(&[], "0-2", "0-2");
    }
}
