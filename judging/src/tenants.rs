//! How a submission records its tenant.
//!
//! **Invariant**: A tenant is stored as its name followed by a slash, which no name contains.
//! Without accounts, clients choose the text of that field themselves. Such a submission belongs to
//! no tenant whatever the text is, and the two cases can be distinguished without a timestamp.

use crate::ids::{TenantId, UserId};
use crate::submissions::Submission;

/// The tenant of operators, and of contests that name none.
pub const OPERATOR: &str = "operator";

impl TenantId {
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
    pub fn owner(&self) -> &str {
        self.name().unwrap_or(OPERATOR)
    }
}

impl Submission {
    /// `TENANT/USER`, or the user alone where it belongs to no tenant.
    #[must_use]
    pub fn full_user(&self) -> UserId {
        match self.tenant.name() {
            Some(tenant) => UserId(format!("{tenant}/{}", self.user)),
            None => self.user.clone(),
        }
    }
}
