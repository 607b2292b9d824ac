//! Fair scheduling between tenants. The submissions of a tenant that exceeds its share are accepted
//! but wait here without a job, and are released in a fair order.
//!
//! Every gateway builds the same state from the stream. The gateway that accepted a submission
//! queues its job, or the leader does if that gateway is gone.
//!
//! **Invariants**: a gateway never releases a submission twice. The tenant with the fewest
//! unfinished jobs goes first, and within a tenant the oldest submission. A waiting submission is
//! removed only when it has a job or a verdict.

use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;

use judging::ids::{SubmissionId, TenantId};

#[derive(Clone, Debug)]
struct Entry<Q, N> {
    tenant: TenantId,
    queue: Q,
    /// Its position in the order of arrival.
    arrival: u64,
    note: N,
    /// Whether its job is being published.
    is_chosen: bool,
}

/// The deferred submissions. `Q` identifies a job queue, and `N` is the metadata that a job needs
/// in addition to its submission.
#[derive(Clone, Debug)]
pub struct Deferral<Q, N> {
    entries: HashMap<SubmissionId, Entry<Q, N>>,
    /// Submissions that wait and are not chosen, by job queue and tenant, in order of arrival.
    queues: HashMap<Q, HashMap<TenantId, BTreeMap<u64, SubmissionId>>>,
    /// Submissions that have a job and no verdict, with their tenants.
    out: HashMap<SubmissionId, TenantId>,
    /// The number of those submissions per tenant.
    of_tenant: HashMap<TenantId, usize>,
    arrivals: u64,
}

impl<Q, N> Default for Deferral<Q, N> {
    fn default() -> Self {
        Self {
            entries: HashMap::new(),
            queues: HashMap::new(),
            out: HashMap::new(),
            of_tenant: HashMap::new(),
            arrivals: 0,
        }
    }
}

impl<Q: Copy + Eq + Hash, N: Clone> Deferral<Q, N> {
    /// Records a submission whose job was queued immediately.
    pub fn direct(&mut self, id: SubmissionId, tenant: &TenantId) {
        if !self.entries.contains_key(&id) {
            self.goes_out(id, tenant.clone());
        }
    }

    /// Records a deferred submission.
    pub fn deferred(&mut self, id: SubmissionId, tenant: &TenantId, queue: Q, note: N) {
        if self.entries.contains_key(&id) || self.out.contains_key(&id) {
            return;
        }
        self.arrivals += 1;
        let entry = Entry {
            tenant: tenant.clone(),
            queue,
            arrival: self.arrivals,
            note,
            is_chosen: false,
        };
        self.enqueue(id, &entry);
        self.entries.insert(id, entry);
    }

    /// Records that some gateway has queued a submission's job.
    pub fn released(&mut self, id: SubmissionId) {
        if let Some(entry) = self.leave(id) {
            self.goes_out(id, entry.tenant);
        }
    }

    /// Records that a submission has a verdict.
    pub fn judged(&mut self, id: SubmissionId) {
        self.leave(id);
        self.comes_back(id);
    }

    /// Chooses the next submissions for a job queue, at most `most`, among those whose note
    /// satisfies `may`. They count as having a job from now on.
    pub fn choose(
        &mut self,
        queue: Q,
        most: usize,
        may: impl Fn(&N) -> bool,
    ) -> Vec<(SubmissionId, N)> {
        let mut chosen = Vec::new();
        while chosen.len() < most {
            let Some(id) = self.next(queue, &may) else {
                break;
            };
            let Some(entry) = self.entries.get_mut(&id) else {
                break;
            };
            entry.is_chosen = true;
            let (entry, tenant) = (entry.clone(), entry.tenant.clone());
            self.unqueue(&entry);
            self.goes_out(id, tenant);
            chosen.push((id, entry.note));
        }
        chosen
    }

    /// Returns a chosen submission to its old position, because its job could not be published.
    pub fn put_back(&mut self, id: SubmissionId) {
        let Some(entry) = self.entries.get_mut(&id).filter(|entry| entry.is_chosen) else {
            return;
        };
        entry.is_chosen = false;
        let entry = entry.clone();
        self.enqueue(id, &entry);
        self.comes_back(id);
    }

    /// Returns whether a submission is waiting or its job is being published.
    #[must_use]
    pub fn holds(&self, id: SubmissionId) -> bool {
        self.entries.contains_key(&id)
    }

    /// Returns the job metadata of a waiting submission.
    #[must_use]
    pub fn note(&self, id: SubmissionId) -> Option<&N> {
        self.entries.get(&id).map(|entry| &entry.note)
    }

    /// Counts the waiting submissions for each job queue.
    #[must_use]
    pub fn waiting(&self) -> Vec<(Q, usize)> {
        let queues = self.queues.iter();
        queues
            .map(|(queue, tenants)| (*queue, tenants.values().map(BTreeMap::len).sum()))
            .collect()
    }

    fn next(&self, queue: Q, may: &impl Fn(&N) -> bool) -> Option<SubmissionId> {
        let fronts = self
            .queues
            .get(&queue)?
            .iter()
            .filter_map(|(tenant, waiting)| {
                let allowed =
                    |id: &SubmissionId| self.entries.get(id).is_some_and(|one| may(&one.note));
                let (arrival, id) = waiting.iter().find(|(_, id)| allowed(id))?;
                let out = self.of_tenant.get(tenant).copied().unwrap_or(0);
                Some((out, *arrival, *id))
            });
        fronts.min().map(|(_, _, id)| id)
    }

    fn leave(&mut self, id: SubmissionId) -> Option<Entry<Q, N>> {
        let entry = self.entries.remove(&id)?;
        self.unqueue(&entry);
        Some(entry)
    }

    fn enqueue(&mut self, id: SubmissionId, entry: &Entry<Q, N>) {
        let tenants = self.queues.entry(entry.queue).or_default();
        let waiting = tenants.entry(entry.tenant.clone()).or_default();
        waiting.insert(entry.arrival, id);
    }

    fn unqueue(&mut self, entry: &Entry<Q, N>) {
        let Some(tenants) = self.queues.get_mut(&entry.queue) else {
            return;
        };
        if let Some(waiting) = tenants.get_mut(&entry.tenant) {
            waiting.remove(&entry.arrival);
            if waiting.is_empty() {
                tenants.remove(&entry.tenant);
            }
        }
        if tenants.is_empty() {
            self.queues.remove(&entry.queue);
        }
    }

    fn goes_out(&mut self, id: SubmissionId, tenant: TenantId) {
        if let std::collections::hash_map::Entry::Vacant(free) = self.out.entry(id) {
            *self.of_tenant.entry(tenant.clone()).or_default() += 1;
            free.insert(tenant);
        }
    }

    fn comes_back(&mut self, id: SubmissionId) {
        let Some(tenant) = self.out.remove(&id) else {
            return;
        };
        if let Some(count) = self.of_tenant.get_mut(&tenant) {
            *count -= 1;
            if *count == 0 {
                self.of_tenant.remove(&tenant);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use uuid::Uuid;

    fn id(number: u128) -> SubmissionId {
        SubmissionId(Uuid::from_u128(number))
    }

    fn tenant(name: &str) -> TenantId {
        TenantId::from(name)
    }

    fn chosen(deferral: &mut Deferral<u8, &'static str>, most: usize) -> Vec<u128> {
        let chosen = deferral.choose(0, most, |note| *note == "here");
        chosen.iter().map(|(id, _)| id.0.as_u128()).collect()
    }

    #[test]
    fn who_has_the_fewest_jobs_comes_first_and_each_comes_once() {
        let mut deferral = Deferral::default();
        for number in 0..4 {
            deferral.direct(id(number), &tenant("flood"));
        }
        for number in 10..20 {
            deferral.deferred(id(number), &tenant("flood"), 0, "here");
        }
        for number in 20..22 {
            deferral.deferred(id(number), &tenant("ada"), 0, "here");
        }
        deferral.deferred(id(30), &tenant("bob"), 0, "elsewhere");
        deferral.deferred(id(31), &tenant("bob"), 1, "here");
        assert_eq!(chosen(&mut deferral, 3), [20, 21, 10]);
        assert_eq!(deferral.choose(1, 9, |_| true).len(), 1);
        assert_eq!(deferral.waiting(), [(0, 10)]);
        deferral.put_back(id(20));
        deferral.put_back(id(20));
        assert_eq!(chosen(&mut deferral, 1), [20]);
        assert_eq!(chosen(&mut deferral, 99).len(), 9);
        assert_eq!(chosen(&mut deferral, 99), [0u128; 0]);
        assert!(deferral.holds(id(10)) && deferral.note(id(10)).is_some());
        deferral.released(id(10));
        deferral.deferred(id(10), &tenant("flood"), 0, "here");
        assert!(!deferral.holds(id(10)), "it has its job");
        deferral.judged(id(10));
        deferral.judged(id(10));
        assert_eq!(deferral.of_tenant[&tenant("flood")], 13);
    }

    proptest! {
        /// After any sequence of calls, the tenants' counts match the unfinished jobs, and each
        /// waiting submission is in exactly one queue.
        #[test]
        fn the_books_agree(steps in prop::collection::vec((0u8..6, 0u128..8, 0u8..2), 0..80)) {
            let mut deferral = Deferral::default();
            for (step, number, queue) in steps {
                let whose = tenant(if number % 2 == 0 { "even" } else { "odd" });
                match step {
                    0 => deferral.direct(id(number), &whose),
                    1 => deferral.deferred(id(number), &whose, queue, ()),
                    2 => deferral.released(id(number)),
                    3 => deferral.judged(id(number)),
                    4 => drop(deferral.choose(queue, 2, |()| true)),
                    _ => deferral.put_back(id(number)),
                }
                let counted: usize = deferral.of_tenant.values().sum();
                prop_assert_eq!(counted, deferral.out.len());
                let queued: usize = deferral.waiting().iter().map(|(_, count)| count).sum();
                let free = deferral.entries.values().filter(|entry| !entry.is_chosen);
                prop_assert_eq!(queued, free.count());
                for (one, entry) in &deferral.entries {
                    prop_assert_eq!(entry.is_chosen, deferral.out.contains_key(one));
                }
            }
        }
    }
}
