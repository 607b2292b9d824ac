//! Who asks, and which limits apply: built once by each edge.

use actors::admission::{Client, Rule};
use judging::audiences::Role;
use judging::ids::{TenantId, UserId};

/// Who asks.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    /// Whose quota and fairness it counts against.
    pub(crate) tenant: TenantId,
    /// Who it is, within the tenant.
    pub(crate) user: UserId,
    /// What it may see and do.
    pub(crate) role: Role,
    /// What admission holds against it.
    pub(crate) limits: Client,
}

impl Caller {
    /// A service, or somebody at this machine's command line: bounded by what carries its submissions, and by shedding.
    pub(crate) fn without_limits(tenant: TenantId, user: UserId) -> Self {
        let limits = Client {
            bucket: Rule::Off,
            quota: Rule::Off,
            ..Client::default()
        };
        Self {
            tenant,
            user,
            role: Role::Operator,
            limits,
        }
    }

    /// A subcommand that judges by itself.
    pub(crate) fn command(name: &str) -> Self {
        Self::without_limits(TenantId::from(name), UserId::from(name))
    }
}
