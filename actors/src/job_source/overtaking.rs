//! Lets synchronous runs overtake other jobs of the same tenant. The tenant's turns do not change,
//! so other tenants are unaffected. Pure.

use std::collections::{HashMap, VecDeque};

use judging::ids::TenantId;

/// A turn, and the job that came with it.
#[derive(Debug)]
pub(super) struct Ticket<T> {
    /// `None` if no other job may use this turn.
    tenant: Option<TenantId>,
    /// `None` if the job has moved ahead.
    job: Option<T>,
}

impl<T> Ticket<T> {
    pub(super) fn new(tenant: Option<&TenantId>, job: T) -> Self {
        Self {
            tenant: tenant.cloned(),
            job: Some(job),
        }
    }
}

/// For each tenant, the jobs that move ahead and the jobs they have overtaken. Their total equals
/// the number of the tenant's tickets without a job.
pub(super) struct Overtaking<T>(HashMap<TenantId, (VecDeque<T>, VecDeque<T>)>);

impl<T> Default for Overtaking<T> {
    fn default() -> Self {
        Self(HashMap::new())
    }
}

impl<T> Overtaking<T> {
    /// Creates the ticket for a job that takes its tenant's next turn.
    pub(super) fn ahead(&mut self, tenant: &TenantId, job: T) -> Ticket<T> {
        self.0.entry(tenant.clone()).or_default().0.push_back(job);
        Ticket {
            tenant: Some(tenant.clone()),
            job: None,
        }
    }

    /// Returns the job that runs in this ticket's turn.
    pub(super) fn serve(&mut self, ticket: Ticket<T>) -> Option<T> {
        let Some((tenant, (mut ahead, mut overtaken))) =
            ticket.tenant.and_then(|it| self.0.remove_entry(&it))
        else {
            return ticket.job;
        };
        overtaken.extend(ticket.job);
        let next = ahead.pop_front().or_else(|| overtaken.pop_front());
        if ahead.len() + overtaken.len() > 0 {
            self.0.insert(tenant, (ahead, overtaken));
        }
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_own_tenant_is_overtaken_and_keeps_its_order() {
        let (a, b, mut all) = ("a".into(), "b".into(), Overtaking::default());
        let tickets = [
            Ticket::new(Some(&a), "a1"),
            Ticket::new(Some(&b), "b1"),
            Ticket::new(Some(&a), "a2"),
            all.ahead(&a, "run"),
            Ticket::new(Some(&a), "a3"),
        ];
        assert_eq!(
            tickets.map(|it| all.serve(it).unwrap()),
            ["run", "b1", "a1", "a2", "a3"]
        );
        assert!(all.0.is_empty());
    }
}
