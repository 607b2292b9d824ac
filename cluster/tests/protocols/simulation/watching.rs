//! The watchers of a gateway. Each follows every submission, from the last sequence number that it
//! saw at any gateway.

use std::collections::BTreeMap;

use actors::sessions::resume_position;

use crate::simulation::client::{Response, Watch};
use crate::simulation::core::Core;
use crate::simulation::mutation::Mutation;
use crate::simulation::replica::Replica;
use crate::simulation::stream_events::EventId;

/// How many events go into one message.
const EVENTS_PER_MESSAGE: usize = 8;

/// The connection and the last sent sequence number of each client.
#[derive(Debug, Default)]
pub(crate) struct Watchers(BTreeMap<usize, (u64, u64)>);

impl Watchers {
    /// Registers a client that resumes from a sequence number.
    pub(crate) fn begin(
        &mut self,
        gateway: usize,
        client: usize,
        watch: Watch,
        replica: &Replica,
        core: &mut Core,
    ) {
        let Watch { since, connection } = watch;
        let is_believed = core.broken(Mutation::SinceIsBelieved);
        let known = replica.log.len() as u64;
        let verdicts = replica.verdicts();
        let is_new = |seq: u64, id: EventId| {
            let verdict = verdicts.get(&id.1.submission).map(|(seq, _)| *seq);
            let from = match is_believed {
                true => since,
                false => resume_position(since, known, verdict),
            };
            seq > from
        };
        let missed = replica.numbered().filter(|(seq, id)| is_new(*seq, *id));
        send_to(
            gateway,
            client,
            connection,
            &missed.collect::<Vec<_>>(),
            core,
        );
        let shown = if is_believed { since.max(known) } else { known };
        self.0.insert(client, (connection, shown));
    }

    /// Sends new events to all watchers.
    pub(crate) fn show(&mut self, gateway: usize, replica: &Replica, core: &mut Core) {
        let known = replica.log.len() as u64;
        for (client, (connection, shown)) in &mut self.0 {
            let new = replica.numbered().filter(|(seq, _)| seq > shown);
            send_to(
                gateway,
                *client,
                *connection,
                &new.collect::<Vec<_>>(),
                core,
            );
            *shown = known.max(*shown);
        }
    }

    /// Closes every connection, as when the process dies.
    pub(crate) fn drop_all(&mut self, gateway: usize, core: &mut Core) {
        for (client, (connection, _)) in std::mem::take(&mut self.0) {
            core.reply(gateway, client, Response::Dropped(connection));
        }
    }
}

fn send_to(
    gateway: usize,
    client: usize,
    connection: u64,
    events: &[(u64, EventId)],
    core: &mut Core,
) {
    for chunk in events.chunks(EVENTS_PER_MESSAGE) {
        let last = chunk.last().map_or(0, |(seq, _)| *seq);
        let events = chunk.iter().map(|(_, id)| *id).collect();
        core.reply(gateway, client, Response::Events(connection, events, last));
    }
}
