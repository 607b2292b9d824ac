//! Who asks, and which limits apply: built once for each request, session or message.

use std::net::IpAddr;

use actors::admission::{Client, Rule};
use judging::ids::{TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Who asks.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Caller {
    /// Whose submissions it may see, and whose turns it takes; see [`judging::tenants`].
    pub(crate) tenant: TenantId,
    /// Who it is, within the tenant.
    pub(crate) user: UserId,
    pub(crate) rights: Rights,
    /// What of its rights it may use.
    pub(crate) scopes: Vec<Scope>,
    /// Where it calls from.
    pub(crate) address: Option<IpAddr>,
    /// What admission holds against it.
    pub(crate) limits: Client,
    /// Its tenant has adopted what belongs to none and came before this.
    pub(crate) inherits: Option<Timestamp>,
    /// When its proof ends.
    pub(crate) expires_at: Option<Timestamp>,
}

/// What somebody is, and in which contests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Rights {
    pub(crate) role: Role,
    /// Its id in the contests of its tenant.
    pub(crate) team: Option<String>,
    /// The contests that it is judge of.
    pub(crate) judge_of: Vec<String>,
}

/// What somebody is to a server.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    ToSchema,
    clap::ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    /// Nobody that it knows
    #[default]
    #[value(skip)]
    Public,
    /// Submits for itself, and sees its own
    User,
    /// A user that takes part in contests
    Team,
    /// Sees everything of the contests that it is judge of
    Judge,
    /// Submits for the users of its tenant, and sees all of it
    Service,
    /// Everything of its tenant
    Admin,
    /// Everything
    Operator,
}

/// A part of the rights of a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Scope {
    /// Reading and watching
    Read,
    /// Handing in, and cancelling its own
    Submit,
    /// Changing and verifying problems
    Upload,
    /// Cancelling for others
    Judge,
    /// Tenants, accounts and keys
    Admin,
}

impl Scope {
    pub(crate) const ALL: [Self; 5] = [
        Self::Read,
        Self::Submit,
        Self::Upload,
        Self::Judge,
        Self::Admin,
    ];
}

impl Role {
    /// That of a person of whom nothing else is said.
    pub(super) fn of_person(team: Option<&str>, judge_of: &[String]) -> Self {
        match (team, judge_of) {
            (_, [_, ..]) => Self::Judge,
            (Some(_), []) => Self::Team,
            (None, []) => Self::User,
        }
    }

    /// All that it can have use for.
    pub(crate) fn scopes(self) -> &'static [Scope] {
        match self {
            Self::Public => &[Scope::Read],
            Self::User | Self::Team => &[Scope::Read, Scope::Submit],
            Self::Judge | Self::Service => &[Scope::Read, Scope::Submit, Scope::Judge],
            Self::Admin => &[Scope::Read, Scope::Submit, Scope::Judge, Scope::Admin],
            Self::Operator => &Scope::ALL,
        }
    }
}

impl From<Role> for Rights {
    fn from(role: Role) -> Self {
        Self {
            role,
            ..Self::default()
        }
    }
}

impl Caller {
    /// With all scopes of its role, bounded only by what carries its submissions and by shedding.
    pub(super) fn new(tenant: TenantId, user: UserId, rights: Rights) -> Self {
        Self {
            tenant,
            user,
            scopes: rights.role.scopes().to_vec(),
            rights,
            address: None,
            limits: Client {
                bucket: Rule::Off,
                quota: Rule::Off,
                ..Client::default()
            },
            inherits: None,
            expires_at: None,
        }
    }

    /// Somebody at this machine's command line.
    pub(crate) fn command(name: &str) -> Self {
        Self::new(name.into(), name.into(), Role::Operator.into())
    }

    /// Frees it of the bucket that people have, as services are. A limit of its key stays.
    pub(crate) fn count_as_service(&mut self) {
        if self.limits.bucket == Rule::Default {
            self.limits.bucket = Rule::Off;
        }
    }
}
