//! Chooses the judgehost to wake for a job: the least loaded one. Among equals, a problem always
//! prefers the same judgehost, which then has its package.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::Millis;

/// A judgehost that has missed two announcements is not chosen.
const MAX_SILENCE: Millis = 5000;

/// A judgehost that could take a job, as it last announced itself.
#[derive(Clone, Debug)]
pub struct WakeCandidate {
    /// Its name.
    pub name: String,
    /// The number of its slots.
    pub slots: usize,
    /// The number of its jobs.
    pub running: usize,
    /// The age of the announcement.
    pub silent_ms: Millis,
}

/// Remembers the jobs that the announcements cannot show yet.
#[derive(Debug, Default)]
pub struct JudgehostSelector {
    /// When each judgehost was first woken after an announcement, and how often since.
    woken: HashMap<String, (Millis, usize)>,
}

impl JudgehostSelector {
    /// Chooses a judgehost, and counts the job towards its load.
    pub fn choose(
        &mut self,
        hosts: Vec<WakeCandidate>,
        problem: &str,
        now: Millis,
    ) -> Option<String> {
        self.woken
            .retain(|_, (since, _)| now.saturating_sub(*since) <= MAX_SILENCE);
        let woken = |host: &WakeCandidate| {
            let known = self.woken.get(&host.name).copied();
            known
                .filter(|(since, _)| since + host.silent_ms >= now)
                .unwrap_or((now, 0))
        };
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let live = hosts
            .into_iter()
            .filter(|host| host.silent_ms <= MAX_SILENCE);
        let host = live.min_by_key(|host| {
            let load = (host.running + woken(host).1) * 1000 / host.slots.max(1);
            (load, hasher.hash_one((&host.name, problem)))
        })?;
        let (since, count) = woken(&host);
        self.woken.insert(host.name.clone(), (since, count + 1));
        Some(host.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Host N has N + 1 slots, and every third host has one job.
    fn hosts(silent_ms: Millis) -> Vec<WakeCandidate> {
        Vec::from_iter((0..30).map(|index| WakeCandidate {
            name: index.to_string(),
            slots: index + 1,
            running: usize::from(index % 3 == 0),
            silent_ms,
        }))
    }

    #[test]
    fn burst_of_jobs_wakes_each_free_slot_once() {
        let mut free = Vec::from_iter(hosts(0).iter().map(|host| host.slots - host.running));
        let mut waking = JudgehostSelector::default();
        for now in 0..free.iter().sum::<usize>() as Millis {
            let name = waking.choose(hosts(now), "sum", now).unwrap();
            free[name.parse::<usize>().unwrap()] -= 1;
        }
        assert_eq!(free, [0; 30]);
    }

    #[test]
    fn idle_host_that_last_got_the_problem_is_woken_unless_it_is_silent() {
        let mut waking = JudgehostSelector::default();
        let first = waking.choose(hosts(0), "sum", 0);
        assert_ne!(waking.choose(hosts(900), "sum", 900), first);
        assert_eq!(waking.choose(hosts(0), "sum", 2000), first);
        assert_eq!(waking.choose(hosts(6000), "sum", 8000), None);
    }
}
