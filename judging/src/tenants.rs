//! How submissions and problems record their tenant.
//!
//! **Invariant**: A tenant is stored as its name followed by a slash, which no name contains.
//! Without accounts, clients choose the text of that field themselves. Such a submission belongs to
//! no tenant whatever the text is, and the two cases can be distinguished without a timestamp.
//!
//! The id of a tenant's problem is `TENANT~NAME`. The tenant itself calls it `NAME`.

use crate::ids::{ProblemId, TenantId, UserId};
use crate::submissions::Submission;

/// The tenant of operators, and of contests that name none.
pub const OPERATOR_TENANT: &str = "operator";

/// The internal tenant of the runs with which a server tests itself.
pub const CANARY_TENANT: &str = "operator~canary";

/// The end of the name of a tenant that holds the jury's reruns. Real names contain no `~`.
const OF_RERUNS: &str = "~reruns";

impl TenantId {
    /// Returns the tenant that holds the jury's reruns of this tenant's submissions. No account
    /// belongs to it, so they reach no list, webhook, feed or quota.
    #[must_use]
    pub fn for_reruns(&self) -> Self {
        Self::named(&[self.name().unwrap_or_default(), OF_RERUNS].concat())
    }

    /// Whether it is a result of [`TenantId::for_reruns`].
    #[must_use]
    pub fn is_for_reruns(&self) -> bool {
        self.name().is_some_and(|name| name.ends_with(OF_RERUNS))
    }

    /// Returns the name of the owning tenant, also for the jury's reruns. It is empty if
    /// there is none.
    #[must_use]
    pub fn owning_tenant_name(&self) -> &str {
        self.name().unwrap_or_default().trim_end_matches(OF_RERUNS)
    }

    /// Returns the id of the tenant with this name.
    #[must_use]
    pub fn named(name: &str) -> Self {
        Self(format!("{name}/"))
    }

    /// Returns the name of the tenant, or `None` if the id does not refer to a tenant.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        self.0.strip_suffix('/')
    }

    /// Returns the name of the tenant that is notified of a submission with this id. That is the
    /// operator if the submission has no tenant.
    #[must_use]
    pub fn name_or_operator(&self) -> &str {
        self.name().unwrap_or(OPERATOR_TENANT)
    }
}

/// Separates the tenant from the name in the id of a tenant's problem. It needs no escaping in
/// URLs.
const SEPARATOR: char = '~';

impl ProblemId {
    /// Returns the id of a tenant's problem. The id of one of the operator's is just its name.
    #[must_use]
    pub fn of_tenant(tenant: &str, name: &str) -> Self {
        match tenant {
            OPERATOR_TENANT => Self::from(name),
            _ => Self(format!("{tenant}{SEPARATOR}{name}")),
        }
    }

    /// Returns the tenant and the name, if the id has both.
    #[must_use]
    pub fn split_tenant_and_name(&self) -> Option<(&str, &str)> {
        self.0.split_once(SEPARATOR)
    }

    /// Returns the id by which a tenant knows the problem.
    #[must_use]
    pub fn name_seen_by_tenant(&self, tenant: &str) -> &str {
        match self.split_tenant_and_name() {
            Some((owner, name)) if owner == tenant => name,
            _ => self.as_str(),
        }
    }
}

impl Submission {
    /// Returns the id by which the submission's tenant knows its problem.
    #[must_use]
    pub fn problem_name(&self) -> &str {
        self.problem
            .name_seen_by_tenant(self.tenant.name_or_operator())
    }

    /// `TENANT/USER`, or the user alone where it belongs to no tenant. A rerun has the user of its
    /// original, so that it is sent to the same pool.
    #[must_use]
    pub fn qualified_user(&self) -> UserId {
        let name = self.tenant.name().map(|it| it.trim_end_matches(OF_RERUNS));
        match name.filter(|it| !it.is_empty()) {
            Some(tenant) => UserId(format!("{tenant}/{}", self.user)),
            None => self.user.clone(),
        }
    }
}
