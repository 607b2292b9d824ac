//! What gateways tell judgehosts on the wake exchange, to which only gateways may publish. Older
//! judgehosts bind none of these routing keys. Any notice may be lost.

use std::collections::BTreeMap;

use judging::ids::{ContentHash, ProblemId};
use lapin::BasicProperties;
use serde::{Deserialize, Serialize};

use super::WakeNotice;
use crate::publisher::Message;
use crate::topology::Topology;

/// The routing key of notices for all judgehosts.
pub(crate) const TO_ALL: &str = "all";

/// The versions that contests are about to need, the most urgent first.
pub type UpcomingPackages = Vec<(ProblemId, ContentHash)>;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Notice {
    /// Takes the place of a judgehost's own poll.
    Queues {
        /// The jobs that any judgehost may pull, by the name of each queue that has some.
        depths: BTreeMap<String, u32>,
        /// Whether the leader relays wake-up messages, so that judgehosts need not hear them all.
        relays: bool,
    },
    /// A relayed wake-up message and its routing key.
    Job {
        key: String,
        wake: WakeNotice,
    },
    Packages(UpcomingPackages),
}

impl Notice {
    pub(crate) fn message(&self, topology: &Topology, key: &str) -> Message {
        Message {
            exchange: topology.wake_exchange(),
            key: key.to_owned(),
            body: serde_json::to_vec(self).unwrap_or_default(),
            properties: BasicProperties::default(),
        }
    }
}

/// Returns the routing key of notices for one judgehost. A name could contain wildcards.
pub(crate) fn key_of_host(name: &str) -> String {
    format!("to.{}", ContentHash::of(name.as_bytes()))
}
