//! Tells gateways from judgehosts, which have the same secret.
//!
//! Each gateway announces the hash of a random token, and sends the token itself only to other
//! gateways. The broker lets judgehosts read such announcements, but not publish them.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::Members;
use crate::rules::presence::Role;

/// The time in which two gateways hear of each other after one has started or reconnected.
const DISCOVERY_TIME: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Members {
    /// Returns the token with which this process proves to other gateways that it is one.
    #[must_use]
    pub fn own_token(&self) -> String {
        self.token.to_string()
    }

    /// Returns the hash of that token, for a gateway's announcements.
    #[must_use]
    pub fn own_token_hash(&self) -> String {
        hash(self.own_token().as_bytes())
    }

    /// Whether a token belongs to this process or to a live gateway.
    #[must_use]
    pub fn is_gateway_token(&self, token: &[u8]) -> bool {
        let given = hash(token);
        let mut is_known = given == self.own_token_hash();
        self.for_each_member(|member| {
            let announced = member.state.status.token_hash.as_ref();
            is_known |= member.role == Role::Gateway && announced == Some(&given);
        });
        is_known
    }

    /// Like [`Members::is_gateway_token`], but waits for an announcement that may be on its way.
    pub async fn await_gateway_token(&self, token: &[u8]) -> bool {
        let deadline = Instant::now() + DISCOVERY_TIME;
        while !self.is_gateway_token(token) {
            if Instant::now() >= deadline {
                return false;
            }
            sleep(POLL_INTERVAL).await;
        }
        true
    }
}

fn hash(token: &[u8]) -> String {
    blake3::hash(token).to_string()
}
