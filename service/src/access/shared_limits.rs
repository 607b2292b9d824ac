//! Shares the limits for addresses and passwords between gateways.

use std::sync::Arc;

use actors::admission::{LimitUsage, UsageOutbox};

use super::Access;

impl Access {
    /// Reports each further use of a limit to `outbox`.
    pub fn report_limit_usage_to(&self, outbox: &Arc<UsageOutbox>) {
        self.logins.share(Arc::clone(outbox));
        if let Some(addresses) = &self.addresses {
            addresses.report_usage_to(Arc::clone(outbox));
        }
    }

    /// Counts a request or a login at another gateway.
    pub fn count_remote_limit_usage(&self, usage: &LimitUsage) {
        match (usage, &self.addresses) {
            (LimitUsage::Anonymous(address), Some(addresses)) => {
                addresses.count_remote_request(*address)
            }
            (LimitUsage::FailedLogin(name, from), _) => self.logins.count_failure((name, *from)),
            (LimitUsage::Login(name, from), _) => self.logins.count_success((name, *from)),
            (LimitUsage::Anonymous(_) | LimitUsage::Token(..), _) => {}
        }
    }
}
