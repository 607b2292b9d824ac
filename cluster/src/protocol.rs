//! Keeps members that cannot work together out of one cluster.
//!
//! Every announcement has its sender's protocol number, and the broker has the cluster's in an
//! argument of the leader queue. The broker refuses a declaration with another argument, and a
//! gateway that cannot declare neither reads the stream nor leads.
//!
//! **Invariants**: a member that hears another number at its start ends. The broker's number only
//! rises, and only while no member with another number is heard. Nothing waits for a silent member.

use std::fmt;
use std::time::Duration;

use futures_util::StreamExt;
use lapin::Connection;
use lapin::options::BasicConsumeOptions;
use lapin::types::FieldTable;
use serde::Deserialize;

use crate::broker::{Broker, BrokerError, ConnectionPurpose, start_consumer};
use crate::rules::presence::Role;
use crate::topology::Topology;

/// Members with equal numbers can be replaced one at a time. Raise it when a member of the last
/// release could misread, ignore or undo what this one sends.
pub const PROTOCOL: u32 = 3;
/// The number of the members that announce none.
pub(crate) const FIRST_PROTOCOL: u32 = 1;

/// How long a starting member listens. Every member announces itself twice in this time.
const LISTENING_TIME: Duration = Duration::from_millis(4500);

/// What an announcement of any protocol says about its sender.
#[derive(Clone, Debug, Deserialize)]
pub struct ForeignMember {
    role: Role,
    name: String,
    version: String,
    #[serde(default = "first_protocol")]
    protocol: u32,
}

/// Why a member cannot join a cluster.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// A member with another protocol is running.
    #[error("{0}")]
    Foreign(ForeignMember),
    /// The broker has failed, and the check can be repeated.
    #[error(transparent)]
    Broker(#[from] BrokerError),
}

impl ForeignMember {
    /// Returns the sender of an announcement, if it has another protocol.
    pub(crate) fn of(announcement: &[u8]) -> Option<Self> {
        let sender: Self = serde_json::from_slice(announcement).ok()?;
        (sender.protocol != PROTOCOL).then_some(sender)
    }
}

impl fmt::Display for ForeignMember {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{} {:.64} runs Gavel {:.32} with protocol {}, and this member has protocol \
             {PROTOCOL}: stop all members, and then start them with one version",
            self.role.name(),
            self.name,
            self.version,
            self.protocol,
        )
    }
}

fn first_protocol() -> u32 {
    FIRST_PROTOCOL
}

/// Listens for members with another protocol. If there is none, raises the broker's number.
///
/// # Errors
/// [`JoinError`]. The broker is unchanged if a member is named.
pub async fn join(broker: &Broker, topology: &Topology) -> Result<(), JoinError> {
    let connection = broker.connect_once(ConnectionPurpose::Consume).await?;
    let joined = match listen(&connection, topology).await {
        Ok(Some(member)) => Err(JoinError::Foreign(member)),
        Ok(None) => Ok(topology.raise_protocol(&connection).await?),
        Err(error) => Err(error.into()),
    };
    // If the connection does not close cleanly, dropping it is enough.
    let _ = tokio::time::timeout(Duration::from_secs(1), connection.close(200, "".into())).await;
    joined
}

async fn listen(
    connection: &Connection,
    topology: &Topology,
) -> Result<Option<ForeignMember>, BrokerError> {
    let failed = |source| BrokerError::Protocol {
        action: "listen for other members".to_owned(),
        source: Box::new(source),
    };
    let declare = async |key| {
        let channel = connection.create_channel().await.map_err(failed)?;
        let queue = topology
            .declare_live_progress_queue(&channel, "member", &[key])
            .await?;
        Ok((channel, queue))
    };
    let (channel, queue) = match declare("host.#").await {
        // The broker may let a judgehost hear only gateways.
        Err(BrokerError::Permission { .. }) => declare("host.gateway.#").await?,
        declared => declared?,
    };
    let options = BasicConsumeOptions {
        no_ack: true,
        ..BasicConsumeOptions::default()
    };
    let consumer = start_consumer(&channel, &queue, options, FieldTable::default());
    let mut messages = consumer.await.map_err(failed)?;
    let hearing = async {
        while let Some(message) = messages.next().await {
            if let Some(member) = ForeignMember::of(&message?.data) {
                return Ok(member);
            }
        }
        Err(std::io::Error::other("the broker has cancelled the consumer").into())
    };
    let heard = tokio::time::timeout(LISTENING_TIME, hearing).await;
    heard.ok().transpose().map_err(failed)
}
