//! How submissions name the tenant that they belong to.
//!
//! **Invariant**: a tenant is stored as its name and a slash, which no name has. Without accounts clients choose the text in that place
//! themselves; such a submission belongs to no tenant, whatever it says, and no clock is needed to tell.

use crate::ids::{TenantId, UserId};
use crate::submissions::Submission;

/// The tenant of operators, and of contests that name none.
pub const OPERATOR: &str = "operator";

impl TenantId {
    /// The tenant of this name.
    #[must_use]
    pub fn named(name: &str) -> Self {
        Self(format!("{name}/"))
    }

    /// The name of the tenant; `None` for what belongs to none.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        self.0.strip_suffix('/')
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
