//! Decides whose secret is wrong. A refusal only shows that two members differ.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::status::MemberStatus;
use crate::rules::presence::Role;

/// Tells the operator of a member that its secret is wrong.
pub const WRONG_SECRET_ADVICE: &str =
    "the cluster secret is wrong; correct cluster.secret_file and restart";

/// A gateway's latest answer to a request with the secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecretCheck {
    /// The gateway's name, or its URL in `cluster.gateways`.
    pub gateway: String,
    /// Whether the gateway accepted it.
    pub accepted: bool,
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
    fn answered(&self, accepted: bool) -> impl Iterator<Item = &str> {
        let checks = self.status.secret_checks.iter();
        checks
            .filter(move |check| check.accepted == accepted)
            .map(|check| check.gateway.as_str())
    }

    /// Of two gateways that disagree, the one with the higher rank is right. Agreeing gateways
    /// count first, then agreeing judgehosts, then an earlier decision, and then the earlier start.
    fn rank(&self, all: &[Self]) -> impl Ord + use<> {
        let hosts = all
            .iter()
            .filter(|member| member.role == Role::Judgehost && member.name != self.name)
            .filter(|host| host.answered(true).any(|name| name == self.name));
        (
            self.answered(true).count(),
            hosts.count(),
            !self.status.wrong_secret,
            Reverse(self.status.instance),
        )
    }

    /// Returns whether this member's secret is wrong.
    pub(super) fn has_wrong_secret(&self, all: &[Self]) -> bool {
        let gateway = |name: &str| {
            all.iter()
                .find(|member| member.role == Role::Gateway && member.name == name)
        };
        if self.role == Role::Judgehost {
            let counts = |name| gateway(name).is_none_or(|gateway| !gateway.status.wrong_secret);
            let any = |accepted| self.answered(accepted).any(counts);
            return any(false) && !any(true);
        }
        self.answered(false)
            .filter_map(gateway)
            .any(|other| other.rank(all) > self.rank(all))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `members` lists `NAME=SECRET` in the order of their starts. `!` marks an earlier decision.
    #[track_caller]
    fn check(members: &str, expected: &[&str]) {
        let members = Vec::from_iter(members.split(' ').map(|pair| pair.split_once('=').unwrap()));
        let mut all = Vec::new();
        for (&(name, own), started) in members.iter().zip(1..) {
            let mut status = MemberStatus {
                instance: uuid::Uuid::from_u128(started),
                wrong_secret: own.ends_with('!'),
                ..MemberStatus::default()
            };
            for (gateway, theirs) in members
                .iter()
                .filter(|member| member.0 != name && member.0 < "j")
            {
                status.secret_checks.push(SecretCheck {
                    gateway: (*gateway).to_owned(),
                    accepted: own[..1] == theirs[..1],
                });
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
            let decisions = Vec::from_iter(all.iter().map(|member| member.has_wrong_secret(&all)));
            for (member, decision) in all.iter_mut().zip(decisions) {
                member.status.wrong_secret = decision;
            }
        }
        let wrong = all.iter().filter(|member| member.status.wrong_secret);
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
    }
}
