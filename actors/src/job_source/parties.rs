//! Decides which job uses a tenant's turn. The tenant's teams and users take turns, and jobs that a
//! person is waiting for go first. The tenant's own turns do not change, so other tenants are
//! unaffected. Pure.

use std::collections::{BTreeMap, HashMap};

use judging::ids::TenantId;
use judging::submissions::Submitter;

use super::shares::{Shares, Turn};

/// A place in the queue.
#[derive(Debug)]
pub(super) enum Ticket<T> {
    /// A turn for any job of this tenant.
    Tenant(TenantId),
    /// A turn that no other job may use.
    Job(T),
}

/// Jobs in the order of their parties' turns.
struct PartyQueue<T> {
    shares: Shares<Submitter>,
    jobs: BTreeMap<Turn, T>,
}

impl<T> Default for PartyQueue<T> {
    fn default() -> Self {
        Self {
            shares: Shares::default(),
            jobs: BTreeMap::new(),
        }
    }
}

impl<T> PartyQueue<T> {
    fn pop(&mut self) -> Option<T> {
        let (turn, job) = self.jobs.pop_first()?;
        self.shares.served(turn);
        Some(job)
    }
}

/// For each tenant, the jobs that go first and the others. Their total equals the number of the
/// tenant's tickets.
pub(super) struct PartyQueues<T>(HashMap<TenantId, [PartyQueue<T>; 2]>);

impl<T> Default for PartyQueues<T> {
    fn default() -> Self {
        Self(HashMap::new())
    }
}

impl<T> PartyQueues<T> {
    /// Adds a job and returns the ticket that its tenant gets for it.
    pub(super) fn add(
        &mut self,
        tenant: TenantId,
        party: &Submitter,
        goes_first: bool,
        job: T,
    ) -> Ticket<T> {
        let queue = &mut self.0.entry(tenant.clone()).or_default()[usize::from(!goes_first)];
        let turn = queue.shares.arrive(party, queue.jobs.len());
        queue.jobs.insert(turn, job);
        Ticket::Tenant(tenant)
    }

    /// Returns the job that runs in this ticket's turn.
    pub(super) fn serve(&mut self, ticket: Ticket<T>) -> Option<T> {
        let tenant = match ticket {
            Ticket::Job(job) => return Some(job),
            Ticket::Tenant(tenant) => tenant,
        };
        let queues = self.0.get_mut(&tenant)?;
        let next = queues.iter_mut().find_map(PartyQueue::pop);
        if queues.iter().all(|queue| queue.jobs.is_empty()) {
            self.0.remove(&tenant);
        }
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds jobs named by tenant, party and number. Those with a `!` go first.
    fn check<const N: usize>(added: [&'static str; N], expected: [&str; N]) {
        let mut all = PartyQueues::default();
        let tickets = added.map(|job| {
            let party = Submitter::User(job[1..2].into());
            all.add(job[..1].into(), &party, job.ends_with('!'), job)
        });
        assert_eq!(tickets.map(|it| all.serve(it).unwrap()), expected);
        assert!(all.0.is_empty());
    }

    #[test]
    fn urgent_job_overtakes_only_jobs_of_its_own_tenant() {
        check(
            ["ax1", "bx1", "ax2", "ax!", "ax3"],
            ["ax!", "bx1", "ax1", "ax2", "ax3"],
        );
    }

    #[test]
    fn teams_and_users_share_the_turns_of_their_tenant() {
        check(
            ["ax1", "ax2", "bx1", "ax3", "ay1", "ay2"],
            ["ax1", "ay1", "bx1", "ax2", "ay2", "ax3"],
        );
    }
}
