//! Shares the limits for addresses and passwords between gateways.

use std::sync::Arc;

use actors::admission::{Usage, UsageOutbox};

use super::Access;

impl Access {
    /// Reports each further use of a limit to `outbox`.
    pub fn share_limits(&self, outbox: &Arc<UsageOutbox>) {
        self.logins.share(Arc::clone(outbox));
        if let Some(addresses) = &self.addresses {
            addresses.share(Arc::clone(outbox));
        }
    }

    /// Counts a request or a login at another gateway.
    pub fn count_usage(&self, usage: &Usage) {
        match (usage, &self.addresses) {
            (Usage::Anonymous(address), Some(addresses)) => addresses.count(*address),
            (Usage::FailedLogin(name, from), _) => self.logins.count_failure((name, *from)),
            (Usage::Login(name, from), _) => self.logins.count_success((name, *from)),
            (Usage::Anonymous(_) | Usage::Token(..), _) => {}
        }
    }
}
