//! Decides whose secret is wrong. A refusal only shows that two members differ.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::status::MemberStatus;
use crate::rules::presence::Role;

/// One of the secrets of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum SecretKind {
    /// The secret of all members.
    Cluster,
    /// The secret that only gateways have.
    Gateway,
}

/// A gateway's latest answer to a request with a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecretCheck {
    /// The gateway's name, or its URL in `cluster.gateways`.
    pub gateway: String,
    /// Which secret was sent.
    pub kind: SecretKind,
    /// Whether the gateway accepted it.
    pub accepted: bool,
}

impl SecretKind {
    /// Returns the setting that names the secret's file.
    #[must_use]
    pub fn file_setting_name(self) -> &'static str {
        match self {
            Self::Cluster => "cluster.secret_file",
            Self::Gateway => "cluster.gateway_secret_file",
        }
    }

    /// Tells the operator of a member that this secret is wrong there.
    #[must_use]
    pub fn advice(self) -> &'static str {
        match self {
            Self::Cluster => "the cluster secret is wrong; correct cluster.secret_file and restart",
            Self::Gateway => {
                "the gateway secret is wrong; correct cluster.gateway_secret_file and restart"
            }
        }
    }
}

/// A live member.
pub(super) struct Participant {
    pub(super) role: Role,
    pub(super) name: String,
    pub(super) url: Option<String>,
    pub(super) status: MemberStatus,
}

impl Participant {
    /// Returns the gateways that gave this answer to the member's secret.
    fn answered(&self, kind: SecretKind, accepted: bool) -> impl Iterator<Item = &str> {
        let checks = self.status.secret_checks.iter();
        checks
            .filter(move |check| check.kind == kind && check.accepted == accepted)
            .map(|check| check.gateway.as_str())
    }

    /// Of two gateways that disagree, the one with the higher rank is right. Agreeing gateways
    /// count first, then agreeing judgehosts, then an earlier decision, and then the earlier start.
    fn rank(&self, kind: SecretKind, all: &[Self]) -> impl Ord + use<> {
        let hosts = all
            .iter()
            .filter(|member| member.role == Role::Judgehost && member.name != self.name)
            .filter(|host| host.answered(kind, true).any(|name| name == self.name));
        (
            self.answered(kind, true).count(),
            hosts.count(),
            self.status.wrong_secret != Some(kind),
            Reverse(self.status.instance),
        )
    }

    /// Returns which of this member's secrets is wrong, if any.
    pub(super) fn wrong_secret(&self, all: &[Self]) -> Option<SecretKind> {
        use SecretKind::{Cluster, Gateway};
        let gateway = |name: &str| {
            all.iter()
                .find(|member| member.role == Role::Gateway && member.name == name)
        };
        let counts = |name: &str| {
            gateway(name).is_none_or(|gateway| gateway.status.wrong_secret != Some(Cluster))
        };
        if self.role == Role::Judgehost {
            let any = |accepted| self.answered(Cluster, accepted).any(counts);
            return (any(false) && !any(true)).then_some(Cluster);
        }
        [Cluster, Gateway].into_iter().find(|&kind| {
            self.answered(kind, false)
                .filter(|name| kind == Cluster || counts(name))
                .filter_map(gateway)
                .any(|other| other.rank(kind, all) > self.rank(kind, all))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `members` lists `NAME=SECRETS` in the order of their starts. The first letter is the cluster
    /// secret and the second is the gateway secret. `!` marks an earlier decision.
    #[track_caller]
    fn check(members: &str, expected: &[&str]) {
        let members = Vec::from_iter(members.split(' ').map(|pair| pair.split_once('=').unwrap()));
        let mut all = Vec::new();
        for (&(name, own), started) in members.iter().zip(1..) {
            let mut status = MemberStatus {
                instance: uuid::Uuid::from_u128(started),
                wrong_secret: own.ends_with('!').then_some(SecretKind::Cluster),
                ..MemberStatus::default()
            };
            for (gateway, theirs) in members
                .iter()
                .filter(|member| member.0 != name && member.0 < "j")
            {
                let kinds = [SecretKind::Cluster, SecretKind::Gateway];
                let pairs = own.chars().zip(theirs.chars()).zip(kinds);
                status
                    .secret_checks
                    .extend(pairs.map(|((own, theirs), kind)| SecretCheck {
                        gateway: (*gateway).to_owned(),
                        kind,
                        accepted: own == theirs,
                    }));
            }
            let role = if name < "j" {
                Role::Gateway
            } else {
                Role::Judgehost
            };
            let name = name.to_owned();
            let url = None;
            all.push(Participant {
                role,
                name,
                url,
                status,
            });
        }
        for _ in 0..3 {
            let decisions = Vec::from_iter(all.iter().map(|member| member.wrong_secret(&all)));
            for (member, decision) in all.iter_mut().zip(decisions) {
                member.status.wrong_secret = decision;
            }
        }
        let wrong = all
            .iter()
            .filter(|member| member.status.wrong_secret.is_some());
        assert_eq!(Vec::from_iter(wrong.map(|member| &*member.name)), expected);
    }

    #[test]
    fn only_members_whose_secret_differs_from_the_rest_are_reported() {
        check("g1=a g2=a j1=a", &[]);
        check("j1=b j2=b g1=a", &["j1", "j2"]);
        check("g1=a g2=b g3=c", &["g2", "g3"]);
        check("g1=b g2=a j1=a", &["g1"]);
        check("g1=b! g2=a", &["g1"]);
        check("g1=b j1=b j2=b g2=a g3=a", &["g1", "j1", "j2"]);
        check("g1=ax g2=ay j1=a", &["g2"]);
        check("g1=by g2=ax j1=a", &["g1"]);
    }
}
