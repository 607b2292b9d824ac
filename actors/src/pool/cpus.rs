//! Assigns each slot one of the CPUs that this process may use.

use sandboxes::sandbox::Slot;

/// Creates `count` slots, but at most one per CPU. Two programs on one CPU would share its time and
/// caches and distort each other's timing.
#[must_use]
pub fn slots_on_cpus(cpus: &[u32], count: u32) -> Vec<Slot> {
    (0..count.max(1))
        .zip(cpus)
        .map(|(index, cpu)| Slot { index, cpu: *cpu })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cpu_gets_only_one_slot() {
        let cpus = |slots: Vec<Slot>| slots.iter().map(|slot| slot.cpu).collect::<Vec<_>>();
        assert_eq!(cpus(slots_on_cpus(&[2, 5], 1)), [2]);
        assert_eq!(cpus(slots_on_cpus(&[2, 5], 8)), [2, 5]);
        assert_eq!(cpus(slots_on_cpus(&[2, 5], 0)), [2]);
    }
}
