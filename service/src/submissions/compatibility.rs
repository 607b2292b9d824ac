//! Checks that the members of a cluster are new enough for a request.

use cluster::gateway::SCORING_V3_CAPABILITY;
use contests::Settings;

use crate::{Refusal, Service};

impl Service {
    /// Fails while a member runs that is too old for this version. It would ignore parts of a
    /// submission or a problem, and could judge wrongly or reveal secret testcases.
    pub(crate) fn check_member_versions(&self) -> Result<(), Refusal> {
        let members = self.submissions.availability.members.as_ref();
        match members.and_then(|members| members.outdated_member(None)) {
            Some(advice) => Err(Refusal::UpgradeUnfinished(advice)),
            None => Ok(()),
        }
    }

    /// Whether a gateway is known not to announce an ability.
    pub(crate) fn gateway_lacks(&self, ability: &str) -> bool {
        let members = self.submissions.availability.members.as_ref();
        members.is_some_and(|it| it.gateway_ignoring_record_kind(ability).is_some())
    }

    /// Returns the newest version of the scoring rules that no gateway is known to lack.
    pub(crate) fn shared_scoring_version(&self) -> u32 {
        if self.gateway_lacks(SCORING_V3_CAPABILITY) {
            2
        } else {
            Settings::SCORING_VERSION
        }
    }

    /// Checks that all gateways have a version of the scoring rules.
    pub(crate) fn check_scoring_support(&self, version: u32) -> Result<(), Refusal> {
        let members = self.submissions.availability.members.as_ref();
        let Some(members) = members.filter(|_| version >= 3) else {
            return Ok(());
        };
        if !members.is_discovery_complete() {
            return Err(Refusal::Behind);
        }
        match members.gateway_ignoring_record_kind(SCORING_V3_CAPABILITY) {
            Some(name) => Err(Refusal::UpgradeUnfinished(format!(
                "gateway {name} has older scoring rules: upgrade it or stop it"
            ))),
            None => Ok(()),
        }
    }
}
