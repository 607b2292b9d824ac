//! The order of the jobs of one priority, on one server and in a cluster. Pure.
//!
//! Tenants take turns. A tenant's teams and users share its turns, and jobs that a person is
//! waiting for go first. That does not change the tenant's own turns, so other tenants are
//! unaffected.

use std::collections::{BTreeMap, HashMap};

use judging::ids::TenantId;
use judging::submissions::{Priority, Submission, Submitter};

use super::shares::{Shares, Turn};

/// Whose turns a job uses.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TurnOwner {
    /// The tenant.
    pub tenant: TenantId,
    /// The team or user.
    pub party: Submitter,
    /// Whether the job goes before those of its tenant that no person is waiting for.
    pub goes_first: bool,
}

impl TurnOwner {
    /// Returns the owner of a submission's job.
    #[must_use]
    pub fn of(submission: &Submission) -> Self {
        let is_contested = submission.contest.is_some() && submission.priority == Priority::High;
        Self {
            tenant: submission.tenant.clone(),
            party: submission.submitter(),
            goes_first: submission.is_awaited_by_user() || is_contested,
        }
    }
}

/// Jobs in the order of their turns. Each is for one of `POOLS` pools. Turns are numbered across
/// the pools, so those that are served together behave like one queue.
#[derive(Clone, Debug)]
pub struct TurnQueue<T, const POOLS: usize = 1> {
    shares: Shares<TenantId>,
    pools: [PoolQueue<T>; POOLS],
}

#[derive(Clone, Debug)]
struct PoolQueue<T> {
    tickets: BTreeMap<Turn, Ticket<T>>,
    /// For each tenant, the jobs that go first and the others. Their total equals the number of
    /// the tenant's tickets.
    tenants: HashMap<TenantId, [PartyQueue<T>; 2]>,
}

/// A place in the queue.
#[derive(Clone, Debug)]
enum Ticket<T> {
    /// A turn for any job of this tenant.
    Tenant(TenantId),
    /// A turn that no other job may use.
    Job(T),
}

/// Jobs in the order of their parties' turns.
#[derive(Clone, Debug)]
struct PartyQueue<T> {
    shares: Shares<Submitter>,
    jobs: BTreeMap<Turn, T>,
}

impl<T, const POOLS: usize> Default for TurnQueue<T, POOLS> {
    fn default() -> Self {
        let empty_pool = |_| PoolQueue {
            tickets: BTreeMap::new(),
            tenants: HashMap::new(),
        };
        Self {
            shares: Shares::default(),
            pools: std::array::from_fn(empty_pool),
        }
    }
}

impl<T, const POOLS: usize> TurnQueue<T, POOLS> {
    /// Adds a job in its owner's turn.
    pub fn push(&mut self, pool: usize, owner: &TurnOwner, job: T) {
        let waiting = self.pools.iter().map(|pool| pool.tickets.len()).sum();
        let turn = self.shares.arrive(&owner.tenant, waiting);
        let pool = &mut self.pools[pool];
        pool.tickets
            .insert(turn, Ticket::Tenant(owner.tenant.clone()));
        let queues = pool.tenants.entry(owner.tenant.clone()).or_default();
        queues[usize::from(!owner.goes_first)].push(&owner.party, job);
    }

    /// Adds a job before all that wait for their turn.
    pub(super) fn push_first(&mut self, pool: usize, job: T) {
        let turn = self.shares.before_all();
        self.pools[pool].tickets.insert(turn, Ticket::Job(job));
    }

    /// Adds a job after all others.
    pub(super) fn push_last(&mut self, pool: usize, job: T) {
        let turn = self.shares.behind_all();
        self.pools[pool].tickets.insert(turn, Ticket::Job(job));
    }

    /// Takes the next job of these pools. Jobs before it that are no longer wanted are dropped.
    pub fn pop(&mut self, pools: &[usize], is_wanted: impl Fn(&T) -> bool) -> Option<T> {
        loop {
            let fronts = pools.iter().filter_map(|pool| {
                let (turn, _) = self.pools[*pool].tickets.first_key_value()?;
                Some((*turn, *pool))
            });
            let (turn, pool) = fronts.min()?;
            if let Some(job) = self.pools[pool].pop().filter(&is_wanted) {
                self.shares.served(turn);
                return Some(job);
            }
        }
    }

    /// Returns the jobs of a pool in the order in which they are taken if no others arrive.
    pub fn upcoming(&self, pool: usize) -> impl Iterator<Item = &T> {
        let pool = &self.pools[pool];
        let mut remaining = HashMap::new();
        pool.tickets
            .values()
            .filter_map(move |ticket| match ticket {
                Ticket::Job(job) => Some(job),
                Ticket::Tenant(tenant) => {
                    let [first, others] = pool.tenants.get(tenant)?;
                    let jobs = || first.jobs.values().chain(others.jobs.values());
                    remaining.entry(tenant).or_insert_with(jobs).next()
                }
            })
    }
}

impl<T> PoolQueue<T> {
    /// Uses the first ticket.
    fn pop(&mut self) -> Option<T> {
        let tenant = match self.tickets.pop_first()? {
            (_, Ticket::Job(job)) => return Some(job),
            (_, Ticket::Tenant(tenant)) => tenant,
        };
        let queues = self.tenants.get_mut(&tenant)?;
        let next = queues.iter_mut().find_map(PartyQueue::pop);
        if queues.iter().all(|queue| queue.jobs.is_empty()) {
            self.tenants.remove(&tenant);
        }
        next
    }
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
    fn push(&mut self, party: &Submitter, job: T) {
        let turn = self.shares.arrive(party, self.jobs.len());
        self.jobs.insert(turn, job);
    }

    fn pop(&mut self) -> Option<T> {
        let (turn, job) = self.jobs.pop_first()?;
        self.shares.served(turn);
        Some(job)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds jobs named by tenant, party and number. Those with a `!` go first.
    fn check<const N: usize>(added: [&'static str; N], expected: [&str; N]) {
        let mut queue = TurnQueue::<_>::default();
        for job in added {
            let owner = TurnOwner {
                tenant: job[..1].into(),
                party: Submitter::User(job[1..2].into()),
                goes_first: job.ends_with('!'),
            };
            queue.push(0, &owner, job);
        }
        assert_eq!(Vec::from_iter(queue.upcoming(0).copied()), expected);
        assert_eq!(added.map(|_| queue.pop(&[0], |_| true).unwrap()), expected);
        assert!(queue.pools[0].tenants.is_empty());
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
            ["ax1", "bx1", "ay1", "ax2", "ay2", "ax3"],
        );
    }
}
